using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Core.Steps;
using FedActors.Core.VectorCodes;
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
/// The scheduler's part of one unfinished job. It starts the job's coordinator as often as needed, and ends the job.
/// <code>
///   Idle ──▶ Asking ──▶ Loading ──▶ Running ──▶ ended
///    ▲  enough    │ ledgers  │ start      │ rounds
///    │  approvals │          │ weights    │
///    └────────────┴──────────┴────────────┘ paused, hospitals are missing, an attempt or the database failed
/// </code>
/// </summary>
/// <param name="isNew">Whether the job has never begun.</param>
internal sealed class JobLauncher(SchedulerMachine scheduler, string name, bool isNew)
{
    /// <summary>The timer's message: the job waits no longer for the hospitals' answers.</summary>
    public sealed record AnswersDue(string Job);

    private enum Phase { Idle, Asking, Loading, Running }

    // A hospital may go away before it answers.
    private static readonly TimeSpan LedgersDue = TimeSpan.FromSeconds(10);

    // A slow hospital gets this long to say whether it has approved the job. The submitter waits less long.
    private static readonly TimeSpan ConsentDue = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan NoticeDue = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(15);

    private readonly HashSet<HospitalId> _awaited = [];
    private DateTimeOffset _askedAt;
    private Phase _phase;
    private Peer? _coordinator;
    private Peer _submitter = Peer.Nobody;                                      // waits for its acknowledgement
    private Fit? _fit;
    private string? _delay;                                                     // why the job waits
    private DateTimeOffset? _blockedSince;                                      // for lack of hospitals
    private DateTimeOffset _restUntil;
    private TimeSpan _pause = scheduler.Hub.FirstPause;
    private JobProgress? _progress;

    public string Name => name;

    /// <summary>Whether the job runs or is about to.</summary>
    public bool IsActive => _phase != Phase.Idle;

    /// <summary>The job's coordinator. It is started when it is first needed.</summary>
    public Peer Coordinator => _coordinator ??= scheduler.StartCoordinatorFor(this);

    public ScheduledJob Job => scheduler.State.Find(name)!;

    private AnalysisRun Run => scheduler.Jobs.Get(Job);

    private JobTerms Terms => Job.Signed.Job.Terms;

    private JobHospitals Hospitals => field ??= new(scheduler, name) { Required = isNew ? [] : null };

    private StartLoader Loader => field ??= new(scheduler, this);

    private ReactionBuilder Effects => scheduler.Effects;

    private DateTimeOffset Now => scheduler.Now;

    /// <exception cref="FaultException">This version cannot read the job.</exception>
    public bool HasNoise => Run.Job.HasNoise;

    /// <summary>Adds the job's stage, progress and reason to wait. The journal does not hold them.</summary>
    public SchedulerProtocol.JobView Complete(SchedulerProtocol.JobView view)
    {
        var job = view.Job;
        if (job.Reason.Length == 0 && !IsActive)
            job = job with { Reason = _delay ?? "" };
        var stage = IsActive ? JobStage.Running : job.Stage;
        return view with { Job = job, Stage = job.IsPaused ? JobStage.Paused : stage, Progress = _progress };
    }

    /// <summary>Tells the submitter that the job is accepted. If the job cannot begin yet, the answer says why, while
    /// there is time to change the job.</summary>
    public void Acknowledge(Peer submitter) => _submitter = submitter;

    /// <summary>Asks the hospitals whether they have approved the job. It does not begin on older answers.</summary>
    public void AskHospitals()
    {
        _askedAt = Now;
        scheduler.Relay.AskAnew(Job.Signed.Hash, Hospitals.Study);
    }

