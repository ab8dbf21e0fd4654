using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using FedActors.Core.Faults;
using FedActors.Hub.Adding;
using FedActors.Hub.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Rounds;

/// <summary>
/// Owns one attempt at one round: the deadline, and who is in the sum. Its journal holds the sets that the attempt has
/// fixed. Messages: <see cref="SupervisionProtocol"/> and <see cref="RoundProtocol"/>.
/// </summary>
public sealed class SupervisorMachine : StateMachine
{
    private sealed record Look;

    // How soon a round notices that a hospital is gone.
    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(1);

    private const string ConnectionLost = "Its connection to the hub was lost.";

    private readonly RoundId _id;
    private readonly HubContext _hub;
    private readonly TrainingDeadline _deadline;
    private readonly ModelProofs _proofs;
    private readonly AttemptAggregator _aggregator;
    private readonly SumConfirmations _confirmations;
    private readonly AttemptLedgers _ledgers;
    private readonly HashSet<HospitalId> _queued = [];                          // the log has named them
    private RoundState _state;
    private SupervisionProtocol.OpenRound? _order;
    private ImmutableSortedSet<HospitalId>? _ready;                             // null unless hospitals are being asked
    private ImmutableSortedSet<HospitalId> _trained = [];
    private SupervisionProtocol.CollectionEnded? _collected;
    private SupervisionProtocol.SumOpened? _opened;

    /// <param name="hub">Its roster must not change during the attempt.</param>
    public SupervisorMachine(RoundId id, CohortRules rules, HubContext hub)
    {
        _id = id;
        _hub = hub;
        _state = RoundState.Before(id, rules);
        _deadline = new TrainingDeadline(rules.Deadline, Effects);
        _proofs = new ModelProofs(id, hub.Identity.Roster, Effects);
        _aggregator = new AttemptAggregator(hub, Effects);
        _confirmations = new SumConfirmations(id.Job, hub, Effects);
        _ledgers = new AttemptLedgers(hub.Identity.Roster);
    }

    public RoundPhase Phase => _state.Phase;

    // The hospitals are asked whether they are ready. None has got the offer yet.
    [MemberNotNullWhen(true, nameof(_ready))]
    private bool IsAsking => _ready is not null;

    private CompiledJob Job => _order!.Job;

    private SumShape Shape => _state.Shape!;

    private Thresholds Thresholds => Thresholds.Choose(_state.Cohort.Length, Shape.LeastHospitals);

    private int SurvivorsNeeded => Thresholds.MinSurvivors;

    // One more than the hospitals that may be corrupt. So at least one of them is honest.
    private int ConvincingHospitals => Thresholds.Corrupt + 1;

    public static string NameJournal(RoundId id) => $"round-{id.Job}-{id.Round}-{id.Attempt}";

    public override void Apply(object @event) => _state = _state.Apply((RoundEvent)@event);

    protected override void React(object input, Peer sender)
    {
        switch (input)
        {
            case SupervisionProtocol.OpenRound order:
                Open(order);
                break;
            case SupervisionProtocol.AbortRound asked:
                Abort(HubFaults.JobAborted, asked.Reason);
                break;
            case SupervisionProtocol.CloseRound close:
                Close(close.Committed);
                break;
            case RoundProtocol.IRoundMessage message when message.Id == _id:
                OnHospitalMessage(message);
                break;
            case SupervisionProtocol.ISupervisionMessage message when message.Id == _id:
                OnAggregatorMessage(message, sender);
                break;
            case TrainingDeadline.Passed when Phase == RoundPhase.Training:
                OnDeadline();
                break;
            case Look when _order is not null && !Phase.IsDecided():
                LookForGone();
                break;
            case SumConfirmations.Due when !Phase.IsDecided():
                OnConfirmationsDue();
                break;
            case BlobProtocol.Stored stored when stored.Name == _collected?.Name:
                FixSurvivors(_collected);
                break;
            case BlobProtocol.Found found when !Phase.IsOver():
                BeginSession(_state.Survivors, found.Bytes);
                break;
            case BlobProtocol.Missing missing:
                Abort(FileFaults.BlobDamaged, $"The running sum {missing.Name} is missing or damaged.");
                break;
            case BlobProtocol.Failed failed:
                Abort(FileFaults.JournalFailed, $"The running sum could not be kept: {failed.Reason}");
                break;
            case RoundStatusWanted:
                Effects.Send(sender, new RoundStatus(
                    _id, Phase, _state.OpenedAt, _deadline.At ?? _state.Deadline, _state.Cohort, [.. _trained],
                    [.. _state.Dropped.Values]));
                break;
            case Signal.Undelivered { Message: RoundProtocol.RoundOffered, Hospital: var absent }:
                Drop(SupervisionProtocol.HospitalOut.NotThere(_id, absent, _hub.Hospitals.ExplainAbsence(absent)));
                break;
            case Signal.Undelivered { Message: RoundProtocol.SignatureWanted wanted } undelivered:
                _proofs.GiveUp(wanted.Claim, undelivered.Hospital);
                break;
            case Signal.ChildFailed failed when sender == _aggregator.Peer:
                OnAggregatorFailed(failed);
                break;
            case Signal.WriteFailed failed:
                Effects.Send(Peer.Parent, new SupervisionProtocol.RoundFailed(
                    _id, FileFaults.JournalFailed, $"The journal refused a write: {failed.Reason}", []));
                break;
        }
    }

