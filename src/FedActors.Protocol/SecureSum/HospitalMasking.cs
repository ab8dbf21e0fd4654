using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Numerics;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Protocol.SecureSum;

//  Hospital's side of a secure sum
//      Masks one update. Only a sum over a survivor set that a quorum signed can be opened. The hospital answers each
//      request once. A repeated request gets the stored answer, and a different one gets none.
//  Source:   Bonawitz et al., CCS 2017, active adversary, with one
//            threshold and with every mask bound to the view of the round.
//  Secrets:  two private keys, a seed and shares of others. Only this object holds them. It wipes them as early as
//            possible, and when it is disposed.
//  Proof:    HospitalMasking.md

/// <summary>
/// One session of one hospital. It turns messages into decisions. Not thread-safe. If the caller cannot write its
/// journal, it must dispose this object and recover another one from the journal.
/// </summary>
public sealed class HospitalMasking : IDisposable
{
    private readonly HospitalId _self;
    private readonly SiteKey _key;
    private readonly Roster _roster;
    private readonly MaskingPolicy _policy;
    // null after a restart, because a recovered session draws no secrets
    private readonly IRandomSource? _random;
    private readonly SharedAgreements? _agreements;
    private readonly HashSet<SurvivorSignature> _verified = [];
    private RoundSpec? _spec;
    private Digest _session;
    private Digest _u1Hash, _u2Hash;
    private ImmutableArray<HospitalId> _u1 = [], _u2 = [], _u3 = [];
    private MaskingSecrets? _secrets;
    private Advertise? _advertise;
    private Shares? _shares;
    private Masked? _masked;
    private Consistency? _consistency;
    private UnmaskResponse? _response;
    private Digest? _inbox;
    private ImmutableArray<SignedLedgerHead> _ledgers = [];

    /// <param name="self">The id of this hospital.</param>
    /// <param name="key">The hospital's signing key. The caller keeps it.</param>
    /// <param name="roster">The trust anchor.</param>
    /// <param name="policy">This hospital's minimum requirements for a round.</param>
    /// <param name="random">The source of keys, seeds, coefficients and nonces.</param>
    /// <param name="ledger">The state from this hospital's journal.</param>
    /// <param name="agreements">Only for simulated hospitals: shares their key agreements.</param>
    public HospitalMasking(
        HospitalId self, SiteKey key, Roster roster, MaskingPolicy policy, IRandomSource random, MaskingLedger ledger,
        SharedAgreements? agreements = null) =>
        (_self, _key, _roster, _policy, _random, Ledger, _agreements) =
        (self, key, roster, policy, random, ledger, agreements);

    private HospitalMasking(
        HospitalId self, SiteKey key, Roster roster, MaskingPolicy policy, MaskingLedger ledger,
        MaskingLedger.Entry entry)
    {
        _self = self;
        _key = key;
        _roster = roster;
        _policy = policy;
        Ledger = ledger;
        var masked = entry.Masked;
        _spec = masked.Spec;
        _session = masked.Session;
        _masked = masked.Message;
        _u2 = masked.Sharers;
        _u1Hash = _masked.KeysHash;
        _u2Hash = _masked.SharersHash;
        _consistency = entry.Signed?.Message;
        _u3 = entry.Signed?.Hospitals ?? [];
        _response = entry.Released?.Message;
        Phase = _consistency is null ? MaskingPhase.Masked : MaskingPhase.Signed;
        if (_response is not null)
            Phase = MaskingPhase.Released;
    }

    /// <summary>The current phase.</summary>
    public MaskingPhase Phase { get; private set; }

    /// <summary>The state from the journal, with the changes of this session.</summary>
    public MaskingLedger Ledger { get; private set; }

    /// <summary>The round of this session; null until it is open.</summary>
    public RoundSpec? Spec => _spec;

    /// <summary>
    /// Recovers a session after a restart. It can repeat stored messages and sign one survivor set. It has no secrets,
    /// so it masks nothing and releases no new shares. Null if the journal does not contain the session.
    /// </summary>
    public static HospitalMasking? Recover(
        HospitalId self, SiteKey key, Roster roster, MaskingPolicy policy, MaskingLedger ledger, Digest session) =>
        ledger.Of(session) is { } entry ? new HospitalMasking(self, key, roster, policy, ledger, entry) : null;

