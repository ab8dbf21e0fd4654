using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Steps;
using FedActors.Protocol.Buffers;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Core.Studies;

/// <summary>
/// Parses studies and their jobs and checks that they are consistent, in the same way on the client and at each
/// hospital. It caches the most recently used jobs. Thread-safe.
/// </summary>
public sealed class StudyReader(AnalysisFactory analyses)
{
    /// <summary>The most analyses that a reader keeps. One with noise takes about 50 kB. A hospital works on at most
    /// half as many jobs at a time.</summary>
    public const int MaxRuns = 128;

    private const int MaxStudies = 1024;

    // A hospital judges each job by all earlier jobs of its study. This holds 16 full studies.
    private const int MaxJobs = 16 * StudyRules.MaxJobs;

    // A longer job counts as several, because its facts include its variables and columns.
    private const int CharactersOfJob = 16 << 10;

    // The cache weight of an analysis that uses the entire parsing limit. Costly analyses weigh more, so that they
    // cannot fill the memory.
    private const int RunsPerLimit = MaxRuns / 2;

    private static readonly ConditionalWeakTable<CompiledJob, StrongBox<Digest>> CacheKeys = [];

    private readonly LruCache<Digest, CachedRun> _runs = new(MaxRuns, cached => cached.Weight);
    private readonly LruCache<(Digest Study, Digest Job), StudyJob> _jobs =
        new(MaxJobs, job => 1 + job.Length / CharactersOfJob);
    private readonly LruCache<Digest, PlannedJobs> _planned = new(MaxStudies);

    /// <summary>Whether the study's budget pays for its planned jobs and these others.</summary>
    public static bool FitsBudget(StudyPlan study, IReadOnlyList<StudyJob> planned, IEnumerable<StudyJob> others)
    {
        if (study.Budget is not { } budget)
            return !planned.Concat(others).Any(job => job.HasNoise);
        return Admit(OpenAccount(budget, planned), others) is not null;
    }

    /// <summary>What a study's planned jobs and these others leave of its budget; null if it has none. Each job counts
    /// in full, whether it has run or not, so that all hospitals agree.</summary>
    public static BudgetLeft? DescribeBudget(
        StudyPlan study, IReadOnlyList<StudyJob> planned, IEnumerable<StudyJob> others)
    {
        if (study.Budget is not { } budget)
            return null;
        return Admit(OpenAccount(budget, planned), others)?.Describe() ?? BudgetLeft.Nothing;
    }

    /// <summary>FA-8105 if the job does not stay within this version of its study; otherwise null.</summary>
    /// <param name="where">The job's file, for the fault.</param>
    public static Fault? FindExcess(StudyPlan study, StudyJob job, string where)
    {
        var settings = job.CommonSettings;
        var limits = job.LimitsWithoutNoise;
        if (settings.Dataset != study.Dataset)
            return CreateExcessFault(
                $"The job reads the dataset '{settings.Dataset}', but its study uses '{study.Dataset}'.", where,
                "dataset");
        if (limits.Columns.RemoveAll(study.Covers).RemoveAll(StudyPlan.IsHospital) is [_, ..] others)
            return CreateExcessFault(
                $"The job reads columns that its study does not list: {string.Join(", ", others)}.", where, "inputs");
        if (limits.RunsNetwork && !study.AllowsNetworks())
            return CreateExcessFault("The job runs a neural network, but its study excludes networks.", where, "model");
        if (settings.MinimumCount != study.MinimumCount)
            return new Fault(JobFaults.JobBeyondStudy,
                $"The job has minimum-count = {settings.MinimumCount}, but its study has {study.MinimumCount}.",
                $"{where}: job.minimum-count",
                "Remove the key from the job. To change the study's number, run 'fedactors study amend'.");
        if (job.HasNoise && study.Budget is null)
            return CreateExcessFault("The job adds noise, but its study has no privacy budget.", where, "privacy") with
            {
                Fix = "Add a budget to the study, such as privacy { epsilon = 2, delta = 1e-6 }. If you have already "
                    + "proposed the study, then run 'fedactors study amend'.",
            };
        if (settings.Variables.FirstOrDefault(expression => expression.Contradicts(study.Variables)) is { } variable)
            return CreateExcessFault(
                $"The study defines the variable '{variable.Name}' differently.", where, "variables");
        if (settings.Variables.FirstOrDefault(expression => study.Columns.Any(expression.HasName)) is { } column)
            return CreateExcessFault($"'{column.Name}' is a column of the study, not a variable.", where, "variables");
        if (settings.Population is { } population && population.Contradicts(study.Populations))
            return CreateExcessFault(
                $"The study defines the population '{population.Name}' differently.", where, "population");
        return null;
    }