    private void OnHospitalMessage(RoundProtocol.IRoundMessage message)
    {
        switch (message)
        {
            case RoundProtocol.Ready ready when IsAsking && _state.CanDrop(ready.Hospital):
                _ready = _ready.Add(ready.Hospital);
                ContinueIfSettled();
                break;
            case RoundProtocol.Declined declined when _state.CanDrop(declined.Hospital):
                Drop(declined.Hospital, declined.Reason, declined.Detail, declined.Number);
                break;
            case RoundProtocol.Queued queued when MayBeQueued(queued.Hospital):
                if (_queued.Add(queued.Hospital))
                    Effects.Info("Round {RoundId} waits for a program's turn at {Hospital}", _id, queued.Hospital);
                _deadline.Postpone(Now);
                break;
            case RoundProtocol.UpdateReady ready when IsTraining(ready.Hospital):
                _trained = _trained.Add(ready.Hospital);
                ContinueIfSettled();
                break;
            case RoundProtocol.SumApplied applied:
                _confirmations.Add(applied.Hospital);
                FinishIfConfirmed();
                break;
            case RoundProtocol.ModelUnknown unknown when IsAboutThisRound(unknown.Claim):
                _proofs.Prove(unknown.Claim, unknown.Hospital, ConvincingHospitals);
                break;
            case RoundProtocol.ModelSigned signed:
                _proofs.Receive(signed);
                break;
        }
    }

    private void OnAggregatorMessage(SupervisionProtocol.ISupervisionMessage message, Peer sender)
    {
        switch (message)
        {
            case SupervisionProtocol.HospitalOut dropped:
                Drop(dropped);
                break;
            case SupervisionProtocol.LedgersShown shown:
                _ledgers.Remember(shown.Heads);
                break;
            case SupervisionProtocol.SessionAdvanced advanced:
                if (TryRecord(_state.DecideSession(advanced.Fixed, Now)))
                    Effects.Send(_aggregator.Peer, new SupervisionProtocol.SessionDurable(_id));
                break;
            case SupervisionProtocol.CollectionEnded ended:
                _collected = ended;
                var sums = BlobProtocol.OwnedBlobs.Sums(_id.Job);
                Effects.Send(Peer.Blobs, new BlobProtocol.Put(ended.Name, ended.Accumulator) { Models = sums });
                break;
            case SupervisionProtocol.SharesWanted:
                _state = _state.Reach(RoundPhase.Unmask);
                break;
            case SupervisionProtocol.SumOpened opened:
                _opened = opened;
                FinishIfConfirmed();
                break;
            case SupervisionProtocol.SumRefused refused:
                Abort(refused.Number, refused.Reason);
                break;
            case SupervisionProtocol.AggregatorLost lost when sender == _aggregator.Peer:
                ContinueHere($"the aggregator at {lost.Node} is lost", lost.Reason);
                break;
        }
    }

    private bool IsTraining(HospitalId hospital) =>
        Phase == RoundPhase.Training && !IsAsking && HospitalSet.Holds(_state.Cohort, hospital);

    private bool MayBeQueued(HospitalId hospital) =>
        IsTraining(hospital) && Shape.MayQueue && _state.CanDrop(hospital) && !_trained.Contains(hospital);

