using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Exchanges;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;

namespace FedActors.Protocol.Messages;

/// <summary>
/// RoundSupervisor ↔ HospitalAgent, one attempt. SecureAggregation.md has the rules. A direct attempt:
/// <code>
///   supervisor                           hospital
///      │ ── Offered, with the last sum ──▶ │   decrypts and applies the sum, computes and masks its update
///      │ ◀─────────────────────── Upload ─ │
/// </code>
/// A guarded attempt survives dropouts:
/// <code>
///      │ ── Offered, with the last sum ──▶ │
///      │ ◀───────────────────────── Deal ─ │   secret shares
///      │ ── Inbox ───────────────────────▶ │
///      │ ◀─────────────────────── Upload ─ │
///      │ ── Survivors ───────────────────▶ │
///      │ ◀────────────────── Consistency ─ │
///      │ ── UnmaskRequest ───────────────▶ │
///      │ ◀─────────────── UnmaskResponse ─ │   secret shares
/// </code>
/// A hospital may answer any question with <see cref="Declined"/>. If it lacks something, it asks first:
/// <code>
///   coordinator                          hospital
///      │ ◀─── SumsRequested or StartRequested ─ │   through the supervisor
///      │ ── Sums or StartSent ────────────────▶ │
/// </code>
/// Hospitals reply to the sender of each request. So a restarted hub only has to ask again.
/// </summary>
public static class RoundProtocol
{
    /// <summary>A round waits this long for a hospital that is <see cref="Queued"/>. A false claim cannot stop a job
    /// for longer.</summary>
    public static readonly TimeSpan MaxQueueTime = TimeSpan.FromDays(1);

    /// <summary>Supervisor → hospital. Answer the job's next step, or decline.</summary>
    public sealed record Offered(RoundOffer Offer, OfferStage Stage) : IRoundMessage
    {
        public RoundId Id => Offer.Id;

        /// <summary>The sum of the round before, unless it is large.</summary>
        public SealedSum? Previous { get; init; }

        /// <summary>The newest round that a <see cref="EncryptedProgress"/> at the hub describes.</summary>
        public int Reported { get; init; }
    }

    /// <summary>Hospital → supervisor. Policy, ledger, data and program allow the round. Nothing is computed or charged
    /// yet. The hospital keeps the round's privacy budget from other jobs until the attempt ends.</summary>
    public sealed record Ready(RoundId Id, HospitalId Hospital) : IRoundAnswer;

    /// <summary>Hospital → supervisor. The job's program waits until the program of another job has ended its round.
    /// The round's deadline begins anew. The hospital repeats this message three times in each deadline, and once more
    /// when the program starts. So the round does not wait for a hospital that has lost its queue.</summary>
    public sealed record Queued(RoundId Id, HospitalId Hospital) : IRoundAnswer;

    /// <summary>Hospital → hub. The hospital takes no further part in this attempt.</summary>
    /// <param name="Detail">One sentence for the round's record. It follows from no patient and from no sum.</param>
    public sealed record Declined(RoundId Id, HospitalId Hospital, DropReason Reason, string Detail) : IRoundAnswer
    {
        /// <summary>The number of the fault that the detail describes; null if it has none.</summary>
        public FaultNumber? Number { get; init; }

        /// <summary>With <see cref="DropReason.Rejected"/>: the round of the sum. With
        /// <see cref="DropReason.OtherDraw"/>: the right <see cref="RoundOffer.Draw"/>.</summary>
        public int Subject { get; init; }

        /// <summary>A head that another hospital has signed, and that its <see cref="KeyAnnouncement"/>
        /// contradicts.</summary>
        public SignedLedgerHead? Ledger { get; init; }
    }

    /// <summary>Hospital → supervisor. The hospital's weight delta, or its counts: sealed and masked.</summary>
    /// <param name="View">As <see cref="SumCipher.View"/>. Only uploads with the same view can be added.</param>
    public sealed record Upload(RoundId Id, Digest View, Contribution Contribution, SealedVector Vector)
        : IRoundAnswer, ICarriesPayload
    {
        public HospitalId Hospital => Contribution.Hospital;

        /// <summary>If the step improves the model: its number among such steps, from 1. Otherwise 0.</summary>
        public int Iteration { get; init; }

        /// <summary>The hospital's disk holds its state after this round. It needs no older sum again.</summary>
        public int Stored { get; init; }

        /// <summary>If the words travel as a file: its <see cref="ChunkChecksums"/>. The transport sets them.</summary>
        public ByteString Pieces { get; init; }

        public Payload GetPayload() => Vector.Words;

        /// <summary>The same upload with its <see cref="Pieces"/>, and with their hash as the name of its file. This
        /// reads all words.</summary>
        public Upload WithChunkChecksums()
        {
            var checksums = ChunkChecksums.Compute(Vector.Words.Bytes.AsMemory());
            var words = Vector.Words with { FileHash = Digest.Of(checksums.Span) };
            return this with { Pieces = checksums, Vector = Vector with { Words = words } };
        }

        public ICarriesPayload With(Payload payload) => this with { Vector = Vector with { Words = payload } };
    }

