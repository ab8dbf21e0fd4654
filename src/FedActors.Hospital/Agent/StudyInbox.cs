using System.Collections.Immutable;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Site;
using FedActors.Infrastructure.Logs;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using static FedActors.Protocol.Messages.StudyProtocol;

namespace FedActors.Hospital.Agent;

/// <summary>
/// The hospital's side of the <see cref="StudyProtocol"/>, which stores a study or job only if a researcher has signed
/// it. It writes to disk, so its host gives it a dedicated thread and one request at a time.
/// </summary>
/// <param name="log">Writes a line to the hospital's own log.</param>
internal sealed class StudyInbox(HospitalSite site, Action<Effect.Log> log)
{
    /// <summary>The most characters that one person can store in studies that were never approved, with their jobs. A
    /// stolen key must not fill the disk.</summary>
    public const int MaxUnapprovedCharacters = 16 << 20;

    // Each request counts as at least this many characters, because it takes a file.
    private const int MinSize = 16 << 10;

    // A hub that invents requests must not fill the memory or the log.
    private const int MaxLogged = 1000;

    private readonly HospitalStudies _studies = site.Studies!;
    private readonly RequestThrottle _throttle = new(site.Studies!);
    private readonly BudgetKeeper _budget = new(site, log);
    private readonly HashSet<(Digest Request, FaultNumber? Number)> _logged = [];

    /// <summary>The reply to a question; null if it needs none.</summary>
    public IWireMessage? Receive(StudyProtocol.IStudyQuestion question) => question switch
    {
        AnswersRequested request =>
            new Answered(site.Hospital, request.Number, [.. EvaluateRequests(request.Requests)]),
        StudyRelayed { Study: var study } =>
            Sign(StoreRequest(
                study.Hash, $"study {study.Plan.Name} by {study.Author}", studyLog => AdmitStudy(studyLog, study))),
        JobRelayed { Job: var job } =>
            StoreRequest(job.Hash, $"{job.Compiled} by {job.Author}", log => AdmitJob(log, job)),
        DatasetsRequested => new DatasetsListed(
            site.Hospital, [.. _studies.ListDatasets().Select(dataset => dataset.SignedBy(site.Security.Key))])
        {
            Budget = _budget.Describe()?.SignedBy(site.Security.Key),
        },
        _ => null,
    };

    // Judges the requests in order, against a projected log in which each earlier approved job has begun. Two jobs can
    // each fit the remaining budget or allowance, so all hospitals reserve it for the earlier job. Otherwise each job
    // could win at some hospitals, and neither would run.
    private IEnumerable<RequestVerdict> EvaluateRequests(ImmutableArray<Digest> requests)
    {
        _throttle.BeginTurn();
        _studies.OnAsked(requests);
        var facts = site.GatherFacts();
        var studyLog = _studies.StudyLog.Read();
        _budget.ReturnRemainders(studyLog, requests);
        var authorizer = new JobAuthorizer(_studies.Reader, studyLog, facts);
        var projectedLog = studyLog;
        var queue = _budget.OpenQueue(studyLog, requests);
        foreach (var request in requests.Distinct())
        {
            var answer = authorizer.Evaluate(request);
            if (answer.Verdict == Verdict.Approved && studyLog.FindJob(request) is { Begun: null } job)
            {
                if (new JobAuthorizer(_studies.Reader, projectedLog, facts).HasRoomFor(job))
                    projectedLog = projectedLog.Apply(authorizer.CreateBegunEvent(job, plan: default));
                else
                    answer = new RequestVerdict(request, Verdict.Pending,
                        "The rest of the study's budget or allowance is reserved for an earlier job.",
                        JobFaults.ApprovalPending);
            }
            answer = WithBudgetWait(answer, studyLog, queue);
            if (studyLog.FindStudy(request) is { } study && study.Newest.Hash == request && studyLog.Damage is null)
                answer = WithApprovalObstacle(answer, study) with
                {
                    Use = study.WasApproved ? DescribeUse(study, facts.Now) : null,
                    IsUnused = !study.WasApproved,
                    Budget = _budget.Describe(study),
                };
            LogPendingRequest(studyLog, answer);
            if (answer.Verdict is Verdict.Approved or Verdict.Pending)
                answer = WithRevision(WithDeclinedJob(WithFileObstacle(answer, studyLog), studyLog), studyLog);
            yield return studyLog.FindStudy(request) is null ? answer : answer.SignedBy(site.Security.Key);
        }
    }

