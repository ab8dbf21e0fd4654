using System.Collections.Immutable;
using FedActors.Hub.Adding;
using FedActors.Hub.Faults;
using FedActors.Hub.Jobs;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Scheduling;

/// <summary>
/// Keeps a hub's studies and jobs, and carries out people's commands. Each unfinished job has its own
/// <see cref="JobLauncher"/> and its own coordinator, and waits for no other job. An ended job is only a record in the
/// state. Messages: <see cref="SchedulerProtocol"/>.
/// </summary>
public sealed class SchedulerMachine(HubContext hub) : StateMachine
{
    /// <summary>Starts a coordinator on the job's journal.</summary>
    public sealed record StartCoordinator(Peer.Child Child, string Job) : Effect.StartChild(Child);

    /// <summary>Starts an actor that checks the job's journal, answers the asker, and stops.</summary>
    public sealed record StartAudit(Peer.Child Child, string Job, Peer Asker) : Effect.StartChild(Child);

    /// <summary>From now on, <see cref="IHospitalView.Suspended"/> holds exactly these hospitals.</summary>
    public sealed record SetSuspended(ImmutableHashSet<HospitalId> Hospitals) : Effect;

    /// <summary>Counts an attempt for the node's metrics.</summary>
    /// <param name="Committed">Null if the attempt failed.</param>
    public sealed record CountAttempt(CommittedSum? Committed) : Effect;

    private sealed record Look;

    private sealed record EarlyLook;

    /// <summary>The most jobs that run at the same time. Each holds a sum in the hub's memory, and its patients in
    /// each hospital's. Paused and waiting jobs do not count.</summary>
    public const int MostRunning = 32;

    // Events begin jobs. This timer only notices deadlines and hospitals that return, and paces the lines of progress.
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(200);

    private readonly OrderedDictionary<string, JobLauncher> _launchers = [];    // unfinished jobs, oldest first
    private readonly Dictionary<Peer, JobLauncher> _byChild = [];
    private readonly HashSet<HospitalId> _owingLedgers = [];
    private readonly List<Peer> _awaitingEnd = [];
    private readonly List<Peer> _awaitingNews = [];
    private long _children;
    private bool _isLookSent;

    internal HubContext Hub => hub;

    internal StudyRelay Relay => field ??= new(this);

    /// <summary>The unfinished jobs, oldest first.</summary>
    internal IEnumerable<JobLauncher> Unfinished => _launchers.Values;

    internal SchedulerState State { get; private set; } = SchedulerState.Empty;

    /// <summary>The sender of <see cref="SchedulerProtocol.Follow"/>.</summary>
    internal Peer Follower { get; private set; } = Peer.Nobody;

    /// <summary>The hospitals' public numbers of patients, from their answers about ledgers.</summary>
    internal Dictionary<HospitalId, long> NominalPatients { get; } = [];

    private ReleaseRelay Releases => field ??= new(Effects);

    private FileRelay Files => field ??= new(this);

    private WitnessRelay Witnesses => field ??= new(this);

    public static string NameJournal(string job) => $"coordinator-{job}";

    public override void Apply(object @event) => State = State.Apply((SchedulerEvent)@event);

    public override object TakeSnapshot() => State.ToSnapshot(Now);

    protected override void React(object input, Peer sender)
    {
        switch (input)
        {
            case Signal.Recovered:
                OnRecovered();
                break;
            case Signal.WriteFailed failed:
                Effects.Error("The scheduler's journal refused a write: {Reason}", failed.Reason);
                break;
            case Look:
                BeginWaitingJobs(isEarly: false);
                TellNews();
                break;
            case EarlyLook:
                _isLookSent = false;
                BeginWaitingJobs(isEarly: true);
                break;
            case JobLauncher.AnswersDue due:
                _launchers.GetValueOrDefault(due.Job)?.OnAnswersDue();
                break;
            case WitnessProtocol.LedgersRemembered answer:
                OnLedgersRemembered(answer);
                LookEarly();
                break;
            case WitnessProtocol.HeadsRemembered answer:
                Witnesses.OnRemembered(answer);
                break;
            case WitnessRelay.Look:
                Witnesses.OnLook();
                break;
            case StudyRelay.Poll:
                Relay.OnPoll();
                break;
            case StudyProtocol.Answered answered:
                Relay.OnAnswered(answered);
                LookEarly();
                break;
            case StudyProtocol.DatasetsListed listed:
                Relay.OnDatasets(listed);
                break;
            case ResultProtocol.Released released:
                Releases.Take(released.Id.Job, released.Hospital, released.Boxes);
                break;
            case RoundProtocol.Declined declined:
                Releases.Take(declined.Id.Job, declined.Hospital, []);
                break;
            case Signal.Undelivered { Message: ResultProtocol.ReleaseWanted wanted } lost:
                Releases.Take(wanted.Id.Job, lost.Hospital, []);
                break;
            case ReleaseRelay.Due due:
                Releases.Answer(due.Asker);
                break;
            case Signal.ChildStopped:
                if (_byChild.Remove(sender, out var orphan))
                    orphan.OnChildStopped(sender);
                break;
            case JobProtocol.IJobMessage report:
                _byChild.GetValueOrDefault(sender)?.OnReport(report, sender);
                break;
            default:
                OnCommand(input, sender);
                break;
        }
    }

