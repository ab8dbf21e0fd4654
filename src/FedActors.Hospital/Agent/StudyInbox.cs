using System.Collections.Immutable;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Sessions;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;
using FedActors.Runtime.Logs;
using static FedActors.Protocol.Messages.StudyProtocol;

namespace FedActors.Hospital.Agent;

/// <summary>
/// Answers the <see cref="StudyProtocol"/> at a hospital. It keeps a study or a job only if a researcher has signed it.
/// It writes to the disk, so its host gives it a thread of its own, and one question at a time.
/// </summary>
/// <param name="log">Writes a line to the hospital's own log.</param>
public sealed class StudyInbox(HospitalSite site, Action<Effect.Log> log)
{
    /// <summary>The most characters that one person can store in studies that were never approved, with their jobs. A
    /// stolen key must not fill the disk.</summary>
    public const int MostUnapproved = 16 << 20;

    // Each request counts as at least this many characters, because it takes a file.
    private const int LeastSize = 16 << 10;

    // A hub that invents requests must not fill the memory or the log.
    private const int MostLogged = 1000;

    private readonly SiteStudies _studies = site.Studies!;
    private readonly ReadingGate _gate = new(site.Studies!);
    private readonly HashSet<(Digest Request, FaultNumber? Number)> _logged = [];

    /// <summary>The reply to a question; null if it needs none.</summary>
    public IWireMessage? Receive(StudyProtocol.IStudyQuestion question) => question switch
    {
        AnswersWanted wanted => new Answered(site.Hospital, wanted.Number, [.. Judge(wanted.Requests)]),
        StudyRelayed { Study: var study } =>
            Sign(Keep(study.Hash, $"study {study.Plan.Name} by {study.Author}", book => AdmitStudy(book, study))),
        JobRelayed { Job: var job } => Keep(job.Hash, $"{job.Job} by {job.Author}", book => AdmitJob(book, job)),
        DatasetsWanted => new DatasetsListed(
            site.Hospital, [.. _studies.ListDatasets().Select(dataset => dataset.SignedBy(site.Security.Key))]),
        _ => null,
    };

    // Two jobs can each fit the rest of a budget or an allowance. All hospitals keep it for the earlier one. Otherwise
    // each job could get it at some hospitals, and neither would run.
    private IEnumerable<RequestVerdict> Judge(ImmutableArray<Digest> requests)
    {
        _gate.BeginTurn();
        _studies.OnAsked(requests);
        var facts = site.GatherFacts();
        var book = _studies.Book.Read();
        var judge = new StudyJudge(_studies.Reader, book, facts);
        var ifAllBegin = book;
        foreach (var request in requests.Distinct())
        {
            var answer = judge.Judge(request);
            if (answer.Verdict == Verdict.Approved && book.FindJob(request) is { Begun: null } job)
            {
                if (new StudyJudge(_studies.Reader, ifAllBegin, facts).Judge(request).Verdict == Verdict.Approved)
                    ifAllBegin = ifAllBegin.Apply(judge.Begin(job, plan: default));
                else
                    answer = new RequestVerdict(request, Verdict.Pending,
                        "The rest of the study's budget or allowance is kept for an earlier job.",
                        JobFaults.ApprovalPending);
            }
            if (book.FindStudy(request) is { } study && study.Newest.Hash == request && book.Damage is null)
                answer = AddObstacle(answer, study) with
                {
                    Use = study.WasApproved ? DescribeUse(study, facts.Now) : null,
                    IsUnused = !study.WasApproved,
                };
            TellOfficer(book, answer);
            if (answer.Verdict is Verdict.Approved or Verdict.Pending)
                answer = AddFiles(answer, book);
            yield return book.FindStudy(request) is null ? answer : answer.SignedBy(site.Security.Key);
        }
    }

    private Answered? Sign(Answered? answered) => answered is null
        ? null
        : answered with { Answers = [.. answered.Answers.Select(answer => answer.SignedBy(site.Security.Key))] };

    // The researchers should not wait for an officer who cannot approve.
    private RequestVerdict AddObstacle(RequestVerdict answer, StudyEntry study)
    {
        if (answer.Verdict != Verdict.Pending || study.Approval is not null && study.Amendment is null)
            return answer;
        if (_gate.FindObstacle(study.Newest) is not { } fault)
            return answer;
        var obstacle = $"{fault.Code}: {fault.What} {fault.Fix}";
        return answer with { Reason = $"The data officer cannot approve this yet. {obstacle}" };
    }

