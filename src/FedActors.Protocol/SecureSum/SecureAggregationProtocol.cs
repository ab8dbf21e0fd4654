using System.Collections.Immutable;
using FedActors.Protocol.Identity;

namespace FedActors.Protocol.SecureSum;

/// <summary>
/// Coordinator ↔ hospitals, one secure sum:
/// <code>
///   coordinator                                   hospital
///      │ ── RoundOpen ──────────────────────────────▶ │   checks plan, model, policy; draws keys
///      │ ◀───────────────────────────── Advertise ─── │
///      │ ── Roster1 (U1: whose keys) ───────────────▶ │   agrees keys, splits its secrets
///      │ ◀──────────────────────────────── Shares ─── │
///      │ ── Inbox (U2: who shared) ─────────────────▶ │   masks; journals MaskedReady
///      │ ◀──────────────────── Masked, MaskedChunk ── │
///      │ ── Survivors (U3: whose sum) ──────────────▶ │   journals SurvivorSetSigned
///      │ ◀─────────────────────────── Consistency ─── │
///      │ ── UnmaskRequest (a quorum of those) ──────▶ │   journals SharesReleased
///      │ ◀──────────────────────── UnmaskResponse ─── │
///      │ ── Result ─────────────────────────────────▶ │
///      at any time: Withdrawal ◀──, ──▶ Abort, and after a crash of the hub ──▶ MaskedWanted
/// </code>
/// Every message except a chunk is signed over <see cref="SignedMessage.Statement"/>, a canonical encoding of all its
/// fields. No message can name a hospital as both a survivor and a dropout. Records with lists do not compare by value,
/// so compare their statements.
/// </summary>
public static class SecureAggregationProtocol
{
    /// <summary>The length of every <see cref="MaskedChunk"/> in bytes. The last one may be shorter.</summary>
    public const int ChunkSize = 64_000;

    /// <summary>A signed message of one session.</summary>
    public abstract record SignedMessage : IWireMessage
    {
        /// <summary>The session id.</summary>
        public abstract Digest Session { get; init; }

        /// <summary>The sender's signature over <see cref="Statement"/>.</summary>
        public Signature Signature { get; init; }

        /// <summary>SHA-256 of the canonical encoding of all fields except the signature.</summary>
        public abstract Digest Statement();
    }

    /// <summary>Hospital → coordinator.</summary>
    public abstract record FromHospital : SignedMessage, IFromHospital
    {
        /// <summary>The sender.</summary>
        public abstract HospitalId Hospital { get; init; }
    }

    /// <summary>Coordinator → hospital.</summary>
    public abstract record FromCoordinator : SignedMessage;

    /// <summary>The message with the signature of <paramref name="key"/>.</summary>
    public static TMessage SignedBy<TMessage>(this TMessage message, SiteKey key) where TMessage : SignedMessage =>
        (TMessage)(message with { Signature = key.Sign(message.Statement()) });

    /// <summary>Coordinator → hospital. An attempt is open.</summary>
    public sealed record RoundOpen(RoundSpec Spec) : FromCoordinator
    {
        /// <summary>The session id, computed from the spec.</summary>
        public override Digest Session { get => Spec.SessionId(); init => _ = value; }

        /// <inheritdoc/>
        public override Digest Statement() => Begin("FA/open/v1", Session).Seal();
    }

    /// <summary>
    /// Hospital → coordinator. Two ephemeral keys, a commitment to a seed, and a random value for the graph.
    /// </summary>
    /// <param name="EnvelopeKey">P-256 point for sealing shares, 64 bytes.</param>
    /// <param name="MaskKey">P-256 point for pairwise masks, 64 bytes.</param>
    /// <param name="SeedCommitment">Hash of the seed of the hospital's own mask.</param>
    /// <param name="Beacon">32 random bytes.</param>
    public sealed record Advertise(
        Digest Session, HospitalId Hospital, ByteString EnvelopeKey, ByteString MaskKey, Digest SeedCommitment,
        Digest Beacon) : FromHospital
    {
        /// <summary>The head of its privacy ledger, which the others remember; null in a job without noise.</summary>
        public SignedLedgerHead? Ledger { get; init; }

        /// <inheritdoc/>
        public override Digest Statement() => WithLedger(
            Begin("FA/adv/v1", Session).Hospital(Hospital).Bytes(EnvelopeKey).Bytes(MaskKey).Digest(SeedCommitment)
                .Digest(Beacon),
            Ledger);
    }

    /// <summary>Coordinator → hospital. U1: the keys are fixed.</summary>
    /// <param name="Adverts">Sorted by hospital, each with its hospital's signature.</param>
    public sealed record Roster1(Digest Session, ImmutableArray<Advertise> Adverts) : FromCoordinator
    {
        /// <inheritdoc/>
        public override Digest Statement() => StatementOf(Session, HospitalSet.KeysHash(Session, Adverts));