    private void OnCommand(object command, Peer sender)
    {
        switch (command)
        {
            case SchedulerProtocol.IJobCommand { Job: var job } when State.Find(job) is null:
                Refuse(sender,
                    new Fault(JobFaults.UnknownJob, $"There is no job named '{job}'.", "", "See 'job list'."));
                break;
            case SchedulerProtocol.Propose propose:
                Propose(propose.Study, sender);
                break;
            case SchedulerProtocol.Submit submit:
                Submit(submit, sender);
                break;
            case SchedulerProtocol.FileRequest request:
                Files.Answer(request, sender);
                break;
            case SchedulerProtocol.Abort abort:
                Abort(abort, sender);
                break;
            case SchedulerProtocol.Pause pause:
                Pause(pause, sender);
                break;
            case SchedulerProtocol.Resume resume:
                Resume(resume, sender);
                break;
            case SchedulerProtocol.Suspend suspend:
                Suspend(suspend, sender);
                break;
            case SchedulerProtocol.NewestModelWanted wanted:
                if (TryChange(State.DecideNewestModel(wanted.Job, Now), wanted.Job, fix: "", sender))
                    AddLauncher(wanted.Job, isNew: false).AskHospitals();
                break;
            case SchedulerProtocol.Follow:
                Follower = sender;
                break;
            case SchedulerProtocol.WhenEnded:
                _awaitingEnd.Add(sender);
                AnswerIfAllEnded();
                break;
            case SchedulerProtocol.NewsWanted wanted when _launchers.ContainsKey(wanted.Job):
                _awaitingNews.Add(sender);
                break;
            case SchedulerProtocol.NewsWanted:
                Effects.Send(sender, new SchedulerProtocol.News());
                break;
            default:
                OnQuery(command, sender);
                break;
        }
    }

    private void OnQuery(object query, Peer sender)
    {
        switch (query)
        {
            case SchedulerProtocol.StudiesWanted:
                Relay.ShowStudies(sender);
                break;
            case SchedulerProtocol.CatalogWanted:
                Relay.ShowDatasets(sender);
                break;
            case SchedulerProtocol.ViewWanted:
                Effects.Send(sender, Describe());
                break;
            case SchedulerProtocol.Ask ask when _launchers.TryGetValue(ask.Job, out var launcher):
                Effects.Forward(launcher.Coordinator, ask.Question, sender);
                break;
            case SchedulerProtocol.Ask ask:
                AskJournal(ask.Job, ask.Question, sender);
                break;
            case SchedulerProtocol.BlobWanted wanted:
                Effects.Forward(Peer.Blobs, new BlobProtocol.Get(wanted.Name), sender);
                break;
            case SchedulerProtocol.BoxesWanted wanted:
                Releases.Ask(wanted, State.Find(wanted.Job)!.Signers, sender);
                break;
            case SchedulerProtocol.AuditWanted wanted:
                Effects.Add(new StartAudit(NameChild("audit"), wanted.Job, sender));
                break;
        }
    }

    private void OnRecovered()
    {
        Effects.Add(new SetSuspended([.. State.Suspended.Keys]));
        // The hub may have stopped between the end of a job and this deletion.
        DeleteUnneeded(State.Jobs);
        foreach (var job in State.Jobs.Where(job => job.Stage == JobStage.Waiting))
        {
            var launcher = AddLauncher(job.Name, isNew: false);
            // A paused job trains later, and operators want to know how far it is.
            if (job.IsPaused)
                Effects.Send(launcher.Coordinator, new JobProtocol.RecordsWanted());
        }
        // Hospitals leave each job that a question does not name. So all launchers must exist first.
        foreach (var launcher in Unfinished)
            launcher.AskHospitals();
        Relay.KeepPolling();
        if (hub.HospitalsHaveDisks)
            Witnesses.Begin();
    }

