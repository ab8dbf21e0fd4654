using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using FedActors.Actors.Site;
using FedActors.Actors.Storage;
using FedActors.Actors.Transport;
using FedActors.Core.Aggregation;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Privacy;
using FedActors.Core.Rounds;

namespace FedActors.Actors.Operations;

/// <summary>
/// Keeps a hub's jobs and runs one job at a time. A job begins when enough hospitals are attached. If the journal
/// fails, the scheduler tries again later. If a job waits for longer than the
/// hub's patience, the next job may begin.
/// Before a job with noise, the scheduler collects the last known states of the hospitals' privacy ledgers, from the
/// journals of all other jobs and from the hospitals. Before a job with secure sums and no noise, it asks the hospitals
/// which sums they take part in.
/// Parent: the hub. Children: a Coordinator for each job, created when it is first needed. Persistence id:
/// <c>scheduler</c>.
/// </summary>
public sealed partial class JobScheduler : JournalingActor<SchedulerEvent>, IWithTimers
{
    private sealed record Look : INoSerializationVerificationNeeded;

    private sealed record LedgersDue : INoSerializationVerificationNeeded;

    private sealed record SurvivorsDue : INoSerializationVerificationNeeded;

    // Akka hangs if the callback of a write starts another write. So this message starts the second write.
    private sealed record Conclude(string Job) : INoSerializationVerificationNeeded;

    // How often the scheduler looks for newly attached hospitals. A planned hand-over waits until all are attached
    // again.
    private static readonly TimeSpan Rhythm = TimeSpan.FromMilliseconds(200);

    // How long to wait for the ledger states that hospitals remember. A hospital may go away before it answers.
    private static readonly TimeSpan AnswerDue = TimeSpan.FromSeconds(10);

    // How long to wait until the hospitals say which sums they take part in.
    private static readonly TimeSpan SurvivorsAnswerDue = TimeSpan.FromSeconds(2);

    // How often to ask again if a job waits for the hospitals of the last sum. A data officer may clear that set.
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(15);

    private static readonly ImmutableDictionary<HospitalId, WitnessProtocol.SurvivorsRemembered> None =
        ImmutableDictionary<HospitalId, WitnessProtocol.SurvivorsRemembered>.Empty;

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly HubServices _hub;
    private readonly RemoteHospitals _hospitals;
    private readonly Submit? _own;
    private readonly Dictionary<string, IActorRef> _coordinators = [];
    private readonly List<IActorRef> _waiting = [];
    private readonly HashSet<IActorRef> _askedForLedgers = [];
    private readonly HashSet<HospitalId> _askedHospitals = [];
    private readonly HashSet<HospitalId> _mayTellLedgers = [];                  // also hospitals that are absent
    private readonly Dictionary<HospitalId, long> _nominalPatients = [];        // from the answers about ledgers
    private readonly HashSet<HospitalId> _askedForSurvivors = [];
    private readonly List<(IActorRef Operator, string Job)> _accepted = [];     // operators that wait for an answer
    private readonly HashSet<Digest> _uploaded = [];                            // start weights that await their job
    private readonly Dictionary<string, JobPlan?> _plans = [];
    private readonly Dictionary<string, (DateTimeOffset Since, string Reason)> _waits = [];
    private readonly Dictionary<string, JobProgress> _progress = [];
    private readonly Dictionary<string, string> _leftOut = [];                  // hospitals that a job leaves out
    private readonly Dictionary<string, DateTimeOffset> _rests = [];            // when the job may be tried again
    private readonly Dictionary<string, ImmutableArray<HospitalId>> _fits = []; // members with whom a job can train
    private readonly Dictionary<string, ImmutableArray<HospitalId>> _required = []; // see JobWaits.Required
    private ImmutableDictionary<HospitalId, WitnessProtocol.SurvivorsRemembered> _remembered = None;
    private DateTimeOffset _survivorsAskedAt;
    private LedgerWitness _witness = LedgerWitness.Empty;
    private SchedulerState _state = SchedulerState.Empty;
    private JobPlan? _plan;
    private Digest? _start;                                                     // hash of the first model
    private bool _isRunning;
    private bool _isBeginning;                                                  // waits for answers before it trains
    private TimeSpan _pause = FirstPause;
    private Ended? _ended;

