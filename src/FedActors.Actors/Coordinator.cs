using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Akka.Actor;
using FedActors.Actors.Site;
using FedActors.Actors.Storage;
using FedActors.Core.Aggregation;
using FedActors.Core.Evaluation;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;
using FedActors.Core.SecureAggregation;
using FedActors.Core.Studies;

namespace FedActors.Actors;

/// <summary>
/// Runs one job, round after round, and journals its roster and its committed rounds. Parent: JobScheduler at a hub,
/// none in a simulation. Children: one RoundSupervisor at a time. Persistence id: <c>coordinator-{job}</c> at a hub,
/// <c>coordinator</c> in a simulation.
/// </summary>
public sealed class Coordinator : JournalingActor<FederationEvent>
{
    private static readonly ImmutableDictionary<HospitalId, WitnessProtocol.SurvivorsRemembered> None =
        ImmutableDictionary<HospitalId, WitnessProtocol.SurvivorsRemembered>.Empty;

    private readonly HubServices _hub;
    private FederationState _state = FederationState.Empty;
    private JobProtocol.StartJob? _job;
    private IActorRef _submitter = ActorRefs.Nobody;
    private IActorRef _supervisor = ActorRefs.Nobody;
    private AnalysisRun? _run;
    private State _analysis = State.Empty;
    private RoundTask? _round;
    private AwaitedBlob? _awaited;
    private Commit? _commit;
    private Digest _planHash;
    private DateTimeOffset _submittedAt;
    private ImmutableDictionary<HospitalId, WitnessProtocol.SurvivorsRemembered> _remembered = None;
    private string _leftOut = "";                       // as last reported to the submitter
    private bool _isModelAnnounced;
    private string? _abort;

    public Coordinator(HubServices hub, string id)
    {
        (_hub, PersistenceId, JournalPluginId) = (hub, id, hub.Journal);
        Command<JobProtocol.StartJob>(Start);
        Command<BlobStore.Stored>(stored => OnBlob(stored.Name, []));
        Command<BlobStore.Found>(found => OnBlob(found.Name, found.Bytes));
        Command<BlobStore.Missing>(missing =>
            Fail(FaultNumber.BlobDamaged, $"The model {missing.Name} is missing or damaged."));
        Command<BlobStore.Failed>(failed =>
            Fail(FaultNumber.JournalFailed, $"A model could not be saved: {failed.Reason}"));
        Command<SupervisionProtocol.RoundEnded>(OnRoundEnded);
        Command<SupervisionProtocol.RoundFailed>(OnRoundFailed);
        Command<ChildFailed>(_ => Sender.Equals(_supervisor), OnSupervisorFailed);
        Command<JobProtocol.ModelEvaluated>(OnEvaluated);
        Command<Terminated>(ended =>
        {
            if (ended.ActorRef.Equals(_supervisor))
                Fail(FaultNumber.JournalFailed, "The journal of the round cannot be read.");
        });
        Command<JobProtocol.AbortJob>(Abort);
        Command<JobProtocol.RecordsWanted>(_ =>
            Sender.Tell(new JobProtocol.JobRecords([.. _state.Rounds], [.. _state.Failures])));
        Command<JobProtocol.LedgersWanted>(_ =>
            Sender.Tell(new JobProtocol.LedgersSeen(_state.Witness.Of(_state.Roster))));
        Command<JobProtocol.LedgersSeen>(_ => _job is not null, seen =>
            _job = _job! with { Ledgers = _job.Ledgers.AddRange(seen.Heads) });
        Command<WitnessProtocol.SurvivorsRemembered>(answer =>
            _remembered = _remembered.SetItem(answer.Hospital, answer));
        Command<JobProtocol.ModelWanted>(_ =>
        {
            if (_state.Model == default)
                Sender.Tell(new JobProtocol.NoRound());
            else
                _hub.Blobs.Forward(new BlobStore.Get(_state.Model));
        });
        Command<JobProtocol.RoundStatusWanted>(wanted =>
        {
            if (_supervisor.IsNobody())
                Sender.Tell(new JobProtocol.NoRound());
            else
                _supervisor.Forward(wanted);
        });
    }