    private JobLauncher AddLauncher(string job, bool isNew)
    {
        if (_launchers.Count == 0)
            Effects.Repeat(new Look(), LookInterval);
        var launcher = new JobLauncher(this, job, isNew);
        _launchers[job] = launcher;
        return launcher;
    }

    /// <summary>Something has happened that may let a waiting job begin. The look queues behind the messages that have
    /// already arrived, so many answers cause one look.</summary>
    internal void LookEarly()
    {
        if (_isLookSent || _launchers.Values.All(launcher => launcher.IsActive))
            return;
        _isLookSent = true;
        Effects.Send(Peer.Self, new EarlyLook());
    }

    /// <summary>An officer has decided something. A job or a result may have waited for that.</summary>
    internal void OnOfficerDecided(HospitalId hospital)
    {
        Relay.AskAgain(hospital);
        foreach (var launcher in Unfinished)
            launcher.OnOfficerDecided(hospital);
    }

    private void TellNews()
    {
        foreach (var asker in _awaitingNews)
            Effects.Send(asker, new SchedulerProtocol.News());
        _awaitingNews.Clear();
    }

    private void BeginWaitingJobs(bool isEarly)
    {
        var running = _launchers.Values.Count(launcher => launcher.IsActive);
        // Jobs with noise begin one after the other. So all hospitals give their last budget to the same job. The next
        // one follows the first attempt of the last one. If that attempt is slow, a head start is enough.
        var hasNoisyBegun = _launchers.Values.Any(launcher =>
            launcher.HasNoise && launcher.IsBeginning && (isEarly || Now - launcher.BegunAt < LookInterval));
        foreach (var launcher in _launchers.Values.Where(launcher => !launcher.IsActive).ToArray())
        {
            // A job that has just failed has also ended the jobs that start from it.
            if (!_launchers.ContainsKey(launcher.Name))
                continue;
            if (!launcher.TakeLook(isEarly))
                continue;
            if (!launcher.IsDue(isHubFull: running >= MostRunning))
                continue;
            if (launcher.HasNoise && hasNoisyBegun)
                continue;

            hasNoisyBegun |= launcher.HasNoise;
            running++;
            launcher.Begin();
        }
    }

    // The same version again changes nothing.
    private void Propose(SignedStudy study, Peer sender)
    {
        var plan = study.Plan;
        var isNew = State.FindStudy(study.Hash) is null;
        try
        {
            JobAdmission.Admit(study, hub.Identity.Roster, hub, Now);
            if (isNew && JobAdmission.CheckNew(study, State, Now) is { } fault)
                throw new FaultException(fault);
        }
        catch (FaultException e)
        {
            Refuse(sender, e.Faults);
            return;
        }
        if (isNew)
        {
            Record(new SchedulerEvent.StudyProposed(Now, study));
            Files.DeleteUnneeded();
            Effects.Info("Study {Study} of {Person} is proposed, in version {Version}", plan.Name, study.Author,
                plan.Version);
        }
        Effects.Send(sender, new SchedulerProtocol.CommandAccepted(plan.Name, isNew));
        Relay.AskAnew(study.Hash, study);
    }

    private void Submit(SchedulerProtocol.Submit submit, Peer sender)
    {
        SchedulerEvent.JobSubmitted submitted;
        try
        {
            submitted = JobAdmission.Admit(submit, hub.Identity.Roster, State, Now);
        }
        catch (FaultException e)
        {
            Refuse(sender, e.Faults);
            return;
        }
        var known = State.Find(submitted.Job);
        switch (State.DecideSubmit(submitted, submit.KnownEnds))
        {
            case Decision<SchedulerEvent>.Rejected rejected:
                Refuse(sender, new Fault(HubFaults.JobNameTaken, rejected.Reason, submit.Where,
                    "Give the job another name. The existing job stays unchanged."));
                break;
            case Decision<SchedulerEvent>.Accepted { Events.IsEmpty: true }:
                Effects.Send(sender, new SchedulerProtocol.CommandAccepted(submitted.Job, WasNew: false));
                break;
            case Decision<SchedulerEvent>.Accepted
                when new PersonQuota(State, submit.Job.Author, Now).Check(submitted) is { } full:
                Refuse(sender, full);
                break;
            case Decision<SchedulerEvent>.Accepted accepted:
                Record(accepted.Events);
                Effects.Info("Job {Job} of {Person} is accepted", submitted.Job, submit.Job.Author);
                var launcher = AddLauncher(submitted.Job, isNew: known is null);
                launcher.AskHospitals();
                launcher.Acknowledge(sender);
                break;
        }
    }

