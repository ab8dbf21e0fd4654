using System.Collections.Immutable;
using System.Runtime.InteropServices;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Protocol.SecureSum;

//  Hub's side of a secure sum
//      Collects keys, shares, masked vectors, signatures and released shares,
//      phase by phase, and opens one sum over one set.
//  Source:   Bonawitz et al., CCS 2017, active adversary, with one threshold.
//  Size:     one accumulator of the ring's bytes, whatever the number of hospitals; O(n k) for keys and shares.
//  Order:    addition mod 2^w: neither the order of messages nor a restart changes a bit of the sum.
//  Proof:    AggregationSession.md

/// <summary>
/// One attempt at one secure sum. At the start of each phase, the caller sends <see cref="MessagesFor"/> to each
/// hospital. It may send them again to the hospitals in <see cref="Awaited"/>. It passes each answer to this session.
/// When <see cref="IsReady"/> is true, it calls <see cref="Advance"/>. When the phase's time is over, it calls
/// <see cref="DeadlinePassed"/> instead. The caller journals the decision's events before it sends any message of the
/// next phase. Not thread-safe.
/// </summary>
public sealed class AggregationSession
{
    private readonly Roster _roster;
    private readonly SiteKey _key;
    private readonly Dictionary<HospitalId, Advertise> _adverts = [];
    private readonly HashSet<ByteString> _keys = [];
    private readonly Dictionary<HospitalId, Shares> _shares = [];
    private readonly Dictionary<HospitalId, Digest> _masked = [];
    private readonly Dictionary<HospitalId, Signature> _signatures = [];
    private readonly Dictionary<HospitalId, UnmaskResponse> _responses = [];
    private readonly Dictionary<HospitalId, SessionDropout> _left = [];
    // hospitals with refused messages that they did not sign
    private readonly Dictionary<HospitalId, SessionDropout> _forged = [];
    private readonly List<SessionDropout> _dropouts = [];
    private ImmutableArray<Advertise> _u1Adverts = [];
    private ImmutableArray<HospitalId> _u1 = [], _u2 = [], _u3 = [];
    // for each hospital that shared: the statement that it signed
    private Dictionary<HospitalId, Digest> _sharers = [];
    private Digest _u1Hash, _u2Hash, _u3Hash;
    private LedgerWitness _witness = LedgerWitness.Empty;
    private MaskGraph? _graph;
    private byte[]? _sum;
    // for each member of U2: the number of released shares
    private Dictionary<HospitalId, int> _released = [];
    private int _tried;                                                         // responses at the last attempt to open
    // the signed message of the phase, if all hospitals get the same one
    private FromCoordinator? _broadcast;
    // kept because two phases send it
    private Survivors? _survivors;
    // for each member of U2, under one signature; null until all envelopes are there
    private Dictionary<HospitalId, Inbox>? _inboxes;

    /// <param name="spec">The attempt.</param>
    /// <param name="roster">The trust anchor.</param>
    /// <param name="key">The coordinator's signing key; stays the caller's.</param>
    /// <exception cref="ArgumentException">The spec contradicts itself or the roster.</exception>
    public AggregationSession(RoundSpec spec, Roster roster, SiteKey key)
    {
        if (spec.Fault() is { } fault)
            throw new ArgumentException(fault.Sentence, nameof(spec));
        if (spec.Roster != roster.HashKeys(spec.Cohort) || !HospitalSet.IsSubset(spec.Cohort, roster.Hospitals)
            || !key.Public.Equals(roster.Coordinator))
            throw new ArgumentException("The spec or the key belongs to another roster.", nameof(spec));
        (Spec, Session, _roster, _key) = (spec, spec.SessionId(), roster, key);
        Phase = AggregationPhase.Advertising;
    }

    /// <summary>The attempt.</summary>
    public RoundSpec Spec { get; }

    /// <summary>The id of the session.</summary>
    public Digest Session { get; }

    /// <summary>The current phase.</summary>
    public AggregationPhase Phase { get; private set; }

    /// <summary>Whether the session has ended, with or without a sum.</summary>
    public bool IsOver => Phase is AggregationPhase.Opened or AggregationPhase.Aborted;

    /// <summary>
    /// Hospitals that still have to answer in this phase, sorted. Does not include hospitals that withdrew or were
    /// excluded.
    /// </summary>
    public ImmutableArray<HospitalId> Awaited => [.. Members.Where(Awaits)];