        internal static Digest StatementOf(Digest session, Digest keysHash) =>
            Begin("FA/roster1/v1", session).Digest(keysHash).Seal();
    }

    /// <summary>A sealed pair of shares, with the hospital at the other end.</summary>
    /// <param name="Peer">The holder in <see cref="Shares"/>, the dealer in <see cref="Inbox"/>.</param>
    /// <param name="Envelope">92 bytes that only the holder can open.</param>
    public readonly record struct SealedShares(HospitalId Peer, ByteString Envelope);

    /// <summary>Hospital → coordinator. The shares of its secrets, sealed for its neighbours.</summary>
    /// <param name="KeysHash">The U1 that the hospital saw.</param>
    /// <param name="Envelopes">Sorted by holder.</param>
    public sealed record Shares(
        Digest Session, HospitalId Hospital, Digest KeysHash, ImmutableArray<SealedShares> Envelopes) : FromHospital
    {
        /// <inheritdoc/>
        public override Digest Statement() =>
            List(Begin("FA/shares/v1", Session).Hospital(Hospital).Digest(KeysHash), Envelopes).Seal();
    }

    /// <summary>Coordinator → hospital. U2, the hospitals that shared, and the envelopes from this hospital's
    /// neighbours.</summary>
    /// <param name="Sharers">U2, sorted.</param>
    /// <param name="Envelopes">Sorted by dealer: the hospital's neighbours in U2.</param>
    public sealed record Inbox(
        Digest Session, HospitalId To, ImmutableArray<HospitalId> Sharers, ImmutableArray<SealedShares> Envelopes)
        : FromCoordinator
    {
        /// <summary>If one signature covers all inboxes: the hashes that link this inbox to the root of the tree. Else
        /// empty.</summary>
        public ImmutableArray<Digest> Beside { get; init; } = [];

        /// <summary>The root of the tree of all inboxes: <see cref="StatementTree"/>.</summary>
        /// <inheritdoc/>
        public override Digest Statement() => StatementTree.Root(Content(), Beside);

        /// <summary>SHA-256 of the canonical encoding of this inbox alone.</summary>
        internal Digest Content() => ContentWith(HospitalSet.SharersHash(Session, Sharers));

        // For the hub: all its inboxes name the same sharers, so their hash is computed once.
        internal Digest ContentWith(Digest sharersHash) =>
            List(Begin("FA/inbox/v1", Session).Hospital(To).Digest(sharersHash), Envelopes).Seal();
    }

    /// <summary>Coordinator → hospital, after a crash. Send the masked vector again.</summary>
    public sealed record MaskedWanted(Digest Session) : FromCoordinator
    {
        /// <inheritdoc/>
        public override Digest Statement() => Begin("FA/wanted/v1", Session).Seal();
    }

    /// <summary>Hospital → coordinator. Announces the masked vector, which follows in chunks.</summary>
    /// <param name="KeysHash">The U1 that its masks are bound to.</param>
    /// <param name="SharersHash">The U2 that its masks are bound to.</param>
    /// <param name="Vector">SHA-256 of the masked vector.</param>
    public sealed record Masked(
        Digest Session, HospitalId Hospital, Digest KeysHash, Digest SharersHash, Digest Vector) : FromHospital
    {
        /// <inheritdoc/>
        public override Digest Statement() => Begin("FA/masked/v1", Session)
            .Hospital(Hospital).Digest(KeysHash).Digest(SharersHash).Digest(Vector).Seal();
    }

    /// <summary>
    /// Hospital → coordinator. A piece of the masked vector. It is not signed, because <see cref="Masked"/> signs the
    /// whole vector.
    /// </summary>
    /// <param name="Index">From 0.</param>
    /// <param name="Bytes"><see cref="ChunkSize"/> bytes, fewer in the last.</param>
    public sealed record MaskedChunk(Digest Session, HospitalId Hospital, int Index, ByteString Bytes) : IFromHospital;

    /// <summary>Coordinator → hospital. U3, the hospitals whose updates are summed. This set never changes.</summary>
    /// <param name="Hospitals">U3, sorted.</param>
    public sealed record Survivors(Digest Session, ImmutableArray<HospitalId> Hospitals) : FromCoordinator
    {
        /// <inheritdoc/>
        public override Digest Statement() =>
            Begin("FA/survivors/v1", Session).Digest(HospitalSet.SurvivorsHash(Session, Hospitals)).Seal();
    }

    /// <summary>Hospital → coordinator. The only survivor set that this hospital signs in this session.</summary>
    public sealed record Consistency(
        Digest Session, HospitalId Hospital, Digest KeysHash, Digest SharersHash, Digest SurvivorsHash, Digest Model)
        : FromHospital
    {
        /// <inheritdoc/>
        public override Digest Statement() => Begin("FA/con/v1", Session)
            .Hospital(Hospital).Digest(KeysHash).Digest(SharersHash).Digest(SurvivorsHash).Digest(Model).Seal();
    }

