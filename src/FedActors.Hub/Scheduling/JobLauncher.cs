using System.Collections.Immutable;
using FedActors.Hub.Coordinators;
using FedActors.Hub.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Scheduling;

/// <summary>
/// Manages one unfinished job for the scheduler, starting its coordinator as often as needed and finally ending the
/// job.
/// <code>
///   Idle ──▶ Asking ──▶ Running ──▶ ended
///    ▲  enough    │ ledgers  │ rounds
///    │  approvals │          │
///    └────────────┴──────────┘ paused, hospitals are missing, an attempt or the database failed
/// </code>
/// </summary>
/// <param name="isNew">Whether the job has never begun.</param>
internal sealed class JobLauncher(SchedulerMachine scheduler, string name, bool isNew)
{
    /// <summary>The timer's message: the job waits no longer for the hospitals' answers.</summary>
    public sealed record AnswersDue(string Job);

    private enum Phase { Idle, Asking, Running }

    // A hospital may go away before it answers.
    private static readonly TimeSpan LedgerAnswerTimeout = TimeSpan.FromSeconds(10);

    // A slow hospital gets this long to say whether it has approved the job. The submitter waits less long.
    private static readonly TimeSpan ApprovalAnswerTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan SubmitterNoticeTimeout = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan UploadAdviceDelay = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan FileTransferTimeout = TimeSpan.FromHours(1);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(15);

    private readonly HashSet<HospitalId> _awaited = [];
    private DateTimeOffset _askedAt;
    private Phase _phase;
    private Peer? _coordinator;
    private Peer _submitter = Peer.Nobody;                                      // waits for its acknowledgement
    private string? _waitReason;                                                     // why the job waits
    private DateTimeOffset? _blockedSince;                                      // for lack of hospitals
    private DateTimeOffset _retryAt;
    private TimeSpan _retryDelay = scheduler.Hub.FirstPause;
    private JobPace? _progress;
    private int? _publicRounds;
    private bool _hasAttempted;                                                 // since the job last began
    private bool _wasSentBack;                                                  // by its coordinator
    private bool _awaitsOfficer;                                                // at its last check
    private Fault? _interruption;                                               // by an update

    public string Name => name;

    /// <summary>Whether the job runs or is about to.</summary>
    public bool IsActive => _phase != Phase.Idle;

    /// <summary>Whether the job is active, and its first attempt has not ended.</summary>
    public bool IsBeginning => IsActive && !_hasAttempted;

    /// <summary>When the job last became active.</summary>
    public DateTimeOffset BegunAt { get; private set; }

    /// <summary>The job's coordinator. It is started when it is first needed.</summary>
    public Peer Coordinator => _coordinator ??= scheduler.Queue.StartCoordinatorFor(this);

    public ScheduledJob Job => scheduler.State.Find(name)!;

    private JobTerms Terms => Job.Signed.Terms;

    private JobHospitals Hospitals =>
        field ??= new(scheduler, name) { Required = isNew ? [] : null, HasNoRounds = isNew };

    private ScheduledJob? WarmStartSource => Terms.EarlierJob is { } earlier ? scheduler.State.Find(earlier) : null;

    private bool WantsNewestModel => Job.WantsNewestModel || _interruption is not null;

    private ReactionBuilder Effects => scheduler.Effects;

    private DateTimeOffset Now => scheduler.Now;

    public bool HasNoise => Job.Signed.Outline.HasNoise;

    /// <summary>Adds the job's stage, progress and reason to wait. The journal does not hold them.</summary>
    public SchedulerProtocol.JobView Complete(SchedulerProtocol.JobView view)
    {
        var job = view.Scheduled;
        if (job.Reason.Length == 0 && !IsActive)
            job = job with { Reason = _waitReason ?? "" };
        var stage = IsActive ? JobStage.Running : job.Stage;
        return view with
        {
            Scheduled = job,
            Stage = job.IsPaused ? JobStage.Paused : stage,
            Progress = _progress,
            PublicRounds = job.IsReviewed ? null : _publicRounds,
        };
    }

