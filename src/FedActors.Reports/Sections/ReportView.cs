using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Learning.Models;
using FedActors.Learning.Rounds;
using FedActors.Reports.Comparisons;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Patients;

namespace FedActors.Reports.Sections;

/// <summary>Everything that the report of a job shows.</summary>
/// <param name="DataDescription">The job's own words. A hub does not know them.</param>
public sealed record ReportView(JobResult Result, DataDescription DataDescription)
{
    /// <summary>The page beside the report that only its owner can read.</summary>
    public const string PatientDataFile = "patient-data.html";

    /// <summary>The model that the job has trained; null if it has none.</summary>
    public ModelMetadata? Model { get; init; } = Result.ModelMetadata;

    /// <summary>Whether all hospitals ran on this computer.</summary>
    public bool IsSimulation { get; init; }

    /// <summary>What a simulation found in the tables of single hospitals, one sentence each.</summary>
    public ImmutableArray<string> Notes { get; init; } = [];

    /// <summary>What a simulated training noticed while it read the data. These notes may name a row or a file.
    /// </summary>
    public ImmutableArray<string> DataNotes { get; init; } = [];

    /// <summary>Whether there is anything for the <see cref="PatientDataPage"/>.</summary>
    public bool HasPatientData => HasImages || !DataNotes.IsEmpty;

    internal bool HasGlossary => Model is not null || Result.Metrics is not null;

    internal bool HasImages =>
        Comparison is { Images.IsEmpty: false } or { Pictures.IsEmpty: false } or { Overlays.IsEmpty: false };

    /// <summary>The access level that a real study of this simulated job would need, in a sentence; otherwise null.
    /// </summary>
    public string? Access { get; init; }

    /// <summary>The page in the folder above that lists this report; null if there is none.</summary>
    public string? IndexFile { get; init; }

    /// <summary>The page without its glossary, which explains only the terms in here.</summary>
    internal string Text { get; init; } = "";

    /// <summary>Null unless a simulation has trained the model.</summary>
    public ComparisonView? Comparison { get; init; }
}