    /// <summary>Whether the job can begin now. Ends a job that can never begin.</summary>
    public bool IsDue(bool isHubFull)
    {
        if (Job.IsToEnd)
        {
            End(JobStage.Aborted, Job.Reason);
            return false;
        }
        if (Job.IsPaused)
        {
            AnswerSubmitter(notice: null);
            return false;
        }
        if (!EndUnlessFit())
            return false;
        var isAnswered = Hospitals.HaveAnswered();
        if (!isAnswered && Now - _askedAt < NoticeDue)
            return false;
        if (Hospitals.FindRefusal() is { } refusal)
        {
            Fail(refusal);
            return false;
        }
        var obstacle = Hospitals.FindObstacle();
        AnswerSubmitter(obstacle?.Reason ?? Hospitals.DescribeUnapproved());
        if (!isAnswered && Now - _askedAt < ConsentDue)
            return false;
        // An officer may take weeks. Only an absent hospital uses up the job's patience.
        if (obstacle is not null && Hospitals.Consent.Pending.IsEmpty)
            _blockedSince ??= Now;
        else
            _blockedSince = null;
        if (Job.AwaitsWeights)
            Wait("Its start weights have not arrived yet. If no upload is running, submit the job again.");
        else if (Loader.HasToChooseStart && scheduler.State.Find(Terms.EarlierJob!) is { Stage: JobStage.Waiting })
            Wait($"It starts from the model of job {Terms.EarlierJob}, which has not ended yet.");
        else if (obstacle is not null)
            WaitFor(obstacle);
        else if (isHubFull)
            Wait($"{SchedulerMachine.MostRunning} jobs are running. This job begins when one of them ends or pauses.");
        else
            return Now >= _restUntil;
        return false;
    }

