using FedActors.Analyses.Describe;
using FedActors.Core.Jobs;
using FedActors.Core.Studies;

namespace FedActors.Reports;

/// <summary>The answer to <c>fedactors stats</c>.</summary>
/// <param name="Result">Of the analysis <c>describe</c>.</param>
/// <param name="Story">The words of the page.</param>
/// <param name="IsSimulation">Whether all hospitals were on this computer.</param>
public sealed record DescribedPatients(JobResult Result, DataStory Story, bool IsSimulation)
{
    /// <summary>Warnings about the tables. They name single hospitals, so the page does not show them.</summary>
    public IReadOnlyList<string> Notes { get; init; } = [];

    /// <summary>The smallest count that people may see.</summary>
    public int Minimum => Result.MinimumCount;

    /// <summary>The statistics without numbers that tell of a few patients.</summary>
    public PatientStatistics Shown { get; } = PublishedStatistics.Read(Result);

    /// <summary>The number of all patients, for readers.</summary>
    public string Count => Shown.Patients < 0 ? $"Fewer than {Minimum:#,0}" : $"{Shown.Patients:#,0}";

    /// <summary>How to read the table if patients have several records; else empty.</summary>
    public string SeveralRecords => Shown.Records == Shown.Patients ? ""
        : "Some patients have several records. Counts and shares are of patients: a patient counts once for each value "
            + "that the patient has, so shares can add up to more than 100 %. Means and medians are over records."
            + (Shown.Survival is null ? "" : " Survival ends at a patient's first event.")
            + (Shown.GroupsOverlap
                ? $" '{Shown.Target}' changes between the records of a patient, so a patient can be "
                + "in several groups. A group with more records for each patient gets higher shares. To compare the "
                + "groups, use one record of each patient." : "");

    /// <summary>Why a survival curve is not shown; empty if it is shown, or if the job asks for none.</summary>
    public string HiddenSurvival => !Shown.HidesSurvival ? ""
        : $"The survival curve is hidden, because it has fewer than {Minimum:#,0} events or patients.";

    /// <summary>A few round times within the survival curve; empty if there is no curve.</summary>
    public IReadOnlyList<(double At, string Text)> SurvivalTimes => Shown.Survival is { } curve
        ? [.. Axis.Between("", 0, curve.Times[^1]).Ticks.Where(tick => tick.At > 0)]
        : [];

    /// <summary>Sentences about the noise; empty if the counts are exact.</summary>
    public string Noise => Result.Privacy.Epsilon is null ? ""
        : "Random noise was added to all counts, so no number is exact. The noise hides whether any one patient is "
            + "among the data (differential privacy"
            + (Result.Privacy.Epsilon is { } epsilon ? $", ε ≤ {ResultText.Bound(epsilon)}" : "")
            + ")."
            + (Shown.Noise > 0 ? $" One count is off by roughly {Shown.Noise:#,0}, a total by more." : "")
            + (Result.Privacy.SamplingRate is < 1 and var rate
                ? $" Only {ResultText.Choice(rate)} of the patients were drawn, so large counts "
                    + "are off by more."
                : "")
            + " With noise, a hospital counts only its training patients, about four of five."
            + " If a patient has several records, they share one count."
            + (Shown.Survival is { LeftOut: > 0 and var leftOut }
                ? $" The survival curve leaves out about {leftOut:#,0} patients. Their time is missing, or their event "
                    + "is neither yes nor no."
                : "")
            + " A dash also stands for a mean or a deviation that the noise makes unreliable.";

    /// <summary>Sentences about patients and values that no number covers; empty if there are none.</summary>
    /// <param name="cases">What the patients are called, in the plural.</param>
    public string LeftOut(string cases)
    {
        if (Shown.LeftOut == 0)
            return "";
        var count = Shown.LeftOut < 0 ? "A few" : $"{Shown.LeftOut:#,0}";
        var columns = string.Join("' or '", Shown.Needed);
        return $"{count} {cases} are not counted, because they have no usable value in '{columns}'.";
    }
}