    /// <summary>
    /// Whether <see cref="Advance"/> can continue: all hospitals have answered, or a quorum if that is enough. Without
    /// noise, some hospitals require the signatures of all survivors.
    /// </summary>
    public bool IsReady => Phase switch
    {
        AggregationPhase.Agreeing when Spec.Noise.Kind != NoiseKind.None
            && _signatures.Count >= Spec.Thresholds.Quorum => true,
        AggregationPhase.Unmasking when HasEnoughShares && _responses.Count > _tried => true,
        AggregationPhase.Opened or AggregationPhase.Aborted => false,
        AggregationPhase.Advertising or AggregationPhase.Sharing or AggregationPhase.Masking
            or AggregationPhase.Agreeing or AggregationPhase.Unmasking => !Members.Any(Awaits),
        _ => throw new InvalidOperationException($"Unknown phase: {Phase}."),
    };

    /// <summary>Members of the last set that was fixed: the cohort, then U1, U2 and U3.</summary>
    public ImmutableArray<HospitalId> Members => Phase switch
    {
        AggregationPhase.Advertising => Spec.Cohort,
        AggregationPhase.Sharing => _u1,
        AggregationPhase.Masking => _u2,
        AggregationPhase.Agreeing or AggregationPhase.Unmasking
            or AggregationPhase.Opened or AggregationPhase.Aborted => _u3,
        _ => throw new InvalidOperationException($"Unknown phase: {Phase}."),
    };

    /// <summary>
    /// Hospitals that are not in the sum, and why. After U3 is fixed, this includes excluded hospitals. If the sum
    /// stays closed, it includes all hospitals that did not help to open it.
    /// </summary>
    public ImmutableArray<SessionDropout> Dropouts => [.. _dropouts];

    /// <summary>Hospitals that released wrong shares. The sum is still correct.</summary>
    public ImmutableArray<HospitalId> Suspects { get; private set; } = [];

    /// <summary>The sum, once <see cref="AggregationPhase.Opened"/>.</summary>
    public OpenedSum? Sum { get; private set; }

    /// <summary>Why there is no sum, once <see cref="AggregationPhase.Aborted"/>.</summary>
    public Refusal? Aborted { get; private set; }

    /// <summary>
    /// The sum of all masked vectors so far, as a view of this session's memory. The caller makes it durable as one
    /// blob before it journals <see cref="AggregationEvent.SurvivorSetFixed"/>.
    /// </summary>
    public ReadOnlyMemory<byte> Accumulator => _sum;

    /// <summary>
    /// Restores a session from its journal. If U3 was not fixed, the session asks for the masked vectors again.
    /// Otherwise it needs only shares.
    /// </summary>
    /// <param name="journal">Its events, oldest first.</param>
    /// <param name="accumulator">The stored sum, if U3 was fixed.</param>
    /// <param name="ledgers">The newest heads of privacy ledgers that the hub knows, with checked signatures. The
    /// session refuses older heads.</param>
    /// <exception cref="InvalidOperationException">The events do not follow one another.</exception>
    /// <exception cref="FaultException">The blob is not the one that was journaled.</exception>
    public static AggregationSession Resume(
        RoundSpec spec, Roster roster, SiteKey key, IEnumerable<AggregationEvent> journal, Stream? accumulator,
        params IEnumerable<SignedLedgerHead> ledgers)
    {
        var session = new AggregationSession(spec, roster, key) { _witness = LedgerWitness.Empty.Remember(ledgers) };
        foreach (var @event in journal)
            session.Apply(@event, accumulator);
        return session;
    }

    /// <summary>Whether <see cref="Awaited"/> contains <paramref name="hospital"/>.</summary>
    public bool Awaits(HospitalId hospital) =>
        !IsOver && HospitalSet.Holds(Members, hospital) && !_left.ContainsKey(hospital)
        && !(Phase switch
        {
            AggregationPhase.Advertising => _adverts.ContainsKey(hospital),
            AggregationPhase.Sharing => _shares.ContainsKey(hospital),
            AggregationPhase.Masking => _masked.ContainsKey(hospital),
            AggregationPhase.Agreeing => _signatures.ContainsKey(hospital),
            AggregationPhase.Unmasking => _responses.ContainsKey(hospital),
            _ => throw new InvalidOperationException($"Unknown phase: {Phase}."),
        });