    /// <summary>Checks the round and advertises new keys.</summary>
    public MaskingDecision Receive(RoundOpen message, LocalView view)
    {
        var session = message.Session;
        if (Phase != MaskingPhase.Idle)
            return session == _session
                ? Repeat(_advertise)
                : Ignore(AbortCode.WrongPhase, "another session is under way");
        if (!IsFromCoordinator(message))
            return Ignore(AbortCode.BadSignature, "the invitation is not signed by the coordinator");
        if (_random is null)
            return Ignore(AbortCode.SecretsLost, "a recovered session opens no round");
        var spec = message.Spec;
        if (Refuses(spec, view) is { } refusal)
            return new MaskingDecision.Rejected(refusal, Ends: false, Decline(message, refusal.Code));

        _spec = spec;
        _session = session;
        _secrets = new MaskingSecrets(session, _self, _random, _agreements);
        _advertise = Signed(_secrets.Advertise() with { Ledger = view.Ledger });
        Phase = MaskingPhase.Advertised;
        return Send(_advertise);
    }

    /// <summary>Checks all keys, splits this hospital's secrets and seals the shares.</summary>
    public MaskingDecision Receive(Roster1 message)
    {
        if (Unfit(message) is { } unfit)
            return unfit;
        var adverts = message.Adverts;
        var u1Hash = HospitalSet.KeysHash(_session, adverts);
        if (!_roster.Coordinator.Verifies(Roster1.StatementOf(_session, u1Hash), message.Signature))
            return Ignore(AbortCode.BadSignature, "the keys are not signed by the coordinator");
        if (Phase != MaskingPhase.Advertised)
            return u1Hash == _u1Hash
                ? Repeat(_shares)
                : End(AbortCode.Equivocation, "the coordinator shows two sets of keys for one session");
        if (RosterChecks.Fault(adverts, _spec!, _session, _roster) is { } fault)
            return End(fault);
        var u1 = adverts.Select(advert => advert.Hospital).ToImmutableArray();
        var own = u1.BinarySearch(_self);
        if (own < 0 || adverts[own].Statement() != _advertise!.Statement())
            return End(AbortCode.OwnAdvertAltered, "the coordinator shows other keys of this hospital than it sent");
        foreach (var advert in adverts)
            if (RosterChecks.LedgerAhead(advert, _spec!, Ledger.Witness) is { } ahead)
                return End(RosterChecks.LedgerBehind(ahead), ahead: ahead);

        var graph = new MaskGraph(_spec!.Graph, _session, u1, [.. adverts.Select(advert => advert.Beacon)]);
        if (_secrets!.Split(graph, adverts, u1Hash, _random!, out var envelopes) is { } badKey)
            return End(AbortCode.BadKey, badKey, $"the platform refuses a key of {badKey}");
        _u1 = u1;
        _u1Hash = u1Hash;
        // Keep only the last ledger records (heads) of this hospital's neighbours in the mask graph. The list then
        // stays short, even in a cohort of thousands.
        _ledgers =
            [.. adverts.Where(advert => graph.AreNeighbours(_self, advert.Hospital)).Select(advert => advert.Ledger)
                .OfType<SignedLedgerHead>()];
        _shares = Signed(new Shares(_session, _self, u1Hash, envelopes));
        Phase = MaskingPhase.Shared;
        return Send(_shares);
    }

