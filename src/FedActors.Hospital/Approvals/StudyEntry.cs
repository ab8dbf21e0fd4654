using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Core.Studies;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Approvals;

/// <summary>One hospital's view of a study.</summary>
/// <param name="Signed">The version in force: the approved one, or a narrower one that has followed it. Without an
/// approval, the newest one.</param>
/// <param name="ReceivedAt">When the first version arrived.</param>
/// <param name="Hospital">This hospital.</param>
public sealed record StudyEntry(SignedStudy Signed, DateTimeOffset ReceivedAt, HospitalId Hospital)
{
    // An entry never changes, and each message about one of its jobs needs its access level.
    private static readonly ConditionalWeakTable<StudyEntry, ConcurrentDictionary<AccessQuestion, StudyAccess>>
        Accesses = [];

    public StudyPlan Plan => Signed.Plan;

    /// <summary>The arrival of each version, oldest first.</summary>
    public ImmutableList<StudyEvent.StudyReceived> Versions { get; private init; } = [];

    public SignedStudy Newest => Versions[^1].Study;

    /// <summary>The newest version of an approved study, while it waits for the officer; otherwise null.</summary>
    public SignedStudy? Amendment => Newest == Signed || RefusedAmendment is not null ? null : Newest;

    /// <summary>Null unless the officer has refused the newest version, and an earlier one stays in force.</summary>
    public StudyEvent.AmendmentRefused? RefusedAmendment =>
        Newest == Signed ? null : RefusedAmendments.Find(refusal => refusal.Version == Newest.Plan.Version);

    public ImmutableList<StudyEvent.AmendmentRefused> RefusedAmendments { get; init; } = [];

    /// <summary>The officer's decisions about the whole study, oldest first. The last one counts. A restore, and a
    /// version that voids the last decision, are among them.</summary>
    public ImmutableList<StudyEvent> Decisions { get; init; } = [];

    /// <summary>Every version, decision and held result of the study and its jobs, and each restore that has voided an
    /// approval, oldest first. It only grows, so its length names what an officer has seen.</summary>
    public ImmutableList<StudyEvent> History { get; init; } = [];

    /// <summary>In the order of their arrival.</summary>
    public ImmutableList<JobEntry> Jobs { get; init; } = [];

    /// <summary>The snapshots that are not deleted yet. Jobs use only that of <see cref="Approval"/>.</summary>
    public ImmutableHashSet<Digest> Snapshots { get; init; } = [];

    /// <summary>
    /// Whether the study was restored from a backup. The hospital then cannot know which jobs have run since the
    /// backup.
    /// </summary>
    public bool IsRestored { get; private init; }

    /// <summary>The last change of the opt-outs that concerned nobody in the study; null if there was none.</summary>
    public StudyEvent.OptOutsChecked? OptOutCheck { get; init; }

    /// <summary>Whether a job may have sent something that it computed from the study's patients.</summary>
    public bool MayHaveReleased => IsRestored || Jobs.Exists(job => job.Begun is not null);

    /// <summary>Null unless the last decision is an approval.</summary>
    public StudyEvent.StudyApproved? Approval => Decisions.LastOrDefault() as StudyEvent.StudyApproved;

    /// <summary>Oldest first.</summary>
    public IEnumerable<StudyEvent.StudyApproved> Approvals => Decisions.OfType<StudyEvent.StudyApproved>();

    public bool WasApproved => Approvals.Any();

    /// <summary>The data of the last approval.</summary>
    public SnapshotName Snapshot
    {
        get
        {
            if (Approvals.LastOrDefault() is not { } last)
                return SnapshotName.None;
            var number = last.Number;
            var first = Approvals.First(approval => approval.Number == number);
            return new SnapshotName(number, ToDay(first.At));
        }
    }

    /// <summary>The keys of the last approval. A member that no approval has named has the key of its arrival.
    /// </summary>
    public ImmutableArray<MemberKey> Keys { get; private init; } = [];

    /// <summary>The people who may read results: those of both the version in force and the newest one.</summary>
    public ImmutableArray<string> Readers => [.. Plan.People.Intersect(Newest.Plan.People)];