    public override string PersistenceId { get; }

    public static Props Props(HubServices hub, string id = "coordinator") =>
        Akka.Actor.Props.Create<Coordinator>(hub, id);

    protected override SupervisorStrategy SupervisorStrategy() => StopAndTell();

    // After the restart, the new actor does not know the job. So report the failure to the submitter now.
    protected override void PreRestart(Exception reason, object message)
    {
        if (message is JobProtocol.StartJob start)
            (_job, _submitter) = (start, Sender);
        Fail(FaultNumber.Unexpected, $"An unexpected error occurred: {Unforeseen.PlaceOf(reason)}.");
        base.PreRestart(reason, message);
    }

    protected override void Apply(FederationEvent @event) => _state = _state.Apply(@event);

    protected override void OnWriteRefused(string reason) =>
        Fail(FaultNumber.JournalFailed, $"The journal refused a write: {reason}");

    private void Start(JobProtocol.StartJob start)
    {
        var run = new AnalysisRun(start.Plan, _hub.Analyses(start.Plan));
        var first = run.Start(start.Start);
        var decision = _state.DecideJob(start.Plan.Name, start.Identity, start.Roster, first.Weights.Hash, Now);
        if (decision is Decision<FederationEvent>.Rejected rejected)
        {
            Sender.Tell(new JobProtocol.JobRefused(start.Plan.Name, rejected.Reason));
            return;
        }
        _job = start with { Start = GlobalModel.None };                         // frees the weights after round 1
        (_submitter, _planHash, _run) = (Sender, PlanHash.Of(start.Plan), run);
        (_isModelAnnounced, _abort, _analysis) = (false, null, State.Empty);
        (_submittedAt, _remembered, _leftOut) = (start.SubmittedAt ?? Now, start.Remembered ?? None, "");
        if (_state.Rounds.IsEmpty)
            Store(first, () => Record(decision, () => Begin(first)));
        else
            Record(decision, () => Load(_state.Rounds[^1], Begin));
    }

    // Stores the parts that have changed. The committed state stays in the store until the next one replaces it.
    private void Store(State state, Action then)
    {
        var (findings, weights) = (state.Findings, state.Weights);
        Store($"findings-{PersistenceId}", findings.Hash, findings.Bytes, [_analysis.Findings.Hash], () =>
            Store(PersistenceId, weights.Hash, weights.ToBytes(), ListModels(_analysis), then));
    }

    private static ImmutableArray<Digest> ListModels(State state) => [state.Weights.Hash, state.Kept.Hash];

    private void Store(
        string owner, Digest name, ImmutableArray<byte> bytes, ImmutableArray<Digest> committed, Action then)
    {
        if (committed.Contains(name) || name == default)
        {
            then();
            return;
        }
        _awaited = new AwaitedBlob(name, _ => then());
        _hub.Blobs.Tell(new BlobStore.Put(name, bytes) { Models = new BlobStore.ModelsOf(owner, committed) });
    }

    private void Load(RoundRecord last, Action<State> then) => Load(last.Findings, bytes =>
    {
        var findings = Findings.Parse(bytes);
        LoadModel(last.Model, model => LoadModel(findings.KeptModel, kept =>
            then(new State(findings, model) { Kept = kept, Sums = last.Id.Round })));
    });

    private void LoadModel(Digest name, Action<GlobalModel> then) =>
        Load(name, bytes => then(GlobalModel.Unread(bytes, name)));

    private void Load(Digest name, Action<byte[]> then)
    {
        if (name == default)
        {
            then([]);
            return;
        }
        _awaited = new AwaitedBlob(name, then);
        _hub.Blobs.Tell(new BlobStore.Get(name));
    }

    private void OnBlob(Digest name, ImmutableArray<byte> bytes)
    {
        if (_awaited is not { } awaited || awaited.Name != name)
            return;
        _awaited = null;
        awaited.Then(ImmutableCollectionsMarshal.AsArray(bytes)!);
    }

