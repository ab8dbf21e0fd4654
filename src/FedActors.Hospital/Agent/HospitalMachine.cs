using FedActors.Core.Privacy.Ledgers;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.SecureAggregation;
using FedActors.Hospital.Site;
using FedActors.Hospital.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Agent;

/// <summary>
/// The state machine of one hospital, a client in federated learning. It admits only the jobs that the data officer has
/// approved, and routes the hub's messages to one <see cref="RoundParticipation"/> for each job. It owns what the jobs
/// share: the approvals, the reservations of privacy budget, the executors, and the newest hashes (heads) of the other
/// hospitals' privacy ledgers, which let it witness a rollback.
/// <para>
/// After a restart, the hospital needs a new key exchange, and then catches up on the rounds that it has missed. It
/// answers nothing about a study or a job until its <see cref="RollbackDetector"/> has compared the hospital's own
/// records with the heads that its witnesses remember. This detects a disk that was restored from an old backup.
/// </para>
/// </summary>
public sealed class HospitalMachine : StateMachine
{
    /// <summary>Host → machine. The data officer has changed the policy. The host looks for this before each message.
    /// So nothing leaves under rules that no longer hold.</summary>
    /// <param name="Next">The message that the machine handles afterwards.</param>
    public sealed record PolicyChanged(HospitalPrivacyOptions Privacy, object Next);

    /// <summary>Host → machine. The study log has a new entry. The host looks for this before each message too.
    /// </summary>
    /// <param name="Next">The message that the machine handles afterwards.</param>
    public sealed record StudyLogChanged(StudyLog StudyLog, object Next);

    /// <summary>Node → machine. A record has grown, so the witnesses need the new head.</summary>
    public sealed record RecordsGrown;

    /// <summary>Starts the actor that runs a <see cref="StepExecutor"/>.</summary>
    public sealed record StartExecutor(Peer.Child Child) : Effect.StartChild(Child);

    /// <summary>Starts the actor that runs each <see cref="AggregationTask"/> of one job.</summary>
    public sealed record StartAggregationWorker(Peer.Child Child) : Effect.StartChild(Child);

    /// <summary>Starts the actor that runs the <see cref="StudyInbox"/>.</summary>
    public sealed record StartInbox(Peer.Child Child) : Effect.StartChild(Child);

    private sealed record Sweep;

    /// <summary>The most jobs that a hospital keeps in memory. A further job replaces the one that was silent longest.
    /// An honest hub runs half as many.</summary>
    public const int MaxJobs = 64;

    // The most messages that wait for the witnesses. A dropped one ends in the hub's timeout, or is asked again.
    private const int MaxHeldMessages = 2 * MaxJobs;

    private const int MaxLoggedRefusals = 1000;

    private static readonly TimeSpan SweepInterval = TimeSpan.FromMinutes(10);

    private readonly OrderedDictionary<string, RoundParticipation> _jobs = [];
    private readonly HashSet<(string Job, FaultNumber? Number)> _loggedRefusals = [];
    private readonly Queue<(object Message, Peer Sender)> _held = new();
    private readonly AggregationWorkers _aggregationWorkers;
    private bool _awaitsWitnesses;
    private Peer _scheduler = Peer.Nobody;
    private StudyLog _studyLog = StudyLog.Empty;
    private DateTime _approvalsCheckedOn;
    private Peer.Child? _inbox;

    /// <param name="createSumProtection">Replaces secure aggregation. Only a large simulation does so.</param>
    public HospitalMachine(HospitalSite site, Func<ISumProtection>? createSumProtection = null)
    {
        Site = site;
        CreateSumProtection = createSumProtection ?? (() => new SecureAggregationClient());
        _awaitsWitnesses = site.RollbackDetector is { HasReceivedAllHeads: false };
        Executors = new StepExecutors(site.Hospital, site.ProgramsAtOnce, Effects);
        _aggregationWorkers = new AggregationWorkers(Effects);
    }