    /// <summary>
    /// The messages for <paramref name="hospital"/> in this phase. Send them again until it answers. Empty if it has
    /// answered or is not part of the session.
    /// </summary>
    public ImmutableArray<FromCoordinator> MessagesFor(HospitalId hospital) => Phase switch
    {
        AggregationPhase.Advertising when Awaits(hospital) => [_broadcast ??= new RoundOpen(Spec).SignedBy(_key)],
        AggregationPhase.Sharing when Awaits(hospital) => [_broadcast ??= Roster()],
        AggregationPhase.Masking when HospitalSet.Holds(_u2, hospital) && !_left.ContainsKey(hospital) =>
            MaskingMessages(hospital),
        AggregationPhase.Agreeing when Awaits(hospital) => [SurvivorSet()],
        AggregationPhase.Unmasking when Awaits(hospital) =>
            _signatures.ContainsKey(hospital) ? [_broadcast ??= Request()] : [SurvivorSet()],
        AggregationPhase.Opened when HospitalSet.Holds(Spec.Cohort, hospital) => [_broadcast ??= new Result(
            Session, _u3, Sum!.Hash, SortedSignatures()).SignedBy(_key)],
        AggregationPhase.Aborted when HospitalSet.Holds(Spec.Cohort, hospital) =>
            [_broadcast ??= new Abort(Session, Aborted!.Code, Aborted.Culprits).SignedBy(_key)],
        _ => [],
    };

    /// <summary>
    /// Handles an answer. For a masked vector, use <see cref="Begin"/> and <see cref="Add"/> instead.
    /// </summary>
    public SessionDecision Receive(FromHospital message)
    {
        if (message.Session != Session)
            return Refuse(AbortCode.StaleRound, message.Hospital,
                $"a message of {message.Hospital} for another session");
        if (IsOver)
            return Refuse(AbortCode.WrongPhase, message.Hospital, "this session is over");
        if (_left.ContainsKey(message.Hospital))
            return Refuse(AbortCode.WrongPhase, message.Hospital, $"{message.Hospital} left this session");
        return ExcludeIfFaulty(message, message switch
        {
            Advertise advertise => Take(advertise),
            Shares shares => Take(shares),
            Consistency consistency => Take(consistency),
            UnmaskResponse response => Take(response),
            Withdrawal withdrawal => Take(withdrawal),
            _ => Refuse(AbortCode.WrongPhase, message.Hospital, $"{message.GetType().Name} is not answered here"),
        });
    }

    /// <summary>Opens the upload that a hospital announces, or refuses it before any byte is stored.</summary>
    /// <param name="upload">Null if the announcement is refused, or if the vector is already in the sum.</param>
    public SessionDecision Begin(Masked message, out MaskedUpload? upload)
    {
        upload = null;
        var hospital = message.Hospital;
        if (message.Session != Session)
            return Refuse(AbortCode.StaleRound, hospital, $"an upload of {hospital} for another session");
        var isEarly = Phase is AggregationPhase.Advertising or AggregationPhase.Sharing;
        if (Phase != AggregationPhase.Masking)
            return Refuse(isEarly ? AbortCode.WrongPhase : AbortCode.DeadlinePassed, hospital,
                $"an upload of {hospital} while the session is {Phase}");
        if (!HospitalSet.Holds(_u2, hospital))
            return Refuse(AbortCode.NotInvited, hospital, $"{hospital} did not share its secrets in time");
        if (!IsSigned(message))
            return ExcludeIfFaulty(message,
                Refuse(AbortCode.BadSignature, hospital, $"the upload of {hospital} is not signed by it"));
        if (_left.ContainsKey(hospital))
            return Refuse(AbortCode.WrongPhase, hospital, $"{hospital} left this session");
        if (message.KeysHash != _u1Hash || message.SharersHash != _u2Hash)
            return ExcludeIfFaulty(message, Refuse(AbortCode.ViewMismatch, hospital,
                $"the masks of {hospital} are bound to another view of this session"));
        if (_masked.TryGetValue(hospital, out var before))
            return before == message.Vector
                ? SessionDecision.Accepted.Nothing
                : Refuse(AbortCode.Equivocation, hospital, $"{hospital} announces a second vector for one session");
        upload = new MaskedUpload(message, Spec.Ring.Bytes);
        return SessionDecision.Accepted.Nothing;
    }

