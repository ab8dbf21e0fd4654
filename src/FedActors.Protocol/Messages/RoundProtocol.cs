using System.Collections.Immutable;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Protocol.Messages;

/// <summary>
/// RoundSupervisor and its aggregator ↔ HospitalAgent, one round:
/// <code>
///   supervisor          aggregator           hospital
///      │ ── RoundOffered ────┼────────────────▶ │   with AsksOnly: before a job's first round and before a new grant
///      │ ◀───────────────────┼─ Ready, Declined │   nothing is computed or charged until enough hospitals are ready
///      │ ── RoundOffered ────┼────────────────▶ │
///      │ ◀───────────────────┼ Queued, Declined │
///      │ ◀───────────────────┼───── UpdateReady │   SecureAggregationProtocol follows
///      │                     │ UploadRequested▶ │   credit for so many pieces of the masked vector, from an offset
///      │                     │ ─ SumPublished ▶ │   the hospital computes the next state
///      │ ◀─── SumApplied ─── │ ◀── SumApplied ─ │   and has journaled its hash
///      │ ── RoundClosed ─────┼────────────────▶ │
/// </code>
/// A hospital that was absent does not know the round's model. It asks the other hospitals to sign
/// the model. It needs n_c + 1 signatures, where n_c is the number of hospitals that may collude with the hub:
/// <code>
///   supervisor                           hospitals
///      │ ◀──────────────────── ModelUnknown │   after RoundOffered, in place of training
///      │ ── SignatureWanted ──────────────▶ │   to all others
///      │ ◀───────────────────── ModelSigned │
///      │ ── ModelProven ──────────────────▶ │   with n_c + 1 signatures: the hospital trains
/// </code>
/// Hospitals reply to the sender of each request. So a restarted supervisor or aggregator only has to ask again.
/// </summary>
public static class RoundProtocol
{
    public interface IRoundMessage : IWireMessage
    {
        RoundId Id { get; }
    }

    /// <summary>Supervisor → hospital. Answer the job's next step, or decline.</summary>
    /// <param name="Model">SHA-256 of the state's weights; default if it has none.</param>
    /// <param name="Cohort">The invited hospitals, sorted.</param>
    public sealed record RoundOffered(RoundId Id, CompiledJob Job, Digest Model, ImmutableArray<HospitalId> Cohort)
        : IRoundMessage
    {
        /// <summary>For a job with noise: the newest heads of the hospital's ledgers that the hub knows. The hospital's
        /// own ledger must contain them. Before <see cref="To"/>, the heads of all hospitals.</summary>
        public ImmutableArray<SignedLedgerHead> Ledgers { get; init; } = [];

        /// <summary>The hash of the keys of the hub and the cohort.</summary>
        public Digest Roster { get; init; }

        /// <summary>SHA-256 of the job's findings; default if there are none. They and the model are the state, from
        /// which the hospital derives the question.</summary>
        public Digest Findings { get; init; }

        /// <summary>If true, the hospital only says whether it would answer: <see cref="Ready"/> or
        /// <see cref="Declined"/>. It makes all its checks, but computes and charges nothing.</summary>
        public bool AsksOnly { get; init; }

        /// <summary>The offer for one hospital.</summary>
        public RoundOffered To(HospitalId hospital)
        {
            if (Ledgers.IsEmpty)
                return this;
            return this with { Ledgers = Ledgers.RemoveAll(head => head.Hospital != hospital) };
        }
    }

    /// <summary>Hospital → supervisor. Policy, ledger, data and program allow the round. The hospital keeps the round's
    /// privacy budget from other jobs until the attempt ends.</summary>
    public sealed record Ready(RoundId Id, HospitalId Hospital) : IRoundMessage, IFromHospital;

    /// <summary>Hospital → supervisor. The job's program waits until the program of another job has ended its round.
    /// The round's deadline begins anew. The hospital repeats this message three times in each deadline, and once more
    /// when the program starts. So the round does not wait for a hospital that has lost its queue.</summary>
    public sealed record Queued(RoundId Id, HospitalId Hospital) : IRoundMessage, IFromHospital;

    /// <summary>Hospital → supervisor. Its update is ready to be masked.</summary>
    public sealed record UpdateReady(RoundId Id, HospitalId Hospital) : IRoundMessage, IFromHospital;

    /// <summary>Hospital → supervisor. No update of this hospital will come in this attempt.</summary>
    /// <param name="Detail">One sentence for the round's record. It holds no patient's values.</param>
    public sealed record Declined(RoundId Id, HospitalId Hospital, DropReason Reason, string Detail)
        : IRoundMessage, IFromHospital
    {
        /// <summary>The number of the fault that the detail describes; null if it has none.</summary>
        public FaultNumber? Number { get; init; }
    }

    /// <summary>
    /// Aggregator → hospital. Send the update's bytes from <paramref name="FromOffset"/> on, at most <paramref
    /// name="Credit"/> chunks.
    /// </summary>
    public sealed record UploadRequested(RoundId Id, long FromOffset, int Credit) : IRoundMessage
    {
        /// <summary>The session of the requested vector; null for the current one.</summary>
        public Digest? Session { get; init; }