    /// <summary>What the hub keeps of a <see cref="Deal"/>, to check and to use the secrets that it recovers.</summary>
    /// <param name="Escrows">For each invited hospital: the pair's seed under the escrow key. Empty for the dealer.
    /// </param>
    public sealed record Dealer(
        HospitalId Hospital, Digest SeedCommitment, Digest EscrowCommitment, ImmutableArray<ByteString> Escrows);

    /// <summary>Hospital → supervisor. The secret shares of a guarded attempt.</summary>
    /// <param name="Envelopes">For each invited hospital: its two shares, encrypted. Empty for the dealer.</param>
    public sealed record Deal(RoundId Id, Dealer Dealer, Digest View, ImmutableArray<ByteString> Envelopes)
        : IRoundAnswer
    {
        public HospitalId Hospital => Dealer.Hospital;
    }

    /// <summary>Supervisor → hospital.</summary>
    /// <param name="Dealers">S, sorted.</param>
    /// <param name="Envelopes">From each other dealer, in the same order.</param>
    public sealed record Inbox(RoundId Id, ImmutableArray<HospitalId> Dealers, ImmutableArray<ByteString> Envelopes)
        : IRoundMessage;

    /// <summary>Supervisor → hospital.</summary>
    /// <param name="Hospitals">U: those with a whole upload, sorted.</param>
    public sealed record Survivors(RoundId Id, ImmutableArray<HospitalId> Hospitals) : IRoundMessage;

    /// <summary>Hospital → supervisor.</summary>
    /// <param name="Signature">Of <see cref="GuardedAttempt.ComputeConsistencyHash"/>.</param>
    public sealed record Consistency(RoundId Id, HospitalId Hospital, Signature Signature) : IRoundAnswer;

    /// <summary>Supervisor → hospital. A quorum of the survivors has signed the same sets.</summary>
    public sealed record UnmaskRequest(RoundId Id, ImmutableArray<Consistency> Signatures) : IRoundMessage;

    /// <summary>Hospital → supervisor.</summary>
    /// <param name="Shares">For each dealer: a share of its own seed if it has survived, else of its escrow key.
    /// </param>
    public sealed record UnmaskResponse(RoundId Id, HospitalId Hospital, ImmutableArray<ByteString> Shares)
        : IRoundAnswer;

    /// <summary>Hospital → coordinator. The hospital lacks the sums from this round on.</summary>
    public sealed record SumsRequested(RoundId Id, HospitalId Hospital, int Round) : IRoundAnswer;

    /// <summary>Coordinator → hospital.</summary>
    /// <param name="Round">The round that was asked for.</param>
    /// <param name="Rounds">The sums from that round on: one large sum, or several small ones. Empty if the hub has
    /// deleted that round's sum.</param>
    public sealed record Sums(RoundId Id, int Round, ImmutableArray<SealedSum> Rounds) : ICarriesPayload
    {
        public Payload GetPayload() => Rounds is [var only] ? only.Vector.Words : Payload.Empty;

        public ICarriesPayload With(Payload payload) => this with { Rounds = [Rounds[0].With(payload)] };
    }

    /// <summary>Hospital → coordinator. The hospital lacks the earlier result that the job starts from.</summary>
    public sealed record StartRequested(RoundId Id, HospitalId Hospital) : IRoundAnswer;

    /// <summary>Coordinator → hospital.</summary>
    /// <param name="Start">What another hospital has answered to <see cref="ModelRequested"/>; empty if none
    /// has.</param>
    public sealed record StartSent(RoundId Id, Payload Start) : ICarriesPayload
    {
        public Payload GetPayload() => Start;

        public ICarriesPayload With(Payload payload) => this with { Start = payload };
    }

    /// <summary>Coordinator → hospital. Another member of this key generation lacks the result that the job starts
    /// from.
    /// </summary>
    public sealed record ModelRequested(RoundId Id, Digest Generation) : IRoundMessage;

