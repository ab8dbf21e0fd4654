using System.Collections.Immutable;
using FedActors.Analyses;
using FedActors.Client.JobFiles;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.Rounds;
using FedActors.Learning.Training;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Tables.Groups;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>How often each fault happens. Each seed switches some faults off, so that the others get far.</summary>
/// <param name="Loss">For each message between the gateway and an actor of the hub, as are the next two.</param>
/// <param name="WriteFailure">For each write of a journal, a blob, a job's file or a ledger.</param>
/// <param name="KillAtWrite">For each write of a journal, a job's file or a release record: the node dies just
/// before or just after it.</param>
/// <param name="Kill">For each second, as are all that follow.</param>
/// <param name="Command">An operator pauses or aborts a job, or suspends a hospital.</param>
/// <param name="Withdrawal">A data officer leaves a study, or renews its snapshot.</param>
/// <param name="Lie">For each message of the hub that a <see cref="Liar"/> can change.</param>
/// <param name="Cut">For each question and each answer of a <see cref="Request"/>.</param>
/// <param name="HandOver">For each second: the leader must resign. For each command: it goes to the wrong node.</param>
/// <param name="BadClaim">For each claim of the lead: it is slow. For each claim and each read of the
/// key generation: it fails.</param>
internal sealed record FaultRates(
    double Loss = 0, double Repeat = 0, double Delay = 0, double WriteFailure = 0, double KillAtWrite = 0,
    double Kill = 0, double NewLeader = 0, double Command = 0, double FaultyPolicy = 0, double Withdrawal = 0,
    double Lie = 0, double Cut = 0, double HandOver = 0, double BadClaim = 0)
{
    public static FaultRates None { get; } = new();

    public static FaultRates Draw(Timeline time) => new(
        Loss: time.Choose(0, 0, 0.002, 0.02), Repeat: time.Choose(0, 0.02, 0.2), Delay: time.Choose(0, 0.01, 0.1),
        WriteFailure: time.Choose(0, 0, 0.005, 0.03), KillAtWrite: time.Choose(0, 0.005, 0.03),
        Kill: time.Choose(0, 0.05, 0.3), NewLeader: time.Choose(0, 0, 0.1), Command: time.Choose(0, 0.1, 0.4),
        FaultyPolicy: time.Choose(0, 0, 0.3), Withdrawal: time.Choose(0, 0.1, 0.5),
        Lie: time.Choose(0, 0, 0.05, 0.3), Cut: time.Choose(0, 0, 0.003, 0.03), HandOver: time.Choose(0, 0, 0, 0.1),
        BadClaim: time.Choose(0, 0.3));
}

