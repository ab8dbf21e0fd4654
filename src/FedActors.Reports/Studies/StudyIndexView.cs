using FedActors.Protocol.Studies;

namespace FedActors.Reports.Studies;

/// <summary>The content of a study's index page, which links to the report of each planned job.</summary>
/// <param name="Outcomes">The planned jobs, in the order in which they ran.</param>
/// <param name="IsSimulation">Whether the hospitals were simulated, in which case no result is signed.</param>
public sealed record StudyIndexView(StudyPlan Study, IReadOnlyList<PlannedOutcome> Outcomes, bool IsSimulation)
{
    public string Title => Study.Title.Length > 0 ? Study.Title : Study.Name;

    /// <summary>The name of a job's model card, which is stored beside the index.</summary>
    public static string GetModelCardFileName(string job) => $"{job}.model-card.html";
}
