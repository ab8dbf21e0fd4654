using System.Collections.Immutable;
using FedActors.Core.Evaluation;

namespace FedActors.Simulation.Results;

/// <summary>Information for <c>report.html</c> that is not in the summary.</summary>
/// <param name="Title">The heading of the page; if empty, the page uses the job's name.</param>
/// <param name="Words">The words that the job uses for its cases.</param>
/// <param name="Hospitals">The numbers of patients of each hospital. Only a simulation may know them.</param>
/// <param name="Command">The command that repeats the run.</param>
/// <param name="Attribution">The source and the licence of the data; empty if the job does not name
/// them.</param>
public sealed record ReportExtras(
    string Title, CaseWords Words, ImmutableArray<HospitalCounts> Hospitals, string Command, string Attribution)
{
    /// <summary>What the user was told about the patients before round 1, one sentence each.</summary>
    public ImmutableArray<string> Notes { get; init; } = [];

    /// <summary>Why the coefficients should not be published, one sentence each.</summary>
    public ImmutableArray<string> Warnings { get; init; } = [];

    /// <summary>The federated model's predictions for the held-out patients, with the truth.</summary>
    public Predictions? HeldOut { get; init; }

    /// <summary>Held-out images; null if there are no predictions.</summary>
    internal ImageGallery? Images { get; init; }

    internal Characteristics? Characteristics { get; init; }

    /// <summary>Weight of the penalty that the model was trained with.</summary>
    public double L2 { get; init; }

    /// <summary>Whether the job file gives the threshold, not the training patients.</summary>
    public bool IsThresholdGiven { get; init; }

    /// <summary>The specificity that the job asks for.</summary>
    public double Specificity { get; init; } = 0.9;
}

/// <param name="Patients">The number of patients that the hospital trained on.</param>
/// <param name="Positives">The number of these patients with a record that has label 1.</param>
public sealed record HospitalCounts(string Hospital, int Patients, int Positives);