    /// <summary>Adds a whole vector to the sum, once. The session then owns its chunks in memory.</summary>
    /// <exception cref="EndOfStreamException">The spool lost bytes, and the accumulator is damaged. Resume from the
    /// journal.</exception>
    public SessionDecision Add(MaskedUpload upload)
    {
        if (upload.Session != Session || !upload.IsWhole)
            return Refuse(AbortCode.BadUpload, upload.Hospital, $"the vector of {upload.Hospital} is not whole");
        if (Phase != AggregationPhase.Masking)
            return Refuse(AbortCode.DeadlinePassed, upload.Hospital,
                $"the vector of {upload.Hospital} is whole while the session is {Phase}");
        if (_left.ContainsKey(upload.Hospital))
            return Refuse(AbortCode.WrongPhase, upload.Hospital, $"{upload.Hospital} left this session");
        if (!_masked.TryAdd(upload.Hospital, upload.Vector))
            return _masked[upload.Hospital] == upload.Vector
                ? SessionDecision.Accepted.Nothing
                : Refuse(AbortCode.Equivocation, upload.Hospital,
                    $"{upload.Hospital} sent a second vector for one session");
        _sum ??= new byte[Spec.Ring.Bytes];
        upload.AddTo(_sum, Spec.Ring.WordBits);
        return SessionDecision.Accepted.Nothing;
    }

    /// <summary>
    /// Excludes a hospital because of what it sent. Changes nothing if the hospital has already answered.
    /// </summary>
    /// <param name="why">The reason. The caller must be sure that the hospital itself sent the faulty message.</param>
    public void PutOut(HospitalId hospital, Refusal why)
    {
        if (!Awaits(hospital))
            return;
        _left[hospital] = new SessionDropout(hospital, Phase, why.Code) { Refused = why };
        _dropouts.Add(_left[hospital]);
    }

    /// <summary>The head in a withdrawal, if it proves that another hospital shows an old ledger. Else null.</summary>
    public SignedLedgerHead? ProofIn(Withdrawal withdrawal) =>
        withdrawal.Ledger is { } head && head.Hospital != withdrawal.Hospital
        && _adverts.TryGetValue(head.Hospital, out var advert) && head.IsSignedBy(_roster.KeyOf(head.Hospital)!)
            ? RosterChecks.LedgerAhead(advert, Spec, LedgerWitness.Empty.Remember(head))
            : null;

    /// <summary>Continues with the next phase once <see cref="IsReady"/> is true.</summary>
    /// <exception cref="InvalidOperationException">Not ready.</exception>
    public SessionDecision Advance() => IsReady
        ? GoOn(deadlinePassed: false)
        : throw new InvalidOperationException($"The session is {Phase} and awaits {Awaited.Length} hospitals.");

    /// <summary>Continues with the hospitals that answered, or aborts if they are too few.</summary>
    public SessionDecision DeadlinePassed() =>
        IsOver ? SessionDecision.Accepted.Nothing : GoOn(deadlinePassed: true);

    /// <summary>Ends the session without a sum.</summary>
    public SessionDecision Abort(Refusal why)
    {
        if (IsOver)
            return SessionDecision.Accepted.Nothing;
        Phase = AggregationPhase.Aborted;
        Aborted = why;
        _sum = null;
        _broadcast = null;
        return new SessionDecision.Rejected(why, Ends: true);
    }

    /// <summary>Session and phase.</summary>
    public override string ToString() => $"round {Spec.Round} attempt {Spec.Attempt}: {Phase}";

    private bool HasEnoughShares => _responses.Count > 0 && _released.Values.All(count => count >= _graph!.Threshold);

