using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Learning.Rounds;
using FedActors.Protocol.Studies;
using FedActors.Reports.Sections;
using FedActors.Tables.Patients;

namespace FedActors.Reports.Cards;

/// <summary>Everything that the card of a trained model shows.</summary>
/// <param name="Report">Of the job that trained the model.</param>
public sealed record ModelCardView(ReportView Report)
{
    /// <summary>The study of the job; null if a simulation ran the job alone.</summary>
    public StudyPlan? Study { get; init; }

    /// <summary>The results of other jobs that have tested this model.</summary>
    public ImmutableArray<JobResult> LaterEvaluations { get; init; } = [];

    /// <summary>The report without a simulation's own counts. They hide no small group, and a card travels with its
    /// model.</summary>
    public ReportView Published => Report with { Comparison = null, Notes = [], DataNotes = [] };

    /// <summary>The mean of a simulation's tests at unseen hospitals, as sentences; null if it has none. Their rows
    /// hide no small count, so only the simulation's report has them.</summary>
    public string? SummariseUnseenHospitals() =>
        Report.Comparison?.Summary is { Unseen: { } unseen } run ? new UnseenTable(run, unseen).Summarise() : null;

    /// <summary>The card of a study's model, with each test of it among the study's results.</summary>
    /// <param name="trained">Has a model.</param>
    public static ModelCardView Collect(
        StudyPlan study, JobResult trained, IEnumerable<JobResult> results, bool isSimulation) =>
        new(new ReportView(trained, DataDescription.None) { IsSimulation = isSimulation })
        {
            Study = study,
            LaterEvaluations = [.. results.Where(result => result.EvaluatedModelHash == trained.ModelSha256)],
        };
}
