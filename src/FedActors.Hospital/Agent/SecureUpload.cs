using System.Collections.Immutable;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Hospital.Agent;

/// <summary>An open sum, as the signed result of its session names it.</summary>
/// <param name="Hospitals">Those whose vectors are in the sum.</param>
internal sealed record SessionResult(
    Digest Training, long Round, int Attempt, Digest Hash, ImmutableArray<HospitalId> Hospitals);

/// <summary>Leads one job's update through its secure session. <see cref="HospitalMasking"/> decides about each
/// message. This class chooses the session, and journals each answer before it leaves.</summary>
internal sealed class SecureUpload(HospitalMachine hospital, Participation job)
{
    private Request? _request;                                                  // null between attempts
    private MaskingLedger _ledgerAtOffer = MaskingLedger.Empty;
    private bool _isReady;
    private byte[] _update = [];                                                // encoded; masked in place
    private HospitalMasking? _masking;
    private LedgerHead? _advertisedHead;
    private MaskingTask.SessionStep? _step;                                     // the masker has session and update
    private Peer _aggregator = Peer.Nobody;
    private bool _hasJournaled = hospital.Ledger.ListSessions(job.Name).Any();

    /// <summary>The current session; null if there is none.</summary>
    public Digest? Session { get; private set; }

    /// <summary>The last sum that the hub has opened; null if there is none.</summary>
    public SessionResult? LastSum { get; private set; }

    public bool IsBusy => _step is not null;

    /// <summary>The hospital begins to train for an attempt.</summary>
    public void Prepare(Request request)
    {
        // The hub's receipt for the last attempt may arrive later, or never.
        foreach (var session in hospital.Ledger.SessionsBefore(request.Offer.Id, request.Offer.Job.Hash).ToArray())
            hospital.Forget(session);
        _request = request;
        // Other hospitals show their ledgers after this moment. A head from another job's later session would make
        // theirs look old.
        _ledgerAtOffer = hospital.Ledger;
    }

    /// <summary>Takes over the update of that attempt.</summary>
    public void Hold(byte[] update)
    {
        _update = update;
        _isReady = true;
    }

    public void Receive(FromCoordinator message, Peer aggregator)
    {
        // The hub may have restarted before it committed. It then asks again about a session that is over here.
        var isOpen = message.Session == Session && _masking is { Phase: not MaskingPhase.Ended };
        if ((!isOpen || HasStaleAdvert(message, aggregator)) && !TryEnter(message, aggregator))
            return;
        var masking = _masking!;
        _aggregator = aggregator;
        switch (message)
        {
            case RoundOpen open:
                Advertise(masking, open);
                break;
            case Roster1 roster when masking.Phase == MaskingPhase.Advertised:
                HandOver(new MaskingTask.Share(job.Name, masking, _update, roster));
                break;
            case Roster1 roster:
                Send(masking.Receive(roster));
                break;
            case Inbox inbox when masking.Phase == MaskingPhase.Shared:
                HandOver(new MaskingTask.Seal(job.Name, masking, _update, inbox, _request!.Site.Security.Spool));
                break;
            case Inbox inbox:
                Send(masking.Receive(inbox, []));
                break;
            case MaskedWanted wanted:
                Send(masking.Receive(wanted));
                break;
            case Survivors survivors:
                Send(masking.Receive(survivors));
                break;
            case UnmaskRequest request:
                Unmask(masking, request);
                break;
            case Result result when masking.Receive(result) is MaskingDecision.Accepted:
                var spec = masking.Spec!;
                LastSum = new(spec.Training, spec.Round, spec.Attempt, result.Sum, result.Hospitals);
                break;
            case Abort abort:
                masking.Receive(abort);
                break;
        }
    }

    /// <summary>Sends a masked update from the spool. The journal says that the update is there, so this works after a
    /// restart.</summary>
    public void Upload(RoundProtocol.UploadRequested request, Peer aggregator)
    {
        if ((request.Session ?? Session) is not { } session || hospital.Ledger.FindJob(session) is null)
            return;
        var first = (int)Math.Clamp(request.FromOffset, 0, int.MaxValue) / ChunkSize;
        hospital.Effects.Add(new HospitalMachine.UploadMasked(aggregator, session, first, request.Credit));
    }

    public bool TryTake(MaskingTask.Outcome outcome)
    {
        if (!ReferenceEquals(outcome.Task, _step))
            return false;
        var isOfThisAttempt = ReferenceEquals(_step.Masking, _masking);
        _step = null;
        if (isOfThisAttempt && outcome is MaskingTask.Stepped stepped)
        {
            _update = stepped.Update;
            Send(stepped.Decision);
            return true;
        }
        outcome.Discard();
        if (isOfThisAttempt && outcome is MaskingTask.Failed)
            job.DeclineAfterError();
        return true;
    }

    /// <summary>Leaves the open session, so that the hub does not wait for this hospital.</summary>
    public void Withdraw()
    {
        if (Session is not { } session)
            return;
        var withdrawal = new Withdrawal(session, hospital.Id, AbortCode.SecretsLost, hospital.Id, Digest.Of([]));
        hospital.Effects.Send(_aggregator, withdrawal.SignedBy(hospital.Site.Security.Key));
    }