        /// <summary>The length of the whole update in bytes.</summary>
        public long? Total { get; init; }

        /// <summary>The SHA-256 of the whole update. A hospital on another node sends the bytes as a file of this
        /// name.</summary>
        public Digest? File { get; init; }
    }

    /// <summary>Aggregator → hospital, after the session's Result. The open sum, from
    /// which hospitals compute the next model.</summary>
    /// <param name="Residues">The session's Result holds their SHA-256.</param>
    public sealed record SumPublished(RoundId Id, ImmutableArray<byte> Residues) : IRoundMessage
    {
        /// <summary>If the residues are too many for one message: their SHA-256. The hospital then fetches them like a
        /// model. Else null.</summary>
        public Digest? Fetched { get; init; }
    }

    /// <summary>Hospital → aggregator → supervisor. The hospital has journaled which model follows from the sum. The
    /// hub commits the round after n_c + 1 of these, so that hospitals that were absent can learn the next
    /// model.</summary>
    public sealed record SumApplied(RoundId Id, HospitalId Hospital) : IRoundMessage, IFromHospital;

    /// <summary>Hospital → supervisor. The hospital does not know this model and needs others to sign
    /// <paramref name="Claim"/>.</summary>
    public sealed record ModelUnknown(RoundId Id, HospitalId Hospital, ModelClaim Claim) : IRoundMessage, IFromHospital;

    /// <summary>Supervisor → hospital. Sign this statement if it is true.</summary>
    public sealed record SignatureWanted(RoundId Id, ModelClaim Claim) : IRoundMessage;

    /// <summary>Hospital → supervisor.</summary>
    /// <param name="Signature">Over <see cref="ModelClaim.Statement"/>. Default if the hospital does not know the
    /// model.</param>
    public sealed record ModelSigned(RoundId Id, HospitalId Hospital, ModelClaim Claim, Signature Signature)
        : IRoundMessage, IFromHospital;

    /// <summary>Supervisor → hospital. The signatures that the hub could get.</summary>
    public sealed record ModelProven(
        RoundId Id, ModelClaim Claim, ImmutableArray<SurvivorSignature> Signatures) : IRoundMessage;

    /// <summary>Supervisor → hospital. The attempt is over, and the hospital may delete what it stored.</summary>
    /// <param name="Committed">The new model; null if none is committed.</param>
    public sealed record RoundClosed(RoundId Id, Digest? Committed) : IRoundMessage;

    /// <summary>Coordinator → hospital. The job has ended or pauses. The hospital may free its patients, its program
    /// and its stored messages.</summary>
    /// <param name="Id">The attempt that would come next. If the hospital knows it, the job has continued since.</param>
    public sealed record JobClosed(RoundId Id) : IRoundMessage;

    /// <summary>A round waits this long for a hospital that is <see cref="Queued"/>. A false claim cannot stop a job for
    /// longer.</summary>
    public static readonly TimeSpan LongestQueue = TimeSpan.FromDays(1);

    /// <summary>Akka silently drops frames over 128,000 bytes. This size leaves room for the envelope.</summary>
    public const int ChunkBytes = ChunkSize;

    /// <summary>More bytes than this are large: they do not travel in messages.</summary>
    public const int LargeBytes = 32 * ChunkBytes;
}

/// <summary>Why a hospital is not in a round's sum. The numbers are frozen because journals hold them.</summary>
public enum DropReason
{
    /// <summary>The hospital sent nothing before the deadline.</summary>
    Silent = 1,

    /// <summary>The hospital's rules or data do not fit the job.</summary>
    Refused = 2,

    /// <summary>The hospital could not get the model.</summary>
    ModelUnavailable = 4,

    /// <summary>The hospital sent something that the protocol does not allow.</summary>
    Malformed = 5,

    /// <summary>The hospital's public number of patients is above the plan's weight cap.</summary>
    WeightAboveCap = 6,

    /// <summary>The hospital left the secure session. The detail gives the code.</summary>
    Withdrew = 7,

    /// <summary>Its privacy policy or its ledger does not allow the job; the detail begins with the
    /// number of the reason.</summary>
    PrivacyRefused = 8,

    /// <summary>The hospital could not write its release record, so it sends no update.</summary>
    StateNotKept = 9,

    /// <summary>An unexpected error in a step that does not see patients.</summary>
    Failed = 10,

    /// <summary>The hospital already took part in a later round of the job. The hub's journal is too old.</summary>
    Ahead = 11,

    /// <summary>Hospital and hub know other keys for this round. One of them has an older members file.</summary>
    OtherMembers = 12,

    /// <summary>The hospital keeps the rest of its privacy budget for another job that is about to begin.</summary>
    BudgetReserved = 13,

    /// <summary>The hospital has not approved the job or its study, or has withdrawn.</summary>
    NotApproved = 20,
}