    /// <summary>The site with the rules and the members for which all open jobs are approved.</summary>
    internal HospitalSite Site { get; private set; }

    internal Func<ISumProtection> CreateSumProtection { get; }

    internal HospitalId Id => Site.Hospital;

    internal StepExecutors Executors { get; }

    /// <summary>The state of the journal.</summary>
    internal LedgerWitness Witness { get; private set; } = LedgerWitness.Empty;

    public override void Apply(object @event) => Witness = Witness.Remember(((LedgerHeadsSeen)@event).Heads);

    public override object TakeSnapshot() => new LedgerHeadsSeen(Witness.ListAll());

    public override void Dispose()
    {
        foreach (var job in _jobs.Values)
            job.Dispose();
        base.Dispose();
    }

    protected override void React(object input, Peer sender)
    {
        var isFromScheduler = input is StudyProtocol.IStudyQuestion or WitnessProtocol.LedgersAsked;
        if (isFromScheduler && sender != _scheduler)
            ExchangeRecordHeads(shown: null, sender);
        Dispatch(input, sender);
    }

    private void Dispatch(object input, Peer sender)
    {
        CheckApprovalsIfOutdated();
        switch (input)
        {
            case IRoundMessage or StudyProtocol.IStudyQuestion when _awaitsWitnesses:
                Hold(input, sender);
                break;
            case WitnessProtocol.HeadsShown shown:
                ExchangeRecordHeads(shown, sender);
                break;
            case RecordsGrown:
                ExchangeRecordHeads(shown: null, _scheduler);
                break;
            case RollbackDetector.Exchanged exchanged:
                OnExchanged(exchanged.Answer);
                break;
            case IRoundMessage message:
                OnRoundMessage(message, sender);
                break;
            case StepExecutor.Result result:
                _jobs.GetValueOrDefault(result.Task.Offer.Id.Job)?.OnStepFinished(result);
                Executors.OnAnswered(result);
                break;
            case AggregationTask.Outcome outcome:
                _jobs.GetValueOrDefault(outcome.Task.Context.JobName)?.OnPartyDone(outcome);
                _aggregationWorkers.OnAnswered(outcome.Task);
                break;
            case StepExecutors.ReminderDue due:
                Executors.Remind(due.Job);
                break;
            case Signal.ChildStopped:
                Executors.OnStopped(sender);
                break;
            case WitnessProtocol.LedgersAsked asked:
                var patients = Site.Privacy?.Policy.NominalPatients ?? 0;
                Effects.Send(sender, new WitnessProtocol.LedgersRemembered(Id, Witness.Of(asked.Of), patients));
                break;
            case StudyProtocol.AnswersRequested wanted when Site.Studies is not null:
                LeaveEndedJobs(wanted);
                AskInbox(wanted, sender);
                break;
            case StudyProtocol.IStudyQuestion question when Site.Studies is not null:
                AskInbox(question, sender);
                break;
            case StudyLogChanged changed:
                _studyLog = changed.StudyLog;
                CheckApprovals();
                React(changed.Next, sender);
                break;
            case PolicyChanged changed:
                Site = Site.With(changed.Privacy);
                CheckApprovals();
                React(changed.Next, sender);
                break;
            case Signal.WriteFailed failed:
                Abandon(failed.Reason);
                break;
            case Sweep:
                foreach (var silent in _jobs.Values.Where(job => job.IsAbandoned).ToArray())
                    Leave(silent);
                break;
        }
    }

    private void Hold(object message, Peer sender)
    {
        if (_held.Count >= MaxHeldMessages)
            _held.Dequeue();
        _held.Enqueue((message, sender));
    }

    // Only the hub can open a conversation. So the hospital sends its heads to the scheduler that asked last.
    private void ExchangeRecordHeads(WitnessProtocol.HeadsShown? shown, Peer scheduler)
    {
        _scheduler = scheduler;
        if (Site.RollbackDetector is not null)
            AskInbox(new RollbackDetector.Turn(shown), Peer.Self);
    }

