using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using FedActors.Actors.Site;
using FedActors.Actors.Storage;
using FedActors.Core.Aggregation;
using FedActors.Core.Evaluation;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Privacy;
using FedActors.Core.Rounds;
using FedActors.Core.SecureAggregation;
using FedActors.Core.Studies;

namespace FedActors.Actors;

/// <summary>
/// Owns one attempt at one round: the deadline, and who is in the sum. Parent: Coordinator. Children: the attempt's
/// aggregator. Persistence id: <c>round-{job}-{round}-{attempt}</c>.
/// </summary>
public sealed partial class RoundSupervisor : JournalingActor<RoundEvent>, IWithTimers
{
    private sealed record DeadlinePassed : INoSerializationVerificationNeeded;

    private sealed record NotApplied(long SumBytesSent) : INoSerializationVerificationNeeded;

    private sealed record Look : INoSerializationVerificationNeeded;

    // How soon a round notices that a hospital is gone.
    private static readonly TimeSpan Rhythm = TimeSpan.FromSeconds(1);

    private const string ConnectionLost = "Its connection to the hub was lost.";

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly HubServices _hub;
    private readonly IActorRef _coordinator = Context.Parent;
    private readonly RoundId _id;
    private SupervisionProtocol.OpenRound? _order;
    private FixedPointCode? _code;
    private RoundSpec? _spec;
    private IActorRef _aggregator = ActorRefs.Nobody;
    private bool _isAggregatorLost;
    private SupervisionProtocol.CollectionEnded? _collected;
    private ImmutableSortedSet<HospitalId> _trained = [];
    private LedgerWitness _shown = LedgerWitness.Empty;
    private RoundState _state;
    private ImmutableDictionary<ModelClaim, ModelProof> _proofs = ImmutableDictionary<ModelClaim, ModelProof>.Empty;
    private ImmutableHashSet<HospitalId> _applied = [];                        // know the next model
    private SupervisionProtocol.SumOpened? _opened;
    private (RoundPhase Phase, DateTimeOffset Since) _measured;                 // as last told to the metrics

    public RoundSupervisor(RoundId id, CohortPlan rules, HubServices hub)
    {
        (_id, _hub, JournalPluginId) = (id, hub, hub.Journal);
        _state = RoundState.Before(id, rules);
        Command<SupervisionProtocol.OpenRound>(Open);
        Command<RoundProtocol.Declined>(message => _state.CanDrop(message.Hospital), message =>
            Drop(message.Id, message.Hospital, message.Reason, message.Detail));
        Command<RoundProtocol.UpdateReady>(OnUpdateReady);
        Command<SupervisionProtocol.HospitalOut>(message =>
            Drop(message.Id, message.Hospital, message.Reason, message.Detail));
        Command<DeadlinePassed>(_ => OnDeadline());
        Command<Look>(_ => LookForGone());
        Command<SupervisionProtocol.SessionAdvanced>(OnSessionAdvanced);
        Command<SupervisionProtocol.SharesWanted>(_ => _state = _state.Reach(RoundPhase.Unmask));
        Command<SupervisionProtocol.LedgersShown>(shown => Witness(shown.Heads));
        Command<SupervisionProtocol.CollectionEnded>(ended =>
        {
            _collected = ended;
            var sums = BlobStore.ModelsOf.Sums(_id.Job);
            _hub.Blobs.Tell(new BlobStore.Put(ended.Name, ended.Accumulator) { Models = sums });
        });
        Command<BlobStore.Stored>(stored =>
        {
            if (stored.Name == _collected?.Name)
                FixSurvivors();
        });
        Command<BlobStore.Found>(found => OpenSum(found.Bytes));
        Command<BlobStore.Missing>(missing =>
            Abort(FaultNumber.BlobDamaged, $"The running sum {missing.Name} is missing or damaged."));
        Command<BlobStore.Failed>(failed =>
            Abort(FaultNumber.JournalFailed, $"The running sum could not be kept: {failed.Reason}"));
        Command<SupervisionProtocol.SumOpened>(opened =>
        {
            _opened = opened;
            FinishIfFollowed();
        });
        Command<RoundProtocol.SumApplied>(applied => applied.Id == _id, applied =>
        {
            _applied = _applied.Add(applied.Hospital);
            FinishIfFollowed();
        });
        Command<NotApplied>(OnNotApplied);
        Command<RoundProtocol.ModelUnknown>(OnModelUnknown);
        Command<RoundProtocol.ModelSigned>(signed => _proofs.ContainsKey(signed.Claim), signed =>
            Pass(_proofs[signed.Claim].Receive(signed, _hub.Identity!.Roster)));
        Command<SupervisionProtocol.SumRefused>(message => Abort(message.Number, message.Reason));
        Command<SupervisionProtocol.AggregatorLost>(_ => Sender.Equals(_aggregator), lost =>
            GoOnHere($"the aggregator at {lost.Node} is lost", lost.Reason));
        Command<ChildFailed>(_ => Sender.Equals(_aggregator), OnAggregatorFailed);
        Command<SupervisionProtocol.CloseRound>(Close);
        Command<SupervisionProtocol.AbortRound>(asked => Abort(FaultNumber.JobAborted, asked.Reason));
        Command<JobProtocol.RoundStatusWanted>(_ => Sender.Tell(new JobProtocol.RoundStatus(
            _id, _state.Phase, _state.OpenedAt, _state.Deadline, _state.Cohort, [.. _trained],
            [.. _state.Dropped.Values])));
    }