    /// <summary>
    /// Opens the shares of the others and masks the update in place. If the answer is accepted with an event to
    /// journal,
    /// <paramref name="residues"/> now holds the masked vector. The caller makes the vector durable, then the event,
    /// and then sends. In every other case, the residues do not change.
    /// </summary>
    /// <param name="residues">The encoded update as little-endian words of the round's ring, with 1 at the constant's
    /// index.</param>
    /// <exception cref="ArgumentException">The residues do not fit the ring, or the constant is not 1.</exception>
    public MaskingDecision Receive(Inbox message, Span<byte> residues)
    {
        if (Unfit(message) is { } unfit)
            return unfit;
        if (!IsFromCoordinator(message))
            return Ignore(AbortCode.BadSignature, "the inbox is not signed by the coordinator");
        if (message.To != _self)
            return Ignore(AbortCode.ViewMismatch, "the inbox is another hospital's");
        if (_masked is not null)
        {
            var isSame = _inbox is null || _inbox == message.Content();
            if (isSame && HospitalSet.SharersHash(_session, message.Sharers) == _u2Hash)
                return Repeat(_masked);
            return TwoInboxes();
        }
        if (Phase != MaskingPhase.Shared)
            return Ignore(AbortCode.WrongPhase, "an inbox before this hospital shared its secrets");

        var u2 = message.Sharers;
        if (!HospitalSet.IsSorted(u2) || !HospitalSet.IsSubset(u2, _u1) || !HospitalSet.Holds(u2, _self))
            return End(AbortCode.ViewMismatch,
                "the sharers must be sorted, must all have keys, and must include this hospital");
        if (u2.Length < _spec!.Thresholds.MinSurvivors)
            return End(AbortCode.TooFew, $"{u2.Length} hospitals shared, {_spec.Thresholds.MinSurvivors} are needed");
        var ring = _spec.Ring;
        if (residues.Length != ring.Bytes)
            throw new ArgumentException($"The residues have {residues.Length} bytes instead of {ring.Bytes}.",
                nameof(residues));
        if (Residue.At(residues, ring.ConstantOne, ring.WordBits) != 1)
            throw new ArgumentException($"The constant at coordinate {ring.ConstantOne} is not 1.", nameof(residues));
        if (_secrets!.Open(message.Envelopes, u2, _u1Hash, out var evidence) is { } refusal)
            return End(refusal, evidence);

        _inbox = message.Content();
        (_u2, _u2Hash) = (u2, HospitalSet.SharersHash(_session, u2));
        _secrets.Mask(residues, u2, new MaskContext(ring.WordBits, ring.Coordinates, _u1Hash, _u2Hash, _spec.Model));
        _masked = Signed(new Masked(_session, _self, _u1Hash, _u2Hash, Digest.Of(residues)));
        Phase = MaskingPhase.Masked;
        return Commit(new MaskingEvent.MaskedReady(_session, _spec, u2, _masked) { Ledgers = _ledgers }, _masked);

        MaskingDecision TwoInboxes() =>
            End(AbortCode.Equivocation, "the coordinator shows two inboxes for one session");
    }

    /// <summary>Repeats the announcement of the masked vector. The caller sends the spooled bytes again.</summary>
    public MaskingDecision Receive(MaskedWanted message) =>
        Unfit(message) ?? (IsFromCoordinator(message)
            ? Repeat(_masked)
            : Ignore(AbortCode.BadSignature, "the request is not signed by the coordinator"));

    /// <summary>
    /// Signs the survivor set: only one in each session. Without noise, the hospital's own rule may allow only the
    /// whole cohort.
    /// </summary>
    public MaskingDecision Receive(Survivors message)
    {
        if (Unfit(message) is { } unfit)
            return unfit;
        if (!IsFromCoordinator(message))
            return Ignore(AbortCode.BadSignature, "the survivors are not signed by the coordinator");
        if (_masked is null)
            return Ignore(AbortCode.WrongPhase, "survivors before this hospital masked its update");
        var u3 = message.Hospitals;
        if (_consistency is not null)
            return u3.SequenceEqual(_u3)
                ? Repeat(_consistency)
                : End(AbortCode.Equivocation, "the coordinator shows two survivor sets for one session");
        if (!HospitalSet.IsSorted(u3) || !HospitalSet.IsSubset(u3, _u2) || !HospitalSet.Holds(u3, _self))
            return End(AbortCode.ViewMismatch,
                "the survivors must be sorted, must all have sent shares, and must include this hospital");
        if (u3.Length < _spec!.Thresholds.MinSurvivors)
            return End(AbortCode.TooFew, $"{u3.Length} survivors, {_spec.Thresholds.MinSurvivors} are needed");
        if (FindOtherHospitals(u3) is { } conflict)
            return End(conflict);

        _u3 = u3;
        _consistency = Signed(new Consistency(
            _session, _self, _u1Hash, _u2Hash, HospitalSet.SurvivorsHash(_session, u3), _spec.Model));
        Phase = MaskingPhase.Signed;
        return Commit(new MaskingEvent.SurvivorSetSigned(_session, u3, _consistency), _consistency);
    }

