using FedActors.Analyses.Training;
using FedActors.Core.Faults;
using FedActors.Core.Privacy;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Hospital.Agent;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Policy;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Tests.Policy;

public sealed class PolicyRulesTests
{
    internal static readonly UpdateLimits Updates = new(
        [Algorithm.FedAvg, Algorithm.FedProx], MinimumRange: 1, MinimumRangePerPath: 0.5, MaximumLearningRate: 3,
        MaximumLocalSteps: 20, MaximumL2PerPatient: 0.1, MaximumProximalMu: 0.5, MinimumBatchSize: 4,
        MaximumWeights: 100, MinimumWeightCap: 1000)
    {
        AllowsTrainingWithoutNoise = true,
    };

    private static readonly HospitalPolicy Policy = new(
        "ward", WithoutNoise.Refuse, [PrivacyMode.PatientLocal, PrivacyMode.PatientDistributed],
        Lifetime: new PrivacyBudget(4, 1e-5),
        PerJob: new PrivacyBudget(2, 1e-6), new CompositionRule(null, 0), NominalPatients: 2000, MinimumCohort: 4,
        MinimumPatients: 500,
        MinimumNoiseMultiplier: 0.8, MaximumSamplingRate: 0.25, MaximumRounds: 30, MinimumSurvivors: 5,
        AssumedColluders: 1,
        SecureAggregationRequired: true)
    {
        Updates = Updates,
    };

    private static readonly JobPlan Plan = new(
        "job", 1, Patients: 1000, new ModelPlan(ModelKind.LogisticRegression, ["x"]),
        new TrainingPlan(Algorithm.FedAvg, 20, 1, 1, null, 0),
        new CohortRules(4, 1, TimeSpan.FromMinutes(1), [], 0, 1),
        new SecureAggregationPlan(true, 32, 8, 4096, TimeSpan.FromMinutes(1)),
        new PrivacyPlan(PrivacyMode.PatientLocal, Epsilon: 2, SamplingRate: 0.2), new EvaluationPlan(1, Metric.Auroc));

    private static readonly PrivacyPlan Shared = Plan.Privacy with
    {
        Mode = PrivacyMode.PatientDistributed,
        MinimumSurvivors = 5,
    };