    public override string PersistenceId => $"round-{_id.Job}-{_id.Round}-{_id.Attempt}";

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(RoundId id, CohortPlan rules, HubServices hub) =>
        Akka.Actor.Props.Create<RoundSupervisor>(id, rules, hub);

    protected override SupervisorStrategy SupervisorStrategy() => StopAndTell();

    // Every phase begins and ends while this actor handles a message.
    protected override bool AroundReceive(Receive receive, object message)
    {
        var isHandled = base.AroundReceive(receive, message);
        if (!IsRecovering)
            Measure(_state.Phase);
        return isHandled;
    }

    protected override void PostStop()
    {
        Measure(RoundPhase.Closed);
        base.PostStop();
    }

    private void Measure(RoundPhase phase)
    {
        if (phase == _measured.Phase)
            return;
        NodeMetrics.Enter(phase, _measured.Phase, Now - _measured.Since);
        _measured = (phase, Now);
    }

    protected override void Apply(RoundEvent @event) => _state = _state.Apply(@event);

    protected override void OnWriteRefused(string reason) => _coordinator.Tell(new SupervisionProtocol.RoundFailed(
        _id, FaultNumber.JournalFailed, $"The journal refused a write: {reason}", []));

    private void Open(SupervisionProtocol.OpenRound order)
    {
        _order = order;
        switch (_state.DecideOpen(order.PlanHash, order.Model, order.Cohort, Now))
        {
            case Decision<RoundEvent>.Rejected rejected:
                _coordinator.Tell(new SupervisionProtocol.RoundFailed(_id, FaultNumber.JobFailed, rejected.Reason, []));
                break;
            case Decision<RoundEvent>.Accepted accepted:
                Timers.StartPeriodicTimer(nameof(Look), new Look(), Rhythm);
                Record(accepted.Events, () =>
                {
                    if (IsSecure && _hub.Identity is { Roster: var roster }
                        && !HospitalSet.IsSubset(_state.Cohort, roster.Hospitals))
                        EndForNewMembers();
                    else
                        GoOn();
                });
                break;
        }
    }

    // The hub restarted with another kit, but hospitals masked their updates for the old list of members.
    private void EndForNewMembers() => Abort(FaultNumber.MembersChanged,
        "The hub restarted with other members or with new keys. The round begins again.");

    // A hospital that returns before the attempt ends still counts.
    private void LookForGone()
    {
        if (_order is not { Step.Plan: var plan } || _state.Phase.IsDecided())
            return;
        var gone = _state.NotAwaited(
            _hub.Hospitals.IsGone, RoundCode.SurvivorsNeeded(plan, _state.Cohort.Length));
        if (IsSecure && _state.Phase == RoundPhase.Training)
        {
            if (gone.Length > 0 && _trained.Union(_state.Dropped.Keys).Union(gone).Count == _state.Cohort.Length)
                EndTraining();
            return;
        }
        foreach (var hospital in gone)
            Drop(_id, hospital, DropReason.Silent, ConnectionLost);
    }