    /// <summary>
    /// Releases the shares that open the sum. For each survivor, this hospital releases its share of the survivor's
    /// seed. For each hospital that sent shares and then dropped out, it releases its share of the mask key. It
    /// releases shares only once, and only for the survivor set that it signed. A quorum must have signed the same set.
    /// Under the rule same-hospitals, all survivors must have signed a sum without noise. Otherwise a hospital that did
    /// not sign could take part in a sum over another set.
    /// </summary>
    public MaskingDecision Receive(UnmaskRequest message)
    {
        if (Unfit(message) is { } unfit)
            return unfit;
        if (!IsFromCoordinator(message))
            return Ignore(AbortCode.BadSignature, "the unmask request is not signed by the coordinator");
        if (_consistency is null)
            return Ignore(AbortCode.WrongPhase, "an unmask request before this hospital signed a survivor set");
        if (message.SurvivorsHash != _consistency.SurvivorsHash)
            return End(AbortCode.Equivocation, "the unmask request is about other survivors than this hospital signed");
        if (_response is not null)
            return Repeat(_response);
        if (_secrets is null)
            return Ignore(AbortCode.SecretsLost, "this hospital restarted and holds no shares of this session");
        var needed = _spec!.Noise.Kind == NoiseKind.None && _policy.WithoutNoise == WithoutNoise.SameHospitals
            ? _u3.Length
            : _spec.Thresholds.Quorum;
        if (!RosterChecks.IsSigned(message.Signatures, _consistency, _u3, needed, _roster, _verified))
            return Ignore(AbortCode.NotEnoughSignatures, $"fewer than {needed} hospitals signed these survivors");

        _response = Signed(new UnmaskResponse(_session, _self, message.SurvivorsHash, _secrets.Release(_u3)));
        Wipe();
        Phase = MaskingPhase.Released;
        return Commit(new MaskingEvent.SharesReleased(_session, _spec.Model, _u3, _response), _response);
    }

    /// <summary>Ends the session because the sum is open. The caller fetches the sum by its hash and checks
    /// it.</summary>
    public MaskingDecision Receive(Result message)
    {
        if (_spec is null || message.Session != _session)
            return Ignore(AbortCode.StaleRound, "a message of another session");
        if (!IsFromCoordinator(message))
            return Ignore(AbortCode.BadSignature, "the result is not signed by the coordinator");
        if (_consistency is not null && !message.Hospitals.SequenceEqual(_u3))
            return End(AbortCode.Equivocation, "the result is about other survivors than this hospital signed");
        if (_consistency is not null
            && !RosterChecks.IsSigned(message.Signatures, _consistency, _u3, _spec.Thresholds.Quorum, _roster,
                _verified))
            return Ignore(AbortCode.NotEnoughSignatures,
                $"fewer than {_spec.Thresholds.Quorum} hospitals signed these survivors");
        Wipe();
        Phase = MaskingPhase.Ended;
        return new MaskingDecision.Accepted([], []);
    }

    /// <summary>Ends the session because the coordinator gave up.</summary>
    public MaskingDecision Receive(Abort message)
    {
        if (_spec is null || message.Session != _session)
            return Ignore(AbortCode.StaleRound, "a message of another session");
        if (!IsFromCoordinator(message))
            return Ignore(AbortCode.BadSignature, "the abort is not signed by the coordinator");
        Wipe();
        Phase = MaskingPhase.Ended;
        return new MaskingDecision.Accepted([], []);
    }

    /// <summary>Declines an invitation for this hospital's own reasons, such as its budget, its data or an
    /// operator.</summary>
    public Withdrawal Decline(RoundOpen message, AbortCode code) =>
        Signed(new Withdrawal(message.Session, _self, code, _self, Digest.Of([])));

    /// <summary>Leaves the open session for this hospital's own reasons.</summary>
    public Withdrawal Withdraw(AbortCode code)
    {
        Wipe();
        Phase = MaskingPhase.Ended;
        return Signed(new Withdrawal(_session, _self, code, _self, Digest.Of([])));
    }

    /// <summary>Wipes every secret.</summary>
    public void Dispose() => Wipe();

    /// <summary>The hospital and the phase.</summary>
    public override string ToString() => $"{_self}: {Phase}";