    private SessionDecision GoOn(bool deadlinePassed)
    {
        switch (Phase)
        {
            case AggregationPhase.Advertising:
                DropFrom(Spec.Cohort, _adverts.ContainsKey);
                return TooFew(_adverts.Count, Spec.Thresholds.MinSurvivors, "sent keys")
                    ?? Commit(new AggregationEvent.KeysFixed(
                        Session, [.. _adverts.Values.OrderBy(advert => advert.Hospital)]));
            case AggregationPhase.Sharing:
                DropFrom(_u1, _shares.ContainsKey);
                return TooFew(_shares.Count, Spec.Thresholds.MinSurvivors, "shared their secrets")
                    ?? Commit(new AggregationEvent.SharesFixed(
                        Session, [.. _sharers.OrderBy(pair => pair.Key)
                        .Select(pair => new AggregationEvent.Sharer(pair.Key, pair.Value))]));
            case AggregationPhase.Masking:
                DropFrom(_u2, _masked.ContainsKey);
                return TooFew(_masked.Count, Spec.Thresholds.MinSurvivors, "sent masked updates")
                    ?? Commit(new AggregationEvent.SurvivorSetFixed(
                        Session, [.. _masked.Keys.Order()], Digest.Of(_sum!)));
            case AggregationPhase.Agreeing:
                if (_signatures.Count < Spec.Thresholds.Quorum)
                    DropFrom(_u3, _signatures.ContainsKey);
                if (TooFew(_signatures.Count, Spec.Thresholds.Quorum, "signed the survivors") is { } few)
                    return few;
                Phase = AggregationPhase.Unmasking;
                _broadcast = null;
                return SessionDecision.Accepted.Nothing;
            case AggregationPhase.Unmasking:
                return Open(deadlinePassed || Awaited.IsEmpty);
            default:
                throw new InvalidOperationException($"A session that is {Phase} has no next phase.");
        }
    }

    private SessionDecision Open(bool last)
    {
        if (_responses.Count == 0 && Spec.Noise.Kind == NoiseKind.None && _signatures.Count < _u3.Length)
        {
            DropFrom(_u3, _signatures.ContainsKey);
            return Abort(new Refusal(AbortCode.NotEnoughSignatures, Missing,
                $"{_signatures.Count} of {_u3.Length} hospitals signed the survivors, and the others wait for all"));
        }
        if (!HasEnoughShares)
        {
            DropFrom(_u3, _responses.ContainsKey);
            return Abort(new Refusal(AbortCode.TooFew, Missing,
                $"{_responses.Count} hospitals released shares, {_graph!.Threshold} must for every secret"));
        }
        _tried = _responses.Count;
        var ring = Spec.Ring;
        var context = new MaskContext(ring.WordBits, ring.Coordinates, _u1Hash, _u2Hash, Spec.Model);
        using var unmasking = new Unmasking(Spec, Session, _graph!, context, _u1Adverts, _u2, _u3);
        var words = _sum!;
        var refusal = unmasking.Open(_responses, words);
        Suspects = unmasking.Suspects;
        if (refusal is not null)
            return last ? Abort(refusal) : new SessionDecision.Rejected(refusal, Ends: false);
        if (Residue.At(words, ring.ConstantOne, ring.WordBits) != (ulong)_u3.Length)
            return Abort(Refusal.By(AbortCode.BadSum,
                $"the constant does not add up to {_u3.Length}: the sum is not published"));
        Sum = new OpenedSum(ImmutableCollectionsMarshal.AsImmutableArray(words), Digest.Of(words), _u3);
        Phase = AggregationPhase.Opened;
        _sum = null;
        _broadcast = null;
        return SessionDecision.Accepted.Nothing;
    }

    private SessionDecision Take(Advertise message)
    {
        var hospital = message.Hospital;
        if (_adverts.TryGetValue(hospital, out var before))
            return Same(before, message);
        if (Phase != AggregationPhase.Advertising)
            return Refuse(AbortCode.WrongPhase, hospital, $"the keys of {hospital} came after they were fixed");
        if (RosterChecks.Fault(message, Spec, Session, _roster) is { } fault)
            return new SessionDecision.Rejected(fault, Ends: false);
        if (message.Ledger is { } head && (head.Hospital != hospital || !head.IsSignedBy(_roster.KeyOf(hospital)!)))
            return Refuse(AbortCode.BadSignature, hospital,
                $"the ledger's head that {hospital} shows is not signed by it");
        if (RosterChecks.LedgerAhead(message, Spec, _witness) is { } ahead)
            return new SessionDecision.Rejected(RosterChecks.LedgerBehind(ahead), Ends: false);
        if (RosterChecks.DuplicateKey(message, _keys) is { } duplicate)
            return new SessionDecision.Rejected(duplicate, Ends: false);
        _adverts.Add(hospital, message);
        return SessionDecision.Accepted.Nothing;
    }