    /// <summary>Whether the newest version has removed this hospital.</summary>
    public bool IsLeftOut => !Newest.Plan.Hospitals.Contains(Hospital);

    public SignedStudy? FindVersion(Digest hash) => Versions.Find(version => version.Study.Hash == hash)?.Study;

    /// <summary>The keys of the study's people and hospitals that the officer has not accepted yet. An approved study
    /// waits while there is such a key, but it keeps its snapshot.</summary>
    public ImmutableArray<MemberKey> ListNewKeys(Roster roster) => [.. MemberKey.List(Plan, roster).Except(Keys)];

    /// <summary>
    /// The verdict that follows from the decisions and the end date alone. It ignores <see cref="ListNewKeys"/> and
    /// <see cref="Amendment"/>.
    /// </summary>
    public Verdict FindVerdict(DateTimeOffset now)
    {
        if (Newest.Plan.IsRetracted || IsLeftOut)
            return Verdict.Ended;
        if (Decisions.LastOrDefault() is StudyEvent.StudyRefused)
            return WasApproved ? Verdict.Withdrawn : Verdict.Refused;
        if (Plan.HasEnded(now) || Newest.Plan.HasEnded(now))
            return Verdict.Ended;
        return Approval is null ? Verdict.Pending : Verdict.Approved;
    }

    /// <summary>Why the verdict is <see cref="Verdict.Ended"/>, in a sentence.</summary>
    public string DescribeEnd()
    {
        if (IsLeftOut)
            return $"Version {Newest.Plan.Version} of the study does not list this hospital.";
        return (Newest.Plan.IsRetracted || Newest.Plan.Ends < Plan.Ends ? Newest.Plan : Plan).DescribeEnd();
    }

    /// <summary>Reads a job within the version that it names.</summary>
    /// <inheritdoc cref="StudyReader.ReadJob" path="/exception"/>
    public StudyJob Read(JobEntry job, StudyReader reader) =>
        reader.ReadJob(FindVersion(job.Signed.Study)!, job.Signed.Compiled, job.Name) with
        {
            NeedsAll = job.Signed.NeedsAll,
            HasExplored = job.HasExplored,
        };

    /// <summary>Null if this version refuses a job that an older one has accepted. Such a job cannot run.</summary>
    public StudyJob? TryRead(JobEntry job, StudyReader reader)
    {
        try
        {
            return Read(job, reader);
        }
        catch (FaultException)
        {
            return null;
        }
    }

    /// <summary>The jobs that count towards the access level of a version: its planned jobs, and those without
    /// differential privacy or with a custom analysis that have begun, or that the officer has approved by name.
    /// </summary>
    public IEnumerable<StudyJob> ListJobsForAccessLevel(SignedStudy version, StudyReader reader)
    {
        var accepted = ListAcceptedJobs().Select(job => TryRead(job, reader)).OfType<StudyJob>();
        var counted = accepted.Where(job => !job.HasNoise || job.Custom is not null);
        return TryReadPlannedJobs(version, reader).Known.Concat(counted);
    }

    /// <summary>The access level of a version, with its <see cref="ListJobsForAccessLevel"/>.</summary>
    public StudyAccess DeriveAccess(SignedStudy version, StudyReader reader, long policyMinCount) =>
        Accesses.GetOrCreateValue(this).GetOrAdd(new AccessQuestion(version.Hash, reader, policyMinCount),
            _ => StudyAccess.Derive(version.Plan, ListJobsForAccessLevel(version, reader), policyMinCount));

    /// <summary>The networks with differential privacy that have begun, or that the officer has approved by name. They
    /// do not raise the access level, but they change what it promises.</summary>
    public IEnumerable<StudyJob> ListPrivateNetworkJobs(StudyReader reader) => ListAcceptedJobs()
        .Where(job => job.Signed.Outline.HasNoise && job.Signed.Terms.FindFile(AttachedFile.Network) is not null)
        .Select(job => TryRead(job, reader)).OfType<StudyJob>();

