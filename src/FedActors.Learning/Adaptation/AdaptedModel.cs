using System.Collections.Immutable;
using FedActors.Learning.Export;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Learning.Adaptation;

/// <summary>The models that an adaptation compares. An earlier one is preferred if it is nearly as good.</summary>
public enum RecommendedModel
{
    /// <summary>The model as it came.</summary>
    Federated,

    /// <summary>The federated model, fitted to the hospital's patients.</summary>
    Adapted,

    /// <summary>A ridge regression on the same inputs, which knows only the hospital's patients.</summary>
    Own,
}

/// <summary>A model that was fitted to one hospital, with its comparison.</summary>
/// <param name="Adapted">Fitted to all patients.</param>
/// <param name="Own">Fitted to all patients.</param>
public sealed record AdaptedModel(TrainedModel Adapted, TrainedModel Own, AdaptationSummary Summary);

/// <summary><c>adaptation.json</c>. Each metric is cross-validated: no model has seen the patient that tests it.
/// </summary>
/// <param name="Job">The job of the federated model.</param>
/// <param name="FederatedSha256">The hash of that model.</param>
/// <param name="Patients">Those with an outcome and with each input that the model needs.</param>
/// <param name="Participant">Whether these patients helped to train the federated model. There are then no metrics
/// and no recommendation.</param>
/// <param name="IsAveraged">Whether the adapted model is the mean of the corrected and the local model.</param>
/// <param name="OwnHeadShare">0 to 1: the weight of the own head in the corrected model. The rest only recalibrates.
/// </param>
/// <param name="Notes">What a reader of the metrics must know, one or two sentences each.</param>
public sealed record AdaptationSummary(
    string Job, string FederatedSha256, int Patients, bool Participant, bool IsAveraged, double OwnHeadShare,
    ImmutableArray<string> Notes)
{
    /// <summary>Each fitted model carries this warning.</summary>
    public const string HoldsPatients =
        "The adapted model and the hospital's own model contain this hospital's patient data without differential "
        + "privacy. No epsilon covers them, even if the federated model has one. Their weights can reveal patients, so "
        + "keep them at this hospital.";

    /// <summary>The folds of the comparison; null for a participant, as are the metrics.</summary>
    public int? Folds { get; init; }

    public EvaluatedMetrics? Federated { get; init; }

    public EvaluatedMetrics? Own { get; init; }

    public EvaluatedMetrics? Adapted { get; init; }

    public RecommendedModel? Recommended { get; init; }

    public string Warning { get; } = HoldsPatients;
}