    private void Begin(State state)
    {
        _submitter.Tell(new JobProtocol.JobStarted(_job!.Plan.Name, [.. _state.Rounds]));
        Publish(state);
        // Only simulated hospitals share this memory with the hub. They may have lost the end of their journals.
        if (!_state.Rounds.IsEmpty)
            _hub.Models.Trust(new ModelClaim(RoundCode.TrainingOf(_planHash), _state.Next.Round, state.Hash));
        OpenNext();
    }

    private void Publish(State state)
    {
        _analysis = state;
        _hub.Models.Add(state);
    }

    private void OpenNext()
    {
        if (_abort is { } reason)
        {
            Fail(FaultNumber.JobAborted, reason);
            return;
        }
        try
        {
            if (_run!.NextStep(_analysis) is { } step)
                Open(step);
            else
                Finish();
        }
        catch (FaultException e)
        {
            Fail(e.Faults[0]);
        }
    }

    private void Open(Step step)
    {
        if (step.Iteration > 0 && !_isModelAnnounced && PlanHash.Of(step.Plan) != _planHash)
            _submitter.Tell(new JobProtocol.ModelDecided(step.Plan));
        _isModelAnnounced |= step.Iteration > 0;
        var (next, members) = (_state.Next, _hub.Hospitals.Members);
        if (!members.IsDefault && !members.SequenceEqual(_state.Roster))
        {
            Wait("Hospitals joined or left the federation.");
            return;
        }
        var invitation = _run!.Limits.IsExact
            ? Invitation.OfAll(step.Plan, ListRequired(), AbsenceOf, _remembered)
            : Invitation.Of(step.Plan, step.Iteration, _state.Roster, AbsenceOf, _remembered);
        if (invitation is Invitation.Blocked blocked && !members.IsDefault)
        {
            Wait(blocked.Reason);
            return;
        }
        // In a simulation, missing hospitals do not return. So do not wait: the round reports that too few are there.
        var (cohort, needsAll) = invitation is Invitation.Ready ready ? (ready.Cohort, ready.NeedsAll)
            : (_state.Roster, false);
        var leftOut = (invitation as Invitation.Ready)?.LeftOut ?? "";
        if (leftOut != _leftOut)
            _submitter.Tell(new JobProtocol.HospitalsLeftOut(_job!.Plan.Name, _leftOut = leftOut));
        _round = _run.PlanRound(_analysis, cohort);
        var rules = _round.Step.Plan.CohortRules;
        var hub = _hub with { Identity = _hub.Identity?.AtThisMoment() };
        _supervisor = Context.ActorOf(
            RoundSupervisor.Props(next, needsAll ? rules with { Require = cohort } : rules, hub),
            $"round-{next.Round}-{next.Attempt}");
        Context.Watch(_supervisor);
        var previousSum = _state.Rounds.IsEmpty ? Digest.Of([]) : _state.Rounds[^1].Sum;
        var order = new SupervisionProtocol.OpenRound(
            next, _job!.Plan, _planHash, _state.Model, previousSum, cohort)
        {
            Findings = _analysis.Findings.Hash,
            Step = _round.Step,
            Ledgers = _state.Witness.Remember(_job.Ledgers).Of(cohort),
        };
        _supervisor.Tell(_job.Plan.Training.KeepsOwnState
            ? order with { LastIncluded = _state.LastIncluded(cohort) }
            : order);
    }

    private string? AbsenceOf(HospitalId hospital) => _hub.Hospitals.AbsenceOf(hospital)
        ?? (_job!.Plan.SecureAggregation.Enabled ? _hub.Hospitals.OtherKitOf(hospital) : null);

    // An exact job takes all hospitals that no operator has suspended, and keeps them from its first sum on.
    private ImmutableArray<HospitalId> ListRequired() =>
        _analysis.Find<FixedHospitals>()?.ToIds() ?? _state.Roster.RemoveAll(_hub.Hospitals.Suspended.Contains);

    private void Wait(string reason) => _submitter.Tell(new JobProtocol.JobWaits(_job!.Plan.Name, reason)
    {
        Required = _analysis.Find<FixedHospitals>()?.ToIds() ?? [],
    });