    private static IEnumerable<TestCaseData> Offences() =>
    [
        new(Policy, Plan with { Privacy = new PrivacyPlan(PrivacyMode.Off) }, "without-noise",
            PrivacyFaults.ModeNotAllowed),
        new(Policy with { Modes = [PrivacyMode.PatientDistributed] }, Plan, "modes", PrivacyFaults.ModeNotAllowed),
        new(Policy, Plan with { Privacy = Plan.Privacy with { Epsilon = 2.01 } }, "epsilon-per-job",
            HospitalFaults.JobBudgetAbovePolicy),
        new(Policy, Plan with { Privacy = Plan.Privacy with { Delta = 1.1e-6 } }, "delta-per-job",
            HospitalFaults.JobBudgetAbovePolicy),
        new(Policy with { MinimumNoiseMultiplier = 20 }, Plan, "minimum-noise-multiplier",
            HospitalFaults.NoiseBelowPolicy),
        new(Policy, Plan with { Privacy = Plan.Privacy with { SamplingRate = 0.26 } }, "maximum-sampling-rate",
            HospitalFaults.SamplingAbovePolicy),
        new(Policy, Plan with { Privacy = Plan.Privacy with { Spare = 0.51 } }, "maximum-rounds",
            HospitalFaults.RoundsAbovePolicy),
        new(Policy, Plan with { Privacy = Shared with { MinimumSurvivors = 4 } }, "minimum-survivors",
            HospitalFaults.SurvivorsBelowPolicy),
        new(Policy, Plan with { Privacy = Shared with { AssumedColluders = 0 } }, "assumed-colluders",
            HospitalFaults.SurvivorsBelowPolicy),
        new(Policy, Plan with { Cohort = Plan.Cohort with { Minimum = 3 } }, "minimum-cohort",
            PrivacyFaults.CohortBelowPolicy),
        new(Policy, Plan with { DistinctPatients = 499 }, "minimum-patients", HospitalFaults.PatientsBelowPolicy),
        new(Policy, Plan with { Patients = 499 }, "minimum-patients", HospitalFaults.PatientsBelowPolicy),
        new(Policy, Plan with { SecureAggregation = Plan.SecureAggregation with { Enabled = false } },
            "secure-aggregation-required",
            FaultNumber.SecureSumsRequired),
        Shaping("algorithms", training => training with { Algorithm = Algorithm.FedAdam }),
        Shaping("maximum-learning-rate", training => training with { LearningRate = 3.1 }),
        Shaping("maximum-local-steps", training => training with { LocalSteps = 21, LearningRate = 0.1 }),
        Shaping("minimum-range-per-path", training => training with { LocalSteps = 17 }),
        Shaping("maximum-l2-per-patient", training => training with { L2 = 101 }),
        Shaping("maximum-proximal-mu", training => training with { Algorithm = Algorithm.FedProx, ProximalMu = 0.6 }),
        new(Policy, Plan with { SecureAggregation = Plan.SecureAggregation with { Range = 0.9 } }, "minimum-range",
            TrainingFaults.UpdateAgainstPolicy),
        new(Policy, Plan with { Model = Plan.Model with { Kind = ModelKind.Mlp, Hidden = [34] } }, "maximum-weights",
            TrainingFaults.UpdateAgainstPolicy),
        new(Policy, Plan with { Model = Plan.Model with { Kind = ModelKind.Mlp, Hidden = [65536, 65536, 65536] } },
            "maximum-weights", TrainingFaults.UpdateAgainstPolicy),
    ];

    private static TestCaseData Shaping(string rule, Func<TrainingPlan, TrainingPlan> change) =>
        new(Policy, Plan with { Training = change(Plan.Training) }, rule, TrainingFaults.UpdateAgainstPolicy);

    // With noise a batch of a fixed size is refused for another reason.
    [Test]
    public void A_job_without_noise_has_no_smaller_batches_than_the_policy_allows([Values(3, 4)] int size)
    {
        var plan = Plan with
        {
            Privacy = new PrivacyPlan(PrivacyMode.Off),
            Training = Plan.Training with { BatchSize = size },
        };
        Assert.That(
            Refused(Policy with { WithoutNoise = WithoutNoise.AnyHospitals }, plan).Select(verdict => verdict.Rule),
            size < 4 ? Is.EqualTo(new[] { "minimum-batch-size" }) : Is.Empty);
    }

    // A hospital evaluates on no more patients than the cap. With a cap of 1, a sum would be about one patient of each.
    [Test]
    public void A_job_without_noise_counts_no_fewer_patients_than_the_policy_allows([Values(1, 999, 1000)] int cap)
    {
        var plan = Plan with
        {
            Privacy = new PrivacyPlan(PrivacyMode.Off),
            SecureAggregation = Plan.SecureAggregation with { WeightCap = cap },
        };
        Assert.That(
            Refused(Policy with { WithoutNoise = WithoutNoise.AnyHospitals }, plan).Select(verdict => verdict.Rule),
            cap < 1000 ? Is.EqualTo(new[] { "minimum-weight-cap" }) : Is.Empty);
    }

    // Two sums over the same hospitals, of which one trained from another state, differ by that hospital's update.
    [TestCase(WithoutNoise.SameHospitals, true, false)]
    [TestCase(WithoutNoise.SameHospitals, false, true)]
    [TestCase(WithoutNoise.AnyHospitals, true, true)]
    public void With_the_stricter_rule_a_hospital_keeps_no_state_that_the_hub_could_choose(
        WithoutNoise rule, bool keepsState, bool isAllowed)
    {
        var plan = Plan with
        {
            Privacy = new PrivacyPlan(PrivacyMode.Off),
            Training = Plan.Training with { LocalLayers = keepsState ? ["weights"] : [] },
        };

        Assert.That(Refused(Policy with { WithoutNoise = rule }, plan), isAllowed ? Is.Empty : Has.Length.EqualTo(1));
        Assert.That(PolicyRules.Check(rule, plan).Refusal, isAllowed ? Is.Null : Is.Not.Null, "without a policy file");
    }

