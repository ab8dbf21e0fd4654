using FedActors.Analyses.Describe;
using FedActors.Analyses.Tables;
using FedActors.Core.Results;
using FedActors.Reports.Plots;

namespace FedActors.Reports;

/// <summary>What the page of the analysis <c>describe</c> shows.</summary>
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

    /// <summary>A few round times within the survival curve; empty if there is no curve.</summary>
    public IReadOnlyList<(double At, string Text)> SurvivalTimes => Shown.Survival is { } curve
        ? [.. Axis.Between("", 0, curve.Times.Max()).Ticks.Where(tick => tick.At > 0)]
        : [];
}