    /// <summary>Hospital → coordinator.</summary>
    /// <param name="Model">The earlier result with its weights and signatures, under the key generation's job key.
    /// Empty if the hospital lacks it too.</param>
    public sealed record ModelSent(RoundId Id, HospitalId Hospital, Payload Model) : IRoundAnswer, ICarriesPayload
    {
        public Payload GetPayload() => Model;

        public ICarriesPayload With(Payload payload) => this with { Model = payload };
    }

    /// <summary>Hospital → coordinator. Progress, or the reason of a refusal, for the job's researchers.</summary>
    public sealed record Reported(RoundId Id, EncryptedProgress Progress) : IRoundAnswer
    {
        public HospitalId Hospital => Progress.Hospital;
    }

    /// <summary>Supervisor → hospital. The attempt is over without this hospital's vector. It may stop its work.
    /// </summary>
    public sealed record AttemptClosed(RoundId Id) : IRoundMessage;

    /// <summary>Coordinator → hospital. The job has ended or pauses. The hospital may free its patients, its program
    /// and the keys of the key generation.</summary>
    /// <param name="Id">The attempt that would come next. If the hospital knows it, the job has continued
    /// since.</param>
    /// <param name="IsFinal">Whether the hub has the job's last result. The hospital then deletes the job's keys and
    /// its state, and never answers a round of the job again.</param>
    public sealed record JobClosed(RoundId Id, bool IsFinal) : IRoundMessage
    {
        /// <summary>Whether the hub may go on by itself. Otherwise the job's author must submit the job
        /// again.</summary>
        public bool IsPause { get; init; }

        /// <summary>The author's signature of the submission that has ended. Default for the first one.</summary>
        public Signature Submission { get; init; }
    }
}

/// <summary>Whether a hospital answers an offer with its vector, or first with <see cref="RoundProtocol.Ready"/>.
/// </summary>
public enum OfferStage
{
    /// <summary>The hospital only says whether it would answer.</summary>
    Asks = 1,

    /// <summary>The hospital answers, unless the step needs a new grant of its ledger.</summary>
    Usual = 2,

    /// <summary>Enough hospitals are ready. The hospital answers.</summary>
    Confirmed = 3,
}

/// <summary>Why a hospital is missing from a round's sum. The numeric values are stored in journals.</summary>
public enum DropReason
{
    /// <summary>The hospital sent nothing before the deadline.</summary>
    Silent = 1,

    /// <summary>The hospital's rules or data do not fit the job.</summary>
    Refused = 2,

    /// <summary>The hospital lacks a sum or a key, so it cannot reach the round's state.</summary>
    CannotCatchUp = 4,

    /// <summary>The hospital sent something that the protocol does not allow.</summary>
    Malformed = 5,

    /// <summary>The hospital's public number of patients is above the plan's weight cap.</summary>
    WeightAboveCap = 6,

    /// <summary>The hospital has refused a message of the hub or of another hospital.</summary>
    Withdrew = 7,

    /// <summary>Its privacy policy or its ledger does not allow the job.</summary>
    PrivacyRefused = 8,

    /// <summary>The hospital could not write its release record or the job's keys, so it sends no update.</summary>
    StateNotKept = 9,

    /// <summary>An unexpected error in a step that does not see patients.</summary>
    Failed = 10,

    /// <summary>The hospital already took part in a later round of the job. The hub's journal is too old.</summary>
    Ahead = 11,

    /// <summary>The hospital is no member of the key generation, or has lost its keys in a restart.</summary>
    NeedsKeys = 12,

    /// <summary>The hospital keeps the rest of its privacy budget for another job that is about to begin.</summary>
    BudgetReserved = 13,

    /// <summary>A sum has failed the hospital's check. It was not applied.</summary>
    Rejected = 14,

    /// <summary>The job has no further step.</summary>
    Done = 15,

    /// <summary>The step needs another choice of hospitals.</summary>
    OtherDraw = 16,

    /// <summary>The result waits for a data officer.</summary>
    Held = 17,

    /// <summary>The hospital has not approved the job or its study, or has withdrawn.</summary>
    NotApproved = 20,

    /// <summary>The job waits for a person at the hospital, for example after a new key.</summary>
    ApprovalPending = 21,

    /// <summary>Failed attempts have used up the job's reserve, and the job needs this step.</summary>
    ReserveSpent = 22,

    /// <summary>As <see cref="ReserveSpent"/>, but the job can do without this step. The hospital may still pay for
    /// later steps, such as the evaluation.</summary>
    StepUnpaid = 23,
}