    private Answered? Sign(Answered? answered) => answered is null
        ? null
        : answered with { Answers = [.. answered.Answers.Select(answer => answer.SignedBy(site.Security.Key))] };

    private RequestVerdict WithBudgetWait(RequestVerdict answer, StudyLog studyLog, BudgetQueue? queue)
    {
        if (queue is null || answer.Verdict != Verdict.Approved || studyLog.FindJob(answer.Request) is not { } entry)
            return answer;
        var job = studyLog.GetStudy(entry).Read(entry, _studies.Reader);
        if (!job.Charges($"{site.Hospital}") || !queue.Add(job) || entry.Begun is not null)
            return answer;
        return new RequestVerdict(answer.Request, Verdict.Pending,
            "The job waits until earlier jobs have ended and returned their unused privacy budget.",
            JobFaults.ApprovalPending);
    }

    // The researchers should not wait for an officer who cannot approve.
    private RequestVerdict WithApprovalObstacle(RequestVerdict answer, StudyEntry study)
    {
        if (answer.Verdict != Verdict.Pending || study.Approval is not null && study.Amendment is null)
            return answer;
        if (_throttle.FindObstacle(study.Newest) is not { } fault)
            return answer;
        var obstacle = $"{fault.Code}: {fault.What} {fault.Fix}";
        return answer with { Reason = $"The data officer cannot approve this yet. {obstacle}" };
    }

    // A study stays approved if the node cannot run one of its jobs.
    private RequestVerdict WithFileObstacle(RequestVerdict answer, StudyLog studyLog)
    {
        if (studyLog.FindJob(answer.Request) is { } entry
            && _studies.FindObstacle(entry.Signed.Compiled) is { } obstacle)
        {
            var verdict = obstacle.ExitCode == ExitCode.NotReady ? Verdict.Pending : Verdict.Refused;
            if (verdict != answer.Verdict)
                return new RequestVerdict(entry.Hash, verdict, $"{obstacle.What} {obstacle.Fix}", obstacle.Number);
            return answer with { Reason = $"{answer.Reason} {obstacle.What}" };
        }
        if (studyLog.FindStudy(answer.Request)?.Newest is not { } study || study.Hash != answer.Request)
            return answer;
        foreach (var job in study.Plan.Jobs)
        {
            if (_studies.FindObstacle(job) is { } fault)
                return answer with { Reason = $"{answer.Reason} Job {job.Terms.Name}: {fault}".TrimStart() };
        }
        return answer;
    }

    // The researchers should learn before they submit a planned job that this node lacks its analysis or revision.
    private RequestVerdict WithDeclinedJob(RequestVerdict answer, StudyLog studyLog)
    {
        if (studyLog.FindStudy(answer.Request) is not { } study || study.Newest.Hash != answer.Request)
            return answer;
        if (study.FindDeclinedJob(_studies.Reader) is not { } declined)
            return answer;
        var fault = declined.Why;
        var note = $"This hospital cannot run job {declined.Name}. {fault.Code}: {fault.What} {fault.Fix}";
        return answer with { Reason = $"{answer.Reason} {note}".TrimStart() };
    }

    // The hub holds a job back until all its hospitals have the same revision.
    private RequestVerdict WithRevision(RequestVerdict answer, StudyLog studyLog)
    {
        if (answer.Verdict != Verdict.Approved || studyLog.FindJob(answer.Request) is not { } job)
            return answer;
        var revision = studyLog.GetStudy(job).Read(job, _studies.Reader).NewerRevision;
        if (revision is null)
            return answer;
        var hasSpentBudget = job.Signed.Outline.HasNoise && WasInterrupted(job, revision);
        return answer with { Revision = revision, Number = hasSpentBudget ? StudyFaults.JobInterrupted : null };
    }

    private bool WasInterrupted(JobEntry job, int? revision)
    {
        try
        {
            return site.ReleaseRecord?.FindLast(job.Name).IsBefore(revision) == true;
        }
        // Nothing leaves without the release record, and the job's next round reports its fault.
        catch (FaultException)
        {
            return false;
        }
    }