    private SessionDecision Take(Shares message)
    {
        var hospital = message.Hospital;
        if (_shares.TryGetValue(hospital, out var before))
            return Same(before, message);
        var statement = message.Statement();
        var again = Phase == AggregationPhase.Masking && _sharers.TryGetValue(hospital, out var journaled)
            && journaled == statement;
        if (Phase != AggregationPhase.Sharing && !again)
            return Refuse(AbortCode.WrongPhase, hospital, $"shares of {hospital} while the session is {Phase}");
        if (!HospitalSet.Holds(_u1, hospital))
            return Refuse(AbortCode.NotInvited, hospital, $"{hospital} sent no keys in time");
        if (!IsSigned(message, statement))
            return Refuse(AbortCode.BadSignature, hospital, $"the shares of {hospital} are not signed by it");
        if (message.KeysHash != _u1Hash)
            return Refuse(AbortCode.ViewMismatch, hospital, $"{hospital} shared for other keys");
        if (!message.Envelopes.Select(envelope => envelope.Peer).SequenceEqual(_graph!.Neighbours(hospital))
            || message.Envelopes.Any(envelope => envelope.Envelope.Length != ShareEnvelope.Size))
            return Refuse(AbortCode.Malformed, hospital, $"{hospital} did not seal one envelope for each neighbour");
        _shares.Add(hospital, message);
        _sharers[hospital] = statement;
        return SessionDecision.Accepted.Nothing;
    }

    private SessionDecision Take(Consistency message)
    {
        var hospital = message.Hospital;
        if (Phase is not (AggregationPhase.Agreeing or AggregationPhase.Unmasking))
            return Refuse(AbortCode.WrongPhase, hospital, $"a signature of {hospital} while the session is {Phase}");
        if (!HospitalSet.Holds(_u3, hospital))
            return Refuse(AbortCode.NotInvited, hospital, $"{hospital} is not among the survivors");
        if (_signatures.ContainsKey(hospital))
            return SessionDecision.Accepted.Nothing;
        if (message.KeysHash != _u1Hash || message.SharersHash != _u2Hash || message.SurvivorsHash != _u3Hash
            || message.Model != Spec.Model)
            return Refuse(AbortCode.ViewMismatch, hospital, $"{hospital} signed another view of this session");
        if (!IsSigned(message))
            return Refuse(AbortCode.BadSignature, hospital, $"the survivors are not signed by {hospital}");
        _signatures.Add(hospital, message.Signature);
        return SessionDecision.Accepted.Nothing;
    }

    private SessionDecision Take(UnmaskResponse message)
    {
        var hospital = message.Hospital;
        if (Phase != AggregationPhase.Unmasking)
            return Refuse(AbortCode.WrongPhase, hospital,
                $"released shares of {hospital} while the session is {Phase}");
        if (_responses.TryGetValue(hospital, out var before))
            return Same(before, message);
        if (!HospitalSet.Holds(_u3, hospital))
            return Refuse(AbortCode.NotInvited, hospital, $"{hospital} is not among the survivors");
        if (message.SurvivorsHash != _u3Hash)
            return Refuse(AbortCode.ViewMismatch, hospital, $"{hospital} released shares for other survivors");
        if (!IsSigned(message))
            return Refuse(AbortCode.BadSignature, hospital, $"the released shares of {hospital} are not signed by it");
        if (!message.Shares.Select(share => share.Owner).SequenceEqual(Owners(hospital))
            || message.Shares.Any(share => share.Share.Length != ShamirSecretSharing.Size))
            return Refuse(AbortCode.Malformed, hospital,
                $"{hospital} did not release one share of each secret it holds");
        _responses.Add(hospital, message);
        foreach (var share in message.Shares)
            _released[share.Owner]++;
        return SessionDecision.Accepted.Nothing;
    }

    private SessionDecision Take(Withdrawal message)
    {
        var hospital = message.Hospital;
        if (!HospitalSet.Holds(Spec.Cohort, hospital))
            return Refuse(AbortCode.NotInvited, hospital, $"{hospital} is not in the cohort");
        if (!IsSigned(message))
            return Refuse(AbortCode.BadSignature, hospital, $"the withdrawal of {hospital} is not signed by it");
        // If the survivor set differs from the last one, the named hospital is not to blame.
        var blames = message.Code != AbortCode.LedgerConflict && message.Culprit != hospital
            && HospitalSet.Holds(Spec.Cohort, message.Culprit);
        _left.TryAdd(hospital, new SessionDropout(hospital, Phase, message.Code)
        {
            Blamed = blames ? message.Culprit : null,
        });
        return SessionDecision.Accepted.Nothing;
    }