    [Test]
    public void A_job_that_keeps_every_rule_may_run()
    {
        Assert.That(Refused(Policy, Plan), Is.Empty);
        Assert.That(Refused(Policy, Plan with { Privacy = Shared }), Is.Empty);
        Assert.That(
            Refused(
                Policy with { WithoutNoise = WithoutNoise.AnyHospitals },
                Plan with { Privacy = new PrivacyPlan(PrivacyMode.Off) }),
            Is.Empty);
    }

    [TestCaseSource(nameof(Offences))]
    public void A_job_that_breaks_one_rule_is_refused_by_that_rule_and_declined(
        HospitalPolicy policy, JobPlan plan, string rule, FaultNumber number)
    {
        var refused = Refused(policy, plan);
        Assert.That(refused.Select(verdict => verdict.Rule), Is.EqualTo(new[] { rule }));
        Assert.That(refused[0].Refusal!.Number, Is.EqualTo(number));
        Assert.That(Answer(plan, policy),
            Is.InstanceOf<OfferAnswer.Decline>().With.Property("Reason").EqualTo(DropReason.PrivacyRefused)
                .And.Property("Detail").StartsWith(number.Code()));
    }

    [Test]
    public void A_job_with_an_unknown_privacy_cost_is_refused() =>
        Assert.That(PolicyRules.Check(Policy, Plan, terms: null)
            .Where(verdict => verdict.Refusal is not null).Select(verdict => verdict.Rule),
            Does.Contain("epsilon-per-job").And.Contain("minimum-noise-multiplier"));

    [Test]
    public void A_job_with_noise_is_refused_where_there_is_no_policy() =>
        Assert.That(Answer(Plan, null),
            Is.InstanceOf<OfferAnswer.Decline>().With.Property("Detail").StartsWith(PrivacyFaults.PolicyMissing.Code()));

    [Test]
    public void A_cohort_smaller_than_the_policy_asks_for_is_refused_whatever_the_plan_says() =>
        Assert.That(
            PolicyRules.Check(Policy, Plan, TermsOf(Plan), cohort: 3)
                .Single(verdict => verdict.Refusal is not null).Rule,
            Is.EqualTo("minimum-cohort"));

    [Test]
    public void Every_rule_gets_a_verdict_even_if_other_rules_refuse() =>
        Assert.That(
            PolicyRules.Check(Policy with { Modes = [] },
                Plan with { Patients = 1, Privacy = Shared with { MinimumSurvivors = 2 } }, null),
            Has.Length.EqualTo(11 + 11));

    private static RuleVerdict[] Refused(HospitalPolicy policy, JobPlan plan) =>
        [.. PolicyRules.Check(policy, plan, TermsOf(plan))
            .Where(verdict => verdict.Refusal is not null)];

    private static PrivacyTerms? TermsOf(JobPlan plan) =>
        plan.Privacy.Mode == PrivacyMode.Off ? null : JobPrivacy.Terms(plan);

    private static OfferAnswer Answer(JobPlan plan, HospitalPolicy? policy)
    {
        var berlin = new HospitalId("berlin");
        HospitalId[] others = [.. Enumerable.Range(0, 9).Select(i => new HospitalId($"h{i}"))];
        return ParticipationState.Create(berlin).AnswerTraining(
            new RoundProtocol.RoundOffered(new RoundId("job", 1, 1), plan, PlanHash.Of(plan), default,
                [berlin, .. others]),
            new HospitalFacts(Round: null, CanMask: true, RequiresSecureSums: false, policy));
    }
}
