using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Studies;
using FedActors.Datasets;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Policy;
using FedActors.Hospital.Records;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Admin.Officer;

/// <summary>
/// What the data officer needs to decide about a study: its status, its jobs and the warnings. All of it derives from
/// the signed study and the hospital's local files. The hub's only unverified statement is which jobs have ended.
/// </summary>
public sealed record StudyReview(
    HospitalNode Node, StudyReader Reader, StudyLog StudyLog, StudyEntry Study, DateTimeOffset Now)
{
    private ImmutableArray<MemberKey>? _newKeys;

    /// <summary>The snapshot that an approval would take, or has just taken; otherwise null.</summary>
    public SnapshotCandidate? Candidate { get; init; }

    /// <summary>Those of the candidate, or else of the approved snapshot.</summary>
    internal long? Patients => Candidate?.Snapshot.Patients ?? Study.Approval?.Patients;

    /// <summary>Why the dataset gives no snapshot for this study.</summary>
    public ImmutableArray<Fault> Obstacles { get; init; } = [];

    /// <summary>Null if the members file cannot be read.</summary>
    public Roster? Roster { get; init; }

    /// <summary>The hospital's policy. Null if it has none, or if the file has a fault, which the warnings name.
    /// </summary>
    internal HospitalPolicy? Policy { get; init; }

    /// <summary>The limits of the policy, or else of the node file. Null if the policy file has a fault.</summary>
    public UpdateLimits? Limits { get; init; }

    /// <inheritdoc cref="DataOfficer.IsInBrowser"/>
    public bool IsInBrowser { get; init; }

    /// <summary>The jobs that the hub calls ended, as in <see cref="EndedJobsFile"/>.</summary>
    internal ImmutableHashSet<string> EndedJobs { get; init; } = [];

    public StudyPlan Plan => Study.Plan;

    internal StudyWarnings Warnings => new(this);

    /// <summary>The version of an approved study that waits for the officer; null if none does.</summary>
    public SignedStudy? Amendment => HasApproval ? Study.Amendment : null;

    /// <summary>The version that an approval would approve.</summary>
    public SignedStudy RequestedVersion => Amendment ?? Study.Signed;

    /// <summary>Whether the study or an amendment lacks a decision. The policy may forbid an approval.</summary>
    public bool IsUndecided => Verdict == Verdict.Pending || Amendment is not null || NeedsCount;

    /// <summary>Whether the study or an amendment waits for the officer.</summary>
    public bool NeedsDecision => IsUndecided && AccessFault is null;

    /// <summary>The access level of the version that an approval would approve.</summary>
    public AccessLevel Level => Study.DeriveAccess(RequestedVersion, Reader, MinimumCount).Level;

    /// <summary>The policy's lowest count. A policy with an error allows no approval, and raises no level.</summary>
    internal long MinimumCount => Limits?.MinimumCount ?? StudyAccess.LowestMinCount;

    /// <summary>Why the policy forbids the version that an approval would approve; null if it does not.</summary>
    public Fault? AccessFault => Verdict == Verdict.Ended ? null : CheckAccess(RequestedVersion);

    /// <summary>Whether the node has no Python environment, without which it cannot run a network.</summary>
    public bool LacksEnvironment => Node.Settings.Environments.IsEmpty;

    /// <summary>Whether the policy stops a study that would otherwise run, or wait for the officer.</summary>
    public bool IsAbovePolicy =>
        Verdict is Verdict.Approved or Verdict.Pending && CheckAccess(Study.Signed) is not null;

    /// <summary>Whether the jobs with differential privacy wait for an approval, because the policy declares fewer
    /// patients now.</summary>
    public bool NeedsCount =>
        HasApproval && Study.NeedsPatientRecount(Policy?.NominalPatients ?? HospitalFacts.NoPolicy);

    /// <inheritdoc cref="OptOutList.FindChange"/>
    public Fault? OptOutFault => HasApproval ? OptOutList.FindChange(Node, Study) : null;

    /// <summary>Whether an approval would take a snapshot: the first one, or one with an amendment's new columns.
    /// </summary>
    internal bool NeedsSnapshot => !HasApproval || !RequestedVersion.Plan.Columns.All(Plan.Covers);

    /// <summary>The incidents that this study's jobs have caused, oldest first.</summary>
    public IEnumerable<Incident> Incidents => StudyLog.Incidents.All.Where(incident => incident.Study == Plan.Name);

    /// <summary>Whether an approval would change something.</summary>
    public bool MayApprove => Verdict != Verdict.Ended && AccessFault is null
        && (Verdict != Verdict.Approved || NeedsDecision || HasStoppedExploring);

    public bool HasStoppedExploring => HasApproval && Study.Approval!.StopsExploring && Plan.Explore.Jobs > 0;

    /// <summary>Whether the policy forbids the study, or the amendment that waits.</summary>
    public bool ExceedsPolicy => IsAbovePolicy || (IsUndecided && AccessFault is not null);

    /// <summary>Whether an approval would change something, and nothing that this review knows of prevents it.
    /// </summary>
    public bool IsApprovable => MayApprove && Limits is not null && Obstacles.IsEmpty
        && ReadSources().FindObstacle() is null && !UnderstatesPatients;

    public Standing State => Standing.Find(this);

    /// <summary>The stamp for a refusal or a withdrawal, which no warning prevents.</summary>
    public string HistoryStamp => Invariant($"{Study.History.Count}");

    private bool UnderstatesPatients => RequestedVersion.Plan.Budget is not null && Patients is { } patients
        && Policy?.Understates(patients) is not null;

    /// <summary>The keys that the members have now, and that the officer has not accepted for this study.</summary>
    public ImmutableArray<MemberKey> NewKeys => _newKeys ??= Roster is null ? [] : Study.ListNewKeys(Roster);

    /// <summary>Names the <see cref="NewKeys"/>. An officer repeats it to accept exactly these keys.</summary>
    public string NewKeysCode => $"{Digest.Of([.. NewKeys.SelectMany(key => key.Key.ToBytes())])}"[..16];

    /// <summary>Whether the study has an approval and its snapshot. It may still wait because of a new key.</summary>
    public bool HasApproval => Study.FindVerdict(Now) == Verdict.Approved;

    public Verdict Verdict => HasApproval && !NewKeys.IsEmpty ? Verdict.Pending : Study.FindVerdict(Now);

    /// <summary>Whether the study is approved, but the file of its snapshot is gone.</summary>
    public bool LacksSnapshot => HasApproval && !HoldsSnapshot;

    /// <summary>Whether the study has ended by this machine's clock, but its snapshot is still here.</summary>
    public bool KeepsSnapshot => Verdict == Verdict.Ended && HoldsSnapshot;

    /// <summary>Whether the officer's word on the date would delete the snapshot.</summary>
    public bool MayClose => KeepsSnapshot && Plan.IsPastLastDay(Now) && !ClockMonitor.Read(Node.Data).IsWrong;

    /// <summary>What a list of studies says about the snapshot.</summary>
    public string SnapshotState => (LacksSnapshot, HoldsSnapshot) switch
    {
        (true, _) => "MISSING",
        (_, true) => "kept",
        _ => "none",
    };

    /// <summary>The planned jobs that this node knows.</summary>
    public ImmutableArray<StudyJob> Planned => Reader.ReadPlanned(RequestedVersion).Known;

    /// <summary>The planned jobs with an analysis or a setting that this node does not know.</summary>
    public ImmutableArray<UnknownJob> Unknown => Reader.ReadPlanned(RequestedVersion).Unknown;

    /// <summary>The jobs whose result waits for the officer.</summary>
    public IEnumerable<JobEntry> HeldJobs =>
        Study.Jobs.Where(job => HasApproval && job.AwaitsReview && !Study.IsOutdated(job) && !HasEnded(job));

    /// <summary>The jobs that wait for the officer.</summary>
    public IEnumerable<JobEntry> WaitingJobs => field ??= Study.Jobs.FindAll(IsWaiting);

    // The jobs that wait until the officer has seen another job, by that job's name.
    private ILookup<string?, JobEntry> WarmStartsFromUnseen => field ??= Study.Jobs
        .Where(job => job.Signed.Terms.StartFrom is not null && job.Decision is not { IsApproved: false })
        .ToLookup(job => new JobApprovalStatus(Reader, Study, job, Roster).FindUnreviewedSource());

    private bool HoldsSnapshot => Study.Approval is { } approval
        && new SnapshotStore(HospitalPatients.GetSnapshotFolder(Node)).Contains(approval.Snapshot);

    /// <summary>What the checks have found in the approved snapshot, once for each column.</summary>
    public ImmutableArray<StoredFinding> ListFindings() => Study.Approval is { } approval
        ? new FindingStore(HospitalPatients.GetSnapshotFolder(Node)).ListForOfficer(approval.Snapshot)
        : [];

    /// <summary>Why an ended study still has its snapshot; null if it has none, or has not ended.</summary>
    public string? ExplainKeptSnapshot()
    {
        if (!KeepsSnapshot)
            return null;
        if (Study.Newest.Plan.IsRetracted || Study.IsLeftOut)
            return $"{Study.DescribeEnd()} The running node will delete its snapshot.";
        var ended = $"By this machine's clock, study {Plan.Name} has ended, so nothing will be released for it.";
        if (ClockMonitor.Read(Node.Data).IsWrong)
            return $"{ended} But this clock differs from the hub's. The snapshot stays until both agree.";
        return $"{ended} Its snapshot stays until the hub confirms the date, or for {ClockRecord.ProbationPeriod.Days} "
            + $"days of running time. You can confirm the date in the console, or with 'study close {Plan.Name}'.";
    }

    /// <summary>The person's name and institution, as the federation's office has recorded them.</summary>
    public string FormatPerson(string name) => Roster?.FindPerson(name) switch
    {
        { FullName: not "", Institution: not "" } person => $"{person.FullName}, {person.Institution} ({name})",
        { FullName: not "" } person => $"{person.FullName} ({name})",
        { Institution: not "" } person => $"{name}, {person.Institution}",
        _ => name,
    };

    /// <summary>The version with which the officer should compare <see cref="RequestedVersion"/>; null if there is
    /// none.</summary>
    public SignedStudy? FindBaselineVersion()
    {
        if (Amendment is not null)
            return Study.Signed;
        var earlier = Study.Versions.FindLast(version => version.Study.Plan.Version < Plan.Version);
        var refusal = Study.Decisions.FindLast(decision => decision is StudyEvent.StudyRefused);
        if (Verdict == Verdict.Pending && refusal is not null)
            earlier = Study.Versions.FindLast(version => version.At <= refusal.At);
        return Verdict == Verdict.Ended || earlier?.Study == Study.Signed ? null : earlier?.Study;
    }

    /// <summary>Why a job waits for the officer, in sentences; null if it does not.</summary>
    public string? ExplainWait(JobEntry job)
    {
        try
        {
            return FindWaitReason(job);
        }
        // One job whose analysis this program lacks must not hide the hospital's other studies.
        catch (FaultException e) when (IsAnalysisMissing(e))
        {
            return null;
        }
    }

    /// <summary>Why this program cannot derive the study's access level and its waiting jobs; null if it can.</summary>
    public Fault? FindMissingAnalysis()
    {
        try
        {
            Reader.ReadPlanned(RequestedVersion);
            Study.Jobs.ForEach(job => Read(job));
            return null;
        }
        catch (FaultException e)
        {
            return IsAnalysisMissing(e) ? e.Faults[0] with { Where = $"study {Plan.Name}" } : null;
        }
    }

    private static bool IsAnalysisMissing(FaultException e) =>
        e.Faults[0].Number.IsAnyOf(JobFaults.UnknownAnalysis, StudyFaults.OnlyNodeCanRead);

    private string? FindWaitReason(JobEntry job)
    {
        if (Verdict != Verdict.Approved || job.IsInBackup || Study.IsOutdated(job))
            return null;
        // An ended job still needs a decision while another job waits for its model.
        if (HasEnded(job) && WarmStartsFromUnseen[job.Signed.Terms.Name].All(HasEnded))
            return null;
        var status = new JobApprovalStatus(Reader, Study, job, Roster);
        if (status.FindExcess() is not null || status.AwaitsAmendment || CheckAccess(Read(job)) is not null)
            return null;
        if (Study.NeedsNewApproval(job))
            return $"The node {StudyLog.Restore!.Describe()}.";
        if (status.ExplainRequiredDecision() is not { } refusal)
            return ExplainWarmStart(job);
        // No approval lets a job exceed the budget.
        return status.FitsBudget() ? refusal : null;
    }

    /// <summary>What the policy's level does to the study, in sentences; null if it allows the study.</summary>
    public string? ExplainAccess()
    {
        if (HasApproval && CheckAccess(Study.Signed) is { } accessFault)
            return $"{accessFault.Code}: Your policy blocks this approved study. {accessFault.What} The study will "
                + "resume if you raise the policy's limit. To end it and delete its snapshot, withdraw.";
        return AccessFault is { } accessProblem
            ? $"{accessProblem.Code}: Version {RequestedVersion.Plan.Version} cannot be approved. {accessProblem.What} "
                + "The researchers will see this reason."
            : null;
    }

    /// <summary>Why the policy forbids the study with this job; null if it does not.</summary>
    public Fault? CheckAccess(StudyJob job) => Limits?.CheckAccess(Study, Study.Signed, Reader, job);

    public bool IsWaiting(JobEntry job) => ExplainWait(job) is not null;

    /// <summary>Whether the hub says that the job is done, has failed or was aborted.</summary>
    public bool HasEnded(JobEntry job) => EndedJobs.Contains(job.Name);

    /// <summary>Whether an approval of this waiting job would succeed.</summary>
    public bool MayApproveJob(JobEntry job) =>
        IsWaiting(job) && Limits is not null && ReadSources(job.Signed.Compiled).FindObstacle() is null;

    /// <summary>Whether the job's result awaits review, and the hospital's copy is the held one.</summary>
    public bool MayRelease(JobEntry job) =>
        HeldJobs.Contains(job) && new ResultStore(Node.Data).ComputeHash(job.Name) == job.Held!.Result;

    /// <summary>Whether a refusal could still keep anything of this job from leaving.</summary>
    public bool MayRefuse(JobEntry job)
    {
        // A job with differential privacy can continue after it has released a model.
        var isOver = HasEnded(job) || !job.Signed.Outline.HasNoise || job.Accepted is not null;
        var hasLeft = isOver && !job.AwaitsReview && new ResultStore(Node.Data).ComputeHash(job.Name) is not null;
        return HasApproval && job.Decision is not { IsApproved: false } && !hasLeft;
    }

    /// <summary>Names what the officer has seen before an approval: the study's history and its warnings.</summary>
    /// <param name="job">The job to decide about; null for the study.</param>
    public string ComputeStamp(JobEntry? job = null) => $"{HistoryStamp}-{HashWarnings(job)}";

    internal string HashWarnings(JobEntry? job)
    {
        var missingSource = job is null ? null : ReadSources(job.Signed.Compiled).FindMissing();
        var seen = $"{Candidate?.IsRenewal == true} {missingSource} {string.Join('\n', ListWarnings(job))}";
        return $"{Digest.Of(Encoding.UTF8.GetBytes(seen))}";
    }

    public StudyJob Read(JobEntry job) => Study.Read(job, Reader);

    /// <inheritdoc cref="FindJob"/>
    public StudyJob Read(string job) => StudyLog.FindJob($"{Plan.Name}.{job}") is { } arrived
        ? Read(arrived)
        : Reader.ReadJob(FindVersion(job), FindJob(job), job);

    /// <summary>The planned jobs in force, the jobs that have arrived, and those that only a waiting amendment plans.
    /// </summary>
    public IEnumerable<StudyJob> ListJobs() => Study.Jobs.Select(Read).Concat(Reader.ReadPlanned(Study.Signed).Known)
        .Concat(Planned).DistinctBy(job => job.ShortName);

    /// <param name="job">Without the study's name.</param>
    public Standing FindState(string job)
    {
        var entry = StudyLog.FindJob($"{Plan.Name}.{job}");
        var version = FindVersion(job).Plan.Version;
        return entry is null && version > Plan.Version
            ? new Standing("not approved", $"It is planned only in version {version}, which you have not approved.")
            : Standing.Find(this, entry);
    }

    /// <summary>The version in force, unless only a waiting amendment plans this job.</summary>
    internal SignedStudy FindVersion(string job)
    {
        var isKnown = Plan.Jobs.Any(planned => planned.Terms.Name == job)
            || StudyLog.FindJob($"{Plan.Name}.{job}") is not null;
        return isKnown ? Study.Signed : RequestedVersion;
    }

    /// <summary>A job as it is signed. A job that has arrived wins over a planned job of the same name, and the version
    /// in force wins over an amendment.</summary>
    /// <exception cref="FaultException">FA-7093: the study has no such job.</exception>
    public CompiledJob FindJob(string job) => StudyLog.FindJob($"{Plan.Name}.{job}")?.Signed.Compiled
        ?? FindVersion(job).Plan.Jobs.FirstOrDefault(planned => planned.Terms.Name == job)
        ?? throw new FaultException(new Fault(
            JobFaults.UnknownJob, $"The study has no job '{job}'.", Plan.Name, "'study show' lists its jobs."));

    /// <summary>All terms and settings of a job, as indented JSON.</summary>
    /// <inheritdoc cref="FindJob" path="/exception"/>
    public string GetJobJson(string job)
    {
        var signed = FindJob(job);
        var parts = new Dictionary<string, object>
        {
            ["terms"] = signed.Terms,
            ["settings"] = JsonElement.Parse(signed.Settings),
        };
        return JsonSerializer.Serialize(parts, StudyJson.Options);
    }

    /// <summary>The lifetime budget; null if there is no policy or no readable ledger.</summary>
    public PrivacyAccount? OpenAccount() => Policy is null ? null : ReadLedger()?.OpenAccount(Policy.Lifetime);

    /// <summary>That budget after the planned jobs of <see cref="RequestedVersion"/> that have not begun.</summary>
    public BudgetForecast Forecast(PrivacyAccount account) =>
        BudgetForecast.Compute(account, $"{Study.Hospital}", Planned.Where(job => !Study.HasBegun(job)));

    /// <summary>What the officer should know before deciding, in whole sentences.</summary>
    /// <param name="job">The job to decide about; null for the study.</param>
    public IEnumerable<string> ListWarnings(JobEntry? job = null) => Warnings.List(job);

    /// <summary>The scripts of the version that an approval would approve. Those of an amendment are compared with the
    /// approved ones.</summary>
    internal ScriptSources ReadSources()
    {
        var approved = Amendment is null ? [] : Plan.Jobs.ExceptBy(Study.Approval!.UnknownJobs, job => job.Terms.Name);
        return new ScriptSources(new FileStore(Node.Data), Plan.Name, RequestedVersion.Plan.Jobs, [.. approved]);
    }

    /// <summary>The whole script of one job.</summary>
    internal ScriptSources ReadSources(CompiledJob job) => new(new FileStore(Node.Data), Plan.Name, [job], []);

    internal PrivacyLedger? ReadLedger() =>
        Node.Settings.Privacy is { } files ? LedgerContents.Of(files.Ledger).Ledger : null;

    private Fault? CheckAccess(SignedStudy version) => Limits?.CheckAccess(Study, version, Reader);

    private string? ExplainWarmStart(JobEntry job) =>
        job.Decision is null && WarmStartsFromUnseen[job.Signed.Terms.Name].FirstOrDefault() is { } warmStart
            ? $"Job {warmStart.Signed.Terms.Name} has no noise, and would use the model of this job."
            : null;
}