    private void Abort(SchedulerProtocol.Abort abort, Peer sender)
    {
        if (!TryChange(State.DecideAbort(abort.Job, abort.Reason, Now), abort.Job, "There is nothing to end.", sender))
            return;
        Effects.Warn("Job {Job} is being aborted: {Reason}", abort.Job, abort.Reason);
        _launchers[abort.Job].Interrupt(abort.Reason);
    }

    private void Pause(SchedulerProtocol.Pause pause, Peer sender)
    {
        var decision = State.DecidePause(pause.Job, pause.Reason, Now);
        if (!TryChange(decision, pause.Job, "There is nothing to pause.", sender))
            return;
        Effects.Warn("Job {Job} is paused until it is resumed: {Reason}", pause.Job, pause.Reason);
        _launchers[pause.Job].Interrupt($"An operator paused the job: {pause.Reason}");
    }

    private void Resume(SchedulerProtocol.Resume resume, Peer sender)
    {
        const string Fix = "There is nothing to resume. To continue a failed or aborted job, submit it again.";
        if (!TryChange(State.DecideResume(resume.Job, Now), resume.Job, Fix, sender))
            return;
        Effects.Info("Job {Job} is resumed", resume.Job);
        _launchers[resume.Job].AskHospitals();
    }

    private void Suspend(SchedulerProtocol.Suspend asked, Peer sender)
    {
        var members = hub.Hospitals.Members;
        var hospital = members.FirstOrDefault(member => member.ToString() == asked.Hospital);
        if (hospital == default)
        {
            Refuse(sender, new Fault(JobFaults.UnknownHospital, $"There is no hospital '{asked.Hospital}'.", "",
                $"The hospitals are: {string.Join(", ", members)}."));
            return;
        }
        var decision = asked.Reason is null
            ? State.DecideResume(hospital, Now)
            : State.DecideSuspend(hospital, asked.Reason, Now);
        var events = ((Decision<SchedulerEvent>.Accepted)decision).Events;
        Record(events);
        Effects.Add(new SetSuspended([.. State.Suspended.Keys]));
        Effects.Send(sender, new SchedulerProtocol.CommandAccepted(asked.Hospital, WasNew: !events.IsEmpty));
        if (events.IsEmpty)
            return;
        if (asked.Reason is null)
            Effects.Warn("{Hospital} takes part in rounds again", hospital);
        else
            Effects.Warn("{Hospital} is suspended until it is resumed: {Reason}", hospital, asked.Reason);
    }

    // Answers the operator, and returns whether the job has changed.
    private bool TryChange(Decision<SchedulerEvent> decision, string job, string fix, Peer sender)
    {
        if (decision is Decision<SchedulerEvent>.Rejected rejected)
        {
            Refuse(sender, new Fault(HubFaults.JobIsOver, rejected.Reason, job, fix));
            return false;
        }
        var events = ((Decision<SchedulerEvent>.Accepted)decision).Events;
        Record(events);
        Effects.Send(sender, new SchedulerProtocol.CommandAccepted(job, WasNew: !events.IsEmpty));
        return !events.IsEmpty;
    }

    private void Refuse(Peer sender, params ImmutableArray<Fault> faults)
    {
        foreach (var fault in faults)
            Effects.Warn("Refused: {Fault}", fault);
        Effects.Send(sender, new SchedulerProtocol.CommandRefused(faults));
    }

    private SchedulerProtocol.View Describe()
    {
        var hospitals = hub.Hospitals.Members.Select(hospital =>
            hub.Hospitals.Describe(hospital) with { Suspended = State.Suspended.GetValueOrDefault(hospital) });
        return new SchedulerProtocol.View([.. State.Jobs.Select(Describe)], [.. hospitals])
        {
            Timeout = hub.Hospitals.Timeout,
            Studies = [.. State.Studies],
            Ledgers = State.Witness,
        };
    }

    private SchedulerProtocol.JobView Describe(ScheduledJob job)
    {
        var view = new SchedulerProtocol.JobView(job, job.Stage) { Progress = job.Progress };
        return _launchers.GetValueOrDefault(job.Name)?.Complete(view) ?? view;
    }

