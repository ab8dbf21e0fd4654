using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Learning.Tests.Rounds;

public class ModelSelectionTests
{
    private static readonly EvaluationPlan Plan = new() { Metric = "auroc", Keep = ModelChoice.Best };

    [TestCase("auroc", 2)]
    [TestCase("r-squared", 2)]
    [TestCase("c-index", 2)]
    [TestCase("log-loss", 1)]
    [TestCase("rmse", 1)]
    [TestCase("partial-log-loss", 1)]
    public void The_earliest_best_model_wins_and_an_undefined_metric_is_ignored(string name, int round)
    {
        var best = Select(Plan with { Metric = name }, double.NaN, 0.5, 0.8, double.NaN, 0.8, 0.5);

        Assert.That(best.Round, Is.EqualTo(round));
    }

    [Test]
    public void A_job_ends_with_its_last_model_unless_it_keeps_the_best()
    {
        Assert.That(Select(Plan, 0.5, 0.9, 0.8).KeepsBest, Is.True);
        Assert.That(Select(Plan with { Keep = ModelChoice.Last }, 0.5, 0.9, 0.8).KeepsBest, Is.False);
        Assert.That(Select(Plan).KeepsBest, Is.False, "nobody evaluated");
        Assert.That(Select(Plan, 0.5).KeepsBest, Is.False, "only the untrained model was evaluated");
        Assert.That(Select(Plan, 0.5, 0.4).KeepsBest, Is.True, "the untrained model beat a trained one");
    }

    [TestCase(2, false, new[] { 0.5, 0.9, 0.8 })]
    [TestCase(2, true, new[] { 0.5, 0.9, 0.8, 0.9 })]
    [TestCase(2, false, new[] { 0.5, 0.9, 0.8, 0.95, 0.7 })]
    [TestCase(0, false, new[] { 0.9, 0.1, 0.1, 0.1 })]
    public void A_job_stops_when_the_evaluations_without_improvement_reach_its_patience(
        int patience, bool stops, double[] values) =>
        Assert.That(Select(Plan, values).ShouldStopEarly(Plan with { Patience = patience }), Is.EqualTo(stops));

    [Test]
    public void An_evaluation_without_some_patients_neither_wins_nor_uses_up_the_patience()
    {
        var best = Select(Plan, 0.1, 0.5)
            .Update(2, 0.9, cases: 30, Metric.Auroc, Plan.Keep)
            .Update(3, 0.2, cases: 30, Metric.Auroc, Plan.Keep);

        Assert.That((best.Round, best.Worse, best.Incomplete), Is.EqualTo((1, 0, 2)));
    }

    [Test]
    public void An_evaluation_with_more_patients_replaces_a_better_figure_of_fewer()
    {
        var best = Select(Plan, 0.1, 0.9, 0.8).Update(3, 0.6, cases: 50, Metric.Auroc, Plan.Keep);

        Assert.That((best.Round, best.Worse, best.Incomplete), Is.EqualTo((3, 0, 2)));
    }

    private static ModelSelection Select(EvaluationPlan plan, params double[] values)
    {
        var metric = Metric.BuiltIn.Single(one => one.Name == plan.Metric);
        return values.Index().Aggregate(
            ModelSelection.None, (best, next) => best.Update(next.Index, next.Item, cases: 40, metric, plan.Keep));
    }
}
