using FedActors.Analyses.Training;
using FedActors.Core.Faults;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;

namespace FedActors.Analyses.Tests.Training;

public class ModelRulesTests
{
    private static readonly JobPlan Plan = new(
        "job", 1, 100, new ModelPlan(ModelKind.Cox, ["x"]) { Outcome = OutcomeKind.Survival },
        new TrainingPlan(Algorithm.FedAvg, 1, 1, 1, null, 0),
        new CohortRules(1, 1, TimeSpan.FromMinutes(1), [], 0, 1),
        new SecureAggregationPlan(false, 32, 8, WeightCap: 40, TimeSpan.FromMinutes(1)),
        new PrivacyPlan(PrivacyMode.Off), new EvaluationPlan(1, Metric.CIndex));

    [Test]
    public void Every_model_has_metrics_for_what_it_learns_and_no_others(
        [Values] ModelKind kind, [ValueSource(typeof(Metric), nameof(Metric.BuiltIn))] Metric metric)
    {
        foreach (var outcome in ModelTraits.Of(kind).Outcomes)
        {
            var plan = Plan with
            {
                Model = Plan.Model with { Kind = kind, Outcome = outcome },
                Evaluation = new EvaluationPlan(1, metric)
            };
            var fits = metric == Metric.Auto || ModelRules.MetricsOf(outcome).Contains(metric);
            Assert.That(Numbers(plan), Is.EqualTo(fits ? [] : new[] { TrainingFaults.MetricNotOfModel }), $"{outcome}");
        }
    }

    [Test]
    public void A_target_that_the_model_does_not_learn_is_refused_and_the_keys_are_named()
    {
        var plan = Plan with { Model = Plan.Model with { Outcome = OutcomeKind.Real } };
        var fault = ModelRules.Faults(plan, "job.conf").Single();
        Assert.That((fault.Number, fault.Where),
            Is.EqualTo((TrainingFaults.OutcomeNotOfModel, "job.conf: job.model.kind")));
        Assert.That(fault.ToString(),
            Does.Contain("real target").And.Contain("only survival").And.Contain("Choose another model, or another target."));
    }

    private static IEnumerable<FaultNumber> Numbers(JobPlan plan) =>
        ModelRules.Faults(plan, "job.conf").Select(fault => fault.Number);

    [Test]
    public void The_meaning_of_the_inputs_is_part_of_a_plans_hash()
    {
        var age = new InputPlan("age") { Kind = ColumnKind.Number, Centre = 60, Scale = 10 };
        var (plan, other) = (PlanOf(age), PlanOf(age with { Scale = 12 }));
        Assert.That(PlanHash.Of(other), Is.Not.EqualTo(PlanHash.Of(plan)));
        Assert.That(plan.Model.HasWeightsOf(other.Model), Is.False);

        JobPlan PlanOf(InputPlan input) => Plan.With(
            new Preparation([input], new TargetPlan { Time = "days", Event = "died", Kind = OutcomeKind.Survival }));
    }
}
