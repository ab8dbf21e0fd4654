using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Learning.Models;
using FedActors.Learning.Rounds;
using FedActors.Reports.Comparisons;
using FedActors.Tables.Patients;

namespace FedActors.Reports.Sections;

/// <summary>Everything that the report of a job shows.</summary>
/// <param name="DataDescription">The job's own words. A hub does not know them.</param>
public sealed record ReportView(JobResult Result, DataDescription DataDescription)
{
    /// <summary>The model that the job has trained; null if it has none.</summary>
    public ModelMetadata? Model { get; init; } = Result.ModelMetadata;

    /// <summary>Whether all hospitals ran on this computer.</summary>
    public bool IsSimulation { get; init; }

    /// <summary>What a simulation found in the tables of single hospitals, one sentence each.</summary>
    public ImmutableArray<string> Notes { get; init; } = [];

    /// <summary>The access level that a real study of this simulated job would need, in a sentence; otherwise null.
    /// </summary>
    public string? Access { get; init; }

    /// <summary>Null unless a simulation has trained the model.</summary>
    public ComparisonView? Comparison { get; init; }
}