    /// <summary>Tells the submitter that the job is accepted. If the job cannot begin yet, the answer says why, while
    /// there is time to change the job.</summary>
    public void Acknowledge(Peer submitter) => _submitter = submitter;

    /// <summary>A hospital has a new verdict about the job.</summary>
    public void OnVerdictChanged() => _awaitsOfficer = false;

    /// <summary>Asks the hospitals whether they have approved the job. It does not begin on older answers.</summary>
    public void AskHospitals()
    {
        _askedAt = Now;
        scheduler.Relay.AskAnew(Job.Signed.Hash, Hospitals.Study);
        scheduler.Queue.RequestEarlyTick();
    }

    /// <summary>Whether this tick concerns the job. A job that its coordinator has sent back to wait lacks hospitals.
    /// It skips the early ticks until the next regular one, or it could begin and wait without a pause. So
    /// does a job that waits for an officer, until a verdict changes: hundreds of them may wait for weeks.</summary>
    public bool TakeTick(bool isEarly)
    {
        _wasSentBack &= isEarly;
        _awaitsOfficer &= isEarly && _submitter == Peer.Nobody;
        return !_wasSentBack && !_awaitsOfficer;
    }

    /// <summary>Whether the job can begin now. Ends a job that can never begin.</summary>
    public bool CheckReadyToBegin(bool isHubFull)
    {
        if (Job.IsToEnd)
        {
            End(JobStage.Aborted, Job.Reason);
            return false;
        }
        // Even a paused job ends now, while the hospitals that have not updated yet can still derive its model.
        _interruption ??= Job.WantsNewestModel ? null : Hospitals.FindInterruption();
        if (_interruption is not null)
            return CheckReadyToReleaseModel(_interruption) && !isHubFull;
        if (Job.IsPaused)
        {
            AnswerSubmitter(notice: null);
            return false;
        }
        return CheckHospitals(isHubFull);
    }

    private bool CheckReadyToReleaseModel(Fault interruption)
    {
        AnswerSubmitter(notice: null);
        if (_progress is null)
            Effects.Send(Coordinator, new JobProtocol.RecordsRequested());
        else if (_progress.Committed == 0 || Job.Signed.Outline is { IsExact: true } or { Rounds: 0 })
            Fail(interruption);
        else if (Hospitals.FindRefusal() is not null)
            Fail(interruption);
        else if (Hospitals.FindAbsence() is { } absence)
            Wait(absence.Reason);
        else
            return Now >= _retryAt;
        return false;
    }

    private bool CheckHospitals(bool isHubFull)
    {
        var isAnswered = Hospitals.HaveAnswered();
        if (!isAnswered && Now - _askedAt < SubmitterNoticeTimeout)
            return false;
        // The hospitals themselves decide whether enough of them are left to release a model.
        if (Job.WantsNewestModel)
            return !isHubFull && Now >= _retryAt;
        if ((FindMismatch() ?? Hospitals.FindRefusal()) is { } refusal)
        {
            Fail(refusal);
            return false;
        }
        if (AwaitsFiles())
            return false;
        var obstacle = Hospitals.FindObstacle();
        AnswerSubmitter(obstacle?.Reason ?? Hospitals.DescribeUnapproved());
        if (!isAnswered && Now - _askedAt < ApprovalAnswerTimeout)
            return false;
        _awaitsOfficer = obstacle is not null && !Hospitals.Approvals.Pending.IsEmpty;
        // An officer or an update may take weeks. Only an absent hospital counts towards the job's timeout.
        if (obstacle is not null && obstacle.Number != StudyFaults.OtherRevision && !_awaitsOfficer)
            _blockedSince ??= Now;
        else
            _blockedSince = null;
        if (WarmStartSource is { Stage: JobStage.Waiting })
            Wait($"It starts from the model of job {Terms.EarlierJob}, which has not ended yet.");
        else if (obstacle is not null)
            WaitFor(obstacle);
        else if (isHubFull)
            Wait($"{SchedulerMachine.MaxRunning} jobs are running. This job will start when one of them ends or "
                + "pauses.");
        else
            return Now >= _retryAt;
        return false;
    }

