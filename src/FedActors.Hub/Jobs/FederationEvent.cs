using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Jobs;

/// <summary>An event in the coordinator's journal.</summary>
public abstract record FederationEvent(DateTimeOffset At)
{
    /// <summary>A job with this plan starts from <paramref name="InitialModel"/>, whose bytes are durable.</summary>
    public sealed record JobAccepted(
        DateTimeOffset At, string Job, Digest PlanHash, ImmutableArray<HospitalId> Roster, Digest InitialModel)
        : FederationEvent(At);

    /// <summary>Hospitals joined or left the federation. The next round invites from this list.</summary>
    public sealed record RosterChanged(DateTimeOffset At, ImmutableArray<HospitalId> Roster) : FederationEvent(At);

    /// <summary>The round's model is durable under its hash. The next round starts from it.</summary>
    public sealed record RoundCommitted(DateTimeOffset At, RoundRecord Record) : FederationEvent(At)
    {
        /// <summary>Heads of privacy ledgers that hospitals showed during the round, each signed by its
        /// hospital.</summary>
        public ImmutableArray<SignedLedgerHead> Ledgers { get; init; } = [];

        /// <summary>The round's <see cref="AuditChain"/> link.</summary>
        public Digest Link { get; init; }
    }

    /// <summary>The result is stored, and the hospitals have answered it. They may now forget the job.</summary>
    public sealed record ResultSigned(DateTimeOffset At, ResultEvidence Evidence) : FederationEvent(At);

    /// <summary>An attempt ended without a sum. Another attempt at the round may follow.</summary>
    public sealed record AttemptFailed(
        DateTimeOffset At, RoundId Id, FaultNumber Number, string Reason, ImmutableArray<Dropout> Dropped)
        : FederationEvent(At)
    {
        /// <summary>As in <see cref="RoundCommitted"/>.</summary>
        public ImmutableArray<SignedLedgerHead> Ledgers { get; init; } = [];
    }
}