    private StudyUse DescribeUse(StudyEntry study, DateTimeOffset now)
    {
        var snapshot = new SignedSnapshot(site.Hospital, study.Snapshot).SignedBy(site.Security.Key, study.Newest);
        var policy = (site.ReadPrivacy?.Invoke() ?? site.Privacy)?.Policy;
        return new StudyUse(snapshot, study.CountJobsLeft(), policy?.ReviewsResults == true,
            [.. study.Jobs.Where(study.IsOutdated).Select(job => job.Name)],
            [.. study.Jobs.Where(job => job.AwaitsReview).Select(job => job.Name)],
            [.. study.Jobs.Where(job => job.Begun is not null).Select(job => job.Name)],
            DateOnly.FromDateTime(now.UtcDateTime));
    }

    private void LogPendingRequest(StudyLog studyLog, RequestVerdict answer)
    {
        if (answer.Verdict == Verdict.Pending && studyLog.FindStudy(answer.Request) is { WasApproved: true } waiting
            && TryMarkLogged(answer))
            log(new Effect.Log(
                Severity.Warning, LogEvents.Approval + " Study {Study} waits: {Reason}", [waiting.Plan.Name, answer]));
        if (answer.Verdict != Verdict.Pending || studyLog.FindJob(answer.Request) is not { } job
            || !TryMarkLogged(answer))
            return;
        var study = studyLog.GetStudy(job).Plan.Name;
        log(new Effect.Log(Severity.Warning, "Job {Job}, submitted by {Person}, is waiting: {Reason} "
            + "Run 'fedactors study show {Study} --config NODE.conf'", [job.Name, job.Signed.Author, answer, study]));
    }

    private bool TryMarkLogged(RequestVerdict answer) =>
        _logged.Count < MaxLogged && _logged.Add((answer.Request, answer.Number));

    private Answered? StoreRequest(Digest request, string subject, Func<StudyLog, StudyEvent?> admit)
    {
        try
        {
            // Validate once before taking the log's write lock, because parsing is slow and must not delay a
            // withdrawal. The reader caches its result, so the second validation is fast.
            if (admit(_studies.StudyLog.Read()) is null)
                return null;
            StudyEvent? written = null;
            _studies.StudyLog.Write(studyLog => written = admit(studyLog));
            if (written is StudyEvent.StudyReceived received)
                LogReceivedStudy(received);
            return null;
        }
        catch (FaultException e)
        {
            var answer = CreateVerdict(request, e.Faults[0]);
            if (TryMarkLogged(answer))
                log(new Effect.Log(Severity.Warning, "Discarded a request from the hub ({Request}): {Fault}",
                    [UntrustedText.Sanitize(subject), UntrustedText.Sanitize($"{e.Faults[0]}")]));
            return new Answered(site.Hospital, Number: 0, [answer]);
        }
    }

    private void LogReceivedStudy(StudyEvent.StudyReceived received)
    {
        var (at, signed, _) = received;
        var name = signed.Plan.Name;
        var study = _studies.StudyLog.Read().FindStudy(name)!;
        var limits = site.GatherFacts().Limits;
        if (!signed.Plan.IsRetracted && limits?.CheckAccess(study, signed, _studies.Reader) is { } accessFault)
            log(new Effect.Log(Severity.Warning, "Version {Version} of study {Study} cannot be approved: {Fault}",
                [signed.Plan.Version, name, accessFault.What]));
        else if (study.FindVerdict(at) == Verdict.Pending || study.Amendment is not null)
            log(new Effect.Log(Severity.Warning,
                LogEvents.Approval + " Study '{Study}', proposed by {Person}, is waiting for the data officer. "
                    + "Run 'fedactors study show {Again} --config NODE.conf'", [name, signed.Author, name]));
        else
            log(new Effect.Log(
                Severity.Info, "Version {Version} of study {Study} needs no decision", [signed.Plan.Version, name]));
        if (study.FindVerdict(at) == Verdict.Ended)
            _studies.OnEnded();
    }

    private static RequestVerdict CreateVerdict(Digest request, Fault fault)
    {
        // The fault itself names a path at the hospital.
        if (fault.Number == HospitalFaults.StudyLogUnusable)
            return new RequestVerdict(
                request, Verdict.Pending, "This hospital cannot write its study log.", fault.Number);

        // A new members file may be on its way.
        if (fault.Number.IsAnyOf(JobFaults.SignerUnknown, JobFaults.ApprovalPending))
            return new RequestVerdict(request, Verdict.Pending, fault.What, fault.Number);
        return new RequestVerdict(request, Verdict.Refused, $"{fault.What} {fault.Fix}", fault.Number);
    }

