using System.Collections.Immutable;
using FedActors.Hub.Blobs;
using FedActors.Hub.Coordinators;
using FedActors.Hub.Services;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hub.Scheduling;

/// <summary>
/// The state machine of the hub's job scheduler. It holds the event-sourced state of all studies and jobs, and routes
/// each message to the part that handles it: <see cref="SchedulerCommands"/> and <see cref="SchedulerQueries"/> serve
/// people, <see cref="JobQueue"/> decides when jobs begin, and the relays talk to the hospitals. Messages:
/// <see cref="SchedulerProtocol"/>.
/// </summary>
internal sealed class SchedulerMachine(HubContext hub) : StateMachine
{
    /// <summary>Starts a coordinator on the job's journal.</summary>
    public sealed record StartCoordinator(Peer.Child Child, string Job) : Effect.StartChild(Child);

    /// <summary>Starts an actor that checks the job's journal, answers the asker, and stops.</summary>
    public sealed record StartAudit(Peer.Child Child, string Job, Peer ReplyTo) : Effect.StartChild(Child);

    /// <summary>From now on, <see cref="IHospitalView.Suspended"/> holds exactly these hospitals.</summary>
    public sealed record SetSuspended(ImmutableHashSet<HospitalId> Hospitals) : Effect;

    /// <summary>Counts an attempt for the node's metrics.</summary>
    /// <param name="Committed">Null if the attempt failed.</param>
    public sealed record CountAttempt(CommittedSum? Committed) : Effect;

    /// <summary>The most jobs that run at the same time. Each holds a sum in the hub's memory, and its patients in
    /// each hospital's. Paused and waiting jobs do not count.</summary>
    public const int MaxRunning = 32;

    private readonly HashSet<HospitalId> _owingLedgers = [];
    private long _children;

    internal HubContext Hub => hub;

    internal SchedulerState State { get; private set; } = SchedulerState.Empty;

    /// <summary>The sender of <see cref="SchedulerProtocol.Follow"/>.</summary>
    internal Peer Follower { get; set; } = Peer.Nobody;

    /// <summary>The hospitals' public numbers of patients, from their answers about ledgers.</summary>
    internal Dictionary<HospitalId, long> NominalPatients { get; } = [];

    internal JobQueue Queue => field ??= new(this);

    internal SchedulerQueries Queries => field ??= new(this);

    internal StudyRelay Relay => field ??= new(this);

    internal ReleaseRelay Releases => field ??= new(Effects);

    internal FileRelay Files => field ??= new(this);

    internal ModelRetention Retention => field ??= new(this);

    private SchedulerCommands Commands => field ??= new(this);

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
                Effects.Error("Could not write to the scheduler's journal: {Reason}", failed.Reason);
                break;
            case JobQueue.Tick:
                Queue.OnTick();
                break;
            case JobQueue.EarlyTick:
                Queue.OnEarlyTick();
                break;
            case JobLauncher.AnswersDue due:
                Queue.Find(due.Job)?.OnAnswersDue();
                break;
            case WitnessProtocol.LedgersRemembered answer:
                OnLedgersRemembered(answer);
                Queue.RequestEarlyTick();
                break;
            case WitnessProtocol.HeadsRemembered answer:
                Witnesses.OnRemembered(answer);
                break;
            case WitnessRelay.Tick:
                Witnesses.OnPoll();
                break;
            case ModelRetention.Tick:
                Retention.OnTick();
                break;
            case StudyRelay.Poll:
                Relay.OnPoll();
                break;
            case StudyProtocol.Answered answered:
                Relay.OnAnswered(answered);
                Queue.RequestEarlyTick();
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
            case Signal.Undelivered { Message: ResultProtocol.ReleaseRequested wanted } lost:
                Releases.Take(wanted.Id.Job, lost.Hospital, []);
                break;
            case ReleaseRelay.Due due:
                Releases.Answer(due.ReplyTo);
                break;
            case Signal.ChildStopped:
                Queue.OnChildStopped(sender);
                break;
            case JobProtocol.IJobMessage report:
                Queue.OnReport(report, sender);
                break;
            default:
                Commands.Handle(input, sender);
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
            var launcher = Queue.Add(job.Name, isNew: false);
            // A paused job trains later, and operators want to know how far it is.
            if (job.IsPaused)
                Effects.Send(launcher.Coordinator, new JobProtocol.RecordsRequested());
        }
        // Hospitals leave each job that a question does not name. So all launchers must exist first.
        foreach (var launcher in Queue.Unfinished)
            launcher.AskHospitals();
        Relay.KeepPolling();
        if (!hub.HospitalsHaveDisks)
            return;
        Witnesses.Begin();
        Retention.Begin();
    }

    /// <summary>An officer has decided something. A job or a result may have waited for that.</summary>
    internal void OnOfficerDecided(HospitalId hospital)
    {
        Relay.AskAgain(hospital);
        foreach (var launcher in Queue.Unfinished)
            launcher.OnOfficerDecided(hospital);
    }

    /// <summary>Asks all hospitals for the heads of the ledgers that they watch. An absent hospital gets the question
    /// when it returns.</summary>
    internal void AskForLedgers()
    {
        var roster = hub.Identity.Roster.Hospitals;
        _owingLedgers.UnionWith(roster);
        foreach (var hospital in roster)
            Effects.Tell(
                hospital, new WitnessProtocol.LedgersAsked(LedgerWitness.ListWatchedHospitals(hospital, roster)));
    }

    private void OnLedgersRemembered(WitnessProtocol.LedgersRemembered answer)
    {
        // Each head costs the check of a signature. So the scheduler takes one answer, and limits its length.
        if (!_owingLedgers.Remove(answer.Hospital))
            return;
        NominalPatients[answer.Hospital] = answer.NominalPatients;
        var heads = answer.Heads.Take(LedgerWitness.MaxWatched * LedgerWitness.MaxScopes);
        var news = State.Witness.SelectNewVerifiedHeads([.. heads], hub.Identity.Roster);
        Witness(news);
        foreach (var launcher in Queue.Unfinished.ToArray())
            launcher.OnLedgersRemembered(answer.Hospital, news);
    }

    /// <summary>Remembers heads whose signatures are checked, for all later jobs.</summary>
    internal void Witness(ImmutableArray<SignedLedgerHead> heads) => Record(State.DecideLedgerHeads(heads, Now));

    internal Peer.Child NameChild(string kind) => new($"{kind}-{++_children}");

    /// <summary>Deletes the sums of those of these jobs that cannot continue, their models if these have expired,
    /// and the files that no study needs.</summary>
    internal void DeleteUnneeded(IReadOnlyList<ScheduledJob> jobs)
    {
        var closed = jobs.Where(job => job.Stage.IsOver() && !MayContinue(job)).ToList();
        var sums = closed.Select(job => BlobProtocol.OwnedBlobs.Sums(NameJournal(job.Name)));
        var running = closed.Select(job => BlobProtocol.OwnedBlobs.RunningSums(job.Name));
        var models = jobs.Where(job => job.IsModelDeleted)
            .Select(job => BlobProtocol.OwnedBlobs.Models(NameJournal(job.Name)));
        if (!State.Jobs.IsEmpty)
            Effects.Send(Peer.Blobs, new BlobProtocol.Prune([.. sums, .. running, .. models]));
        Files.DeleteUnneeded();
    }

    // A job that has failed or was aborted can be submitted again, or can release its newest model.
    private bool MayContinue(ScheduledJob job) =>
        job.Stage != JobStage.Done && !State.GetNewestStudyVersion(job.Signed).Plan.HasEnded(Retention.ConfirmedTime);
}