    // If the keeper has marked a restore, the host has already brought the new study log.
    private void OnExchanged(WitnessProtocol.HeadsRemembered answer)
    {
        Effects.Send(_scheduler, answer);
        if (answer.Waiting == default)
            _awaitsWitnesses = false;
        while (!_awaitsWitnesses && _held.TryDequeue(out var next))
            Dispatch(next.Message, next.Sender);
    }

    private void OnRoundMessage(IRoundMessage message, Peer sender)
    {
        var name = message.Id.Job;
        // A result outlives its job, and even its author's key. So these messages need only the study's approval.
        var isAfterJob = message is ResultProtocol.ReleaseRequested or RoundProtocol.JobClosed;
        // Any other message needs the job's own approval, so the hospital must join again.
        if (!isAfterJob && _jobs.GetValueOrDefault(name) is { IsAfterJob: true } ended)
            Leave(ended);
        var job = _jobs.GetValueOrDefault(name) ?? Join(message, isAfterJob, sender);
        job?.Receive(message, sender);
    }

    // Null if the job is not approved.
    private RoundParticipation? Join(IRoundMessage message, bool isAfterJob, Peer sender)
    {
        var name = message.Id.Job;
        var authorizer = CreateAuthorizer();
        if (FindRefusal(authorizer, name, isAfterJob) is { } refusal)
        {
            Refuse(message, refusal, sender);
            return null;
        }

        if (_jobs.Count >= MaxJobs)
            Leave(_jobs.Values.MinBy(job => job.LastHeard)!);
        if (_jobs.Count == 0)
            Effects.Repeat(new Sweep(), SweepInterval);
        var authorization = authorizer?.CreateAuthorization(_studyLog.FindJob(name)!) ?? Site.FixedAuthorization!;
        var participation = new RoundParticipation(this, authorization) { IsAfterJob = isAfterJob };
        _jobs[name] = participation;
        return participation;
    }

    private void Refuse(IRoundMessage message, RoundRefusal refusal, Peer sender)
    {
        if (message is RoundProtocol.JobClosed or RoundProtocol.AttemptClosed)
            return;
        if (_loggedRefusals.Count >= MaxLoggedRefusals)
            _loggedRefusals.Clear();
        // A hub that invents jobs must not fill the memory or the log.
        if (_studyLog.FindJob(message.Id.Job) is { } job && _loggedRefusals.Add((job.Name, refusal.Number)))
            Effects.Info("{Hospital} declined job {Job}: {Reason}", Id, job.Name, refusal.Detail);
        Effects.Send(sender, refusal.ToMessage(message.Id, Id));
    }

    // Null if the job is approved, or if this site needs no approvals.
    private RoundRefusal? FindRefusal(JobAuthorizer? authorizer, string job, bool isAfterJob)
    {
        if (authorizer is null)
            return null;
        var answer = isAfterJob
            ? authorizer.EvaluateRelease(job)
            : authorizer.Evaluate(_studyLog.FindJob(job)?.Hash ?? default);
        return answer.Verdict == Verdict.Approved ? null : RoundRefusal.Unapproved(answer);
    }

    // A person can be revoked, and a study can end, while nobody writes a file at this hospital.
    private void CheckApprovalsIfOutdated()
    {
        var renewed = Site.WithCurrentRoster();
        if (ReferenceEquals(renewed, Site) && Now.UtcDateTime.Date == _approvalsCheckedOn)
            return;
        Site = renewed;
        _approvalsCheckedOn = Now.UtcDateTime.Date;
        CheckApprovals();
    }