    // A study stays approved if the node cannot run one of its jobs.
    private RequestVerdict AddFiles(RequestVerdict answer, StudyBook book)
    {
        if (book.FindJob(answer.Request) is { } entry && _studies.FindObstacle(entry.Signed.Job) is { } obstacle)
        {
            var verdict = obstacle.ExitCode == ExitCode.NotReady ? Verdict.Pending : Verdict.Refused;
            if (verdict != answer.Verdict)
                return new RequestVerdict(entry.Hash, verdict, $"{obstacle.What} {obstacle.Fix}", obstacle.Number);
            return answer with { Reason = $"{answer.Reason} {obstacle.What}" };
        }
        if (book.FindStudy(answer.Request)?.Newest is not { } study || study.Hash != answer.Request)
            return answer;
        foreach (var job in study.Plan.Jobs)
        {
            if (_studies.FindObstacle(job) is { } fault)
                return answer with { Reason = $"{answer.Reason} Job {job.Terms.Name}: {fault}".TrimStart() };
        }
        return answer;
    }

    private StudyUse DescribeUse(StudyEntry study, DateTimeOffset now)
    {
        var snapshot = new SignedSnapshot(site.Hospital, study.Snapshot).SignedBy(site.Security.Key, study.Newest);
        var policy = (site.ReadPrivacy?.Invoke() ?? site.Privacy)?.Policy;
        return new StudyUse(snapshot, study.CountJobsLeft(), policy?.ReviewsResults == true,
            [.. study.Jobs.Where(study.IsOutdated).Select(job => job.Name)],
            [.. study.Jobs.Where(job => job.AwaitsReview).Select(job => job.Name)],
            study.WriteDiary(now));
    }

    private void TellOfficer(StudyBook book, RequestVerdict answer)
    {
        if (answer.Verdict == Verdict.Pending && book.FindStudy(answer.Request) is { WasApproved: true } waiting
            && IsNews(answer))
            log(new Effect.Log(
                Severity.Warning, LogEvents.Approval + " Study {Study} waits: {Reason}", [waiting.Plan.Name, answer]));
        if (answer.Verdict != Verdict.Pending || book.FindJob(answer.Request) is not { } job || !IsNews(answer))
            return;
        var study = book.GetStudy(job).Plan.Name;
        log(new Effect.Log(Severity.Warning, "Job {Job} of {Person} waits: {Reason} Run 'fedactors study show {Study} "
            + "--config NODE.conf'", [job.Name, job.Signed.Author, answer, study]));
    }

    private bool IsNews(RequestVerdict answer) =>
        _logged.Count < MostLogged && _logged.Add((answer.Request, answer.Number));

    private Answered? Keep(Digest request, string subject, Func<StudyBook, StudyEvent?> admit)
    {
        try
        {
            // Reading a long text is slow, and a withdrawal must not wait for it.
            // The reader remembers what it has read.
            if (admit(_studies.Book.Read()) is null)
                return null;
            StudyEvent? written = null;
            _studies.Book.Write(book => written = admit(book));
            if (written is StudyEvent.StudyReceived received)
                Announce(received);
            return null;
        }
        catch (FaultException e)
        {
            var answer = Explain(request, e.Faults[0]);
            if (IsNews(answer))
                log(new Effect.Log(Severity.Warning, "A request from the hub ({Request}) is not kept: {Fault}",
                    [PeerText.Safe(subject), PeerText.Safe($"{e.Faults[0]}")]));
            return new Answered(site.Hospital, Number: 0, [answer]);
        }
    }

    private void Announce(StudyEvent.StudyReceived received)
    {
        var (at, signed, _) = received;
        var name = signed.Plan.Name;
        var study = _studies.Book.Read().FindStudy(name)!;
        var limits = site.GatherFacts().Limits;
        if (!signed.Plan.IsRetracted
            && limits?.CheckAccess(signed.Plan, study.ListCounted(signed, _studies.Reader)) is { } beyond)
            log(new Effect.Log(Severity.Warning, "Version {Version} of study {Study} cannot be approved: {Fault}",
                [signed.Plan.Version, name, beyond.What]));
        else if (study.FindVerdict(at) == Verdict.Pending || study.Amendment is not null)
            log(new Effect.Log(Severity.Warning,
                LogEvents.Approval + " Study {Study} of {Person} waits for the data officer. Run "
                + "'fedactors study show {Again} --config NODE.conf'", [name, signed.Author, name]));
        else
            log(new Effect.Log(
                Severity.Info, "Version {Version} of study {Study} needs no decision", [signed.Plan.Version, name]));
        if (study.FindVerdict(at) == Verdict.Ended)
            _studies.OnEnded();
    }

