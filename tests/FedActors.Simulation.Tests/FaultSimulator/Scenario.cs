using System.Collections.Immutable;
using FedActors.Analyses.Training;
using FedActors.Core.Privacy;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Simulation.Tests.FaultSimulator;

/// <summary>How often each fault happens. Each seed switches some faults off, so that the others get far.</summary>
/// <param name="Loss">For each message between nodes, as are the next two.</param>
/// <param name="WriteFailure">For each write of a journal, a blob, a spool or a ledger.</param>
/// <param name="KillAtWrite">For each write of a journal: the node dies just before or just after it.</param>
/// <param name="Kill">For each second, as are all that follow.</param>
/// <param name="Command">An operator pauses or aborts a job, or suspends a hospital.</param>
/// <param name="Withdrawal">A data officer leaves a study, or renews its snapshot.</param>
internal sealed record FaultRates(
    double Loss = 0, double Repeat = 0, double Delay = 0, double WriteFailure = 0, double KillAtWrite = 0,
    double Kill = 0, double NewLeader = 0, double Command = 0, double FaultyPolicy = 0, double Withdrawal = 0)
{
    public static FaultRates None { get; } = new();

    public static FaultRates Draw(Timeline time) => new(
        Loss: time.Choose(0, 0, 0.002, 0.02), Repeat: time.Choose(0, 0.02, 0.2), Delay: time.Choose(0, 0.01, 0.1),
        WriteFailure: time.Choose(0, 0, 0.005, 0.03), KillAtWrite: time.Choose(0, 0.005, 0.03),
        Kill: time.Choose(0, 0.05, 0.3), NewLeader: time.Choose(0, 0, 0.1), Command: time.Choose(0, 0.1, 0.4),
        FaultyPolicy: time.Choose(0, 0, 0.3), Withdrawal: time.Choose(0, 0.1, 0.5));
}

/// <summary>The federation, the jobs and the faults of one run.</summary>
/// <param name="Jobs">In the order of their submission.</param>
internal sealed record Scenario(ImmutableArray<HospitalId> Hospitals, ImmutableArray<JobPlan> Jobs, FaultRates Faults)
{
    /// <summary>The job with this name breaks the policy of the first hospital, and needs that hospital.</summary>
    public const string Refused = "refused";

    public const int MostRounds = 20;

    private const string Dataset = "patients";

    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(10);

    public WithoutNoise WithoutNoise { get; init; } = WithoutNoise.AnyHospitals;

    /// <summary>The names of the jobs that their studies have not planned.</summary>
    public ImmutableArray<string> Unplanned { get; init; } = [];

    /// <summary>How many unplanned jobs without noise each approval allows.</summary>
    public int Allowance { get; init; }

    /// <summary>The longest time that a data officer needs for a decision, in seconds.</summary>
    public double LongestDecision { get; init; }

    /// <summary>The jobs as the nodes know them.</summary>
    public IEnumerable<JobPlan> JobsInStudies => Jobs.Select(job => job.Within(ChooseStudy(job.Name)));

    /// <summary>Each job with noise costs an epsilon of 2.</summary>
    public PrivacyBudget Budget { get; init; } = new(10, 1e-3);

    /// <summary>The longest time of one round's work at a hospital, in seconds. Each round takes at least half.</summary>
    public Func<JobPlan, double> LongestWork { get; init; } = plan => plan.Model.Kind == ModelKind.External ? 8 : 0.6;

    public static ImmutableArray<HospitalId> Name(int hospitals) =>
        [.. Enumerable.Range(1, hospitals).Select(number => new HospitalId($"h{number}"))];

    /// <summary>Two studies run side by side.</summary>
    public static string ChooseStudy(string job) =>
        job is "exact" or "plain" or "own-noise" or "program-2" ? "other" : "main";

    /// <summary>A job's name at the nodes.</summary>
    public static string Qualify(string job) => $"{ChooseStudy(job)}.{job}";

    /// <param name="job">A job's name at the nodes.</param>
    public bool IsUnplanned(string job) => Unplanned.Select(Qualify).Contains(job);

