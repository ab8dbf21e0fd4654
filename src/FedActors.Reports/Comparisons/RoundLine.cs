using System.Collections.Immutable;
using System.Text.Json.Serialization;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Reports.Comparisons;

/// <summary>A line of <c>rounds.jsonl</c>: one committed round. Keys keep their names and order. New keys go to the
/// end.</summary>
/// <param name="Round">From 1.</param>
/// <param name="Attempt">From 1.</param>
/// <param name="Included">Hospitals in the sum.</param>
/// <param name="Loss">Mean training loss in nats of the model at the start of the round, over the patients of the
/// included hospitals that sent a loss; NaN if none did.</param>
/// <param name="Auroc">The AUROC of the new model on the held-out patients; NaN if it was not evaluated.</param>
/// <param name="Epsilon">The largest epsilon that a hospital has spent so far; 0 if privacy is off.</param>
/// <param name="LogLoss">The log loss of the new model on the held-out patients, in nats; NaN if it was not
/// evaluated.</param>
/// <param name="ByHospitals">The hospitals' own evaluation of the previous round's model, from the step before.
/// Null if they did not evaluate.</param>
public sealed record RoundLine(
    int Round,
    int Attempt,
    ImmutableArray<string> Included,
    ImmutableArray<RoundDropout> Dropped,
    double Loss,
    double Auroc,
    long BytesUp,
    long BytesDown,
    double DurationMs,
    string WeightsSha256,
    double Epsilon,
    double LogLoss,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] Metrics? ByHospitals = null)
{
    /// <summary>Only for models of classes: the macro AUROC on the held-out patients.</summary>
    public double? MacroAuroc { get; init; }

    /// <summary>Only for models of numbers: the RMSE on the held-out patients.</summary>
    public double? Rmse { get; init; }

    /// <summary>Only for models of numbers: R² on the held-out patients.</summary>
    public double? RSquared { get; init; }

    /// <summary>Only for models of survival: the C-index on the held-out patients.</summary>
    public double? CIndex { get; init; }

    /// <summary>The first metric of the model's outcome, on the held-out patients; NaN if not evaluated.</summary>
    [JsonIgnore]
    public double Main => MacroAuroc ?? Rmse ?? CIndex ?? Auroc;

    /// <summary>How many hospitals had an update beyond the range. Such an update is shortened as a whole. Not counted
    /// with noise.</summary>
    public int Shortened { get; init; }

    /// <summary>How many hospitals failed to train: weights or loss were not finite. Not counted with differential
    /// privacy.</summary>
    public int Failed { get; init; }
}

/// <summary>A hospital that was invited but is not in the sum.</summary>
/// <param name="Phase">The phase in which the hospital dropped out.</param>
/// <param name="Reason">One sentence.</param>
public sealed record RoundDropout(string Hospital, string Phase, string Reason);