    /// <summary>The first job that the newest version plans, and whose analysis, settings or revision this node lacks.
    /// Null if there is none. Jobs that have begun do not count.</summary>
    public UnknownJob? FindDeclinedJob(StudyReader reader)
    {
        var planned = TryReadPlannedJobs(Newest, reader);
        var outdated = planned.Known.Where(job => job.RevisionFault is not null && !HasBegun(job))
            .Select(job => new UnknownJob(job.ShortName, [job.RevisionFault!]));
        return planned.Unknown.Concat(outdated).FirstOrDefault();
    }

    /// <summary>The planned jobs of all versions, and the jobs that have arrived.</summary>
    public IEnumerable<CompiledJob> ListAllJobs() =>
        Versions.SelectMany(version => version.Study.Plan.Jobs).Concat(Jobs.Select(job => job.Signed.Compiled));

    /// <summary>Whether exactly this job has begun at the hospital.</summary>
    public bool HasBegun(StudyJob job) =>
        Jobs.Exists(run => run.Begun is not null && run.Signed.Compiled.Hash == job.Hash);

    private IEnumerable<JobEntry> ListAcceptedJobs() =>
        Jobs.Where(job => job.Begun is not null || job.Decision is { IsApproved: true });

    /// <summary>What it costs to read a person's versions and jobs that still lack an approval, as a share of the
    /// <see cref="ParsingLimit"/>.</summary>
    public double SumUndecidedParsingCost(string author, DateTimeOffset now)
    {
        if (FindVerdict(now) is not (Verdict.Pending or Verdict.Approved))
            return 0;
        var first = Approval is null ? Plan.Version : Plan.Version + 1;
        var versions =
            Versions.Where(received => received.Study.Author == author && received.Study.Plan.Version >= first);
        var jobs = Jobs.Where(job => job.Signed.Author == author && job is { Decision: null, Begun: null });
        return versions.Sum(version => version.Cost) + jobs.Sum(job => job.Cost);
    }

    /// <summary>The job whose model this one takes; null if it takes none, or if that job has not arrived.</summary>
    public JobEntry? FindWarmStartSource(JobEntry job) =>
        Jobs.Find(other => other.Name == job.Signed.Terms.EarlierJob);

    /// <summary>The jobs with differential privacy that have begun.</summary>
    public IEnumerable<JobEntry> ListPrivateJobs() =>
        Jobs.Where(job => job.Begun is not null && job.Signed.Outline.HasNoise);

    /// <inheritdoc cref="StudyReader.DescribeBudget"/>
    public BudgetLeft? DescribeBudget(SignedStudy version, StudyReader reader)
    {
        var planned = TryReadPlannedJobs(version, reader);
        var begun = ListPrivateJobs().Select(job => TryRead(job, reader)).OfType<StudyJob>();
        return StudyReader.DescribeBudget(version.Plan, planned.Known, begun.Where(job => !planned.Contains(job)));
    }

    /// <summary>The exploratory jobs that have begun, in all versions.</summary>
    public int CountExplored() => Jobs.Count(job => job.HasExplored);

    /// <summary>How many of its <see cref="StudyPlan.UnplannedJobs"/> the study has used, in all versions. A job counts
    /// before it reads a patient, so a failure or an abort gives nothing back.</summary>
    public int CountUnplanned() => Jobs.Count(job => job.Begun is { IsAllowance: true } && job.Signed.Outline.HasNoise);

    /// <summary>The exploratory jobs that could still begin without a decision.</summary>
    public int CountJobsLeft() => Approval is { StopsExploring: false } && !IsRestored
        ? Math.Max(0, Plan.Explore.Jobs - CountExplored())
        : 0;

    /// <summary>Whether the job has read patients that the hospital has since replaced.</summary>
    public bool IsOutdated(JobEntry job) => job.Begun is { } begun
        && Approvals.LastOrDefault(approval => approval.Snapshot == begun.Snapshot)?.Number != Snapshot.Number;

    /// <summary>Whether the approved snapshot is known to contain nobody on this list of opt-outs.</summary>
    /// <param name="optOuts">As <see cref="StudyEvent.StudyApproved.OptOuts"/>.</param>
    public bool Follows(Digest optOuts)
    {
        var isChecked = OptOutCheck?.Snapshot == Approval!.Snapshot && OptOutCheck.OptOuts == optOuts;
        return optOuts == default || optOuts == Approval.OptOuts || isChecked;
    }