    // Hospitals ask about this round's state, or about the start that the job names.
    private bool IsAboutThisRound(ModelClaim claim)
    {
        if (_order is null)
            return false;
        if (claim == new ModelClaim(Job.Hash, _id.Round, _order.State))
            return true;
        return _order.Start is { } start && claim == ModelClaim.OfStart(start);
    }

    private void Open(SupervisionProtocol.OpenRound order)
    {
        _order = order;
        var decision = _state.DecideOpen(order.Job.Hash, order.Model, order.Cohort, order.Shape, Now);
        if (decision is Decision<RoundEvent>.Rejected rejected)
        {
            var failed = new SupervisionProtocol.RoundFailed(_id, JobFaults.JobFailed, rejected.Reason, []);
            Effects.Send(Peer.Parent, failed);
            return;
        }
        TryRecord(decision);
        Effects.Repeat(new Look(), LookInterval);
        if (!HospitalSet.IsSubset(_state.Cohort, _hub.Identity.Roster.Hospitals))
            EndForNewMembers();
        // The thresholds of a sum that needs all its hospitals follow from their number.
        else if (order.Shape.LeastHospitals == order.Cohort.Length && HasOtherCohort(order))
            Abort(HubFaults.MembersChanged, "The hub now invites other hospitals. The round begins again.");
        else
            Continue();
    }

    private bool HasOtherCohort(SupervisionProtocol.OpenRound order) =>
        _state.Rules.Require.SequenceEqual(order.Cohort) && !_state.Cohort.SequenceEqual(order.Cohort);

    // The hub restarted with another members file, but hospitals masked their updates for the old keys.
    private void EndForNewMembers() => Abort(HubFaults.MembersChanged,
        "The hub restarted with other members or with new keys. The round begins again.");

    // Starts the next step of the current phase. The same code runs after an event and after a restart.
    private void Continue()
    {
        switch (Phase)
        {
            case RoundPhase.Training:
                BeginTraining();
                break;
            case RoundPhase.AdvertiseKeys:
                BeginSession(_trained.Except(_state.Dropped.Keys), []);
                break;
            case RoundPhase.ShareKeys or RoundPhase.MaskedInput:
                var keys = _state.Session.OfType<AggregationEvent.KeysFixed>().Single();
                BeginSession(keys.Adverts.Select(advert => advert.Hospital), []);
                break;
            case RoundPhase.Consistency or RoundPhase.Unmask when _collected is null:
                Effects.Send(Peer.Blobs, new BlobProtocol.Get(_state.Accumulator!.Value));
                break;
            case RoundPhase.Consistency or RoundPhase.Unmask when _aggregator.IsWorthMoving(_state):
                Effects.Stop(_aggregator.Peer);
                BeginSession(_state.Survivors, _collected.Accumulator);
                break;
            case RoundPhase.Consistency or RoundPhase.Unmask:
                Effects.Send(_aggregator.Peer, new SupervisionProtocol.OpenSum(_id));
                break;
            case RoundPhase.Aborted:
                var (at, number, why, dropped) = _state.Abort!;
                var failed = new SupervisionProtocol.RoundFailed(_id, number, why, dropped);
                Effects.Send(Peer.Parent, failed with { At = at, Ledgers = _ledgers.ListHeads(_state) });
                break;
        }
    }

    private void BeginTraining()
    {
        _deadline.Set(_state.Deadline, Now);
        foreach (var refusal in _order!.Refusals.Where(refusal => refusal.IsLasting))
            _state = _state.Drop(refusal.Hospital, refusal.Reason, refusal.Detail, refusal.Number);
        if (_order.AsksFirst)
        {
            _ready = [];
            Invite(CreateOffer() with { AsksOnly = true });
        }
        else
            Offer();
        ContinueIfSettled();
    }

    private RoundProtocol.RoundOffered CreateOffer() => new(_id, Job, _state.Model, _state.Cohort)
    {
        Findings = _order!.Findings,
        Ledgers = _order.Ledgers,
        Roster = _hub.Identity.Roster.HashKeys(_state.Cohort),
    };

    private void Invite(RoundProtocol.RoundOffered offer)
    {
        foreach (var hospital in _state.Cohort.Where(_state.CanDrop))
            Effects.Tell(hospital, offer.To(hospital));
    }