    /// <param name="own">The hub's own job, which the scheduler submits at every start. Null if there is none.</param>
    public JobScheduler(HubServices hub, RemoteHospitals hospitals, Submit? own)
    {
        (_hub, _hospitals, _own, JournalPluginId) = (hub, hospitals, own, hub.Journal);
        Command<Submit>(TakeIn);
        Command<KeepStart>(keep =>
        {
            _uploaded.Add(keep.Name);
            _hub.Blobs.Forward(new BlobStore.Put(keep.Name, keep.Weights) { Models = ListNeededStarts() });
        });
        Command<Abort>(AbortJob);
        Command<Pause>(PauseJob);
        Command<Resume>(resume => OfJob(resume.Job, (job, now) => _state.DecideResume(job, now),
            "There is nothing to resume.", job =>
            {
                _log.Info("Job {Job} is resumed", job);
                LookFromNowOn(Rhythm);
            }));
        Command<Suspend>(SuspendHospital);
        Command<Look>(_ => BeginIfPossible());
        Command<Conclude>(conclude =>
        {
            if (!IsCurrent(conclude.Job) && _state.Find(conclude.Job) is { Stage: JobStage.Waiting, IsToEnd: true } job)
                EndJob(job, JobStage.Aborted, job.Reason);
        });
        Command<ViewWanted>(_ => Sender.Tell(new View(
            [.. _state.Jobs.Select(ViewOf)],
            [.. _hospitals.Members.Select(one =>
                new HospitalView(one, _hospitals.IsAttached(one), _hospitals.LastHeard(one),
                    _state.Suspended.GetValueOrDefault(one))
                {
                    Version = _hospitals.VersionOf(one),
                    OtherKit = _hospitals.OtherKitOf(one),
                })])
        {
            Patience = _hospitals.Patience,
        }));
        Command<Ask>(ask => IfKnown(ask.Job, () => CoordinatorOf(ask.Job).Forward(ask.Question)));
        Command<ResultWanted>(wanted => IfKnown(wanted.Job, () =>
            _hub.Blobs.Forward(new BlobStore.Get(_state.Find(wanted.Job)!.Result.GetValueOrDefault()))));
        Command<JobProtocol.ModelDecided>(OnModelDecided);
        Command<AuditWanted>(wanted => IfKnown(wanted.Job, () =>
            Context.ActorOf(JournalAudit.Props(_hub.Journal, JournalOf(wanted.Job), Sender))));
        Command<WhenEnded>(_ =>
        {
            if (_state.Current is null && _ended is not null)
                Sender.Tell(_ended);
            else
                _waiting.Add(Sender);
        });
        Command<JobProtocol.LedgersSeen>(seen =>
        {
            _witness = _witness.Remember(seen.Heads);
            if (_askedForLedgers.Remove(Sender))
                BeginIfAnswered();
        });
        Command<WitnessProtocol.LedgersRemembered>(OnLedgersRemembered);
        Command<LedgersDue>(_ =>
        {
            _log.Warning("No answer from {Names} about the other hospitals' privacy ledgers",
                string.Join(", ", _askedHospitals));
            _askedHospitals.Clear();
            BeginIfAnswered();
        });
        Command<WitnessProtocol.SurvivorsRemembered>(OnSurvivorsRemembered);
        Command<SurvivorsDue>(_ =>
        {
            _askedForSurvivors.Clear();
            OnSurvivorsKnown();
        });
        Command<JobProtocol.JobRecords>(OnRecordsOfEarlier);
        Command<BlobStore.Found>(found => found.Name == _start && _isRunning, found =>
            Begin(ModelOf(_plan!, found).WithoutState()));
        Command<BlobStore.Missing>(missing => missing.Name == _start && _isRunning, _ =>
            End(JobStage.Failed, $"{FaultNumber.BlobDamaged.Code()}: the model to start from is missing or damaged."));
        Command<BlobStore.Failed>(failed => failed.Name == _start && _isRunning, failed =>
            TryAgain($"The model to start from could not be read: {failed.Reason}"));
        Command<JobProtocol.JobStarted>(started =>
        {
            _waits.Remove(started.Job);
            _required.Remove(started.Job);
            _leftOut.Remove(started.Job);
            _progress[started.Job] = ProgressOf(started.Committed);
        });
        Command<JobProtocol.RoundReported>(reported =>
        {
            var record = reported.Record;
            _pause = FirstPause;
            NodeMetrics.Count(record);
            if (_progress.TryGetValue(record.Id.Job, out var progress))
                _progress[record.Id.Job] = progress.After(record, _hub.Clock.GetUtcNow());
            // The loss comes from patients, so only 'rounds list' shows it.
            _log.Info("Round {Round} is committed with {Hospitals} hospitals, in job {Job}",
                record.Id.Round, record.Included.Length, record.Id.Job);
            if (record.Failed > 0)
                _log.Warning("{Number}: training failed at a hospital in round {Round}. Run 'rounds explain {Again}'",
                    FaultNumber.NotFinite.Code(), record.Id.Round, record.Id.Round);
        });
        Command<JobProtocol.AttemptReported>(attempt =>
        {
            Rest(attempt.Id.Job);
            // An operator who pauses or aborts a job must not cause an alert.
            if (attempt.Number != FaultNumber.JobAborted)
                NodeMetrics.CountFailure();
            _log.Warning("{Number}: round {Round}, attempt {Attempt} ended without a sum: {Reason}",
                attempt.Number.Code(), attempt.Id.Round, attempt.Id.Attempt, attempt.Reason);
        });
        // A job that has ended may still send messages. Ignore them.
        Command<JobProtocol.JobFinished>(finished => IsCurrent(finished.Job), Finish);
        Command<JobProtocol.JobRefused>(refused => IsCurrent(refused.Job), refused =>
            End(JobStage.Failed, refused.Reason));
        Command<JobProtocol.JobFailed>(failed => IsCurrent(failed.Job), OnFailed);
        Command<JobProtocol.JobWaits>(waits => IsCurrent(waits.Job), waits =>
        {
            _remembered = None;
            _required[waits.Job] = waits.Required;
            Wait(waits.Job, waits.Reason);
            LookFromNowOn(TimeSpan.Zero);
        });
        Command<JobProtocol.HospitalsLeftOut>(told =>
        {
            _leftOut[told.Job] = told.Reason;
            if (told.Reason.Length > 0)
                _log.Warning("Job {Job}: {Reason}", told.Job, told.Reason);
        });
        Command<Terminated>(OnTerminated);
    }

