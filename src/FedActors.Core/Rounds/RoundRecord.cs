using System.Collections.Immutable;
using FedActors.Core.Aggregation;
using FedActors.Core.Evaluation;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Studies;

namespace FedActors.Core.Rounds;

/// <summary>The record of a committed round: the hospitals in the sum, the dropouts with their reasons, and the
/// results.</summary>
/// <param name="Loss">Mean training loss of the model at the start of the round, over the patients of the
/// survivors that sent a loss. NaN if none did; infinite if a loss was beyond 1e9.</param>
/// <param name="Metrics">The metrics of the new model on held-out patients; null if not evaluated.</param>
/// <param name="BytesUp">Payload bytes from the hospitals.</param>
/// <param name="BytesDown">Payload bytes to the hospitals: one model for each.</param>
/// <param name="Sum">SHA-256 of the open sum that led to the model.</param>
/// <param name="ByHospitals">The hospitals' own evaluation of the model at the start of the round; null if they did
/// not evaluate.</param>
public sealed record RoundRecord(
    RoundId Id,
    ImmutableArray<HospitalId> Included,
    ImmutableArray<Dropout> Dropped,
    Digest Model,
    double Loss,
    Metrics? Metrics,
    long TotalWeight,
    long BytesUp,
    long BytesDown,
    TimeSpan Duration,
    Digest Sum,
    Metrics? ByHospitals = null)
{
    /// <summary>How many survivors had an update beyond the range. Such an update is shortened as a whole. Not
    /// counted with noise.</summary>
    public int Shortened { get; init; }

    /// <summary>How many survivors failed to train: weights or loss were not finite. Not counted with noise.</summary>
    public int Failed { get; init; }

    /// <summary>SHA-256 of the job's findings after the round; default if there are none.</summary>
    public Digest Findings { get; init; }

    /// <inheritdoc cref="Studies.Step.Name"/>
    public string Step { get; init; } = "";

    /// <inheritdoc cref="Studies.Step.Iteration"/>
    public int Iteration { get; init; }

    /// <summary>The names of tensors that exceeded their range at a survivor. Empty with noise.</summary>
    public ImmutableArray<string> TensorsBeyond { get; init; } = [];

    /// <summary>The record with everything else that follows from the round's sum.</summary>
    public RoundRecord WithFigures(RoundTask round, DecodedSum sum, State next) => this with
    {
        Shortened = sum.Shortened,
        TensorsBeyond = round.NameTensorsBeyond(sum),
        Failed = sum.Failed,
        Findings = next.Findings.Hash,
        Step = round.Step.Name,
        Iteration = round.Step.Iteration,
    };

    /// <summary>The record for other hospitals. They learn who dropped out, but not why.</summary>
    public RoundRecord WithoutReasons() =>
        this with { Dropped = [.. Dropped.Select(dropout => Dropout.WithoutReason(dropout.Hospital))] };

    /// <summary>The rounds that improved the model, numbered from 1.</summary>
    public static ImmutableArray<RoundRecord> ListIterations(IEnumerable<RoundRecord> rounds) =>
    [
        .. rounds.Where(record => record.Iteration > 0)
            .Select(record => record with { Id = record.Id with { Round = record.Iteration } }),
    ];
}