    /// <summary>Before a job with differential privacy, asks the hospitals for the heads of the ledgers.</summary>
    public void Begin()
    {
        _phase = Phase.Asking;
        _hasAttempted = false;
        BegunAt = Now;
        Effects.Info("Started job {Job}. Hospitals connected: {Attached}",
            name, Hospitals.ListAttached().Count());
        if (HasNoise && !WantsNewestModel)
        {
            scheduler.AskForLedgers();
            _awaited.UnionWith(Hospitals.ListAttached());
            Effects.StartTimer(new AnswersDue(name), LedgerAnswerTimeout);
        }
        ContinueIfAnswered();
    }

    /// <summary>An operator has aborted or paused the job. Only the coordinator can close an open round.</summary>
    public void Interrupt(string reason)
    {
        _blockedSince = null;
        _awaited.Clear();
        if (_phase == Phase.Running)
        {
            Effects.Send(Coordinator, new JobProtocol.StopJob(name, reason));
            return;
        }
        _phase = Phase.Idle;
        if (Job.IsToEnd)
            End(JobStage.Aborted, reason);
        else
            DismissCoordinator();
    }

    /// <summary>Fails this job if it waits for the model of another job, and that job has ended unfinished.</summary>
    public void OnOtherEnded(SchedulerEvent.JobEnded other)
    {
        if (other.Stage == JobStage.Done || IsActive || Job is not { Stage: JobStage.Waiting, WantsNewestModel: false })
            return;
        if (Terms.EarlierJob == other.Job)
            Fail(new Fault(JobFaults.NoModelToStartFrom, $"Job {other.Job} ended before completing.",
                "job.start-from",
                $"To start from its newest model, run 'fedactors job export {other.Job}'. Then submit this job."));
    }

    public void OnLedgersRemembered(HospitalId hospital, ImmutableArray<SignedLedgerHead> newHeads)
    {
        if (!IsActive || !HasNoise)
            return;
        if (_phase == Phase.Running && !newHeads.IsEmpty)
            Effects.Send(Coordinator, new JobProtocol.LedgersSeen(newHeads));
        else if (_awaited.Remove(hospital))
            ContinueIfAnswered();
    }

    public void OnOfficerDecided(HospitalId hospital)
    {
        if (_phase == Phase.Running)
            Effects.Send(Coordinator, new JobProtocol.OfficerDecided(hospital));
    }

    public void OnAnswersDue()
    {
        if (_awaited.Count == 0)
            return;
        if (IsActive)
            Effects.Warn("No answer from {Names} about the other hospitals' privacy ledgers",
                string.Join(", ", _awaited.Order()));
        _awaited.Clear();
        ContinueIfAnswered();
    }

    public void OnChildStopped(Peer child)
    {
        if (child != _coordinator)
            return;
        _coordinator = null;
        if (_phase == Phase.Running)
            TryAgain("The coordinator stopped: its journal cannot be read or written.");
    }

    public void OnReport(JobProtocol.IJobMessage report, Peer sender)
    {
        switch (report)
        {
            case JobProtocol.JobRecords records when sender == _coordinator:
                _progress ??= JobPace.Replay(records.Committed, records.CommittedAt ?? Now);
                break;
            case var _ when sender == _coordinator && _phase == Phase.Running:
                Effects.Send(scheduler.Follower, report);
                OnProgress(report);
                RecordAttempt(report);
                break;
        }
    }

