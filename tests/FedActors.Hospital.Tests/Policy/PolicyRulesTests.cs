using FedActors.Core.Faults;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Policy;
using FedActors.Hospital.Site;
using FedActors.Hospital.Steps;
using FedActors.Learning.FedAvg;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Training;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;
using FedActors.TestKit.Tables;

namespace FedActors.Hospital.Tests.Policy;

public sealed class PolicyRulesTests
{
    internal static readonly UpdateLimits Updates = new(new TrainingLimits(
        ["fedavg", "fedprox"], MinimumRange: 1, MinimumRangePerPath: 0.5, MaximumLearningRate: 3,
        MaximumLocalSteps: 20, MaximumL2PerPatient: 0.1, MaximumProximalMu: 0.5, MinimumBatchSize: 4,
        MaximumWeights: 100, MinimumWeightCap: 1000));

    private static readonly HospitalPolicy Policy = new(
        "ward", [PrivacyMode.PatientLocal, PrivacyMode.PatientDistributed],
        Lifetime: new PrivacyBudget(4, 1e-5), PerJob: new PrivacyBudget(2, 1e-6), new CompositionRule(null, 0),
        NominalPatients: 2000, MinimumHospitals: 4, MinimumPatients: 500, MinimumNoiseMultiplier: 0.8,
        MaximumSamplingRate: 0.25, MaximumRounds: 30, MinimumSurvivors: 5, AssumedColluders: 1)
    {
        Updates = Updates,
    };

    private static readonly PrivacyPlan Local = new(PrivacyMode.PatientLocal, Epsilon: 2, SamplingRate: 0.2);
    private static readonly PrivacyPlan Shared =
        Local with { Mode = PrivacyMode.PatientDistributed, MinimumSurvivors = 5 };

    private static readonly SmallJob Plan = TestPlans.Small(features: 1, patients: 1000, minimum: 4, name: "job")
        .WithTraining(_ => SameSteps.Take(20, 1, 1, null, 0)).With(Local);

    private static readonly SmallJob PlanWithoutNoise = Plan.With(new PrivacyPlan(PrivacyMode.Off));

    private static IEnumerable<TestCaseData> Offences() =>
    [
        Break("modes", PrivacyFaults.ModeNotAllowed, Plan, Policy with { Modes = [PrivacyMode.PatientDistributed] }),
        Break("epsilon-per-job", HospitalFaults.JobBudgetAbovePolicy, Plan.With(Local with { Epsilon = 2.01 })),
        Break("delta-per-job", HospitalFaults.JobBudgetAbovePolicy, Plan.With(Local with { Delta = 1.1e-6 })),
        Break("minimum-noise-multiplier", HospitalFaults.NoiseBelowPolicy, Plan,
            Policy with { MinimumNoiseMultiplier = 20 }),
        Break(
            "maximum-sampling-rate", HospitalFaults.SamplingAbovePolicy, Plan.With(Local with { SamplingRate = 0.26 })),
        Break("maximum-rounds", HospitalFaults.RoundsAbovePolicy, Plan.With(Local with { Spare = 0.51 })),
        Break(
            "minimum-survivors", HospitalFaults.SurvivorsBelowPolicy, Plan.With(Shared with { MinimumSurvivors = 4 })),
        Break(
            "assumed-colluders", HospitalFaults.SurvivorsBelowPolicy, Plan.With(Shared with { AssumedColluders = 0 })),
        Break("minimum-hospitals", PrivacyFaults.HospitalsBelowPolicy, Plan.WithParticipants(
            participants => participants with { Minimum = 3 })),
        Break("minimum-patients", HospitalFaults.PatientsBelowPolicy, Plan.WithPatients(499)),
        Shape("algorithms", training => training.As(Algorithm.FedAdam)),
        Shape("maximum-learning-rate", training => training with { LearningRate = 3.1 }),
        Shape("maximum-local-steps", training => training with { LocalSteps = 21, LearningRate = 0.1 }),
        Shape("minimum-range-per-path", training => training with { LocalSteps = 17 }),
        Shape("maximum-l2-per-patient", training => training with { L2 = 101 }),
        Shape("maximum-proximal-mu", training => training.As(Algorithm.FedProx, new FurtherKeys(ProximalMu: 0.6))),
        Break("minimum-range", TrainingFaults.UpdateAgainstPolicy, Plan.WithSums(sums => sums with { Range = 0.9 })),
        Break("maximum-weights", TrainingFaults.UpdateAgainstPolicy,
            Plan.WithModel(model => model with { Kind = ModelKind.Mlp, Hidden = [34] })),
    ];

    // With noise a batch of a fixed size is refused for another reason.
    [Test]
    public void A_job_without_noise_has_no_smaller_batches_than_the_policy_allows([Values(3, 4)] int size)
    {
        var plan = PlanWithoutNoise.WithTraining(training => training with { BatchSize = size });

        Assert.That(ListRefused(Policy, plan).Select(verdict => verdict.Rule),
            size < 4 ? Is.EqualTo((string[])["minimum-batch-size"]) : Is.Empty);
    }