    /// <summary>FA-8105 if the job reads the column <c>hospital</c>, although this version of its study neither plans
    /// the job nor lists the column; otherwise null.</summary>
    /// <inheritdoc cref="FindExcess" path="/param"/>
    public static Fault? CheckHospitalColumn(StudyPlan study, StudyJob job, string where)
    {
        if (!job.LimitsWithoutNoise.ReadsHospital || study.ListsHospital())
            return null;
        var first = job.Run.Compiled.FirstRun.Hash;
        if (study.Jobs.Any(planned => planned.FirstRun.Hash == first))
            return null;
        return new Fault(JobFaults.JobBeyondStudy,
            "The job reads the column hospital, which shows figures for individual hospitals. The job is not planned, "
            + "and its study does not list that column.", where,
            "Plan the job, or add hospital to the study's columns. Then run 'fedactors study amend'.");
    }

    /// <summary>Reads a job, and checks that it stays within its study.</summary>
    /// <param name="where">The job's file, for faults.</param>
    /// <exception cref="FaultException">The job has faults. FA-8105, FA-8109: it exceeds the study.</exception>
    public StudyJob ReadJob(SignedStudy study, CompiledJob job, string where)
    {
        var cacheKey = CacheKeys.GetValue(job, ComputeCacheKey).Value;
        Func<AnalysisRun> open = () => _runs.GetOrAdd(cacheKey, () => Open(job, where)).Run;
        // The cache does not hold the job's whole text. The caller has it anyway.
        var facts =
            _jobs.GetOrAdd((study.Hash, cacheKey), () => Read(study.Plan, job, open, where) with { OpenRun = null });
        return facts with { OpenRun = open };
    }

    /// <summary>Checks a new study, and returns its planned jobs.</summary>
    /// <exception cref="FaultException">The study or one of its jobs has faults.</exception>
    public PlannedJobs CheckPlanned(SignedStudy study)
    {
        var jobs = ReadPlanned(study);
        var faulty = jobs.Unknown.FirstOrDefault(
            job => !job.Why.Number.IsAnyOf(JobFaults.UnknownAnalysis, InputFaults.UnknownKey));
        if (faulty is not null)
            throw new FaultException(faulty.Faults);
        if (!jobs.FitBudget)
            throw new FaultException(new Fault(JobFaults.StudyBudgetSpent,
                $"The planned jobs together cost more than the study's {study.Plan.Budget}.", "study.privacy",
                "Raise the study's epsilon or delta, or lower those of the jobs."));
        return jobs;
    }

    /// <summary>The planned jobs of a study that has passed <see cref="CheckPlanned"/>, perhaps before an update. A job
    /// that this version refuses does not affect the others.</summary>
    /// <exception cref="FaultException">The study itself has faults.</exception>
    public PlannedJobs ReadPlanned(SignedStudy study) =>
        _planned.GetOrAdd(study.Hash, () => ValidateAndReadPlanned(study));

    private static StrongBox<Digest> ComputeCacheKey(CompiledJob job) =>
        new(job.Terms.WriteTo(new CanonicalWriter("FA/read-job/v1").Digest(job.Hash)).ToDigest());

    // The rule follows from the study alone, so it is fixed before the first release. Null if the jobs do not fit.
    private static PrivacyAccount? OpenAccount(PrivacyBudget budget, IReadOnlyList<StudyJob> planned)
    {
        // Planned jobs with sampling may need another rule than the usual one.
        CompositionRule[] rules =
        [
            CompositionRule.For(budget),
            .. RdpAccountant.IntegerOrders.Select(order => new CompositionRule((int)order, budget.Delta)),
            CompositionRule.Basic,
        ];
        return rules.Select(rule => Admit(PrivacyAccount.Open(rule, budget), planned))
            .FirstOrDefault(account => account is not null);
    }

    private static PrivacyAccount? Admit(PrivacyAccount? account, IEnumerable<StudyJob> jobs) =>
        jobs.Where(job => job.HasNoise).Aggregate(account, (soFar, job) => soFar?.Admit(job.Terms));