    /// <summary>Stands for the reader of job files. A job's text is its name.</summary>
    public JobPlan ReadJob(string text, string where) => Jobs.Single(job => job.Name == text);

    public IEnumerable<StudyPlan> PlanStudies() =>
        from job in Jobs
        group job.Name by ChooseStudy(job.Name) into study
        select new StudyPlan(
            study.Key, "A test.", "", DateOnly.MaxValue, [FaultSimulator.Researcher], Hospitals, Dataset,
            ["*"], [.. study.Except(Unplanned)], new PrivacyBudget(100, 0.1));

    public static Scenario Draw(Timeline time)
    {
        var hospitals = Name(time.Choose(4, 4, 5));
        List<JobPlan> jobs = [Train("first", secure: true)];
        if (time.Chance(0.3))
            jobs.Add(Train("continued", secure: true) with { StartFrom = "first" });
        if (time.Chance(0.4))
            jobs.Add(Train("plain", secure: false));
        if (time.Chance(0.5))
            jobs.Add(Exact("exact"));
        if (time.Chance(0.5))
            jobs.AddRange(Noisy("shared-noise", secure: true), Noisy("own-noise", time.Chance(0.7)));
        if (time.Chance(0.25))
            jobs.Add(Forbidden(hospitals));
        if (time.Chance(0.3))
            jobs.AddRange(Program("program-1", time.Chance(0.5)), Program("program-2", true), Program("program-3", false));
        if (jobs.Count < 3)
            jobs.Add(Train("all", secure: true).NeedingAll(hospitals));
        return new Scenario(hospitals, [.. jobs], time.Chance(0.08) ? FaultRates.None : FaultRates.Draw(time))
        {
            WithoutNoise = time.Choose(WithoutNoise.AnyHospitals, WithoutNoise.SameHospitals),
            Budget = new PrivacyBudget(time.Choose(3, 10, 10), 1e-3),
            Unplanned = [.. jobs.Select(job => job.Name).Where(_ => time.Chance(0.25))],
            Allowance = time.Choose(0, 0, 1),
            LongestDecision = time.Choose(0, 2, 12),
        };
    }

    public static JobPlan Train(string name, bool secure, int rounds = 3)
    {
        var plan = Plans.Small(rounds, deadline: Deadline, secure: secure, attempts: 3) with
        {
            Name = name,
            Dataset = Dataset,
        };
        var inputs = plan.Model.Features.Select(column =>
            new InputPlan(column) { Kind = ColumnKind.Number, Centre = 0, Scale = 1 });
        return plan.With(new Preparation([.. inputs], new TargetPlan { Column = "ill", Kind = OutcomeKind.Binary }));
    }

    public static JobPlan Exact(string name) => Train(name, secure: true).ForSum(2) with
    {
        Analysis = "describe",
        Model = new ModelPlan(ModelKind.None, []) { Outcome = OutcomeKind.Nothing },
    };

    public static JobPlan Noisy(string name, bool secure, int rounds = 3)
    {
        var plan = Train(name, secure, rounds);
        var mode = name == "shared-noise" ? PrivacyMode.PatientDistributed : PrivacyMode.PatientLocal;
        return plan with
        {
            Training = plan.Training with { LocalSteps = 1 },
            Privacy = new PrivacyPlan(mode, Epsilon: 2, Delta: 1e-5, Spare: 2, MinimumSurvivors: 3),
        };
    }

    public static JobPlan Forbidden(ImmutableArray<HospitalId> hospitals) =>
        Noisy(Refused, secure: true, rounds: MostRounds).NeedingAll(hospitals);

    public static JobPlan Program(string name, bool secure) => Train(name, secure, rounds: 2) with
    {
        Model = new ModelPlan(ModelKind.External, []) { Trainer = "own", Tensors = ["weight 5"] },
    };

    public static IAnalysis Analyse(JobPlan job) =>
        job.Analysis == JobPlan.Train ? TrainingRounds.Alone(job) : new OlderThanMean(job);
}