    private StudyEvent.StudyReceived? AdmitStudy(StudyLog studyLog, SignedStudy study)
    {
        var facts = site.GatherFacts();
        if (studyLog.FindStudy(study.Hash) is not null)
            return null;
        if (!study.HasValidSignature(facts.Roster))
            throw CreateSignatureException();
        if (StudyRules.CheckCase(
            study.Plan.Name, studyLog.Studies.Select(entry => entry.Plan.Name), "study.name") is { } caseConflict)
            throw new FaultException(caseConflict);
        var existing = studyLog.FindStudy(study.Plan.Name);
        if (existing is null && !study.Plan.Hospitals.Contains(site.Hospital))
            throw CreateException(
                JobFaults.NotInStudy, "The study does not list this hospital.", "Tell the hub's operator.");
        if (existing is not null
            && StudyVersions.Check(
                [.. existing.Versions.Select(received => received.Study)], study, facts.Now) is { } mismatch)
            throw new FaultException(mismatch);
        if (existing is null || !study.Plan.IsRetracted)
            RequireCapacity(studyLog, study.Author);
        // Reading costs the most, so it comes last.
        var cost = _throttle.Admit(studyLog, study);
        _studies.Reader.CheckPlanned(study);
        _studies.OnAdmitted(study.Plan.Jobs);
        var keys = MemberKey.List(study.Plan, facts.Roster);
        return new StudyEvent.StudyReceived(facts.Now, study, site.Hospital) { Keys = keys, Cost = cost };
    }

    private StudyEvent.JobReceived? AdmitJob(StudyLog studyLog, SignedJob job)
    {
        var facts = site.GatherFacts();
        var existing = studyLog.FindJob(job.Hash);
        // The answer about the study tells the hub enough.
        if (studyLog.FindStudy(job.Study) is not { } study || existing?.Signed.HasValidSignature(facts.Roster) == true)
            return null;
        if (!job.HasValidSignature(facts.Roster))
            throw CreateSignatureException();
        var version = study.FindVersion(job.Study)!;
        if (!version.Plan.People.Contains(job.Author) || !study.Newest.Plan.People.Contains(job.Author))
            throw CreateException(
                JobFaults.NotInStudy, $"The study does not list {job.Author}.", "Ask one of the study's researchers.");
        if (job.Snapshots.Length > version.Plan.Hospitals.Length)
            throw CreateSignatureException();
        var cost = _throttle.Admit(studyLog, version, job);
        var name = _studies.Reader.ReadJob(version, job.Compiled, "job").Context.Name;
        // A job must not take a reserved name by naming an older version.
        if (existing is null && study.Newest.Plan.CheckName(job.Compiled) is { } reserved)
            throw new FaultException(reserved);
        if (existing is null && studyLog.FindJob(name) is not null)
            throw CreateException(StudyFaults.JobRunsOnce, "This hospital already has a different job with this name.",
                "Give the job another name.");
        if (StudyRules.CheckCase(name, study.Jobs.Select(entry => entry.Name), "job.name") is { } caseConflict)
            throw new FaultException(caseConflict);
        if (!study.WasApproved)
            RequireCapacity(studyLog, study.Signed.Author);
        if (existing is null && study.Jobs.Count >= StudyRules.MaxJobs)
            throw CreateException(
                JobFaults.JobBeyondStudy, $"The study already has {StudyRules.MaxJobs} jobs.", "Propose a new study.");
        _studies.OnAdmitted([job.Compiled]);
        return new StudyEvent.JobReceived(facts.Now, name, job) { Cost = cost };
    }

    private static void RequireCapacity(StudyLog studyLog, string author)
    {
        var unapproved = studyLog.Studies.Where(study => !study.WasApproved);
        var versions = unapproved.SelectMany(study => study.Versions)
            .Where(received => received.Study.Author == author);
        var jobs = unapproved.Where(study => study.Signed.Author == author).SelectMany(study => study.Jobs);
        var texts = versions.Select(received => received.Study.Plan.Length)
            .Concat(jobs.Select(job => job.Signed.Compiled.Length));
        if (texts.Sum(length => (long)Math.Max(length, MinSize)) >= MaxUnapprovedCharacters)
            throw CreateException(
                JobFaults.ApprovalPending, "Too many requests from this person have never been approved.", "");
    }

    private static FaultException CreateSignatureException() => CreateException(JobFaults.SignerUnknown,
        "No researcher in this hospital's members file has signed the request.",
        "If this persists, the hub may have altered it. Tell the federation's office.");

    private static FaultException CreateException(FaultNumber number, string what, string fix) =>
        new(new Fault(number, what, "", fix));
}