    /// <summary>Begins the job again after a pause.</summary>
    public void TryAgain(string reason)
    {
        Effects.Warn("Job {Job} will retry in {Pause}: {Reason}", name, _retryDelay, reason);
        Effects.Send(scheduler.Follower, new SchedulerProtocol.Stalled(name, reason));
        BackOff();
        _waitReason = reason;
        _phase = Phase.Idle;
    }

    public void Fail(Fault fault) => End(JobStage.Failed, $"{fault}", fault);

    private void OnProgress(JobProtocol.IJobMessage report)
    {
        switch (report)
        {
            case JobProtocol.JobStarted started:
                scheduler.Witness(started.Ledgers);
                _progress = JobPace.Replay(started.Committed, started.CommittedAt ?? Now);
                if (!started.Committed.IsEmpty)
                    Effects.Info("Resumed job {Job} after aggregation {Round}, with FedActors {Version} at the hub",
                        name, started.Committed.Length, SoftwareVersion.Text);
                _waitReason = null;
                Hospitals.Required = null;
                Hospitals.HasNoRounds = false;
                break;
            case JobProtocol.RoundReported reported:
                scheduler.Witness(reported.Ledgers);
                OnCommitted(reported);
                break;
            case JobProtocol.AttemptReported attempt:
                scheduler.Witness(attempt.Ledgers);
                OnAttemptFailed(attempt);
                break;
            case JobProtocol.JobWaits waits:
                Hospitals.Required = waits.Required;
                Hospitals.HasNoRounds = waits.HasNoRounds;
                _wasSentBack = true;
                AskHospitals();
                Wait(waits.Reason);
                break;
            case JobProtocol.JobRefused refused:
                Fail(new Fault(HubFaults.JobNameTaken, refused.Reason, "job.name", "Give the job another name."));
                break;
            case JobProtocol.JobFailed failed:
                OnFailed(failed.Fault);
                break;
            case JobProtocol.JobFinished finished:
                Finish(finished.Result);
                break;
        }
    }

    // The next job with differential privacy may begin now, and so may a job that has waited for this one's place.
    private void RecordAttempt(JobProtocol.IJobMessage report)
    {
        var isFirst = IsBeginning && report is JobProtocol.RoundReported or JobProtocol.AttemptReported;
        _hasAttempted |= isFirst;
        if (isFirst || !IsActive)
            scheduler.Queue.RequestEarlyTick();
    }

    private void OnCommitted(JobProtocol.RoundReported reported)
    {
        var record = reported.Record;
        _retryDelay = scheduler.Hub.FirstPause;
        _progress = _progress?.After(record, Now);
        // The hospital's answer about the study says so too, but it can get lost.
        if (reported.HasReviewer == true && !Job.IsReviewed)
            scheduler.Record(scheduler.State.DecideReview(Terms.Study, Now));
        if (reported.HasReviewer != false)
            return;
        _publicRounds = _progress?.Committed;
        Effects.Add(new SchedulerMachine.CountAttempt(record));
    }

    private void OnAttemptFailed(JobProtocol.AttemptReported attempt)
    {
        BackOff();
        // An operator who pauses or aborts a job must not cause an alert.
        if (attempt.Number != HubFaults.JobAborted)
            Effects.Add(new SchedulerMachine.CountAttempt(Committed: null));
        if (!attempt.EndsJob)
            Effects.Warn("{Number}: aggregation {Round}, attempt {Attempt} ended without a sum in job {Job}: {Reason}",
                attempt.Number.Code(), attempt.Id.Round, attempt.Id.Attempt, name, attempt.Reason);
    }