    private static RequestVerdict Explain(Digest request, Fault fault)
    {
        // The fault itself names a path at the hospital.
        if (fault.Number == HospitalFaults.StudyBookUnusable)
            return new RequestVerdict(
                request, Verdict.Pending, "This hospital cannot write its book of studies.", fault.Number);

        // A new members file may be on its way.
        if (fault.Number.IsAnyOf(JobFaults.SignerUnknown, JobFaults.ApprovalPending))
            return new RequestVerdict(request, Verdict.Pending, fault.What, fault.Number);
        return new RequestVerdict(request, Verdict.Refused, $"{fault.What} {fault.Fix}", fault.Number);
    }

    private StudyEvent.StudyReceived? AdmitStudy(StudyBook book, SignedStudy study)
    {
        var facts = site.GatherFacts();
        if (book.FindStudy(study.Hash) is not null)
            return null;
        if (!study.IsGenuine(facts.Roster))
            throw DoubtSignature();
        if (StudyRules.CheckCase(study.Plan.Name, book.Studies.Select(one => one.Plan.Name), "study.name") is { } twin)
            throw new FaultException(twin);
        var known = book.FindStudy(study.Plan.Name);
        if (known is null && !study.Plan.Hospitals.Contains(site.Hospital))
            throw Refuse(JobFaults.NotInStudy, "The study does not name this hospital.", "Tell the hub's operator.");
        if (known is not null
            && StudyVersions.Check([.. known.Versions.Select(one => one.Study)], study, facts.Now) is { } misfit)
            throw new FaultException(misfit);
        if (known is null || !study.Plan.IsRetracted)
            RequireRoom(book, study.Author);
        // Reading costs the most, so it comes last.
        var cost = _gate.Admit(book, study);
        _studies.Reader.ReadPlanned(study);
        var keys = MemberKey.List(study.Plan, facts.Roster);
        return new StudyEvent.StudyReceived(facts.Now, study, site.Hospital) { Keys = keys, Cost = cost };
    }

    private StudyEvent.JobReceived? AdmitJob(StudyBook book, SignedJob job)
    {
        var facts = site.GatherFacts();
        var known = book.FindJob(job.Hash);
        // The answer about the study tells the hub enough.
        if (book.FindStudy(job.Study) is not { } study || known?.Signed.IsGenuine(facts.Roster) == true)
            return null;
        if (!job.IsGenuine(facts.Roster))
            throw DoubtSignature();
        var version = study.FindVersion(job.Study)!;
        if (!version.Plan.People.Contains(job.Author) || !study.Newest.Plan.People.Contains(job.Author))
            throw Refuse(JobFaults.NotInStudy, $"The study does not name {job.Author}.", "Ask one of its people.");
        if (job.Snapshots.Length > version.Plan.Hospitals.Length)
            throw DoubtSignature();
        var cost = _gate.Admit(book, version, job);
        var name = _studies.Reader.ReadJob(version, job.Job, "job").Job.Name;
        // A job must not take a reserved name by naming an older version.
        if (known is null && study.Newest.Plan.CheckName(job.Job) is { } reserved)
            throw new FaultException(reserved);
        if (known is null && book.FindJob(name) is not null)
            throw Refuse(StudyFaults.JobRunsOnce, "This hospital knows another job with this name.",
                "Give the job another name.");
        if (StudyRules.CheckCase(name, study.Jobs.Select(one => one.Name), "job.name") is { } twin)
            throw new FaultException(twin);
        if (!study.WasApproved)
            RequireRoom(book, study.Signed.Author);
        if (known is null && study.Jobs.Count >= StudyRules.MostJobs)
            throw Refuse(
                JobFaults.JobBeyondStudy, $"The study has {StudyRules.MostJobs} jobs already.", "Propose a new study.");
        return new StudyEvent.JobReceived(facts.Now, name, job) { Cost = cost };
    }

    private static void RequireRoom(StudyBook book, string author)
    {
        var unapproved = book.Studies.Where(study => !study.WasApproved);
        var versions = unapproved.SelectMany(study => study.Versions).Where(one => one.Study.Author == author);
        var jobs = unapproved.Where(study => study.Signed.Author == author).SelectMany(study => study.Jobs);
        var texts = versions.Select(one => one.Study.Plan.Length).Concat(jobs.Select(job => job.Signed.Job.Length));
        if (texts.Sum(length => (long)Math.Max(length, LeastSize)) >= MostUnapproved)
            throw Refuse(JobFaults.ApprovalPending, "Too many requests of this person have never been approved.", "");
    }

    private static FaultException DoubtSignature() => Refuse(JobFaults.SignerUnknown,
        "No researcher in this hospital's members file has signed the request.",
        "If this goes on, the hub may have altered it. Tell the federation's office.");

    private static FaultException Refuse(FaultNumber number, string what, string fix) =>
        new(new Fault(number, what, "", fix));
}
