using Akka.Actor;
using Akka.Event;
using FedActors.Actors.Site;
using FedActors.Actors.Storage;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;
using FedActors.Core.SecureAggregation;
using static FedActors.Core.SecureAggregation.SecureAggregationProtocol;
using Inbox = FedActors.Core.SecureAggregation.SecureAggregationProtocol.Inbox;

namespace FedActors.Actors;

// The hospital's side of a secure session. HospitalMasking decides. The agent writes the journal and sends.
public sealed partial class HospitalAgent
{
    // Sends a masked update from the spool. The journal says that the update is there, so this works after a restart.
    private void UploadMasked(RoundProtocol.UploadRequested request)
    {
        var session = request.Session ?? _session;
        if (_site.Security is not { } security || !_ledger.Sessions.Contains(session))
            return;
        var index = (int)Math.Max(0, request.FromOffset) / ChunkSize;
        foreach (var piece in security.Spool.Read(session, index * ChunkSize, ChunkSize, request.Credit))
            Sender.Tell(new MaskedChunk(session, _site.Hospital, index++, piece));
    }

    private void OnSessionMessage(FromCoordinator message)
    {
        if (_site.Security is not { } security)
            return;
        if (_isWorking)
        {
            Stash.Stash();
            return;
        }
        // The hub may have restarted before it committed. It then asks again about a session that is over here.
        if (message.Session != _session || _masking is null or { Phase: MaskingPhase.Ended })
        {
            if (!Enter(message, security))
                return;
        }
        _aggregator = Sender;
        switch (message)
        {
            case RoundOpen open:
                Apply(_masking!.Receive(open, new LocalView(
                    _round!.State.Hash, PlanHash.Of(_round.Step.Plan),
                    _lastSum is { } last && (last.Training, last.Round) == (open.Spec.Training, open.Spec.Round - 1)
                        ? last.Sum
                        : null,
                    LedgerHead())));
                break;
            // Two steps take long. The masker does them, and nobody else touches the session meanwhile.
            case Roster1 roster when _masking!.Phase == MaskingPhase.Advertised:
                HandOver(new MaskingWorker.Share(_masking, roster, _update));
                break;
            case Roster1 roster:
                Apply(_masking!.Receive(roster));
                break;
            case Inbox inbox when _masking!.Phase == MaskingPhase.Shared:
                HandOver(new MaskingWorker.Seal(_session, _masking, inbox, _update, security.Spool));
                break;
            case Inbox inbox:
                Apply(_masking!.Receive(inbox, []));
                break;
            case MaskedWanted wanted:
                Apply(_masking!.Receive(wanted));
                break;
            case Survivors survivors:
                Apply(_masking!.Receive(survivors));
                break;
            case UnmaskRequest request:
                Apply(_masking!.Receive(request), ifLost: request);
                break;
            case Result result:
                if (_masking!.Receive(result) is MaskingDecision.Accepted)
                    (_lastSum, _survivors) =
                        ((_masking.Spec!.Training, _masking.Spec.Round, result.Sum), result.Hospitals.Length);
                break;
            case Abort abort:
                _masking!.Receive(abort);
                break;
        }
    }

    // Opens the session of an invitation, or finds a session in the journal. Otherwise the hospital withdraws, so that
    // nobody waits for it.
    private bool Enter(FromCoordinator message, SiteSecurity security)
    {
        // A repeated message of another session. The open session continues: its secrets exist only once.
        if (message is not RoundOpen && _masking is { Phase: not MaskingPhase.Ended })
            return false;
        var recovered = HospitalMasking.Recover(
            _site.Hospital, security.Key, security.Roster, security.Policy, _ledger, message.Session);
        if (recovered is not null)
        {
            if (message is RoundOpen or Roster1)
                return Leave(message, AbortCode.SecretsLost);
            _masking?.Dispose();
            (_masking, _session) = (recovered, message.Session);
            return true;
        }
        if (message is not RoundOpen open)
            return message is not (Result or Abort) && Leave(message, AbortCode.SecretsLost);
        if (_state.Phase != ParticipationPhase.Ready || !IsWhatWasOffered(open.Spec, security))
            return Leave(message, AbortCode.PlanMismatch);
        _masking?.Dispose();
        _masking = new HospitalMasking(
            _site.Hospital, security.Key, security.Roster, security.Policy, security.Random,
            _ledger, security.Agreements);
        _session = message.Session;
        return true;
    }