    // Only a failed database is tried again. Other failures were already retried as often as the job allows.
    private void OnFailed(Fault fault)
    {
        if (Job.IsToEnd)
            End(JobStage.Aborted, Job.Reason);
        else if (fault.Number == HubFaults.JobAborted)
            _phase = Phase.Idle;
        else if (Job.WantsNewestModel && fault.Number != FileFaults.JournalFailed)
            EndWithPreviousOutcome(signers: []);
        else if (_interruption is not null && fault.Number != FileFaults.JournalFailed)
            Fail(_interruption with { What = $"{_interruption.What} Its last model was not released. {fault.What}" });
        else if (fault.Number == FileFaults.JournalFailed)
            TryAgain($"{fault.Code}: {fault.What} The job will continue automatically when the database accepts writes "
                + "again.");
        else
            Fail(fault);
    }

    private void Finish(ReleasedResult result)
    {
        var signers = result.List(agrees: true);
        if (Job.WantsNewestModel)
            EndWithPreviousOutcome(signers);
        else if (_interruption is not null && !result.Result.HasFailed)
        {
            var fault = _interruption with { What = $"{_interruption.What} The result contains its last model." };
            End(JobStage.Done, $"{fault}", fault, signers);
        }
        else if (result.Result.HasFailed)
        {
            var fault = new Fault(
                SumFaults.EndedBySum, "The hospitals ended the job because of what its sums showed.",
                "", "Only its researchers can read the reason, with 'fedactors job show'.");
            End(JobStage.Failed, $"{fault}", fault, signers);
        }
        else if (result.List(agrees: false) is [_, ..] dissenters)
        {
            var dispute = new Fault(
                StudyFaults.ResultDisputed, $"{string.Join(", ", dissenters)} computed a different result.", "",
                "Do not use the result. Check that all hospitals run the same version of FedActors.");
            Effects.Error("Could not verify the result of job {Job}: {Fault}", name, dispute);
            End(JobStage.Done, $"{dispute}", signers: signers);
        }
        else
            End(JobStage.Done, "its result was released", signers: signers);
    }

    private void EndWithPreviousOutcome(ImmutableArray<HospitalId> signers)
    {
        _progress ??= Job.Progress;
        End(Job.Fault is null ? JobStage.Aborted : JobStage.Failed, Job.Reason, Job.Fault, signers);
    }

    // Why the remaining hospitals can never carry out the job; null if they can.
    private Fault? FindMismatch()
    {
        if (Terms.Participation.FindFaults(Hospitals.Members).FirstOrDefault() is not { } fault)
            return Terms.EarlierJob is { } earlier ? JobAdmission.CheckWarmStartSource(earlier, WarmStartSource) : null;
        return fault with
        {
            Fix = $"{fault.Fix} A hospital in the study was revoked since the job was submitted. To continue from the "
                + "committed rounds, export the job. Then change the job file, give the job another name, and add "
                + $"start-from = {Terms.Name}. An exact fit needs no start-from.",
        };
    }

    // Otherwise the job would begin with the hospitals that have the fastest connections.
    private bool AwaitsFiles()
    {
        if (Terms.Files.IsEmpty || Now - Job.SubmittedAt > FileTransferTimeout
            || Hospitals.ListReceiving() is not [_, ..] receivingHospitals)
            return false;
        AnswerSubmitter(notice: null);
        _blockedSince = null;
        var advice = Now - Job.SubmittedAt > UploadAdviceDelay
            ? " If the upload was interrupted, submit the job again."
            : "";
        Wait($"Its files are on their way to {string.Join(", ", receivingHospitals)}.{advice}");
        return true;
    }

    private void WaitFor(Invitation.Blocked obstacle)
    {
        Wait(obstacle.Reason);
        if (Hospitals.IsExact && Now - _blockedSince > Terms.Participation.Timeout)
            Fail(new Fault(
                obstacle.Number, obstacle.Reason, "job.participation.timeout", JobFailurePolicy.ResubmitAdvice));
    }

    // The log reports only the first reason. The list of jobs shows the current reason.
    private void Wait(string reason)
    {
        if (_waitReason is null)
            Effects.Info("Job {Job} is waiting: {Reason}", name, reason);
        _waitReason = reason;
        _phase = Phase.Idle;
    }