    // Starts the next step of the current phase. The same code runs after an event and after a restart.
    private void GoOn()
    {
        switch (_state.Phase)
        {
            case RoundPhase.Training:
                OfferRound();
                break;
            case RoundPhase.AdvertiseKeys:
                BeginSession(_trained.Except(_state.Dropped.Keys), []);
                break;
            case RoundPhase.ShareKeys or RoundPhase.MaskedInput:
                var keys = _state.Session.OfType<AggregationEvent.KeysFixed>().Single();
                BeginSession(keys.Adverts.Select(advert => advert.Hospital), []);
                break;
            case RoundPhase.Consistency or RoundPhase.Unmask when _collected is not null && IsToMove:
                Context.Stop(_aggregator);
                BeginSession(_state.Survivors, _collected.Accumulator);
                break;
            case RoundPhase.Consistency or RoundPhase.Unmask when _collected is not null:
                _aggregator.Tell(new SupervisionProtocol.OpenSum(
                    _id, Code(), _collected.Accumulator, _state.Survivors, Robust is not null));
                break;
            case RoundPhase.Consistency or RoundPhase.Unmask:
                _hub.Blobs.Tell(new BlobStore.Get(_state.Accumulator!.Value));
                break;
            case RoundPhase.Aborted:
                var (_, number, why, dropped) = _state.Abort!;
                _coordinator.Tell(new SupervisionProtocol.RoundFailed(_id, number, why, dropped)
                {
                    Ledgers = Shown,
                });
                break;
        }
    }

    private void OfferRound()
    {
        _log.Info("Round {RoundId} is open for {Hospitals} hospitals until {Deadline}",
            _id, _state.Cohort.Length, $"{_state.Deadline.ToUniversalTime():u}");
        var left = _state.Deadline - Now;
        Timers.StartSingleTimer(nameof(DeadlinePassed), new DeadlinePassed(),
            left > TimeSpan.Zero ? left : TimeSpan.FromMilliseconds(1));
        var offer = new RoundProtocol.RoundOffered(_id, _order!.Plan, _state.PlanHash, _state.Model, _state.Cohort)
        {
            Findings = _order.Findings,
            Ledgers = _order.Ledgers,
            Roster = IsSecure ? _hub.Identity?.Roster.Hash : null,
        };
        if (!IsSecure)
        {
            _aggregator = Context.ActorOf(PlainAggregator.Props(_hub, Robust is not null), "aggregator");
            _aggregator.Tell(
                new SupervisionProtocol.BeginCollecting(_id, Code(), offer, _order.LastIncluded) { Robust = Robust });
            return;
        }
        foreach (var hospital in _state.Cohort)
        {
            if (_hub.Hospitals.OtherKitOf(hospital) is { } difference)
                Self.Tell(SupervisionProtocol.HospitalOut.NotThere(_id, hospital, difference));
            else if (!_hub.Hospitals.TryTell(hospital, offer.To(hospital, _order.LastIncluded), Self))
                Self.Tell(SupervisionProtocol.HospitalOut.NotThere(
                    _id, hospital, _hub.Hospitals.AbsenceOf(hospital) ?? "away"));
        }
    }

    private void OnUpdateReady(RoundProtocol.UpdateReady ready)
    {
        if (ready.Id != _id || _state.Phase != RoundPhase.Training || !HospitalSet.Holds(_state.Cohort, ready.Hospital))
            return;
        _trained = _trained.Add(ready.Hospital);
        EndTrainingIfSettled();
    }

    private void OnDeadline()
    {
        if (IsSecure)
            EndTraining();
        else
            _aggregator.Tell(new SupervisionProtocol.EndCollecting(_id));
    }

    private void EndTrainingIfSettled()
    {
        if (IsSecure && _trained.Union(_state.Dropped.Keys).Count == _state.Cohort.Length)
            EndTraining();
    }

    private void EndTraining()
    {
        if (_state.Phase != RoundPhase.Training)
            return;
        Timers.Cancel(nameof(DeadlinePassed));
        foreach (var hospital in _state.Cohort.Except(_trained))
            _state = _state.Drop(hospital, DropReason.Silent, _hub.Hospitals.IsGone(hospital)
                ? ConnectionLost
                : "Its update was not ready before the deadline.");
        Record(_state.DecideTrained([.. _trained], Now), () =>
        {
            _state = _state.Reach(RoundPhase.AdvertiseKeys);
            GoOn();
        });
    }