    // The whole session follows from the offer that this hospital trained for. The hub cannot choose anything in it.
    private bool IsWhatWasOffered(RoundSpec spec, SiteSecurity security)
    {
        if (_offer is not { } offer)
            return false;
        var expected = RoundCode.SpecOf(
            _round!.Step.Plan, offer.Id, offer.PlanHash, _round.State.Hash, spec.PreviousSum, offer.Cohort,
            security.Roster.Hash, _round.Code);
        return expected.SessionId() == spec.SessionId();
    }

    private bool Leave(FromCoordinator message, AbortCode code)
    {
        var security = _site.Security!;
        if (security.Roster.Coordinator.Verifies(message.Statement(), message.Signature))
        {
            _log.Warning("{Hospital} cannot follow a session: {Code}", _site.Hospital, code);
            Sender.Tell(new Withdrawal(message.Session, _site.Hospital, code, _site.Hospital, Digest.Of([]))
                .SignedBy(security.Key));
        }
        return false;
    }

    private void HandOver(MaskingWorker.SessionStep step)
    {
        (_isWorking, _update) = (true, []);
        _masker.Value.Tell(step);
    }

    private void OnStepped(MaskingWorker.Stepped stepped)
    {
        _isWorking = false;
        Stash.UnstashAll();
        if (ReferenceEquals(stepped.Masking, _masking))
        {
            _update = stepped.Update;
            Apply(stepped.Decision);
            return;
        }
        stepped.Masking.Dispose();
        UpdateBuffers.Return(stepped.Update);
    }

    // Only this attempt fails, and the agent tells the hub at once. No task of the masker sees a patient.
    private void OnFailed(MaskingWorker.Failed failed)
    {
        LogUnforeseen(failed.Reason);
        switch (failed.Task)
        {
            case MaskingWorker.ComputeNextModel follow:
                OnNextModel(new MaskingWorker.NextModelComputed(follow.Offer.Id, null));
                break;
            case MaskingWorker.CheckStart check:
                OnStartChecked(
                    new MaskingWorker.StartChecked(check.Offer, check.Round, IsRight: false, IsAllowed: false));
                break;
            case MaskingWorker.SessionStep step:
                var isOfThisAttempt = ReferenceEquals(step.Masking, _masking);
                _isWorking = false;
                step.Masking.Dispose();
                UpdateBuffers.Return(step.Update);
                Stash.UnstashAll();
                if (isOfThisAttempt)
                    Decline(_offer!.Id, DropReason.Failed, UnforeseenDetail);
                break;
        }
    }

    // Writes what the session decided to the journal, and only then sends it.
    private void Apply(MaskingDecision decision, FromCoordinator? ifLost = null)
    {
        switch (decision)
        {
            case MaskingDecision.Accepted accepted:
                Record(accepted.Journal, () =>
                {
                    foreach (var message in accepted.Send)
                        _aggregator.Tell(message);
                });
                break;
            case MaskingDecision.Rejected rejected:
                _log.Warning("{Hospital}: {Refusal}", _site.Hospital, rejected.Why);
                if (rejected.Send is not null)
                    _aggregator.Tell(rejected.Send);
                else if (ifLost is not null && rejected.Why.Code == AbortCode.SecretsLost)
                    Leave(ifLost, AbortCode.SecretsLost);
                break;
        }
    }

    // No more requests for this session will come. Delete its data.
    private void Forget(Digest session)
    {
        _ledger = _ledger.Close(session);
        _site.Security?.Spool.Remove(session);
    }

    // Ends the attempt: its training, its update and its session. The hospital joins no session until it trains again.
    private void EndSession()
    {
        if (_state.Phase == ParticipationPhase.Training)
        {
            _training.Cancel();
            _training = new CancellationTokenSource();
        }
        // While the masker works, it owns session and update. OnStepped wipes both later.
        if (!_isWorking)
            _masking?.Dispose();
        UpdateBuffers.Return(_update);
        (_masking, _session, _update, _state) = (null, default, [], _state.Close());
    }
}