    // Each pause is longer than the one before, until a round is committed.
    private void BackOff()
    {
        _retryAt = Now + _retryDelay;
        _retryDelay = _retryDelay * 2 < MaxRetryDelay ? _retryDelay * 2 : MaxRetryDelay;
    }

    private void ContinueIfAnswered()
    {
        if (_awaited.Count > 0)
            return;
        Effects.CancelTimer(new AnswersDue(name));
        if (_phase != Phase.Asking)
            return;
        if (WantsNewestModel)
            Start();
        else if (Hospitals.FindObstacle() is { } obstacle)
            Wait(obstacle.Reason);
        else if (Job.Signed.Outline.NeedsNominalPatients && Job.NominalPatients == 0)
            FixNominalPatients();
        else
            Start();
    }

    private void AnswerSubmitter(string? notice)
    {
        Effects.Send(_submitter, new SchedulerProtocol.CommandAccepted(name, WasNew: true) { Notice = notice });
        _submitter = Peer.Nobody;
    }

    // With differential privacy, no sum may count the patients. So the hub adds the public numbers of the hospitals'
    // policies.
    private void FixNominalPatients()
    {
        var invited = Hospitals.ListWilling();
        var silentHospitals = invited.RemoveAll(scheduler.NominalPatients.ContainsKey);
        var names = string.Join(", ", silentHospitals);
        if (invited.Length - silentHospitals.Length < Terms.Participation.GetMinHospitals())
        {
            TryAgain($"No answer from {names} about the public number of patients.");
            return;
        }
        // A dishonest hospital must not make the total overflow.
        var total = invited.Except(silentHospitals)
            .Sum(id => Math.Clamp(scheduler.NominalPatients[id], 0, int.MaxValue));
        if (total == 0)
        {
            Fail(new Fault(JobFaults.JobNotForFederation,
                "The job has noise, but no hospital provides a public number of patients.", $"{name}: job.patients",
                "Each hospital needs a policy with nominal-patients. Then submit the job again."));
            return;
        }

        if (!silentHospitals.IsEmpty)
            Effects.Warn("Job {Job}: the public patient count excludes {Names}, which did not respond",
                name, names);
        scheduler.Record(new SchedulerEvent.PatientsAdded(Now, name, total));

        // The next tick begins the completed job.
        _phase = Phase.Idle;
        scheduler.Queue.RequestEarlyTick();
    }

    private void Start()
    {
        _phase = Phase.Running;
        Effects.Send(Coordinator, new JobProtocol.StartJob(Job.Signed, Hospitals.Members, Hospitals.Approvals)
        {
            NominalPatients = Job.NominalPatients,
            Holders = WarmStartSource?.Signers ?? [],
            WantsNewestModel = WantsNewestModel,
            Revision = WantsNewestModel ? null : Hospitals.ActiveApprovals.Revision,
            Ledgers = HasNoise ? scheduler.State.Witness.Of(Hospitals.Members) : [],
            SubmittedAt = Job.SubmittedAt,
        });
    }

    private void End(JobStage stage, string reason, Fault? fault = null, ImmutableArray<HospitalId>? signers = null)
    {
        _phase = Phase.Idle;
        AnswerSubmitter(notice: null);
        DismissCoordinator(Job.Signed.Signature);
        Effects.CancelTimer(new AnswersDue(name));
        scheduler.Queue.End(new SchedulerEvent.JobEnded(Now, name, stage, reason)
        {
            Fault = fault,
            Progress = _progress,
            Signers = signers ?? [],
        });
    }

    // The coordinator also tells the hospitals that they may free the job's memory.
    private void DismissCoordinator(Signature? ended = null)
    {
        Effects.Send(_coordinator ?? Peer.Nobody, new JobProtocol.Dismiss(ended));
        _coordinator = null;
    }
}