    private void Apply(AggregationEvent @event, Stream? accumulator)
    {
        switch (Phase, @event)
        {
            case (AggregationPhase.Advertising, AggregationEvent.KeysFixed e) when e.Session == Session:
                _u1Adverts = e.Adverts;
                _u1 = [.. e.Adverts.Select(advert => advert.Hospital)];
                _u1Hash = HospitalSet.KeysHash(Session, e.Adverts);
                _graph = new MaskGraph(Spec.Graph, Session, _u1, [.. e.Adverts.Select(advert => advert.Beacon)]);
                foreach (var advert in e.Adverts)
                    _adverts[advert.Hospital] = advert;
                Phase = AggregationPhase.Sharing;
                break;
            case (AggregationPhase.Sharing, AggregationEvent.SharesFixed e) when e.Session == Session:
                _sharers = e.Sharers.ToDictionary(sharer => sharer.Hospital, sharer => sharer.Statement);
                _u2 = [.. e.Sharers.Select(sharer => sharer.Hospital)];
                _u2Hash = HospitalSet.SharersHash(Session, _u2);
                Phase = AggregationPhase.Masking;
                break;
            case (AggregationPhase.Masking, AggregationEvent.SurvivorSetFixed e) when e.Session == Session:
                _sum ??= Read(accumulator, e.Accumulator);
                _u3 = e.Survivors;
                _u3Hash = HospitalSet.SurvivorsHash(Session, _u3);
                _released = _u2.ToDictionary(owner => owner, _ => 0);
                Phase = AggregationPhase.Agreeing;
                break;
            default:
                throw new InvalidOperationException(
                    $"A session that is {Phase} cannot follow {@event.GetType().Name}.");
        }
        _broadcast = null;
        _inboxes = null;
    }