/// <summary>The federation, the jobs and the faults of one run.</summary>
/// <param name="Jobs">In the order of their submission.</param>
internal sealed record Scenario(
    ImmutableArray<HospitalId> Hospitals, ImmutableArray<CompiledJob> Jobs, FaultRates Faults)
{
    /// <summary>The job with this name breaks the policy of the first hospital, and needs that hospital.</summary>
    public const string Refused = "refused";

    public const int MaxRounds = 20;

    private const string Dataset = "small";

    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(10);

    /// <summary>Whether each job without noise is signed for all hospitals, even if its terms allow fewer.</summary>
    public bool NeedsAll { get; init; }

    /// <summary>The number of the one write at which a node dies, from 1; 0 for none.</summary>
    public int FatalWrite { get; init; }

    /// <summary>Whether all nodes die at that write, and not only the writer.</summary>
    public bool KillsAll { get; init; }

    /// <summary>Whether the network loses each message that ends an attempt or a job.</summary>
    public bool LosesEnds { get; init; }

    /// <summary>Whether a hospital is revoked, and becomes the hub's <see cref="Accomplice"/>. No job may need it.
    /// </summary>
    public bool Revokes { get; init; }

    /// <summary>Whether the heads of records are witnessed, and one hospital gets an <see cref="OldDisk"/>. No job may
    /// have noise.</summary>
    public bool PutsBackDisk { get; init; }

    /// <summary>Whether the hub shows no hospital its own heads. Only the other hospitals then tell it.</summary>
    public bool HidesHeads { get; init; }

    /// <summary>The names of the jobs that their studies have not planned.</summary>
    public ImmutableArray<string> Unplanned { get; init; } = [];

    /// <summary>How many jobs each study may run unseen with differential privacy, and how many without.</summary>
    public int Allowance { get; init; }

    /// <summary>Whether the unplanned jobs wait for an amendment that plans them. Else each waits for a decision of its
    /// own. A third, narrower version follows.</summary>
    public bool Amends { get; init; }

    /// <summary>The hospitals whose officers see each result first.</summary>
    public ImmutableArray<HospitalId> Reviewers { get; init; } = [];

    /// <summary>The longest time that a data officer needs for a decision, in seconds.</summary>
    public double LongestDecision { get; init; }

    /// <summary>Each job with noise costs an epsilon of 2.</summary>
    public PrivacyBudget Budget { get; init; } = new(10, 1e-3);

    /// <summary>The longest time of one round's work at a hospital, in seconds. Each round takes at least
    /// half.</summary>
    public Func<AnalysisRun, double> LongestWork { get; init; } = run => run.Limits.RunsScript ? 8 : 0.6;

    public static ImmutableArray<HospitalId> Name(int hospitals) => MadeUpStudy.NameHospitals(hospitals);

    /// <summary>Two studies run side by side.</summary>
    public static string ChooseStudy(string job) =>
        job is "exact" or "second" or "own-noise" or "program-2" ? "other" : "main";

    /// <summary>A job's name at the nodes.</summary>
    public static string Qualify(string job) => $"{ChooseStudy(job)}.{job}";

    /// <param name="job">A job's name at the nodes.</param>
    public bool IsUnplanned(string job) => Unplanned.Select(Qualify).Contains(job);

    /// <param name="job">A job's name at the nodes.</param>
    public AnalysisRun Open(string job) => AnalysisRun.Open(Jobs.Single(one => one.Terms.FullName == job), Analyse);

    public IEnumerable<StudyPlan> PlanStudies() =>
        from job in Jobs
        group job by job.Terms.Study into study
        select new StudyPlan(
            study.Key, "A test.", "", DateOnly.MaxValue, [FaultSimulator.Researcher], Hospitals, Dataset,
            ["*"], [.. study.Where(job => !Unplanned.Contains(job.Terms.Name))], new PrivacyBudget(100, 0.1))
        {
            Explore = new([new OlderThanMean().Name], Allowance),
            UnplannedJobs = Allowance,
        };

    /// <summary>The versions after the first.</summary>
    public StudyPlan[] PlanAmendments(StudyPlan first)
    {
        var all = Jobs.RemoveAll(job => job.Terms.Study != first.Name);
        var wider = first with { Version = 2, Reason = "More.", Purpose = "A larger test.", Jobs = all };
        return Amends ? [wider, wider with { Version = 3, Reason = "Less.", Ends = first.Ends.AddDays(-1) }] : [];
    }

    public static Scenario Draw(Timeline time)
    {
        var hospitals = Name(time.Choose(4, 4, 5));
        List<CompiledJob> jobs = [Train("first")];
        if (time.Chance(0.3))
            jobs.Add(Plan("continued", rounds: 3).StartingFrom("first").Compile());
        if (time.Chance(0.4))
            jobs.Add(Train("second"));
        if (time.Chance(0.5))
            jobs.Add(Exact("exact"));
        if (time.Chance(0.5))
            jobs.AddRange(Noisy("shared-noise"), Noisy("own-noise"));
        if (time.Chance(0.25))
            jobs.Add(Forbidden(hospitals));
        if (time.Chance(0.3))
            jobs.AddRange(Program("program-1"), Program("program-2"), Program("program-3"));
        if (jobs.Count < 3)
            jobs.Add(RequireAll(Train("all"), hospitals));
        return new Scenario(hospitals, [.. jobs], time.Chance(0.08) ? FaultRates.None : FaultRates.Draw(time))
        {
            NeedsAll = time.Choose(false, true),
            Budget = new PrivacyBudget(time.Choose(3, 10, 10), 1e-3),
            Unplanned = [.. jobs.Select(job => job.Terms.Name).Where(_ => time.Chance(0.25))],
            Allowance = time.Choose(0, 0, 1),
            LongestDecision = time.Choose(0, 2, 12),
        };
    }

    /// <summary>One short job, while leaders and connections change all the time.</summary>
    public static Scenario Restless() => new(Name(4), [Train("first")],
        new FaultRates(Kill: 0.1, NewLeader: 0.2, Command: 0.2, Cut: 0.05, HandOver: 0.1, BadClaim: 0.4));

    /// <summary>Officers withdraw often, and one hospital starts from an old copy of its disk.</summary>
    public static Scenario WithOldDisk(Timeline time)
    {
        var faults = FaultRates.Draw(time) with { Withdrawal = 0.3, Lie = 0 };
        return new Scenario(Name(4), [Train("first", rounds: 6), Exact("exact")], faults)
        {
            PutsBackDisk = true,
            HidesHeads = time.Chance(0.5),
            LongestDecision = time.Choose(0, 2),
        };
    }

    public static CompiledJob Train(string name, int rounds = 3) => Plan(name, rounds).Compile();

    public static CompiledJob Exact(string name)
    {
        var settings = new JobSettings { Analysis = new OlderThanMean().Name, Dataset = Dataset };
        return new JobContext(Plan(name, rounds: 1).Terms, settings).Compile();
    }

    public static CompiledJob Noisy(string name, int rounds = 3, double spare = 2)
    {
        var mode = name == "shared-noise" ? PrivacyMode.PatientDistributed : PrivacyMode.PatientLocal;
        var privacy = new PrivacyPlan(mode, Epsilon: 2, Delta: 1e-5, Spare: spare, MinimumSurvivors: 3);
        return Plan(name, rounds).With(privacy).WithTraining(training => training with { LocalSteps = 1 }).Compile();
    }

    /// <summary>A regression with noise, whose sums have different prices. It has the default reserve.</summary>
    public static CompiledJob Paper(string name) => JobFile.FromText($$"""
        job {
          name = {{name}}, analysis = regression, family = binomial, formula = "y ~ x"
          dataset = {{Dataset}}, dictionary { x { type = number, minimum = 0, maximum = 9 }, y.type = boolean }
          privacy { mode = patient-distributed, epsilon = 2 }
          participation.deadline = 10s, secure-aggregation.phase-deadline = 10s
        }
        """, "job.conf", []).Compile().WithStudy(ChooseStudy(name));

    public static CompiledJob Forbidden(ImmutableArray<HospitalId> hospitals) =>
        RequireAll(Noisy(Refused, MaxRounds), hospitals);

    // The vectors of the third program are too large for a message and for the journal.
    public static CompiledJob Program(string name) => Plan(name, rounds: 2)
        .ForScript("own", name == "program-3" ? "weight 17000" : "weight 5").Compile();

    public static CompiledJob RequireAll(CompiledJob job, ImmutableArray<HospitalId> hospitals) =>
        job with { Terms = job.Terms with { Participation = job.Terms.Participation.NeedingAll(hospitals) } };

    public static CompiledJob WithDeadline(CompiledJob job, TimeSpan deadline) =>
        job with { Terms = job.Terms with { Participation = job.Terms.Participation with { Deadline = deadline } } };

    public static IAnalysis Analyse(JobContext job)
    {
        if (job.Settings.Analysis == new OlderThanMean().Name)
            return new OlderThanMean().Create(job);
        if (job.Settings.Analysis != TrainKind.Key)
            return AnalysisCatalog.BuiltIn.Create(job);
        // A later job can only start from a result that describes its model.
        var description =
            new PublicationStage(new AnalysisLimits(0), (_, result) => result.WithModel(TestPlans.BindUnscaled(job)));
        return new AnalysisSequence(TestPlans.OnlyTraining(job), description);
    }

    private static SmallJob Plan(string name, int rounds) =>
        TestPlans.Small(rounds, deadline: Deadline, attempts: 3, name: name).Within(ChooseStudy(name));
}
