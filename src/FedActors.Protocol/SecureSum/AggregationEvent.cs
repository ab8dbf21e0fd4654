using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Protocol.SecureSum;

/// <summary>An event that the hub journals before it announces a set. Each of the three sets is fixed once.</summary>
public abstract record AggregationEvent(Digest Session)
{
    /// <summary>The set U1 is fixed.</summary>
    /// <param name="Adverts">Sorted by hospital.</param>
    public sealed record KeysFixed(Digest Session, ImmutableArray<Advertise> Adverts) : AggregationEvent(Session);

    /// <summary>The set U2 is fixed.</summary>
    /// <param name="Sharers">Sorted by hospital, each with the statement of its <see cref="Shares"/>.</param>
    public sealed record SharesFixed(Digest Session, ImmutableArray<Sharer> Sharers) : AggregationEvent(Session);

    /// <summary>A member of U2 and the digest of what it shared.</summary>
    public readonly record struct Sharer(HospitalId Hospital, Digest Statement);

    /// <summary>The set U3 is fixed. The hub never announces another one. The accumulator is already durable.</summary>
    /// <param name="Survivors">Sorted.</param>
    /// <param name="Accumulator">SHA-256 of the sum of the masked vectors.</param>
    public sealed record SurvivorSetFixed(Digest Session, ImmutableArray<HospitalId> Survivors, Digest Accumulator)
        : AggregationEvent(Session);
}

/// <summary>The hub's decision about a message, or at the end of a phase.</summary>
public abstract record SessionDecision
{
    /// <summary>The message is accepted.</summary>
    /// <param name="Journal">The events to journal before the hub sends messages of the next phase.</param>
    public sealed record Accepted(ImmutableArray<AggregationEvent> Journal) : SessionDecision
    {
        internal static Accepted Nothing { get; } = new([]);
    }

    /// <summary>The message is refused.</summary>
    /// <param name="Why">Code, culprit and sentence.</param>
    /// <param name="Ends">Whether the session is aborted. Otherwise it continues without the message.</param>
    public sealed record Rejected(Refusal Why, bool Ends) : SessionDecision;
}

/// <summary>The phase of a session at the hub.</summary>
public enum AggregationPhase
{
    /// <summary>Collecting keys.</summary>
    Advertising = 1,

    /// <summary>Collecting sealed shares.</summary>
    Sharing = 2,

    /// <summary>Collecting masked vectors.</summary>
    Masking = 3,

    /// <summary>Collecting signatures on the survivors.</summary>
    Agreeing = 4,

    /// <summary>Collecting released shares.</summary>
    Unmasking = 5,

    /// <summary>The sum is open.</summary>
    Opened = 6,

    /// <summary>The session ended without a sum.</summary>
    Aborted = 7,
}

/// <summary>A hospital that left a session, with the phase and the reason.</summary>
public sealed record SessionDropout(HospitalId Hospital, AggregationPhase Phase, AbortCode Reason)
{
    /// <summary>Why its message was refused; null if the hospital left by itself or was
    /// silent.</summary>
    public Refusal? Refused { get; init; }

    /// <summary>The hospital that it blamed when it left. This is a claim without proof.</summary>
    public HospitalId? Blamed { get; init; }
}

/// <summary>The sum of the survivors' residues, with the names of the survivors.</summary>
/// <param name="Residues">Little-endian words.</param>
/// <param name="Hash">SHA-256 of the residues.</param>
/// <param name="Survivors">The hospitals whose updates are in the sum, sorted.</param>
public sealed record OpenedSum(ImmutableArray<byte> Residues, Digest Hash, ImmutableArray<HospitalId> Survivors);