    private void Offer()
    {
        Effects.Info("Round {RoundId} is open for {Hospitals} hospitals until {Deadline}",
            _id, _state.Cohort.Length, $"{_deadline.At!.Value.ToUniversalTime():u}");
        Invite(CreateOffer());
    }

    private void ContinueIfSettled()
    {
        if (Phase != RoundPhase.Training)
            return;
        if (!IsAsking)
        {
            if (HaveAllAnswered(_trained))
                EndTraining();
        }
        else if (_state.AreEnough([.. _ready.Except(_state.Dropped.Keys)], SurvivorsNeeded))
            OfferToReady();
        else if (HaveAllAnswered(_ready))
            EndUnready();
    }

    private bool HaveAllAnswered(ImmutableSortedSet<HospitalId> willing) =>
        willing.Count + _state.Dropped.Count >= _state.Cohort.Length
        && willing.Union(_state.Dropped.Keys).Count == _state.Cohort.Length;

    // Hospitals that have not answered yet get the offer too.
    private void OfferToReady()
    {
        _ready = null;
        foreach (var dropout in _state.Dropped.Values)
            LogDropout(dropout);
        _deadline.Restart(Now);
        Offer();
    }

    // No hospital has got the offer, so none has computed or paid anything.
    private void EndUnready()
    {
        TryRecord(_state.DecideUnready([.. _ready!.Except(_state.Dropped.Keys)], SurvivorsNeeded, Now));
        Continue();
    }

    private void OnDeadline()
    {
        if (IsAsking)
            EndUnready();
        else
            EndTraining();
    }

    // A hospital that returns before the attempt ends still counts.
    private void LookForGone()
    {
        var gone = _state.NotAwaited(_hub.Hospitals.IsGone, SurvivorsNeeded);
        if (Phase == RoundPhase.Training && !IsAsking)
        {
            if (gone.Length > 0 && HaveAllAnswered(_trained.Union(gone)))
                EndTraining();
            return;
        }
        foreach (var hospital in gone)
            Drop(hospital, DropReason.Silent, ConnectionLost);
    }

    private void EndTraining()
    {
        _deadline.Cancel();
        foreach (var hospital in _state.Cohort.Except(_trained))
        {
            var detail = _hub.Hospitals.IsGone(hospital)
                ? ConnectionLost
                : "Its update was not ready before the deadline.";
            _state = _state.Drop(hospital, DropReason.Silent, detail);
        }
        TryRecord(_state.DecideTrained([.. _trained], Now));
        _state = _state.Reach(RoundPhase.AdvertiseKeys);
        Continue();
    }

    private void Drop(SupervisionProtocol.HospitalOut dropped) =>
        Drop(dropped.Hospital, dropped.Reason, dropped.Detail);

    private void Drop(HospitalId hospital, DropReason reason, string detail, FaultNumber? number = null)
    {
        detail = PeerText.Safe(detail);
        // If too few hospitals are ready, the job's end names the refusals.
        if (!IsAsking && _state.CanDrop(hospital))
            LogDropout(new Dropout(hospital, Phase, reason, detail) { Number = number });
        _state = _state.Drop(hospital, reason, detail, number);
        Effects.Send(_aggregator.Peer, new SupervisionProtocol.GiveUp(_id, hospital));
        ContinueIfSettled();
    }

    // Skips an absent hospital, because its connection logs that. Skips a refusal that an earlier round has logged.
    private void LogDropout(Dropout dropout)
    {
        var isKnown = _order!.Refusals.Any(known =>
            known.Hospital == dropout.Hospital && known.Reason == dropout.Reason && known.Number == dropout.Number);
        if (dropout.Reason == DropReason.Silent || isKnown)
            return;
        if (dropout.IsLasting)
            Effects.Warn("Round {RoundId}: {Hospital} is out: {Reason}, {Detail} The job asks this hospital again only "
                + "after 'job pause' and 'job resume'", _id, dropout.Hospital, dropout.Reason, dropout.Detail);
        else
            Effects.Warn("Round {RoundId}: {Hospital} is out: {Reason}, {Detail}",
                _id, dropout.Hospital, dropout.Reason, dropout.Detail);
    }