    /// <summary>Whether the next approval must compare the patients with this public number, before jobs with
    /// differential privacy continue. The answer follows from public numbers alone.</summary>
    public bool NeedsPatientRecount(long nominalPatients) => nominalPatients < Approval?.NominalPatients;

    /// <summary>Whether the job waits for the officer only because the study is restored.</summary>
    public bool NeedsNewApproval(JobEntry job) => IsRestored && job is { Decision: null, IsInBackup: false };

    /// <summary>The snapshots that no job may use any more.</summary>
    /// <param name="confirmed">See <see cref="Records.ClockRecord.FindConfirmedTime"/>.</param>
    public ImmutableHashSet<Digest> ListUnusedSnapshots(DateTimeOffset confirmed) =>
        FindVerdict(confirmed) == Verdict.Approved ? Snapshots.Remove(Approval!.Snapshot) : Snapshots;

    /// <summary>The study with one more version.</summary>
    internal StudyEntry Receive(StudyEvent.StudyReceived received)
    {
        var keys = Keys.UnionBy(received.Keys, key => key.Name);
        var next = this with { Versions = Versions.Add(received), Keys = [.. keys] };

        // A new version voids the last decision in two cases. A refused study may be reviewed again. And a hospital
        // that is removed loses its approval, so that it needs a new snapshot if it returns.
        var wasRefused = !WasApproved && Decisions.LastOrDefault() is StudyEvent.StudyRefused;
        if (wasRefused || (next.IsLeftOut && Approval is not null))
            next = next with { Decisions = Decisions.Add(received) };
        return next.UpdateVersionInForce();
    }

    internal StudyEntry Approve(StudyEvent.StudyApproved approval) => (this with
    {
        Signed = Versions.Find(version => version.Study.Plan.Version == approval.Version)?.Study
            ?? throw new InvalidOperationException("The approval refers to an unknown version."),
        Decisions = Decisions.Add(approval),
        Snapshots = Snapshots.Add(approval.Snapshot),
        Keys = approval.Keys,
    }).UpdateVersionInForce();

    internal StudyEntry Refuse(StudyEvent.StudyRefused refusal) =>
        (this with { Decisions = Decisions.Add(refusal) }).UpdateVersionInForce();

    /// <summary>The study without its approvals. Refusals stay.</summary>
    internal StudyEntry Restore(StudyEvent.Restored restore)
    {
        var jobs = Jobs.ConvertAll(job => job with
        {
            Decision = job.Decision is { IsApproved: false } ? job.Decision : null,
            IsInBackup = restore.FinishedJobs.Contains(job.Name),
        });
        var decisions = Approval is null ? Decisions : Decisions.Add(restore);
        var history = Approval is null ? History : History.Add(restore);
        return (this with { IsRestored = true, Jobs = jobs, Decisions = decisions, History = history })
            .UpdateVersionInForce();
    }

    private static DateOnly ToDay(DateTimeOffset time) => DateOnly.FromDateTime(time.UtcDateTime);

    // A newer version of FedActors may refuse a whole study. Its jobs then fail, and all other studies go on.
    private static PlannedJobs TryReadPlannedJobs(SignedStudy version, StudyReader reader)
    {
        try
        {
            return reader.ReadPlanned(version);
        }
        catch (FaultException)
        {
            return new PlannedJobs(Known: [], Unknown: []);
        }
    }

    // Puts the newest version in force, unless it needs a decision. After a restore or a withdrawal, an approval must
    // not bring in a version that the officer has refused.
    private StudyEntry UpdateVersionInForce()
    {
        var isUndecided = Approval is null && RefusedAmendment is null;
        return isUndecided || NeedsNoDecision(Newest.Plan) ? this with { Signed = Newest } : this;
    }

    private bool NeedsNoDecision(StudyPlan next) => next.IsRetracted || StudyVersions.IsNarrower(next, Plan);

    private sealed record AccessQuestion(Digest Version, StudyReader Reader, long PolicyMinCount);
}
