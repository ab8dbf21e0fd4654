using FedActors.Core.Results;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Tests.Plans;

public class ModelRulesTests
{
    private static readonly TrainingPlan Job = TestPlans.Small(features: 1).Bind();

    [Test]
    public void Every_model_has_metrics_for_what_it_learns_and_no_others(
        [Values] ModelKind kind, [ValueSource(typeof(Metric), nameof(Metric.BuiltIn))] Metric metric)
    {
        foreach (var outcome in ModelTraits.Of(kind).Outcomes)
        {
            var plan = PlanJob(kind, outcome) with { Evaluation = new EvaluationPlan { Metric = metric.Name } };
            var fits = metric == Metric.Auto || Metric.ListFor(outcome).Contains(metric);
            Assert.That(ModelRules.FindFaults(plan).Select(fault => fault.Number),
                Is.EqualTo(fits ? [] : new[] { ModelFaults.MetricNotOfModel }), $"{outcome}");
        }
    }

    [Test]
    public void A_target_that_the_model_does_not_learn_is_refused_and_the_keys_are_named()
    {
        var fault = ModelRules.FindFaults(PlanJob(ModelKind.Cox, OutcomeKind.Real)).Single();

        Assert.That((fault.Number, fault.Where), Is.EqualTo((ModelFaults.OutcomeNotOfModel, "job.model.kind")));
        Assert.That(fault.What, Does.Contain("real target").And.Contain("only survival"));
    }

    [Test]
    public void Weights_fit_only_a_model_whose_inputs_have_the_same_meaning()
    {
        var design = Job.Model.Design;
        var scaled = Job.With(design with { Features = [design.Features[0] with { Scale = 12 }] });
        var earlier =
            new JobResult("earlier", "train", []) { Model = ModelJson.Describe(Job.Model), WeightsSha256 = "any" };

        Assert.That(Job.Inherit(earlier), Is.Not.Null);
        Assert.That(scaled.Inherit(earlier), Does.Contain("design"), "It takes the earlier scale.");
        Assert.That(TestPlans.Small(features: 2).Bind().Inherit(earlier), Is.Null);
        Assert.That(scaled.ComputeHash(default), Is.Not.EqualTo(Job.ComputeHash(default)));
    }

    private static TrainingPlan PlanJob(ModelKind kind, OutcomeKind outcome)
    {
        var target = outcome switch
        {
            OutcomeKind.Survival => new TargetPlan { Time = "days", Event = "y" },
            OutcomeKind.Class => new TargetPlan { Column = "y", Classes = ["a", "b"] },
            OutcomeKind.Labels => new TargetPlan { Classes = ["a", "b"] },
            OutcomeKind.Nothing => new TargetPlan(),
            _ => new TargetPlan { Column = "y" },
        };
        var model = new ModelPlan(kind, []) { Run = "chest.py", Tensors = ["weight 1"] };
        return Job with
        {
            Context = TestPlans.Small().ForScript("chest", "weight 1").Bind().Context,
            Model = model.With(Job.Model.Design with { Target = target with { Kind = outcome } })
        };
    }
}