    public void ForgetCurrent()
    {
        if (Session is { } session)
            hospital.Forget(session);
    }

    /// <summary>Forgets all sessions of the job, also in the journal.</summary>
    public void ForgetAll()
    {
        foreach (var session in hospital.Ledger.ListSessions(job.Name).ToArray())
            hospital.Forget(session);
        if (_hasJournaled)
            hospital.Record(new MaskingEvent.SessionsClosed(job.Name));
    }

    /// <summary>Wipes the attempt's secrets and its update. If the masker has them, its answer wipes them.</summary>
    public void End()
    {
        if (!ReferenceEquals(_step?.Masking, _masking))
            _masking?.Dispose();
        UpdateBuffers.Return(_update);
        _update = [];
        _masking = null;
        _request = null;
        _isReady = false;
        Session = null;
    }

    // A restarted hub asks for the keys again. If another job has charged the ledger since, the first advert shows an
    // old head, and would look like a restored ledger. No share has left yet, so new keys are safe.
    private bool HasStaleAdvert(FromCoordinator message, Peer aggregator) =>
        message is RoundOpen && aggregator != _aggregator && _masking!.Phase == MaskingPhase.Advertised
        && _advertisedHead is not null && _advertisedHead != hospital.Site.Privacy!.Ledger!.Ledger.Head;

    // Opens the session of an invitation, or finds a session in the journal. Otherwise the hospital withdraws, so that
    // nobody waits for it.
    private bool TryEnter(FromCoordinator message, Peer aggregator)
    {
        // A repeated message of another session. The open session continues: its secrets exist only once.
        if (message is not RoundOpen && _masking is { Phase: not MaskingPhase.Ended })
            return false;
        var security = (_request?.Site ?? hospital.Site).Security;
        var masking = HospitalMasking.Recover(
            hospital.Id, security.Key, security.Roster, security.Policy, hospital.Ledger, message.Session);
        if (FindObstacle(message, isJournaled: masking is not null) is { } obstacle)
        {
            if (message is not (Result or Abort))
                hospital.Withdraw(message, obstacle, aggregator);
            return false;
        }
        _masking?.Dispose();
        _masking = masking ?? new HospitalMasking(
            hospital.Id, security.Key, security.Roster, security.Policy, security.Random,
            hospital.Ledger.WithWitnessOf(_ledgerAtOffer), security.Agreements);
        Session = message.Session;
        return true;
    }

    private AbortCode? FindObstacle(FromCoordinator message, bool isJournaled)
    {
        // A session from the journal can repeat its answers, but has no secrets.
        if (isJournaled)
            return message is RoundOpen or Roster1 ? AbortCode.SecretsLost : null;
        if (message is not RoundOpen open)
            return AbortCode.SecretsLost;
        return _isReady && IsWhatWasOffered(open.Spec) ? null : AbortCode.PlanMismatch;
    }

    // The whole session follows from the offer that this hospital trained for. The hub cannot choose anything in it.
    private bool IsWhatWasOffered(RoundSpec spec)
    {
        var (offer, round, _, site) = _request!;
        var keys = site.Security.Roster.HashKeys(offer.Cohort);
        var expected = round.Shape.PlanSession(
            offer.Job, offer.Id, round.State.Hash, spec.PreviousSum, offer.Cohort, keys);
        return expected.SessionId() == spec.SessionId();
    }

    private void Advertise(HospitalMasking masking, RoundOpen open)
    {
        if (_request is not { Round: var round })
            return;
        var isAfterLastSum = LastSum?.Training == open.Spec.Training && LastSum.Round == open.Spec.Round - 1;
        var head = _request.HasNoise ? hospital.SignLedgerHead() : null;
        if (masking.Phase == MaskingPhase.Idle)
            _advertisedHead = head?.Head;
        Digest? previousSum = isAfterLastSum ? LastSum!.Hash : null;
        var view = new LocalView(round.State.Hash, round.Run.Job.Terms.Settings, previousSum, head);
        Send(masking.Receive(open, view));
    }

    private void Unmask(HospitalMasking masking, UnmaskRequest request)
    {
        var decision = masking.Receive(request);
        Send(decision);
        if (decision is MaskingDecision.Rejected { Send: null, Why.Code: AbortCode.SecretsLost })
            hospital.Withdraw(request, AbortCode.SecretsLost, _aggregator);
    }

    // Two steps take long. The masker does them, and nobody else touches the session meanwhile.
    private void HandOver(MaskingTask.SessionStep step)
    {
        _step = step;
        _update = [];
        hospital.Compute(step);
    }

    private void Send(MaskingDecision decision)
    {
        if (decision is MaskingDecision.Rejected rejected)
        {
            hospital.Effects.Warn("{Hospital}: {Refusal}", hospital.Id, rejected.Why);
            if (rejected.Send is not null)
                hospital.Effects.Send(_aggregator, rejected.Send);
            return;
        }
        var accepted = (MaskingDecision.Accepted)decision;
        foreach (var @event in accepted.Journal)
        {
            hospital.Record(@event is MaskingEvent.MaskedReady masked ? masked with { Job = job.Name } : @event);
            _hasJournaled = true;
        }
        foreach (var message in accepted.Send)
            hospital.Effects.Send(_aggregator, message);
    }
}