    private void OnRoundEnded(SupervisionProtocol.RoundEnded ended)
    {
        if (_state.Job is null || ended.Id != _state.Next || _commit is not null)
            return;
        UpdateBuffers.Settle(_analysis.Weights.Bytes);
        try
        {
            // A restarted round keeps its hospitals, even if this actor would now invite others.
            var cohort = ended.Survivors.Union(ended.Dropped.Select(drop => drop.Hospital)).Order().ToImmutableArray();
            var round = cohort.SequenceEqual(_round!.Cohort) ? _round : _run!.PlanRound(_analysis, cohort);
            _commit = new Commit(ended, _run!.Fold(round, ended.Sum));
        }
        catch (FaultException e)
        {
            Discard(ended, e.Faults[0]);
            return;
        }
        Store(_commit.State, EvaluateOrCommit);
    }

    // The sum gives no model. If the job is submitted again, a new attempt asks the hospitals.
    private void Discard(SupervisionProtocol.RoundEnded ended, Fault fault)
    {
        _commit = null;
        var failed = new SupervisionProtocol.RoundFailed(ended.Id, fault.Number, fault.What, ended.Dropped);
        Record(_state.DecideFailure(failed with { Ledgers = ended.Ledgers }, Now), () =>
        {
            CloseRound(ended.Id, null);
            Fail(fault with { What = $"Round {ended.Id.Round}: {fault.What}" });
        });
    }

    private void EvaluateOrCommit()
    {
        var (iteration, plan) = (_round!.Step.Iteration, _round.Step.Plan);
        var isDue = iteration > 0 && (iteration % _job!.Plan.Evaluation.Every == 0 || iteration == _job.Plan.LastRound);
        if (isDue && !_hub.Evaluator.IsNobody())
            _hub.Evaluator.Tell(new JobProtocol.EvaluateModel(
                _commit!.Ended.Id, plan, [.. _commit.State.Weights.As(plan.Model.Layout).Parameters]));
        else
            CommitRound(null);
    }

    private void OnEvaluated(JobProtocol.ModelEvaluated evaluated)
    {
        if (_commit?.Ended.Id != evaluated.Id)
            return;
        if (evaluated.Metrics is not null)
        {
            CommitRound(evaluated.Metrics);
            return;
        }
        Discard(_commit.Ended, Divergence.Fault("Training diverged. The next model's predictions are not finite."));
    }

    private void CommitRound(Metrics? metrics)
    {
        var (ended, state) = _commit!;
        var (sum, now) = (ended.Sum, Now);
        var (model, loss) = (state.Weights, state.Loss);
        var bytesDown = (long)model.Bytes * (ended.Survivors.Length + ended.Dropped.Length);
        var record = new RoundRecord(
            ended.Id, ended.Survivors, ended.Dropped, model.Hash, loss, metrics, sum.TotalWeight,
            ended.BytesUp, bytesDown, now - ended.OpenedAt, ended.SumHash, ended.ByHospitals)
        {
            Shortened = sum.Shortened,
            TensorsBeyond = _round!.NameTensorsBeyond(sum),
            Failed = sum.Failed,
            Findings = state.Findings.Hash,
            Step = _round.Step.Name,
            Iteration = _round.Step.Iteration,
        };
        Record(_state.DecideCommit(record, now, ended.Ledgers), () =>
        {
            _commit = null;
            // These hospitals signed this set, and now remember it as their last sum.
            foreach (var hospital in record.Included)
            {
                if (_remembered.TryGetValue(hospital, out var known))
                    _remembered = _remembered.SetItem(hospital, known with { Last = record.Included });
            }
            Publish(state);
            _submitter.Tell(new JobProtocol.RoundReported(record));
            CloseRound(ended.Id, model.Hash);
            OpenNext();
        });
    }