    private byte[] Read(Stream? blob, Digest expected)
    {
        var bytes = new byte[Spec.Ring.Bytes];
        if (blob is null || blob.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false) != bytes.Length
            || blob.ReadByte() != -1 || Digest.Of(bytes) != expected)
            throw new FaultException(new Fault(
                FileFaults.BlobDamaged, "The stored sum of masked updates is not the one that was journaled.",
                $"round {Spec.Round} attempt {Spec.Attempt}", "Restore the blob, or start the next attempt."));
        return bytes;
    }

    private SessionDecision.Accepted Commit(AggregationEvent @event)
    {
        Apply(@event, null);
        return new SessionDecision.Accepted([@event]);
    }

    private SessionDecision? TooFew(int count, int needed, string did)
    {
        if (count >= needed)
            return null;
        var code = Phase == AggregationPhase.Agreeing ? AbortCode.NotEnoughSignatures : AbortCode.TooFew;
        return Abort(new Refusal(code, Missing, $"{count} hospitals {did}, {needed} are needed"));
    }

    private ImmutableArray<HospitalId> Missing => [.. _dropouts.Select(dropout => dropout.Hospital).Order()];

    private void DropFrom(ImmutableArray<HospitalId> set, Func<HospitalId, bool> answered)
    {
        foreach (var hospital in set.Where(hospital => !answered(hospital)))
        {
            if (!_left.TryGetValue(hospital, out var left))
                _dropouts.Add(_forged.GetValueOrDefault(hospital) is { } forged && forged.Phase == Phase
                    ? forged
                    : new SessionDropout(hospital, Phase, AbortCode.DeadlinePassed));
            else if (left.Refused is null)                                      // else it is already in the list
                _dropouts.Add(left with { Phase = Phase });
        }
    }

    // Excludes a hospital at once if it signed a wrong message: its program is faulty, and waiting does not help. A
    // message without a valid signature never excludes a hospital, because anyone could have sent it. The hub's gateway
    // already checks the sender, but this class does not rely on that. The session then waits for a signed answer, at
    // most until the end of the phase, as for a silent hospital.
    private SessionDecision ExcludeIfFaulty(FromHospital message, SessionDecision decision)
    {
        var hospital = message.Hospital;
        if (decision is not SessionDecision.Rejected { Why: var why } || !Awaits(hospital)
            || why.Code is not (AbortCode.BadSignature or AbortCode.BadKey or AbortCode.DuplicateKey
                or AbortCode.LedgerBehind or AbortCode.Malformed or AbortCode.ViewMismatch))
            return decision;
        if (IsSigned(message))
            PutOut(hospital, why);
        else
            _forged[hospital] = new SessionDropout(hospital, Phase, why.Code) { Refused = why };
        return decision;
    }

    private Roster1 Roster() => new Roster1(Session, _u1Adverts).SignedBy(_key);

    private Survivors SurvivorSet() => _survivors ??= new Survivors(Session, _u3).SignedBy(_key);

    private UnmaskRequest Request() => new UnmaskRequest(Session, _u3Hash, SortedSignatures()).SignedBy(_key);

    private ImmutableArray<SurvivorSignature> SortedSignatures() =>
        [.. _signatures.OrderBy(pair => pair.Key).Select(pair => new SurvivorSignature(pair.Key, pair.Value))];

    /// <summary>Null after a restart, until all hospitals whose envelopes belong in it have shared again.</summary>
    private Inbox? SignedInbox(HospitalId hospital)
    {
        if (_shares.Count == _sharers.Count)
            return (_inboxes ??= SignedInboxes())[hospital];
        return Inbox(hospital)?.SignedBy(_key);
    }

    private Dictionary<HospitalId, Inbox> SignedInboxes()
    {
        var inboxes = _u2.Select(hospital => Inbox(hospital)!).ToArray();
        var root = StatementTree.Root([.. inboxes.Select(inbox => inbox.ContentWith(_u2Hash))], out var beside);
        var signature = _key.Sign(root);
        return inboxes.Select((inbox, i) => inbox with { Beside = beside[i], Signature = signature })
            .ToDictionary(inbox => inbox.To);
    }

    private Inbox? Inbox(HospitalId hospital)
    {
        var holder = _graph!.Rank(hospital);
        var dealers = _graph.NeighbourRanks(holder);
        var envelopes = ImmutableArray.CreateBuilder<SealedShares>(dealers.Length);
        foreach (var dealer in dealers)
            if (_shares.TryGetValue(_u1[dealer], out var shares))
                envelopes.Add(new SealedShares(
                    _u1[dealer], shares.Envelopes[_graph.EnvelopeIndex(dealer, holder)].Envelope));
            else if (_sharers.ContainsKey(_u1[dealer]))
                return null;
        return new Inbox(Session, hospital, _u2, envelopes.DrainToImmutable());
    }

    /// <summary>
    /// The inbox. After a restart, this may also ask the hospital to repeat its shares, which other inboxes need, and
    /// its masked vector.
    /// </summary>
    private ImmutableArray<FromCoordinator> MaskingMessages(HospitalId hospital)
    {
        var messages = ImmutableArray.CreateBuilder<FromCoordinator>();
        if (!_shares.ContainsKey(hospital) && !Awaited.IsEmpty)
            messages.Add(_broadcast ??= Roster());
        if (Awaits(hospital))
            messages.Add(SignedInbox(hospital) is { } inbox ? inbox : new MaskedWanted(Session).SignedBy(_key));
        return messages.ToImmutable();
    }

    private IEnumerable<HospitalId> Owners(HospitalId holder) => _graph!.IsComplete
        ? _u2
        : _graph.Neighbours(holder).Where(owner => HospitalSet.Holds(_u2, owner));

    private bool IsSigned(FromHospital message) => IsSigned(message, message.Statement());

    private bool IsSigned(FromHospital message, Digest statement) =>
        _roster.KeyOf(message.Hospital)?.Verifies(statement, message.Signature) == true;

    private static SessionDecision Same(FromHospital before, FromHospital message) =>
        before.Statement() == message.Statement()
            ? SessionDecision.Accepted.Nothing
            : Refuse(AbortCode.Equivocation, message.Hospital,
                $"{message.Hospital} says two different things in one session");

    private static SessionDecision.Rejected Refuse(AbortCode code, HospitalId hospital, string sentence) =>
        new(Refusal.By(code, hospital, sentence), Ends: false);
}