    // A hospital evaluates on no more patients than the cap. With a cap of 1, a sum would be about one patient of each.
    [Test]
    public void A_job_without_noise_counts_no_fewer_patients_than_the_policy_allows([Values(1, 999, 1000)] int cap)
    {
        var plan = PlanWithoutNoise.WithSums(sums => sums with { WeightCap = cap });

        Assert.That(ListRefused(Policy, plan).Select(verdict => verdict.Rule),
            cap < 1000 ? Is.EqualTo((string[])["minimum-weight-cap"]) : Is.Empty);
    }

    [Test]
    public void A_job_that_keeps_every_rule_may_run()
    {
        Assert.That(ListRefused(Policy, Plan), Is.Empty);
        Assert.That(ListRefused(Policy, Plan.With(Shared)), Is.Empty);
        Assert.That(ListRefused(Policy, PlanWithoutNoise), Is.Empty);
        Assert.That(Answer(Plan, Policy), Is.Null);
    }

    [TestCaseSource(nameof(Offences))]
    public void A_job_that_breaks_one_rule_is_refused_by_that_rule_and_declined(
        string rule, FaultNumber number, SmallJob plan, HospitalPolicy policy)
    {
        var refused = ListRefused(policy, plan);

        Assert.That(refused.Select(verdict => verdict.Rule), Is.EqualTo(new[] { rule }));
        Assert.That(refused[0].Refusal!.Number, Is.EqualTo(number));
        Assert.That(Answer(plan, policy),
            Has.Property("Reason").EqualTo(DropReason.PrivacyRefused)
                .And.Property("Detail").StartsWith(number.Code()));
    }

    [Test]
    public void Rows_do_not_count_as_patients_once_a_sum_has_counted_both()
    {
        var round = Derive(PlanWithoutNoise);
        var counted = PlanWithoutNoise.Bind() with { DistinctPatients = 499 };
        round = round with { Step = TestPlans.CreateStep(counted, 1, round.State.Weights) };

        Assert.That(PolicyRules.FindRefusal(round, Policy, Updates)?.Number,
            Is.EqualTo(HospitalFaults.PatientsBelowPolicy));
    }

    [Test]
    public void A_model_that_fits_no_memory_is_refused_before_any_rule_sees_it()
    {
        var huge = Plan.WithModel(model => model with { Kind = ModelKind.Mlp, Hidden = [65536, 65536, 65536] });

        Assert.That(() => huge.Open(), Throws.TypeOf<FaultException>());
    }

    [Test]
    public void A_job_with_noise_is_refused_where_there_is_no_policy() =>
        Assert.That(Answer(Plan, null),
            Has.Property("Detail").StartsWith(PrivacyFaults.PolicyMissing.Code()));

    [Test]
    public void A_round_smaller_than_the_policy_asks_for_is_refused_whatever_the_job_says() =>
        Assert.That(
            PolicyRules.Check(Policy, Plan.Open(), invited: 3).Single(verdict => verdict.Refusal is not null).Rule,
            Is.EqualTo("minimum-hospitals"));

    [Test]
    public void Every_rule_gets_a_verdict_even_if_other_rules_refuse()
    {
        var faulty = Plan.WithPatients(1).With(Shared with { MinimumSurvivors = 2 });

        Assert.That(PolicyRules.Check(Policy with { Modes = [] }, faulty.Open()).Select(verdict => verdict.Rule),
            Is.EqualTo(PolicyRules.Check(Policy, Plan.With(Shared).Open()).Select(verdict => verdict.Rule)));
    }

    private static TestCaseData Break(string rule, FaultNumber number, SmallJob plan, HospitalPolicy? policy = null) =>
        new TestCaseData(rule, number, plan, policy ?? Policy).SetArgDisplayNames(rule);

    private static TestCaseData Shape(string rule, Func<FedAvgSettings, TrainingAlgorithm> change) =>
        Break(rule, TrainingFaults.UpdateAgainstPolicy, Plan.WithTraining(change));

    private static RuleVerdict[] ListRefused(HospitalPolicy policy, SmallJob plan) =>
        [.. PolicyRules.Check(policy, plan.Open()).Where(verdict => verdict.Refusal is not null)];

    private static RoundTask Derive(SmallJob plan) => MadeUpSite.Derive(plan, MadeUpStudy.NameHospitals(9));

    private static RoundRefusal? Answer(SmallJob plan, HospitalPolicy? policy)
    {
        using var study = new MadeUpStudy(MadeUpStudy.NameHospitals(1));
        var site = study.CreateSite();
        if (policy is not null)
            site = site.With(
                new HospitalPrivacyOptions(policy, null, null, SecureRandomSource.Instance, TimeProvider.System));
        return StepRules.Check(Derive(plan), site);
    }
}