    private void OnRoundFailed(SupervisionProtocol.RoundFailed failed)
    {
        if (_state.Job is null || failed.Id != _state.Next || _commit is not null)
            return;
        // The sites' kits are being replaced. The next attempt waits until all sites have the same list of members.
        if (_state.IsChangeOfKits(failed, hospital => _hub.Hospitals.OtherKitOf(hospital) is not null))
            failed = failed with { Number = FaultNumber.MembersChanged };
        Record(_state.DecideFailure(failed, Now), () =>
        {
            CloseRound(failed.Id, null);
            _submitter.Tell(new JobProtocol.AttemptReported(failed.Id, failed.Number, failed.Reason, failed.Dropped));
            if (_abort is { } asked)
                Fail(FaultNumber.JobAborted, asked);
            else if (JobEnd.After(
                _round!.Step.Plan, _state.Roster.Length, failed, _state.AttemptsSince(_submittedAt)) is { } fault)
                Fail(fault);
            // A hub pauses briefly, then asks its hospitals again which sums they take part in.
            else if (!_hub.Hospitals.Members.IsDefault)
                Wait($"The next attempt at round {failed.Id.Round} starts within seconds. The last attempt failed: "
                    + failed.Reason);
            else
                OpenNext();
        });
    }

    private void OnSupervisorFailed(ChildFailed failed)
    {
        // Its state is lost. Ignore its Terminated message.
        _supervisor = ActorRefs.Nobody;
        var (number, reason) = Unforeseen.FaultOf(failed.Cause);
        OnRoundFailed(new SupervisionProtocol.RoundFailed(_state.Next, number, reason, []));
    }

    private void CloseRound(RoundId id, Digest? committed)
    {
        _supervisor.Tell(new SupervisionProtocol.CloseRound(id, committed));
        _supervisor = ActorRefs.Nobody;
    }

    private void Finish()
    {
        var result = _run!.Finish(_analysis, _state.Rounds);
        result = RoundSummary.WarnOfUninvited(result, _state.Rounds, _state.Roster);
        var bytes = result.ToBytes();
        var name = Digest.Of(bytes);
        var finished = new JobProtocol.JobFinished(_job!.Plan.Name, _analysis, result, name);
        var models = new BlobStore.ModelsOf(PersistenceId, ListModels(_analysis));
        _hub.Blobs.Tell(new BlobStore.Prune([models, BlobStore.ModelsOf.Sums(finished.Job)]));
        Store($"result-{PersistenceId}", name, [.. bytes], committed: [], () => _submitter.Tell(finished));
        ForgetState();
    }

    // The coordinator of an ended job still answers questions. It needs no weights for that.
    private void ForgetState()
    {
        _analysis = State.Empty;
        _round = null;
    }

    // Aborts the open attempt first. If its sum is already known, the round is committed before the job ends.
    private void Abort(JobProtocol.AbortJob asked)
    {
        if (asked.Job != _job?.Plan.Name || _abort is not null)
            return;
        _abort = asked.Reason;
        if (_commit is null && !_supervisor.IsNobody())
            _supervisor.Tell(new SupervisionProtocol.AbortRound(_state.Next, asked.Reason));
    }

    private void Fail(FaultNumber number, string reason) => Fail(new Fault(number, reason, "", JobEnd.Again));

    private void Fail(Fault fault)
    {
        _submitter.Tell(new JobProtocol.JobFailed(_job?.Plan.Name ?? "", fault));
        // Only a recovery can show which events the journal holds.
        if (fault.Number == FaultNumber.JournalFailed)
            Context.Stop(Self);
        else if (_supervisor.IsNobody() && _commit is null)
            ForgetState();
    }

    private void Record(Decision<FederationEvent> decision, Action then)
    {
        if (decision is Decision<FederationEvent>.Accepted accepted)
            Record(accepted.Events, then);
        else
            Fail(FaultNumber.JobFailed, ((Decision<FederationEvent>.Rejected)decision).Reason);
    }

    private DateTimeOffset Now => _hub.Clock.GetUtcNow();

    private sealed record Commit(SupervisionProtocol.RoundEnded Ended, State State);

    private sealed record AwaitedBlob(Digest Name, Action<byte[]> Then);
}