    /// <summary>Asks all hospitals for the heads of the ledgers that they watch. An absent hospital gets the question
    /// when it returns.</summary>
    internal void AskForLedgers()
    {
        var roster = hub.Identity.Roster.Hospitals;
        _owingLedgers.UnionWith(roster);
        foreach (var hospital in roster)
            Effects.Tell(hospital, new WitnessProtocol.LedgersAsked(LedgerWitness.Watched(hospital, roster)));
    }

    private void OnLedgersRemembered(WitnessProtocol.LedgersRemembered answer)
    {
        // Each head costs the check of a signature. So the scheduler takes one answer, and limits its length.
        if (!_owingLedgers.Remove(answer.Hospital))
            return;
        NominalPatients[answer.Hospital] = answer.NominalPatients;
        var heads = answer.Heads.Take(LedgerWitness.MostWatched * LedgerWitness.MostScopes);
        var news = State.Witness.NewsIn([.. heads], hub.Identity.Roster);
        Witness(news);
        foreach (var launcher in _launchers.Values.ToArray())
            launcher.OnLedgersRemembered(answer.Hospital, news);
    }

    /// <summary>Remembers heads whose signatures are checked, for all later jobs.</summary>
    internal void Witness(ImmutableArray<SignedLedgerHead> heads) => Record(State.DecideWitness(heads, Now));

    internal Peer.Child StartCoordinatorFor(JobLauncher launcher)
    {
        var child = NameChild($"{MainActors.Coordinator}-{launcher.Name}");
        _byChild[child] = launcher;
        Effects.Add(new StartCoordinator(child, launcher.Name));
        return child;
    }

    // The coordinator lives only for this question.
    private void AskJournal(string job, IWireMessage question, Peer asker)
    {
        var reader = NameChild("reader");
        Effects.Add(new StartCoordinator(reader, job));
        Effects.Forward(reader, question, asker);
        Effects.Send(reader, new JobProtocol.Dismiss());
    }

    private Peer.Child NameChild(string kind) => new($"{kind}-{++_children}");

    internal void End(SchedulerEvent.JobEnded ended)
    {
        Record(ended);
        _launchers.Remove(ended.Job, out var launcher);
        foreach (var child in _byChild.Where(pair => pair.Value == launcher).ToArray())
            _byChild.Remove(child.Key);
        DeleteUnneeded([State.Find(ended.Job)!]);
        LogEnd(ended);
        Effects.Send(Follower, ended);
        foreach (var follower in _launchers.Values.ToArray())
            follower.OnOtherEnded(ended);
        if (_launchers.Count == 0)
            Effects.CancelTimer(new Look());
        Relay.Forget(State.Find(ended.Job)!.Signed.Hash);
        AnswerIfAllEnded();
        TellNews();
        LookEarly();
    }

    private void LogEnd(SchedulerEvent.JobEnded ended)
    {
        var rounds = ended.Progress?.Committed ?? 0;
        if (ended.Stage == JobStage.Done && rounds > 0)
            Effects.Info("Job {Job} is done after {Rounds} rounds: {Reason}", ended.Job, rounds, ended.Reason);
        else if (ended.Stage == JobStage.Done)
            Effects.Info("Job {Job} is done: {Reason}", ended.Job, ended.Reason);
        else if (ended.Stage == JobStage.Aborted)
            Effects.Warn("Job {Job} is aborted: {Reason}", ended.Job, ended.Reason);
        else
            Effects.Error("Job {Job} cannot go on: {Reason}", ended.Job, ended.Reason);
    }

    private void AnswerIfAllEnded()
    {
        if (_launchers.Count > 0 || State.LastEnded is not { } last)
            return;
        foreach (var asker in _awaitingEnd)
            Effects.Send(asker, new SchedulerProtocol.Ended(last.Stage, last.Reason));
        _awaitingEnd.Clear();
    }

    // A job that has failed or was aborted can be submitted again, or can release its newest model.
    private bool MayContinue(ScheduledJob job) =>
        job.Stage != JobStage.Done && !State.FindNewest(job.Signed).Plan.HasEnded(Now);

    private void DeleteUnneeded(IEnumerable<ScheduledJob> jobs)
    {
        var closed = jobs.Where(job => job.Stage.IsOver() && !MayContinue(job)).ToList();
        var sums = closed.Select(job => BlobProtocol.OwnedBlobs.Sums(NameJournal(job.Name)));
        var running = closed.Select(job => BlobProtocol.OwnedBlobs.RunningSums(job.Name));
        if (!State.Jobs.IsEmpty)
            Effects.Send(Peer.Blobs, new BlobProtocol.Prune([.. sums, .. running]));
        Files.DeleteUnneeded();
    }
}
