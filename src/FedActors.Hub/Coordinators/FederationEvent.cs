using System.Collections.Immutable;
using FedActors.Hub.RoundSupervisors;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Coordinators;

/// <summary>
/// An event in the coordinator's journal. No event contains anything from which the hub could learn a sum.
/// </summary>
public abstract record FederationEvent(DateTimeOffset At)
{
    /// <param name="Signed">As <see cref="SignedJob.Hash"/>.</param>
    public sealed record JobOpened(DateTimeOffset At, string Job, Digest Signed, ImmutableArray<HospitalId> Roster)
        : FederationEvent(At);

    /// <summary>Hospitals joined or left the federation. The next round invites from this list.</summary>
    public sealed record RosterChanged(DateTimeOffset At, ImmutableArray<HospitalId> Roster) : FederationEvent(At);

    /// <summary>The hospitals have updated to a newer revision of the analysis. The job starts with it from round 1.
    /// </summary>
    public sealed record RevisionRaised(DateTimeOffset At, int Revision) : FederationEvent(At);

    /// <summary>The hospitals have agreed on keys. The next offer is the key generation's first.</summary>
    public sealed record GenerationBegun(DateTimeOffset At, GenerationName Generation) : FederationEvent(At);

    /// <summary>An attempt begins. A restarted hub repeats this offer. Usually one write holds the last round's
    /// <see cref="RoundCommitted"/> and this event.</summary>
    public sealed record OfferMade(DateTimeOffset At, RoundOffer Offer) : FederationEvent(At);

    /// <summary>The round has its sum. The words of a large one are durable in the blob store.</summary>
    /// <param name="Stored">As <see cref="SupervisionProtocol.RoundClosed.Stored"/>.</param>
    /// <param name="KeptFrom">The hub may delete the large sums before this round.</param>
    /// <param name="Ledgers">Those notes of the sum that are new heads, with valid signatures.</param>
    public sealed record RoundCommitted(
        DateTimeOffset At, CommittedSum Record, SealedSum Sum, ImmutableArray<int> Stored, int KeptFrom,
        ImmutableArray<SignedLedgerHead> Ledgers) : FederationEvent(At)
    {
        /// <summary>The round's <see cref="AuditChain"/> link.</summary>
        public Digest Link { get; init; }
    }

    /// <summary>An attempt ended without a sum. Another attempt at the round may follow. If it names the last committed
    /// round, the hospitals have rejected that sum, and the round is open again.</summary>
    public sealed record AttemptFailed(
        DateTimeOffset At, RoundId Id, FaultNumber Number, string Reason, ImmutableArray<Dropout> Dropped)
        : FederationEvent(At);

    /// <summary>Hospitals have written to the job's researchers.</summary>
    public sealed record ProgressStored(DateTimeOffset At, ImmutableArray<EncryptedProgress> Progress)
        : FederationEvent(At);

    /// <summary>The hospitals have signed and released a result. Its large parts are durable in the blob store.
    /// </summary>
    /// <param name="IsFinal">False for the newest model of a job with differential privacy, which may go on.</param>
    public sealed record ResultReleased(DateTimeOffset At, ReleasedResult Result, bool IsFinal) : FederationEvent(At);
}

/// <summary>
/// The public identifiers and members of a key generation, which are all that the hub knows about it.
/// </summary>
/// <param name="Members">Sorted.</param>
/// <param name="MemberKeys">As <see cref="Roster.HashKeys"/> gave it for the members when the key generation
/// began.</param>
public sealed record GenerationName(Digest Id, Digest KeyId, ImmutableArray<HospitalId> Members, Digest MemberKeys);