    public override string PersistenceId => "scheduler";

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(HubServices hub, RemoteHospitals hospitals, Submit? own) =>
        Akka.Actor.Props.Create<JobScheduler>(hub, hospitals, own);

    protected override void Apply(SchedulerEvent @event)
    {
        _state = _state.Apply(@event);
        if (IsRecovering && @event is SchedulerEvent.JobSubmitted again)
            _progress.Remove(again.Job);
        if (@event is SchedulerEvent.JobEnded ended)
        {
            _ended = new Ended(ended.Stage, ended.Reason);
            // After a restart, only this event tells how far the job came.
            if (IsRecovering && ended.Committed > 0)
                _progress[ended.Job] = new JobProgress(ended.Committed, ended.At, TimeSpan.Zero);
        }
        else if (@event is SchedulerEvent.JobPrepared prepared)
        {
            _plans.Remove(prepared.Job);
            _fits.Remove(prepared.Job);
        }
        else if (@event is SchedulerEvent.HospitalSuspended or SchedulerEvent.HospitalResumed)
            _hospitals.Suspended = [.. _state.Suspended.Keys];
    }

    protected override void OnWriteRefused(string reason) =>
        _log.Error("The scheduler's journal refused a write: {Reason}", reason);

    protected override void OnReplaySuccess()
    {
        base.OnReplaySuccess();
        // Submit the hub's own job after every recovery, because the journal may have refused it before.
        if (_own?.Start is { } start)
            Self.Tell(new KeepStart(start.Hash, start.ToBytes()), ActorRefs.NoSender);
        if (_own is not null)
            Self.Tell(_own, ActorRefs.NoSender);
        // A paused job trains later, and operators want to know how far it is.
        foreach (var job in _state.Jobs.Where(job => job.IsPaused))
            CoordinatorOf(job.Name).Tell(new JobProtocol.RecordsWanted());
        LookFromNowOn(TimeSpan.Zero);
    }

    private void LookFromNowOn(TimeSpan first)
    {
        if (_state.Current is not null)
            Timers.StartPeriodicTimer(nameof(Look), new Look(), first, Rhythm);
    }

    private void Begin(string job, JobPlan plan)
    {
        (_plan, _isRunning, _isBeginning) = (plan, true, true);
        _log.Info("Job {Job} begins with {Attached} hospitals attached", job,
            _hospitals.Members.Count(_hospitals.IsAttached));
        if (plan.Privacy.Mode != PrivacyMode.Off)
            AskForLedgers(job);
        else if (AsksForSurvivors(plan))
            AskForSurvivors();
        BeginIfAnswered();
    }

    private void Begin()
    {
        _start = null;
        if (PatientTotal.NeedsNominal(_plan!))
            FixNominalPatients(_plan!);
        else if (_plan!.StartFrom is { } earlier)
            CoordinatorOf(earlier).Tell(new JobProtocol.RecordsWanted());
        else if (_plan.Start is { } given)
            _hub.Blobs.Tell(new BlobStore.Get((_start = given).Value));
        else
            Begin(GlobalModel.None);
    }

