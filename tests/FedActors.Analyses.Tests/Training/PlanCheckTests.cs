using FedActors.Analyses.Training;
using FedActors.Core.Faults;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Analyses.Tests.Training;

public class PlanCheckTests
{
    private static readonly JobPlan Plan = new(
        "test", Seed: 1, Patients: 100, new ModelPlan(ModelKind.LogisticRegression, ["x"]),
        new TrainingPlan(Algorithm.FedAvg, 20, 1, 0.1, null, 0),
        new CohortRules(3, 1, TimeSpan.FromMinutes(1), [], 0, 1),
        new SecureAggregationPlan(true, 32, 8, 4096, TimeSpan.FromMinutes(1)), new PrivacyPlan(PrivacyMode.Off),
        new EvaluationPlan(5, Metric.Auroc, ByHospitals: true));

    [Test]
    public void A_plan_that_can_be_carried_out_has_no_fault() => Assert.That(Faults(Plan), Is.Empty);

    [Test]
    public void Keeping_the_best_model_or_stopping_early_is_refused_if_hospitals_do_not_evaluate(
        [Values(KeptModel.Last, KeptModel.Best)] KeptModel keep, [Values(0, 3)] int patience)
    {
        var selects = Plan with { Evaluation = Plan.Evaluation with { Keep = keep, Patience = patience } };
        var path = keep == KeptModel.Best ? "job.evaluation.keep" : "job.evaluation.patience";
        JobPlan[] without =
        [
            selects with { Evaluation = selects.Evaluation with { ByHospitals = false } },
            selects with { SecureAggregation = selects.SecureAggregation with { Enabled = false } },
            selects with { Privacy = new PrivacyPlan(PrivacyMode.PatientLocal, Epsilon: 1) },
        ];
        Assert.That(Faults(selects), Is.Empty);
        foreach (var plan in without)
        {
            if (keep == KeptModel.Last && patience == 0)
                Assert.That(Faults(plan), Has.None.Matches<Fault>(fault => fault.Where.Contains("job.evaluation")));
            else
                Assert.That(Faults(plan), Has.One.Matches<Fault>(
                    fault => fault.Number == InputFaults.NotAllowedTogether && fault.Where == $"job.conf: {path}"));
        }
    }

    [Test]
    public void A_plan_whose_evaluation_counts_would_overflow_the_ring_is_refused()
    {
        var fine = Plan with { SecureAggregation = Plan.SecureAggregation with { Range = 0.5 } };
        Assert.That(Faults(fine, hospitals: 8000), Has.One.Matches<Fault>(
            fault => fault.Where == "job.conf: job.evaluation.by-hospitals" && fault.Fix.Contains("ring-bits = 64")));
        Assert.That(
            Faults(fine with { SecureAggregation = fine.SecureAggregation with { RingBits = 64 } }, hospitals: 8000),
            Is.Empty);
        Assert.That(Faults(fine with { Evaluation = fine.Evaluation with { ByHospitals = false } }, hospitals: 8000),
            Is.Empty);
    }

    [TestCase(1, 7, true)]
    [TestCase(0.5, 5, true)]
    [TestCase(0.5, 7, false)]
    public void Noise_is_shared_by_those_a_round_invites_and_not_by_all_hospitals(
        double fraction, int survivors, bool isFine)
    {
        var plan = Plan with
        {
            Cohort = Plan.Cohort with { Fraction = fraction },
            Privacy = new PrivacyPlan(PrivacyMode.PatientDistributed, Epsilon: 2, MinimumSurvivors: survivors),
            Evaluation = Plan.Evaluation with { ByHospitals = false },
        };
        var cohort = FederationState.CohortSize(10, plan.CohortRules);

        if (isFine)
        {
            Assert.That(Faults(plan, hospitals: 10), Is.Empty);
            Assert.That(RoundCode.ChooseThresholds(plan, cohort).MinSurvivors, Is.GreaterThanOrEqualTo(survivors));
        }
        else
        {
            Assert.That(Faults(plan, hospitals: 10), Has.One.Property("Number").EqualTo(
                PrivacyFaults.ModeNeedsOtherSettings).And.Property("Fix").StartsWith("Set it to 5 or fewer"));
            Assert.Throws<ArgumentOutOfRangeException>(() => RoundCode.ChooseThresholds(plan, cohort),
                "no round of this job could be opened");
        }
    }

    private static Fault[] Faults(JobPlan plan, int hospitals = 5) =>
    [
        .. PlanCheck.Faults(
            plan, Enumerable.Range(0, hospitals).ToDictionary(i => new HospitalId($"h{i:0000}"), _ => 20),
            updateLength: 2, "job.conf"),
    ];
}