    private Refusal? Refuses(RoundSpec spec, LocalView view)
    {
        if (spec.Fault() is { } fault)
            return fault;
        if (spec.Roster != _roster.HashKeys(spec.Cohort) || !HospitalSet.IsSubset(spec.Cohort, _roster.Hospitals))
            return Refusal.By(AbortCode.ViewMismatch, "the round is about another roster");
        if (!HospitalSet.Holds(spec.Cohort, _self))
            return Refusal.By(AbortCode.NotInvited, $"{_self} is not in the cohort");
        if (_policy.Refuses(spec) is { } weak)
            return weak;
        if (spec.Model != view.Model)
            return Refusal.By(AbortCode.ModelMismatch, "the round is about another model than this hospital received");
        if (spec.Task != view.Task)
            return Refusal.By(AbortCode.PlanMismatch, "the round is about another plan than this hospital approved");
        if (view.PreviousSum is { } sum && spec.PreviousSum != sum)
            return Refusal.By(AbortCode.ModelChainBroken, "the model does not follow from the sum this hospital knows");
        return Ledger.IsAhead(spec)
            ? null
            : Refusal.By(AbortCode.StaleRound, $"round {spec.Round} attempt {spec.Attempt} lies behind this hospital");
    }

    // The difference of two sums without noise reveals the update of the hospitals that are in only one of them. With
    // noise, each sum has its own noise, which the hospital charged.
    private Refusal? FindOtherHospitals(ImmutableArray<HospitalId> u3)
    {
        if (_spec!.Noise.Kind != NoiseKind.None || _policy.WithoutNoise == WithoutNoise.AnyHospitals)
            return null;
        if (_policy.WithoutNoise != WithoutNoise.SameHospitals)
            return new Refusal(AbortCode.LedgerConflict, [], "this hospital takes part in no sum without noise");
        var missing = _spec.Cohort.RemoveRange(u3);
        if (missing.IsEmpty)
            return null;
        return new Refusal(AbortCode.LedgerConflict, missing,
            "without noise, this hospital signs only a sum of all invited hospitals; missing: "
                + $"{string.Join(", ", missing)}");
    }

    private MaskingDecision.Rejected? Unfit(FromCoordinator message)
    {
        if (_spec is null || message.Session != _session)
            return Ignore(AbortCode.StaleRound, "a message of another session");
        return Phase == MaskingPhase.Ended ? Ignore(AbortCode.WrongPhase, "this session is over") : null;
    }

    private bool IsFromCoordinator(FromCoordinator message) =>
        _roster.Coordinator.Verifies(message.Statement(), message.Signature);

    private MaskingDecision.Accepted Commit(MaskingEvent @event, FromHospital message)
    {
        Ledger = Ledger.Apply(@event);
        return new MaskingDecision.Accepted([@event], [message]);
    }

    private static MaskingDecision.Accepted Send(FromHospital message) => new([], [message]);

    private static MaskingDecision Repeat(FromHospital? stored) =>
        stored is not null
            ? Send(stored)
            : Ignore(AbortCode.SecretsLost, "this hospital does not hold that answer, or not any more");

    private static MaskingDecision.Rejected Ignore(AbortCode code, string sentence) =>
        Ignore(Refusal.By(code, sentence));

    private static MaskingDecision.Rejected Ignore(Refusal why) => new(why, Ends: false, null);

    private MaskingDecision.Rejected End(AbortCode code, string sentence) => End(Refusal.By(code, sentence));

    private MaskingDecision.Rejected End(AbortCode code, HospitalId culprit, string sentence) =>
        End(Refusal.By(code, culprit, sentence));

    private MaskingDecision.Rejected End(Refusal why, Digest? evidence = null, SignedLedgerHead? ahead = null)
    {
        Wipe();
        Phase = MaskingPhase.Ended;
        var culprit = why.Culprits.IsEmpty ? _self : why.Culprits[0];
        return new MaskingDecision.Rejected(why, Ends: true,
            Signed(new Withdrawal(_session, _self, why.Code, culprit, evidence ?? Digest.Of([])) { Ledger = ahead }));
    }

    private TMessage Signed<TMessage>(TMessage message) where TMessage : FromHospital => message.SignedBy(_key);

    private void Wipe()
    {
        _secrets?.Dispose();
        _secrets = null;
    }
}
