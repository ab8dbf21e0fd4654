using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hub.Rounds;

/// <summary>An event in a round's journal. New kinds may be added; existing kinds never change.</summary>
public abstract record RoundEvent(DateTimeOffset At)
{
    /// <summary>
    /// The cohort is invited to train from <paramref name="Model"/>. Updates count until <paramref name="Deadline"/>.
    /// </summary>
    public sealed record Opened(
        DateTimeOffset At, RoundId Id, Digest PlanHash, Digest Model, ImmutableArray<HospitalId> Cohort,
        SumShape Shape, DateTimeOffset Deadline) : RoundEvent(At);

    /// <summary>U1: the session has exactly these keys. The hub may now send them to the hospitals.</summary>
    public sealed record KeysFixed(DateTimeOffset At, AggregationEvent.KeysFixed Keys) : RoundEvent(At);

    /// <summary>U2: exactly these hospitals shared their secrets.</summary>
    public sealed record SharesFixed(DateTimeOffset At, AggregationEvent.SharesFixed Shares) : RoundEvent(At);

    /// <summary>U3: the accumulator holds exactly these updates. Its bytes are durable under
    /// <paramref name="Accumulator"/>. The attempt cannot open a sum over another set.</summary>
    public sealed record SurvivorSetFixed(
        DateTimeOffset At, ImmutableArray<HospitalId> Survivors, ImmutableArray<Dropout> Dropped, Digest Accumulator,
        long BytesUp) : RoundEvent(At);

    /// <summary>The attempt ended without a sum.</summary>
    public sealed record Aborted(DateTimeOffset At, FaultNumber Number, string Reason, ImmutableArray<Dropout> Dropped)
        : RoundEvent(At);
}
