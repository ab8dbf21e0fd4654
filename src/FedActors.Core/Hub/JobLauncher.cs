using System.Collections.Immutable;
using System.Runtime.InteropServices;
using FedActors.Core.Aggregation;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Machines;
using FedActors.Core.Privacy;
using FedActors.Core.Rounds;
using FedActors.Core.Studies;

namespace FedActors.Core.Hub;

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

    private static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(15);

    private readonly HashSet<HospitalId> _awaited = [];
    private DateTimeOffset _askedAt;
    private Phase _phase;
    private Peer? _coordinator;
    private Peer? _reader;                                                      // reads the job to start from
    private Digest? _start;                                                     // the weights that are being loaded
    private Peer _submitter = Peer.Nobody;                                      // waits for its acknowledgement
    private Fit? _fit;
    private bool? _isExact;
    private ImmutableArray<HospitalId>? _required = isNew ? [] : null;          // null: only the coordinator knows
    private string? _delay;                                                     // why the job waits
    private DateTimeOffset? _blockedSince;                                      // for lack of hospitals
    private DateTimeOffset _restUntil;
    private TimeSpan _pause = FirstPause;
    private JobProgress? _progress;

    public string Name => name;

    /// <summary>Whether the job runs or is about to.</summary>
    public bool IsActive => _phase != Phase.Idle;

    /// <summary>The job's coordinator. It is started when it is first needed.</summary>
    public Peer Coordinator => _coordinator ??= scheduler.StartCoordinatorFor(this);

    public ScheduledJob Job => scheduler.State.Find(name)!;

    private JobPlan Plan => scheduler.Plans.Get(Job);

    private IHospitalView Hospitals => scheduler.Hub.Hospitals;

    private ReactionBuilder Effects => scheduler.Effects;

    private DateTimeOffset Now => scheduler.Now;

    private bool IsExact => _isExact ??= scheduler.Hub.Analyses(Plan).Limits.IsExact;

    private bool HasNoise => Plan.Privacy.Mode != PrivacyMode.Off;

    private bool HasToChooseStart => Plan.StartFrom is not null && Job.Start is null;

    private Consent Consent => scheduler.Relay.GetConsent(Job);

    private SignedStudy Study => scheduler.State.FindStudy(Job.Signed.Study)!;

    // The study's hospitals that are still members.
    private ImmutableArray<HospitalId> Members =>
        Study.Plan.Hospitals.RemoveAll(one => !Hospitals.Members.Contains(one));

    /// <summary>Adds what only the memory knows.</summary>
    public Scheduling.JobView Complete(Scheduling.JobView view)
    {
        var job = view.Job;
        if (job.Reason.Length == 0)
            job = job with { Reason = IsActive ? "" : _delay ?? "" };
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
        scheduler.Relay.AskAnew(Job.Signed.Hash, Study);
    }

    /// <summary>The job's plan if the job can begin now; else null. Ends a job that can never begin.</summary>
    public JobPlan? FindDuePlan(bool isHubFull)
    {
        if (Job.IsToEnd)
        {
            End(JobStage.Aborted, Job.Reason);
            return null;
        }
        if (Job.IsPaused)
            AnswerSubmitter(notice: null);
        if (Job.IsPaused || !EndUnlessFit())
            return null;
        var isAnswered = ListAttached().All(Consent.Answers.ContainsKey);
        if (!isAnswered && Now - _askedAt < NoticeDue)
            return null;
        if (FindRefusal() is { } refusal)
        {
            Fail(refusal);
            return null;
        }
        var obstacle = Invite(ExplainAbsence) as Invitation.Blocked;
        AnswerSubmitter(obstacle?.Reason ?? DescribeUnapproved());
        if (!isAnswered && Now - _askedAt < ConsentDue)
            return null;
        // An officer may take weeks. Only an absent hospital uses up the job's patience.
        _blockedSince = obstacle is null || !Consent.Pending.IsEmpty ? null : _blockedSince ?? Now;
        if (HasToChooseStart && scheduler.State.Find(Plan.StartFrom!) is { Stage: JobStage.Waiting })
            Wait($"It starts from the model of job {Plan.StartFrom}, which has not ended yet.");
        else if (obstacle is not null)
            WaitFor(obstacle);
        else if (isHubFull)
            Wait($"{SchedulerMachine.MostRunning} jobs are running. This job begins when one of them ends or pauses.");
        else if (Now >= _restUntil)
            return Plan;
        return null;
    }

    /// <summary>Before a job with noise, asks the hospitals for the heads of the ledgers.</summary>
    public void Begin(JobPlan plan)
    {
        _phase = Phase.Asking;
        Effects.Info("Job {Job} begins with {Attached} hospitals attached", plan.Name, ListAttached().Count());
        if (HasNoise)
        {
            scheduler.AskForLedgers();
            _awaited.UnionWith(ListAttached());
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

    /// <summary>A job that waits for a final model must not start from an unfinished one unasked.</summary>
    public void OnOtherEnded(SchedulerEvent.JobEnded other)
    {
        if (other.Stage == JobStage.Done || Job is not { Stage: JobStage.Waiting, Start: null })
            return;
        if (scheduler.Plans.Find(Job)?.StartFrom == other.Job)
            Fail(new Fault(FaultNumber.NoModelToStartFrom, $"Job {other.Job} has ended before it was done.",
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
        if (_phase != Phase.Loading)
            return;
        switch (answer)
        {
            case BlobProtocol.Found found when found.Name == _start:
                var weights = GlobalModel.Unread(ImmutableCollectionsMarshal.AsArray(found.Bytes)!, found.Name);
                StartOrKeep(weights.As(Plan.Model.Layout).WithoutState());
                break;
            case BlobProtocol.Stored stored when stored.Name == _start && HasToChooseStart:
                scheduler.Record(new SchedulerEvent.StartChosen(Now, name, stored.Name));
                Load();
                break;
            case BlobProtocol.Missing missing when missing.Name == _start:
                Fail(FaultNumber.BlobDamaged, "the model to start from is missing or damaged.");
                break;
            case BlobProtocol.Failed failed when failed.Name == _start:
                TryAgain($"The model to start from could not be read or kept: {failed.Reason}");
                break;
        }
    }

    public void OnChildStopped(Peer child)
    {
        if (child == _reader && _phase == Phase.Loading)
            TryAgain($"The journal of job {Plan.StartFrom} cannot be read.");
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
            case JobProtocol.JobRecords records when sender == _reader:
                LoadEarlierModel(records.Committed);
                break;
            case JobProtocol.JobRecords records when sender == _coordinator:
                _progress ??= JobProgress.Replay(records.Committed, Now);
                break;
            case var _ when sender == _coordinator && _phase == Phase.Running:
                OnProgress(report);
                break;
        }
    }

    private void OnProgress(JobProtocol.IJobMessage report)
    {
        switch (report)
        {
            case JobProtocol.JobStarted started:
                scheduler.Witness(started.Ledgers);
                _progress = JobProgress.Replay(started.Committed, Now);
                _delay = null;
                _required = null;
                break;
            // A later job may start from this model, and an operator may export it before the job is done.
            case JobProtocol.ModelDecided decided when Job.Prepared is null && Plan.StartFrom is null:
                RecordPrepared(decided.Plan);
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
                _required = waits.Required;
                AskHospitals();
                Wait(waits.Reason);
                break;
            case JobProtocol.JobRefused refused:
                End(JobStage.Failed, refused.Reason);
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
        _pause = FirstPause;
        _progress = _progress?.After(record, Now);
        Effects.Add(new SchedulerMachine.CountAttempt(record));
        // The loss comes from patients, so only 'rounds list' shows it.
        Effects.Info("Round {Round} is committed with {Hospitals} hospitals, in job {Job}",
            record.Id.Round, record.Included.Length, name);
        if (record.Failed > 0)
            Effects.Warn("{Number}: training failed at a hospital in round {Round}. Run 'rounds explain {Again} --job "
                + "{Job}'", FaultNumber.NotFinite.Code(), record.Id.Round, record.Id.Round, name);
    }

    private void OnAttemptFailed(JobProtocol.AttemptReported attempt)
    {
        Rest();
        // An operator who pauses or aborts a job must not cause an alert.
        if (attempt.Number != FaultNumber.JobAborted)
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
        else if (fault.Number == FaultNumber.JobAborted)
            _phase = Phase.Idle;
        else if (fault.Number == FaultNumber.JournalFailed)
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
        var reason = finished.Result.ModelSha256 is { } model ? $"its model is {model}" : "its result is stored";
        if ((finished.Evidence?.FindDispute() ?? finished.Evidence?.FindLackOfSigners()) is { } doubt)
        {
            Effects.Error("The result of job {Job} cannot be verified: {Fault}", name, doubt);
            reason = $"{doubt}";
        }
        End(JobStage.Done, reason, result: finished.Stored);
    }

    // Ends the job if its text cannot be read any more, or if the remaining hospitals can never carry it out.
    private bool EndUnlessFit()
    {
        var members = Members;
        try
        {
            if (_fit is not null && _fit.Members.SequenceEqual(members) && ReferenceEquals(_fit.Plan, Plan))
                return true;
            if (PlanCheck.FindFaults(Plan, members, name).FirstOrDefault() is { } fault)
            {
                Fail(fault with
                {
                    Fix = $"{fault.Fix} A hospital of the study was revoked since the job was submitted. The "
                        + "committed rounds are kept. To continue from them, change the job file, give the job another "
                        + $"name, and add start-from = {Plan.ShortName}. An exact fit needs no start-from.",
                });
                return false;
            }
            _fit = new Fit(Plan, members);
            return true;
        }
        catch (FaultException e)
        {
            Fail(e.Faults[0]);
            return false;
        }
    }

    private string? ExplainAbsence(HospitalId hospital) =>
        Hospitals.AbsenceOf(hospital) ?? Consent.ExplainAbsence(hospital);

    private Invitation Invite(Func<HospitalId, string?> absence)
    {
        // Only the coordinator knows the hospitals of an exact job that has begun. It names them when it has to wait.
        if (IsExact && _required is null && !Consent.NeedsAll)
            return new Invitation.Ready([], NeedsAll: true);
        var candidates = new Candidates(Members, Consent, Hospitals.Suspended, absence);
        return IsExact ? candidates.InviteAll(Plan, _required ?? []) : candidates.Invite(Plan, round: 1);
    }

    // Why the job could not begin even if all other hospitals were there and approved it; null if it could.
    private Fault? FindRefusal()
    {
        var consent = Consent;
        if (scheduler.Hub.Identity!.Roster.FindPerson(Job.Signed.Author) is null)
            return new Fault(FaultNumber.SignerUnknown, $"{Job.Signed.Author} is no longer a member.", "",
                "Another person of the study can submit the job under another name.");
        var lost = consent.Refusing.Union(consent.Hospitals.Except(Members)).ToHashSet();
        if (lost.Count == 0 || Invite(hospital => lost.Contains(hospital) ? "" : null) is Invitation.Ready)
            return null;
        var reasons = lost.Order()
            .Select(one => $"{one}: {consent.Answers.GetValueOrDefault(one)?.Reason ?? "It is revoked."}");
        var rule = consent.NeedsAll
            ? "Every sum without noise must hold all hospitals of the study."
            : "The job needs them.";
        var number = consent.Refusing.Select(one => consent.Answers[one].Number)
            .FirstOrDefault(one => one?.IsRefusal() == true);
        return new Fault(number ?? FaultNumber.ApprovalRefused,
            $"Hospitals do not take part. {string.Join(' ', reasons)} {rule}", "", Consent.WithoutThem);
    }

    private string? DescribeUnapproved()
    {
        var consent = Consent;
        var others = consent.Refusing.Union(consent.Pending).Order()
            .Select(one => $"{one} ({consent.ExplainAbsence(one)})");
        return others.Any() ? $"It begins without {string.Join(", ", others)}." : null;
    }

    private void WaitFor(Invitation.Blocked obstacle)
    {
        Wait(obstacle.Reason);
        if (IsExact && Now - _blockedSince > Plan.Cohort.Patience)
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

    private void TryAgain(string reason)
    {
        Effects.Warn("Job {Job} pauses for {Pause}: {Reason}", name, _pause, reason);
        Rest();
        _delay = reason;
        _phase = Phase.Idle;
    }

    // Each pause is longer than the one before, until a round is committed.
    private void Rest()
    {
        _restUntil = Now + _pause;
        _pause = _pause * 2 < LongestPause ? _pause * 2 : LongestPause;
    }

    private IEnumerable<HospitalId> ListAttached() =>
        Members.Where(hospital => Hospitals.AbsenceOf(hospital) is null);

    private void ContinueIfAnswered()
    {
        if (_awaited.Count > 0)
            return;
        Effects.CancelTimer(new AnswersDue(name));
        if (_phase != Phase.Asking)
            return;
        if (Invite(ExplainAbsence) is Invitation.Blocked obstacle)
            Wait(obstacle.Reason);
        else if (PatientTotal.NeedsNominal(Plan))
            FixNominalPatients();
        else
            Load();
    }

    private void AnswerSubmitter(string? notice)
    {
        Effects.Send(_submitter, new Scheduling.Accepted(name, WasNew: true) { Notice = notice });
        _submitter = Peer.Nobody;
    }

    // The journal keeps the total, so that a restart or a changed policy does not change the plan.
    private void FixNominalPatients()
    {
        var invited = Members.RemoveAll(Hospitals.Suspended.Contains).RemoveRange(Consent.Refusing);
        var silent = invited.RemoveAll(scheduler.NominalPatients.ContainsKey);
        var names = string.Join(", ", silent);
        if (invited.Length - silent.Length < Plan.Cohort.Minimum)
        {
            TryAgain($"No answer from {names} about the public number of patients.");
            return;
        }
        try
        {
            var counts = invited.Except(silent).Select(hospital => scheduler.NominalPatients[hospital]);
            var plan = PatientTotal.AddNominal(Plan, counts);
            if (PlanCheck.FindFaults(plan, Members, name).FirstOrDefault() is { } fault)
                throw new FaultException(fault);
            if (!silent.IsEmpty)
                Effects.Warn("Job {Job}: the public number of patients leaves out {Names}, which did not answer",
                    name, names);
            RecordPrepared(plan);
            // The next look begins the job with the completed plan.
            _phase = Phase.Idle;
        }
        catch (FaultException e)
        {
            Fail(e.Faults[0]);
        }
    }

    private void RecordPrepared(JobPlan plan)
    {
        var meaning = string.Join('\n', plan.Model.Meaning);
        scheduler.Record(new SchedulerEvent.JobPrepared(Now, name, meaning, plan.Patients, plan.DistinctPatients));
    }

    private void Load()
    {
        _phase = Phase.Loading;
        _start = null;
        if (HasToChooseStart)
            _reader = scheduler.ReadRoundsFor(this, Plan.StartFrom!);
        else if ((Job.Start ?? Plan.Start) is { } start)
            LoadWeights(start);
        else
            Start(GlobalModel.None);
    }

    private void LoadEarlierModel(ImmutableArray<RoundRecord> rounds)
    {
        _reader = null;
        if (_phase != Phase.Loading)
            return;
        if (rounds.Any(record => record.Iteration > 0))
            LoadWeights(rounds[^1].Model);
        else
            Fail(FaultNumber.NoModelToStartFrom, $"job {Plan.StartFrom} has no model yet.");
    }

    private void LoadWeights(Digest weights)
    {
        _start = weights;
        Effects.Send(Peer.Blobs, new BlobProtocol.Get(weights));
    }

    // The earlier job can be submitted again, and then replaces its model. So this job keeps its own copy.
    private void StartOrKeep(GlobalModel weights)
    {
        if (!HasToChooseStart)
        {
            Start(weights);
            return;
        }
        _start = weights.Hash;
        scheduler.KeepStart(new Scheduling.KeepStart(weights.Hash, weights.ToBytes()), Peer.Self);
    }

    private void Start(GlobalModel initial)
    {
        var plan = Plan with { Start = Job.Start ?? Plan.Start };
        _phase = Phase.Running;
        Effects.Send(Coordinator, new JobProtocol.StartJob(plan, PlanHash.Of(plan), Members, initial)
        {
            Ledgers = HasNoise ? scheduler.State.Witness.Of(Members) : [],
            SubmittedAt = Job.SubmittedAt,
            Consent = Consent,
            Origin = new JobProtocol.JobOrigin(Study, Job.Signed),
            AsksFirst = true,
        });
    }

    private void Fail(Fault fault) => End(JobStage.Failed, $"{fault}", fault.Number);

    private void Fail(FaultNumber number, string what) => End(JobStage.Failed, $"{number.Code()}: {what}", number);

    private void End(JobStage stage, string reason, FaultNumber? number = null, Digest? result = null)
    {
        _phase = Phase.Idle;
        AnswerSubmitter(notice: null);
        DismissCoordinator();
        Effects.CancelTimer(new AnswersDue(name));
        scheduler.End(new SchedulerEvent.JobEnded(Now, name, stage, reason)
        {
            Number = number,
            Progress = _progress,
            Result = result,
        });
    }

    // The coordinator also tells the hospitals that they may free the job's memory.
    private void DismissCoordinator()
    {
        Effects.Send(_coordinator ?? Peer.Nobody, new JobProtocol.Dismiss());
        _coordinator = null;
    }

    /// <summary>These members can carry out this plan.</summary>
    private sealed record Fit(JobPlan Plan, ImmutableArray<HospitalId> Members);
}