    private void BeginSession(IEnumerable<HospitalId> trained, ImmutableArray<byte> accumulator)
    {
        var keys = _hub.Identity.Roster.HashKeys(_state.Cohort);
        var spec = Shape.PlanSession(Job, _id, _order!.State, _order.PreviousSum, _state.Cohort, keys);
        var session = spec.SessionId();
        var journal = _state.Session;
        if (journal.Any(known => known.Session != session))
        {
            EndForNewMembers();
            return;
        }
        if (_state.Accumulator is { } name)
            journal = journal.Add(new AggregationEvent.SurvivorSetFixed(session, _state.Survivors, name));
        var task = new SupervisionProtocol.BeginSession(_id, spec, [.. trained], journal, accumulator)
        {
            Ledgers = _order.Ledgers,
        };
        _aggregator.Start(task, _state);
    }

    // One failure may be chance. After a second failure, the attempt ends.
    private void OnAggregatorFailed(Signal.ChildFailed failed)
    {
        if (!_aggregator.WasLost)
            ContinueHere("its aggregator failed", failed.Reason);
        else
            Abort(failed.Number, failed.Reason);
    }

    // The session continues on this node from the journal, as after a restart of the hub.
    private void ContinueHere(string what, string why)
    {
        if (Phase.IsOver())
            return;
        Effects.Warn("Round {RoundId}: {What}, the session goes on here: {Reason}", _id, what, why);
        _aggregator.Lose();
        _collected = null;
        Continue();
    }

    private void FixSurvivors(SupervisionProtocol.CollectionEnded collected)
    {
        _deadline.Cancel();
        if (!TryRecord(_state.DecideSurvivors(collected.Complete, collected.Name, collected.BytesReceived, Now)))
            return;
        Continue();
        // The aggregator has its own copy, and the blob store has another.
        if (Shape.Ring.Bytes > RoundProtocol.LargeBytes && _state.Accumulator is not null)
            _collected = null;
    }

    // An absent hospital learns the next model from the hospitals that computed it. So the round waits until enough of
    // them have the model in their journals. Otherwise, after a crash of all, nobody might know the model.
    private void FinishIfConfirmed()
    {
        if (_opened is null || Phase.IsDecided())
            return;
        if (_confirmations.Count >= ConvincingHospitals)
            Finish(_opened);
        else if (!_confirmations.AreAwaited)
            _confirmations.Await(Job.Terms.PhaseDeadline);
    }

    // The download of a large sum may take longer than the deadline, as long as it makes progress.
    private void OnConfirmationsDue()
    {
        if (_confirmations.HasDownloadAdvanced())
            _confirmations.Await(Job.Terms.PhaseDeadline);
        else
            Abort(SumFaults.SecaggTooFew, $"The sum is open, but only {_confirmations.Count} hospitals confirmed "
                + $"the next model. {RoundWords.RaisePhaseDeadline}");
    }

    private void Finish(SupervisionProtocol.SumOpened opened)
    {
        _state = _state.Reach(RoundPhase.Commit);
        Effects.Send(Peer.Parent, new SupervisionProtocol.RoundEnded(
            _id, opened.Residues, opened.SumHash, opened.Survivors, [.. _state.Dropped.Values], _state.OpenedAt,
            _state.BytesUp)
        {
            Ledgers = _ledgers.ListHeads(_state),
        });
    }

    private void Abort(FaultNumber number, string reason)
    {
        TryRecord(_state.DecideAbort(number, reason, Now));
        Continue();
    }

    // The state refuses only mistakes of the hub itself. No answer of a hospital can cause them.
    private bool TryRecord(Decision<RoundEvent> decision)
    {
        if (decision is Decision<RoundEvent>.Accepted accepted)
        {
            Record(accepted.Events);
            return true;
        }
        Abort(JobFaults.JobFailed, ((Decision<RoundEvent>.Rejected)decision).Reason);
        return false;
    }

    private void Close(Digest? committed)
    {
        var receipt = new RoundProtocol.RoundClosed(_id, committed);
        foreach (var hospital in _state.Cohort)
            Effects.Tell(hospital, receipt);

        // If the survivor set was too small, no event names the stored sum.
        if ((_state.Accumulator ?? _collected?.Name) is { } accumulator)
            Effects.Send(Peer.Blobs,
                new BlobProtocol.Remove(BlobProtocol.OwnedBlobs.Sums(_id.Job).Journal, accumulator));
        Effects.Stop(Peer.Self);
    }
}
