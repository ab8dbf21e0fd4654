using FedActors.Core.Results;
using FedActors.Runtime.Api;

namespace FedActors;

/// <summary>The state of a running job. It is reported after each aggregation, which is one secure sum over the
/// hospitals, and whenever a real federation has to wait.</summary>
public sealed record JobProgress
{
    internal JobProgress() { }

    /// <summary>The number of the latest aggregation, from 1; 0 before the first. Besides the training rounds, a job
    /// has aggregations that count patients, check the data and evaluate the model.</summary>
    public int Aggregation { get; internal init; }

    /// <summary>The purpose of the aggregation, such as <c>train</c> or <c>evaluate</c>; empty if it is unknown.
    /// </summary>
    public string Phase { get; internal init; } = "";

    /// <summary>The number of the training round, from 1; null if the aggregation did not train.</summary>
    public int? TrainingRound { get; internal init; }

    /// <summary>The hospitals that took part in the aggregation.</summary>
    public IReadOnlyList<string> Hospitals { get; internal init; } = [];

    /// <summary>The mean training loss before the round; null if the job releases none.</summary>
    public double? Loss { get; internal init; }

    /// <summary>Why the job cannot continue yet, according to the hub; null if it is running.</summary>
    public string? WaitingReason { get; internal init; }

    /// <summary>Describes the progress in one line.</summary>
    public override string ToString()
    {
        if (WaitingReason is not null)
            return $"Waiting: {WaitingReason}";
        var step = TrainingRound is { } round ? $"training round {round}" : Phase;
        var loss = Loss is { } value ? Invariant($", loss {value:0.000}") : "";
        return $"Aggregation {Aggregation}: {step}, {Hospitals.Count} hospitals{loss}";
    }

    internal static JobProgress From(RoundRecord round) => new()
    {
        Aggregation = round.Id.Round,
        Phase = round.Step,
        TrainingRound = round.Iteration > 0 ? round.Iteration : null,
        Hospitals = [.. round.Included.Select(hospital => $"{hospital}")],
        Loss = double.IsFinite(round.Loss) ? round.Loss : null,
    };

    /// <summary>Returns the progress after an update from the hub; null if the update is not news.</summary>
    internal JobProgress? After(HubReply update) => update switch
    {
        CommittedRound round when round.Round > Aggregation => new JobProgress
        {
            Aggregation = round.Round,
            Phase = round.Step ?? "",
            TrainingRound = round.Iteration > 0 ? round.Iteration : null,
            Hospitals = round.Included,
            Loss = round.Loss,
        },
        JobWaiting waiting when waiting.Reason != WaitingReason => this with { WaitingReason = waiting.Reason },
        _ => null,
    };
}
