using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Reports.Wording;

namespace FedActors.Reports.Comparisons;

/// <summary>What a simulation adds to the report of a model. It has all rows, which no hub has.</summary>
/// <param name="Command">The command that repeats the run.</param>
public sealed record ComparisonView(
    RunSummary Summary, IReadOnlyList<RoundLine> Rounds, ImmutableArray<HospitalCounts> Hospitals, string Command)
{
    /// <summary>The test on all held-out rows, if the hospitals could not make it themselves; otherwise null.</summary>
    public JobResult? Test { get; init; }

    public ImageGallery? Images { get; init; }

    public ImmutableArray<DrawnPicture> Pictures { get; init; } = [];

    /// <summary>For a segmentation: a few test images with their true and predicted masks.</summary>
    public ImmutableArray<MaskOverlay> Overlays { get; init; } = [];

    /// <summary>Table 1, with a column for each hospital.</summary>
    public TextTable? PatientsByHospital { get; init; }
}

/// <summary>A picture that a hospital's own program drew in a simulation.</summary>
public sealed record DrawnPicture(string Hospital, string Caption, byte[] Png);

/// <param name="Patients">The number of patients that the hospital trained on.</param>
/// <param name="Positives">The number of these patients with a record that has label 1.</param>
public sealed record HospitalCounts(string Hospital, int Patients, int Positives);