    private PlannedJobs ValidateAndReadPlanned(SignedStudy study)
    {
        if (StudyRules.FindFaults(study).ToList() is [_, ..] faults)
            throw new FaultException(faults);

        var plan = study.Plan;
        if (plan.Budget is { } budget
            && PrivacyRange.CheckEpsilon(budget.Epsilon).Concat(PrivacyRange.CheckDelta(budget.Delta)).Any())
            throw new FaultException(
                StudyRules.OutOfRange("privacy", "Specify an epsilon above 0 and a delta between 0 and 1."));

        var jobs = ReadPlannedJobs(study);
        return jobs with { FitBudget = FitsBudget(plan, jobs.Known, []) };
    }

    private PlannedJobs ReadPlannedJobs(SignedStudy study)
    {
        var known = ImmutableArray.CreateBuilder<StudyJob>();
        var unknown = ImmutableArray.CreateBuilder<UnknownJob>();
        foreach (var (index, job) in study.Plan.Jobs.Index())
        {
            try
            {
                known.Add(ReadJob(study, job, $"study.jobs, job {index + 1}"));
            }
            catch (FaultException e)
                when (!e.Faults[0].Number.IsAnyOf(StudyFaults.TooCostly, StudyFaults.OnlyNodeCanRead))
            {
                unknown.Add(new UnknownJob(job.Terms.Name, [.. e.Faults]));
            }
        }
        return new PlannedJobs(known.ToImmutable(), unknown.ToImmutable());
    }

    private static StudyJob Read(StudyPlan study, CompiledJob compiled, Func<AnalysisRun> open, string where)
    {
        if (compiled.Terms.Study != study.Name || compiled.Start != JobStart.None)
            throw new FaultException(CreateExcessFault("The job was not made for this study.", where, "name"));

        if (study.CheckName(compiled) is { } reserved)
            throw new FaultException(reserved with { Where = $"{where}: {reserved.Where}" });

        var job = StudyJob.Of(open(), study.Hospitals);
        if (job.Context.Settings.Hospitals is { } hospitals && !hospitals.SequenceEqual(study.ListHospitalNames()))
            throw new FaultException(
                CreateExcessFault("The job was made for different hospitals from those in its study.", where, "name"));
        if ((FindExcess(study, job, where) ?? CheckHospitalColumn(study, job, where)) is { } excess)
            throw new FaultException(excess);
        return job;
    }

    private CachedRun Open(CompiledJob job, string where)
    {
        try
        {
            var budget = new ParsingBudget(ParsingLimit.Default);
            var run = AnalysisRun.Open(job, analyses);
            return new CachedRun(run, Weight: Math.Max(1, (int)(RunsPerLimit * budget.Spent)));
        }
        catch (FaultException e)
        {
            var locatedFaults = e.Faults.Select(fault => fault with { Where = $"{where}: {fault.Where}" });
            throw new FaultException(locatedFaults);
        }
        // A stranger wrote the settings. They can cause any exception, and must not stop the node's other jobs.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new FaultException(new Fault(InputFaults.NotAllowedTogether,
                $"The job's settings do not fit together: {UnexpectedError.Locate(e)}.", where,
                "Submit the job with the version of FedActors that this node has."));
        }
    }

    private static Fault CreateExcessFault(string what, string where, string key) => new(
        JobFaults.JobBeyondStudy, UntrustedText.Sanitize(what), $"{where}: job.{key}",
        "Change the job, or widen the study with 'fedactors study amend'.");

    private sealed record CachedRun(AnalysisRun Run, int Weight);
}

/// <summary>The jobs that are planned in a study.</summary>
/// <param name="Unknown">Those that this node cannot read, for example because it does not know their analysis. A
/// hospital declines them, and serves the others.</param>
public sealed record PlannedJobs(ImmutableArray<StudyJob> Known, ImmutableArray<UnknownJob> Unknown)
{
    /// <summary>Whether the study's budget pays for the known jobs.</summary>
    public bool FitBudget { get; init; }

    /// <summary>Whether exactly this job is among the known ones. How long the hub waits does not matter.</summary>
    public bool Contains(StudyJob job) => Known.Any(planned => planned.Hash == job.Hash);
}

/// <param name="Name">The name in the job file.</param>
/// <param name="Faults">At least one.</param>
public sealed record UnknownJob(string Name, ImmutableArray<Fault> Faults)
{
    public Fault Why => Faults[0];
}