    private void BeginSession(IEnumerable<HospitalId> trained, ImmutableArray<byte> accumulator)
    {
        if (_hub.Identity is not { } identity)
        {
            Abort(FaultNumber.JobFailed, "This hub has no signing key, and the job asks for secure sums.");
            return;
        }
        var spec = _spec ??= RoundCode.SpecOf(
            Plan, _id, _state.PlanHash, StateHash, _order!.PreviousSum, _state.Cohort,
            identity.Roster.Hash, Code());
        var journal = _state.Session;
        if (journal.Any(known => known.Session != spec.SessionId()))
        {
            EndForNewMembers();
            return;
        }
        if (_state.Accumulator is { } name)
            journal = journal.Add(new AggregationEvent.SurvivorSetFixed(spec.SessionId(), _state.Survivors, name));
        var task = new SupervisionProtocol.BeginSession(_id, spec, [.. trained], journal, accumulator)
        {
            Ledgers = _order!.Ledgers,
        };
        if (NodeFor(spec) is { } node)
        {
            _aggregator = Context.ActorOf(node.AggregatorOf(_hub, task));
            return;
        }
        // Without a name: the name of a failed aggregator is not free until that actor has stopped.
        _aggregator = Context.ActorOf(SecureAggregator.Props(_hub));
        _aggregator.Tell(task);
    }

    // Chooses the node for the aggregator; null means this node. Hospitals upload only to this node. So this node adds
    // large vectors itself, because forwarding them all would cost more. Their sum is a single vector and is cheap to
    // forward. So another node opens the sum if many masks must be removed.
    private RemoteNode? NodeFor(RoundSpec spec) =>
        _isAggregatorLost || IsLarge && MasksToTakeOff(spec.Graph) < _hub.MasksWorthMoving ? null : _hub.Aggregator();

    private bool IsToMove => IsSecure && IsLarge && NodeFor(_spec!) is not null;

    private bool IsLarge => Code().Bytes > RoundProtocol.LargeBytes;

    private long MasksToTakeOff(GraphSpec graph)
    {
        var (shared, survivors) = (_state.Session.OfType<AggregationEvent.SharesFixed>(), _state.Survivors.Length);
        return survivors == 0 ? 0 : graph.MasksToTakeOff(survivors, shared.Single().Sharers.Length - survivors);
    }

    // One failure may be chance. After a second failure, the attempt ends.
    private void OnAggregatorFailed(ChildFailed failed)
    {
        var (number, reason) = Unforeseen.FaultOf(failed.Cause);
        if (IsSecure && !_isAggregatorLost)
            GoOnHere("its aggregator failed", reason);
        else
            Abort(number, reason);
    }

    // The session continues on this node from the journal, as after a restart of the hub.
    private void GoOnHere(string what, string why)
    {
        if (_state.Phase.IsOver())
            return;
        _log.Warning("Round {RoundId}: {What}, the session goes on here: {Reason}", _id, what, why);
        (_isAggregatorLost, _aggregator, _collected) = (true, ActorRefs.Nobody, null);
        GoOn();
    }

    private void OnSessionAdvanced(SupervisionProtocol.SessionAdvanced advanced) =>
        Record(_state.DecideSession(advanced.Fixed, Now),
            () => _aggregator.Tell(new SupervisionProtocol.SessionDurable(_id)));

    // Only a signed state of a ledger counts.
    private void Witness(ImmutableArray<SignedLedgerHead> heads)
    {
        if (_hub.Identity is { Roster: var roster })
            _shown = _shown.Remember(_shown.NewsIn(heads, roster));
    }

    // In a secure session, the hospitals' keys carry these states. The session has checked them.
    private ImmutableArray<SignedLedgerHead> Shown
    {
        get
        {
            var adverts = _state.Session.OfType<AggregationEvent.KeysFixed>().SelectMany(keys => keys.Adverts);
            return _shown.Remember(adverts.Select(advert => advert.Ledger).OfType<SignedLedgerHead>())
                .Of(_state.Cohort);
        }
    }