    // A job without approval keeps no patients, no program, no links and no vector.
    private void CheckApprovals()
    {
        var authorizer = CreateAuthorizer();
        foreach (var job in _jobs.Values.ToArray())
        {
            if (FindRefusal(authorizer, job.Name, job.IsAfterJob) is { } refusal)
                Leave(job, refusal);
            else if (HasOutdatedAuthorization(authorizer, job))
                Leave(
                    job, new RoundRefusal(DropReason.NeedsKeys,
                        "The study's snapshot or researchers have changed at this hospital."));
            else
                job.Reconsider();
        }
    }

    private bool HasOutdatedAuthorization(JobAuthorizer? authorizer, RoundParticipation job)
    {
        var current = authorizer?.CreateAuthorization(_studyLog.FindJob(job.Name)!);
        return current is not null && !current.HasSameSnapshotAndReaders(job.Authorization);
    }

    // Null without studies. The roster must be the one that the parties get.
    private JobAuthorizer? CreateAuthorizer()
    {
        if (Site.Studies is null)
            return null;
        return new JobAuthorizer(
            Site.Studies.Reader, _studyLog, Site.GetFacts(Now) with { Roster = Site.Security.Roster });
    }

    // JobClosed can get lost. But the hub names all unfinished jobs before it begins one.
    private void LeaveEndedJobs(StudyProtocol.AnswersRequested wanted)
    {
        var ended =
            _jobs.Values.Where(job => !job.IsAfterJob && !wanted.Requests.Contains(job.Authorization.SignedJob.Hash));
        foreach (var job in ended.ToArray())
        {
            Effects.Info("{Hospital} left job {Job} because the hub ended it", Id, job.Name);
            Leave(job);
        }
    }

    private void AskInbox(object question, Peer replyTo)
    {
        if (_inbox is null)
        {
            _inbox = new Peer.Child("studies");
            Effects.Add(new StartInbox(_inbox));
        }
        Effects.Forward(_inbox, question, replyTo);
    }

    // The actor stops after a failed write. Withdraw from all rounds, or the hub waits until its timeout.
    private void Abandon(string reason)
    {
        Effects.Error("{Hospital} could not write to its journal: {Reason}", Id, reason);
        foreach (var job in _jobs.Values)
            job.Withdraw(new RoundRefusal(DropReason.StateNotKept, "The hospital cannot write its journal."));
    }

    /// <summary>Frees all memory of a job. Its files stay.</summary>
    /// <param name="refusal">The reason that the hub gets for an open attempt; null to send none.</param>
    internal void Leave(RoundParticipation job, RoundRefusal? refusal = null)
    {
        if (refusal is not null)
            job.Withdraw(refusal);
        job.Close();
        _jobs.Remove(job.Name);
        if (_jobs.Count == 0)
            Effects.CancelTimer(new Sweep());
    }

    /// <summary>Whether the ledger could pay for this round only with budget that is kept for another job.</summary>
    internal bool IsReservedForOthers(ChargeRequest request)
    {
        var others = _jobs.Values.Where(job => job.Name != request.Job).Select(job => job.Reservation)
            .OfType<ChargeRequest>().ToList();
        if (others.Count == 0 || Site.Privacy?.Ledger is null)
            return false;
        // These are trial charges. The ledger is immutable, and nothing is written.
        var ledger = Site.Privacy.Ledger.Ledger;
        var limit = Site.Privacy.Policy.Lifetime;
        // The executor reports what the ledger itself refuses.
        if (ledger.Charge(request, limit, Now) is LedgerDecision.Denied)
            return false;
        foreach (var other in others.Where(other => !ledger.HasCharged(other)).ToArray())
        {
            if (ledger.Charge(other, limit, Now) is LedgerDecision.Allowed accepted)
                ledger = accepted.Next;
        }
        return ledger.Charge(request, limit, Now) is LedgerDecision.Denied;
    }

    internal void Compute(AggregationTask task) => _aggregationWorkers.Send(task);

    internal void LogUnexpected(string place) => Effects.Error(
        "{Number}: an unexpected error stopped a step at {Hospital}: {Reason}", InternalFaults.Unexpected.Code(), Id,
        place);
}