    /// <summary>A hospital's signature of <see cref="Consistency"/>.</summary>
    public sealed record SurvivorSignature(HospitalId Hospital, Signature Signature);

    /// <summary>
    /// Coordinator → hospital. At least a quorum signed the same survivors. Release your shares. Only the survivor set
    /// decides which share of each hospital is released. The coordinator cannot choose.
    /// </summary>
    /// <param name="Signatures">Sorted by hospital.</param>
    public sealed record UnmaskRequest(
        Digest Session, Digest SurvivorsHash, ImmutableArray<SurvivorSignature> Signatures) : FromCoordinator
    {
        /// <inheritdoc/>
        public override Digest Statement() =>
            List(Begin("FA/unmask/v1", Session).Digest(SurvivorsHash), Signatures).Seal();
    }

    /// <summary>One share of 32 bytes: of the seed of a survivor's own mask, or of the mask key of a dropout.</summary>
    public readonly record struct ReleasedShare(HospitalId Owner, ByteString Share);

    /// <summary>Hospital → coordinator. One share for each member of U2 whose secrets it holds.</summary>
    /// <param name="Shares">Sorted by owner.</param>
    public sealed record UnmaskResponse(
        Digest Session, HospitalId Hospital, Digest SurvivorsHash, ImmutableArray<ReleasedShare> Shares) : FromHospital
    {
        /// <inheritdoc/>
        public override Digest Statement()
        {
            var writer = Begin("FA/response/v1", Session).Hospital(Hospital).Digest(SurvivorsHash)
                .Int32(Shares.Length);
            foreach (var share in Shares)
                writer.Hospital(share.Owner).Bytes(share.Share);
            return writer.Seal();
        }
    }

    /// <summary>Coordinator → hospital. The sum is open. Hospitals fetch its bytes by hash.</summary>
    /// <param name="Hospitals">U3, the hospitals whose updates are in the sum.</param>
    /// <param name="Sum">SHA-256 of the sum.</param>
    /// <param name="Signatures">Signatures of these survivors by at least a quorum.</param>
    public sealed record Result(
        Digest Session, ImmutableArray<HospitalId> Hospitals, Digest Sum, ImmutableArray<SurvivorSignature> Signatures)
        : FromCoordinator
    {
        /// <inheritdoc/>
        public override Digest Statement() => List(
            Begin("FA/result/v1", Session).Digest(HospitalSet.SurvivorsHash(Session, Hospitals)).Digest(Sum),
                Signatures).Seal();
    }

    /// <summary>Hospital → coordinator. The hospital leaves the session and gives the reason.</summary>
    /// <param name="Culprit">The hospital that it blames; itself if it blames nobody.</param>
    /// <param name="Evidence">SHA-256 of the envelope that did not open. In other cases, SHA-256 of an empty
    /// input.</param>
    public sealed record Withdrawal(
        Digest Session, HospitalId Hospital, AbortCode Code, HospitalId Culprit, Digest Evidence) : FromHospital
    {
        /// <summary>If the culprit shows an old head of its privacy ledger: the newer head that it once signed. Else
        /// null.</summary>
        public SignedLedgerHead? Ledger { get; init; }

        /// <inheritdoc/>
        public override Digest Statement() => WithLedger(
            Begin("FA/withdrawal/v1", Session).Hospital(Hospital).Int32((int)Code).Hospital(Culprit).Digest(Evidence),
            Ledger);
    }

    /// <summary>
    /// Coordinator → hospital. The session is over without a sum. A retry is a new attempt with new keys.
    /// </summary>
    /// <param name="Culprits">The hospitals that are to blame or missing, sorted.</param>
    public sealed record Abort(
        Digest Session, AbortCode Code, ImmutableArray<HospitalId> Culprits) : FromCoordinator
    {
        /// <inheritdoc/>
        public override Digest Statement() =>
            Begin("FA/abort/v1", Session).Int32((int)Code).Hospitals(Culprits).Seal();
    }

    private static CanonicalWriter Begin(string label, Digest session) => new CanonicalWriter(label).Digest(session);

    private static Digest WithLedger(CanonicalWriter writer, SignedLedgerHead? ledger)
    {
        ledger?.WriteTo(writer);
        return writer.Seal();
    }

    private static CanonicalWriter List(CanonicalWriter writer, ImmutableArray<SealedShares> envelopes)
    {
        writer.Int32(envelopes.Length);
        foreach (var (peer, envelope) in envelopes)
            writer.Hospital(peer).Bytes(envelope);
        return writer;
    }

    private static CanonicalWriter List(CanonicalWriter writer, ImmutableArray<SurvivorSignature> signatures)
    {
        writer.Int32(signatures.Length);
        foreach (var (hospital, signature) in signatures)
            writer.Hospital(hospital).Bytes(signature.Span);
        return writer;
    }
}