    private void Drop(RoundId id, HospitalId hospital, DropReason reason, string detail)
    {
        if (id != _id)
            return;
        detail = PeerText.Safe(detail);
        // The connection's log says once that a hospital is away. Do not repeat it in every round.
        if (reason != DropReason.Silent && _state.CanDrop(hospital))
            _log.Warning("Round {RoundId}: {Hospital} is out: {Reason}, {Detail}", _id, hospital, reason, detail);
        _state = _state.Drop(hospital, reason, detail);
        _aggregator.Tell(new SupervisionProtocol.GiveUp(_id, hospital));
        EndTrainingIfSettled();
    }

    private void FixSurvivors()
    {
        var collected = _collected!;
        Timers.Cancel(nameof(DeadlinePassed));
        Record(_state.DecideSurvivors(collected.Complete, collected.Name, collected.BytesReceived, Now), () =>
        {
            GoOn();
            // The aggregator has its own copy, and the blob store has another.
            if (IsLarge && _state.Accumulator is not null)
                _collected = null;
        });
    }

    // After a restart, the survivor set is in the journal, and the sum so far was read from the disk.
    private void OpenSum(ImmutableArray<byte> accumulator)
    {
        if (IsSecure)
        {
            BeginSession(_state.Survivors, accumulator);
            return;
        }
        _aggregator = Context.ActorOf(PlainAggregator.Props(_hub, Robust is not null), "aggregator");
        _aggregator.Tell(new SupervisionProtocol.OpenSum(
            _id, Code(), accumulator, _state.Survivors, Robust is not null));
    }

    private void Finish(SupervisionProtocol.SumOpened opened)
    {
        var sum = opened.Sum;
        Record(_state.DecideShare(sum.TotalWeight, Plan.Patients, Now), () =>
        {
            if (_state.Phase == RoundPhase.Aborted)
            {
                GoOn();
                return;
            }
            _state = _state.Reach(RoundPhase.Commit);
            var figures = Plan.IsSum ? null : FederatedEvaluation.Of(Plan, sum.Counts.AsSpan(), Code());
            _coordinator.Tell(new SupervisionProtocol.RoundEnded(
                _id, sum, opened.SumHash, _state.Survivors, [.. _state.Dropped.Values], _state.OpenedAt,
                _state.BytesUp, figures)
            {
                Ledgers = Shown,
            });
        });
    }

    private void Abort(FaultNumber number, string reason) => Record(_state.DecideAbort(number, reason, Now), GoOn);

    // The state refuses only mistakes of the hub itself. No answer of a hospital can cause them.
    private void Record(Decision<RoundEvent> decision, Action then)
    {
        if (decision is Decision<RoundEvent>.Accepted accepted)
            Record(accepted.Events, then);
        else
            Abort(FaultNumber.JobFailed, ((Decision<RoundEvent>.Rejected)decision).Reason);
    }

    private void Close(SupervisionProtocol.CloseRound message)
    {
        // After a committed round with plain sums, hospitals have nothing to delete and need no RoundClosed. In a job
        // with noise, send it anyway: it carries the heads of the other hospitals' ledgers.
        var ledgers = (IsSecure ? [] : Shown).ToLookup(head => head.Hospital);
        if (IsSecure || message.Committed is null || ledgers.Count > 0)
        {
            var receipt = new RoundProtocol.RoundClosed(_id, message.Committed);
            foreach (var hospital in _state.Cohort)
                _hub.Hospitals.TryTell(hospital, ledgers.Count == 0 ? receipt : receipt with
                {
                    Ledgers = [.. LedgerWitness.Watched(hospital, _hub.Identity!.Roster.Hospitals)
                        .SelectMany(watched => ledgers[watched])],
                }, Self);
        }
        // If the survivor set was too small, no event names the stored sum.
        if ((_state.Accumulator ?? _collected?.Name) is { } accumulator)
            _hub.Blobs.Tell(new BlobStore.Remove(accumulator));
        Context.Stop(Self);
    }

    private bool IsSecure => _order is { Plan.SecureAggregation.Enabled: true };

    private JobPlan Plan => _order!.Step.Plan;

    private Digest StateHash => State.Name(_order!.Findings, _state.Model);

    private RobustPlan? Robust => Plan.Training.Robust;

    private DateTimeOffset Now => _hub.Clock.GetUtcNow();

    private FixedPointCode Code() =>
        _code ??= RoundCode.Of(Plan, _order!.Step.Iteration, _state.Cohort.Length, Plan.UpdateLength);
}