    /// <summary>Before a job with noise, asks the hospitals for the heads of the ledgers.</summary>
    public void Begin()
    {
        _phase = Phase.Asking;
        Effects.Info("Job {Job} begins with {Attached} hospitals attached",
            name, Hospitals.ListAttached().Count());
        if (HasNoise)
        {
            scheduler.AskForLedgers();
            _awaited.UnionWith(Hospitals.ListAttached());
            Effects.StartTimer(new AnswersDue(name), LedgersDue);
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
            Effects.Send(Coordinator, new JobProtocol.AbortJob(name, reason));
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
        if (other.Stage == JobStage.Done || Job is not { Stage: JobStage.Waiting, Start: null })
            return;
        if (Terms.EarlierJob == other.Job)
            Fail(new Fault(JobFaults.NoModelToStartFrom, $"Job {other.Job} has ended before it was done.",
                "job.start-from", "Submit this job again, if it shall start from the last model of that job."));
    }

    public void OnLedgersRemembered(HospitalId hospital, ImmutableArray<SignedLedgerHead> news)
    {
        if (!IsActive || !HasNoise)
            return;
        if (_phase == Phase.Running && !news.IsEmpty)
            Effects.Send(Coordinator, new JobProtocol.LedgersSeen(news));
        else if (_awaited.Remove(hospital))
            ContinueIfAnswered();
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

    /// <summary>Takes an answer of the blob store. It may be meant for another job.</summary>
    public void OnBlob(object answer)
    {
        if (_phase == Phase.Loading)
            Loader.OnBlob(answer);
    }

    public void OnChildStopped(Peer child)
    {
        if (child == Loader.Reader && _phase == Phase.Loading)
            TryAgain($"The journal of job {Terms.EarlierJob} cannot be read.");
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
            case JobProtocol.JobRecords records when sender == Loader.Reader:
                Loader.Reader = null;
                if (_phase == Phase.Loading)
                    Loader.LoadEarlierModel(records.Committed);
                break;
            case JobProtocol.JobRecords records when sender == _coordinator:
                _progress ??= JobProgress.Replay(records.Committed, Now);
                break;
            case var _ when sender == _coordinator && _phase == Phase.Running:
                Effects.Send(scheduler.Follower, report);
                OnProgress(report);
                break;
        }
    }

    /// <summary>Hands the job and its loaded start weights to the coordinator.</summary>
    public void Start(GlobalModel initial)
    {
        var origin = new JobProtocol.JobOrigin(Hospitals.Study, Job.Signed);
        _phase = Phase.Running;
        Effects.Send(Coordinator, new JobProtocol.StartJob(Run, Hospitals.Members, initial, origin, Hospitals.Consent)
        {
            Ledgers = HasNoise ? scheduler.State.Witness.Of(Hospitals.Members) : [],
            SubmittedAt = Job.SubmittedAt,
        });
    }

    /// <summary>Begins the job again after a pause.</summary>
    public void TryAgain(string reason)
    {
        Effects.Warn("Job {Job} pauses for {Pause}: {Reason}", name, _pause, reason);
        Effects.Send(scheduler.Follower, new SchedulerProtocol.Stalled(name, reason));
        Rest();
        _delay = reason;
        _phase = Phase.Idle;
    }

    public void Fail(Fault fault) => End(JobStage.Failed, $"{fault}", fault);

    private void OnProgress(JobProtocol.IJobMessage report)
    {
        switch (report)
        {
            case JobProtocol.JobStarted started:
                scheduler.Witness(started.Ledgers);
                _progress = JobProgress.Replay(started.Committed, Now);
                _delay = null;
                Hospitals.Required = null;
                break;
            // A later job may start from this model, and an operator may export it before the job is done.
            case JobProtocol.ModelDecided decided when Job.Description.Length == 0:
                scheduler.Record(new SchedulerEvent.ModelDescribed(Now, name, decided.Description));
                break;
            case JobProtocol.RoundReported reported:
                scheduler.Witness(reported.Ledgers);
                OnCommitted(reported.Record);
                break;
            case JobProtocol.AttemptReported attempt:
                scheduler.Witness(attempt.Ledgers);
                OnAttemptFailed(attempt);
                break;
            case JobProtocol.JobWaits waits:
                Hospitals.Required = waits.Required;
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
                Finish(finished);
                break;
        }
    }

    private void OnCommitted(RoundRecord record)
    {
        _pause = scheduler.Hub.FirstPause;
        _progress = _progress?.After(record, Now);
        Effects.Add(new SchedulerMachine.CountAttempt(record));
        // The loss comes from patients, so only 'rounds list' shows it.
        Effects.Info("Round {Round} is committed with {Hospitals} hospitals, in job {Job}",
            record.Id.Round, record.Included.Length, name);
        if (record.Failed > 0)
            Effects.Warn("{Number}: training failed at a hospital in round {Round}. Run 'rounds explain {Again} --job "
                + "{Job}'", JobFaults.NotFinite.Code(), record.Id.Round, record.Id.Round, name);
    }

    private void OnAttemptFailed(JobProtocol.AttemptReported attempt)
    {
        Rest();
        // An operator who pauses or aborts a job must not cause an alert.
        if (attempt.Number != HubFaults.JobAborted)
            Effects.Add(new SchedulerMachine.CountAttempt(Committed: null));
        if (!attempt.EndsJob)
            Effects.Warn("{Number}: round {Round}, attempt {Attempt} ended without a sum, in job {Job}: {Reason}",
                attempt.Number.Code(), attempt.Id.Round, attempt.Id.Attempt, name, attempt.Reason);
    }

    // Only a failed database is tried again. Other failures were already retried as often as the job allows.
    private void OnFailed(Fault fault)
    {
        if (Job.IsToEnd)
            End(JobStage.Aborted, Job.Reason);
        else if (fault.Number == HubFaults.JobAborted)
            _phase = Phase.Idle;
        else if (fault.Number == FileFaults.JournalFailed)
            TryAgain($"{fault.Code}: {fault.What} The job continues automatically when the database accepts writes "
                + "again.");
        else
            Fail(fault);
    }

    private void Finish(JobProtocol.JobFinished finished)
    {
        // A warning can quote figures that come from patients. So the log gets only its number.
        foreach (var warning in finished.Result.Warnings)
            Effects.Warn("{Number}: the result of job {Job} has a warning. Run 'job show'", warning.Code, name);
        var reason = finished.Result.WeightsSha256 is { } model ? $"its model is {model}" : "its result is stored";
        if ((finished.Evidence?.FindDispute() ?? finished.Evidence?.FindLackOfSigners()) is { } doubt)
        {
            Effects.Error("The result of job {Job} cannot be verified: {Fault}", name, doubt);
            reason = $"{doubt}";
        }
        End(JobStage.Done, reason, finished: finished);
    }

    // Ends the job if it cannot be read any more, or if the remaining hospitals can never carry it out.
    private bool EndUnlessFit()
    {
        var members = Hospitals.Members;
        try
        {
            if (_fit is not null && _fit.Members.SequenceEqual(members) && ReferenceEquals(_fit.Run, Run))
                return true;
            if (Run.FindFaults(members, name) is [var fault, ..])
            {
                Fail(fault with
                {
                    Fix = $"{fault.Fix} A hospital of the study was revoked since the job was submitted. The "
                        + "committed rounds are kept. To continue from them, change the job file, give the job another "
                        + $"name, and add start-from = {Terms.Name}. An exact fit needs no start-from.",
                });
                return false;
            }
            _fit = new Fit(Run, members);
            return true;
        }
        catch (FaultException e)
        {
            Fail(e.Faults[0]);
            return false;
        }
    }

    private void WaitFor(Invitation.Blocked obstacle)
    {
        Wait(obstacle.Reason);
        if (Hospitals.IsExact && Now - _blockedSince > Terms.Cohort.Patience)
            Fail(new Fault(obstacle.Number, obstacle.Reason, "job.cohort.patience", JobEnd.Again));
    }

    // The log reports only the first reason. The list of jobs shows the current reason.
    private void Wait(string reason)
    {
        if (_delay is null)
            Effects.Info("Job {Job} waits: {Reason}", name, reason);
        _delay = reason;
        _phase = Phase.Idle;
    }

    // Each pause is longer than the one before, until a round is committed.
    private void Rest()
    {
        _restUntil = Now + _pause;
        _pause = _pause * 2 < LongestPause ? _pause * 2 : LongestPause;
    }

    private void ContinueIfAnswered()
    {
        if (_awaited.Count > 0)
            return;
        Effects.CancelTimer(new AnswersDue(name));
        if (_phase != Phase.Asking)
            return;
        if (Hospitals.FindObstacle() is { } obstacle)
            Wait(obstacle.Reason);
        else if (Run.Model is { NeedsNominalPatients: true } && Job.NominalPatients == 0)
            FixNominalPatients();
        else
            Load();
    }

    private void AnswerSubmitter(string? notice)
    {
        Effects.Send(_submitter, new SchedulerProtocol.Accepted(name, WasNew: true) { Notice = notice });
        _submitter = Peer.Nobody;
    }

    // With noise, no sum may count the patients. So the hub adds the public numbers of the hospitals' policies.
    private void FixNominalPatients()
    {
        var invited = Hospitals.ListWilling();
        var silent = invited.RemoveAll(scheduler.NominalPatients.ContainsKey);
        var names = string.Join(", ", silent);
        if (invited.Length - silent.Length < Terms.Cohort.Minimum)
        {
            TryAgain($"No answer from {names} about the public number of patients.");
            return;
        }
        // A dishonest hospital must not make the total overflow.
        var total = invited.Except(silent).Sum(one => Math.Clamp(scheduler.NominalPatients[one], 0, int.MaxValue));
        if (CheckNominalPatients(total) is { } fault)
        {
            Fail(fault);
            return;
        }

        if (!silent.IsEmpty)
            Effects.Warn("Job {Job}: the public number of patients leaves out {Names}, which did not answer",
                name, names);
        scheduler.Record(new SchedulerEvent.PatientsAdded(Now, name, total));

        // The next look begins the completed job.
        _phase = Phase.Idle;
    }

    private Fault? CheckNominalPatients(long total)
    {
        if (total == 0)
            return new Fault(JobFaults.JobNotForFederation,
                "The job has noise, but no hospital gives a public number of patients.", $"{name}: job.patients",
                "Each hospital needs a policy with nominal-patients. Then submit the job again.");
        try
        {
            var completed = scheduler.Jobs.Get(Job with { NominalPatients = total });
            return completed.FindFaults(Hospitals.Members, name).FirstOrDefault();
        }
        catch (FaultException e)
        {
            return e.Faults[0];
        }
    }

    private void Load()
    {
        _phase = Phase.Loading;
        Loader.Load();
    }

    private void End(JobStage stage, string reason, Fault? fault = null, JobProtocol.JobFinished? finished = null)
    {
        _phase = Phase.Idle;
        AnswerSubmitter(notice: null);
        DismissCoordinator();
        Effects.CancelTimer(new AnswersDue(name));
        scheduler.End(new SchedulerEvent.JobEnded(Now, name, stage, reason)
        {
            Fault = fault,
            Progress = _progress,
            Result = finished?.Stored,
            Model = finished?.Result.WeightsSha256 is null ? null : finished.Model,
        });
    }

    // The coordinator also tells the hospitals that they may free the job's memory.
    private void DismissCoordinator()
    {
        Effects.Send(_coordinator ?? Peer.Nobody, new JobProtocol.Dismiss());
        _coordinator = null;
    }

    /// <summary>These members can carry out this job.</summary>
    private sealed record Fit(AnalysisRun Run, ImmutableArray<HospitalId> Members);
}