    // While the scheduler waited for answers, an operator may have aborted or paused the job. The Coordinator cannot
    // know.
    private void Begin(GlobalModel initial)
    {
        if (Turn is { IsToEnd: true } ended)
            End(JobStage.Aborted, ended.Reason);
        else if (Turn is { IsPaused: true })
            _isRunning = false;
        else if (_plan!.StartFrom is not null && Turn!.Start is null)
            Record([new SchedulerEvent.StartChosen(_hub.Clock.GetUtcNow(), _plan.Name, initial.Hash)],
                () => Start(initial));
        else
            Start(initial);
    }

    private void Start(GlobalModel initial)
    {
        _plan = _plan! with { Start = Turn!.Start ?? _plan.Start };
        CoordinatorOf(_plan.Name).Tell(
            new JobProtocol.StartJob(_plan, PlanHash.Of(_plan), _hospitals.Members, initial)
            {
                Ledgers = _witness.Of(_hospitals.Members),
                SubmittedAt = Turn.SubmittedAt,
                Remembered = AsksForSurvivors(_plan) ? _remembered : null,
            });
    }

    private JobProgress ProgressOf(ImmutableArray<RoundRecord> committed)
    {
        var now = _hub.Clock.GetUtcNow();
        return committed.Aggregate(
            new JobProgress(0, now, TimeSpan.Zero), (progress, record) => progress.After(record, now));
    }

    private void OnRecordsOfEarlier(JobProtocol.JobRecords records)
    {
        if (_state.Jobs.FirstOrDefault(job => job.IsPaused && Sender.Equals(_coordinators.GetValueOrDefault(job.Name)))
            is { } paused)
            _progress.TryAdd(paused.Name, ProgressOf(records.Committed));
        if (!_isRunning || _isBeginning || _plan?.StartFrom is not { } earlier
            || !Sender.Equals(CoordinatorOf(earlier)))
            return;
        if (records.Committed.Any(record => record.Iteration > 0))
            _hub.Blobs.Tell(new BlobStore.Get((_start = records.Committed[^1].Model).Value));
        else
            End(JobStage.Failed, $"{FaultNumber.NoModelToStartFrom.Code()}: job {earlier} has no model yet.");
    }

    private void OnFailed(JobProtocol.JobFailed failed)
    {
        // Only wait and retry if the database failed. Other failures were already retried as often as the job allows.
        var reason = failed.Fault.ToString();
        if (Turn is { IsToEnd: true } job)
            End(JobStage.Aborted, job.Reason);
        else if (failed.Fault.Number == FaultNumber.JobAborted)
            _isRunning = false;
        else if (failed.Fault.Number == FaultNumber.JournalFailed)
            TryAgain($"{failed.Fault.Number.Code()}: {failed.Fault.What} "
                + "The job continues automatically when the database accepts writes again.");
        else
            End(JobStage.Failed, reason);
    }

    private void OnTerminated(Terminated ended)
    {
        var job = _coordinators.FirstOrDefault(pair => pair.Value.Equals(ended.ActorRef)).Key;
        if (job is null)
            return;
        _coordinators.Remove(job);
        if (_askedForLedgers.Contains(ended.ActorRef))
            TryAgain($"The journal of job {job} cannot be read. It is needed to check the hospitals' privacy ledgers.");
        else if (IsCurrent(job))
            TryAgain("The coordinator stopped: its journal cannot be read or written.");
    }

    private bool IsCurrent(string job) => _isRunning && _plan?.Name == job;

    // The job that trains, or that trained last.
    private ScheduledJob? Turn => _plan is null ? null : _state.Find(_plan.Name);

    private JobView ViewOf(ScheduledJob job) => new(
        job.Reason.Length > 0 ? job
            : IsCurrent(job.Name) ? job with { Reason = _leftOut.GetValueOrDefault(job.Name, "") }
            : _waits.TryGetValue(job.Name, out var wait) ? job with { Reason = wait.Reason }
            : job,
        job.IsPaused ? JobStage.Paused : IsCurrent(job.Name) ? JobStage.Running : job.Stage, ShownPlanOf(job))
    {
        Progress = _progress.GetValueOrDefault(job.Name),
    };

    // Parses each job only once. Its text never changes, and a console that watches asks eight times a second.
    private JobPlan? ShownPlanOf(ScheduledJob job)
    {
        if (_plans.TryGetValue(job.Name, out var known))
            return known;
        try
        {
            return _plans[job.Name] = PlanOf(job);
        }
        catch (FaultException)
        {
            return _plans[job.Name] = null;
        }
    }

    private IActorRef CoordinatorOf(string job) => _coordinators.TryGetValue(job, out var known)
        ? known
        : _coordinators[job] =
            Context.Watch(Context.ActorOf(Coordinator.Props(_hub, JournalOf(job)), JournalOf(job)));

    private static string JournalOf(string job) => $"coordinator-{job}";
}
