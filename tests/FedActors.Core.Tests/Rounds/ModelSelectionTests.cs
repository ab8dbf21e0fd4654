using FedActors.Core.Evaluation;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;

namespace FedActors.Core.Tests.Rounds;

public class ModelSelectionTests
{
    [Test]
    public void The_earliest_best_model_wins_and_each_round_evaluates_the_previous_model()
    {
        var rounds = Rounds(0.5, null, 0.8, null, 0.8, null, 0.7);
        Assert.That(ModelSelection.Best(rounds, Metric.Auroc), Is.EqualTo(2));
        Assert.That(ModelSelection.Best(rounds, Metric.LogLoss), Is.EqualTo(0), "the smallest loss wins");
        Assert.That(ModelSelection.Best(OfNumbers(2, 0.5, 0.6), Metric.Rmse), Is.EqualTo(1), "the smallest error wins");
        Assert.That(ModelSelection.Best(OfNumbers(2, 0.5, 0.6), Metric.RSquared), Is.EqualTo(0));
        Assert.That(ModelSelection.Best(OfSurvival((0.5, 2), (0.6, 1), (0.7, 3)), Metric.PartialLogLoss),
            Is.EqualTo(1));
        Assert.That(ModelSelection.Best(OfSurvival((0.5, 2), (0.6, 1), (0.7, 3)), Metric.CIndex), Is.EqualTo(2));
        Assert.That(ModelSelection.Best(Rounds(null, null), Metric.Auroc), Is.Null);
        Assert.That(ModelSelection.Best(Rounds(double.NaN, 0.6), Metric.Auroc), Is.EqualTo(1),
            "NaN is ignored");
    }

    [Test]
    public void A_job_ends_with_its_last_model_unless_it_keeps_the_best()
    {
        var rounds = Rounds(0.5, 0.9, 0.8);
        Assert.That(ModelSelection.Kept(rounds, Plan()), Is.EqualTo(3));
        Assert.That(ModelSelection.Kept(rounds, Plan() with { Keep = KeptModel.Best }), Is.EqualTo(1));
        Assert.That(ModelSelection.Kept(Rounds(null, null), Plan() with { Keep = KeptModel.Best }), Is.EqualTo(2),
            "nobody evaluated");
        Assert.That(ModelSelection.Kept(Rounds(0.5, null), Plan() with { Keep = KeptModel.Best }), Is.EqualTo(2),
            "only the untrained model was evaluated");
        Assert.That(ModelSelection.Kept([], Plan() with { Keep = KeptModel.Best }), Is.Zero);
    }

    [Test]
    public void A_job_stops_when_the_evaluations_without_improvement_reach_its_patience()
    {
        var two = Plan() with { Patience = 2 };
        Assert.That(ModelSelection.IsExhausted(Rounds(0.5, 0.9, 0.8), two), Is.False);
        Assert.That(ModelSelection.IsExhausted(Rounds(0.5, 0.9, null, 0.8, null, 0.9), two), Is.True);
        Assert.That(ModelSelection.IsExhausted(Rounds(0.5, 0.9, 0.8, 0.7, 0.95), two), Is.False,
            "the last model is the best");
        Assert.That(ModelSelection.IsExhausted(Rounds(0.9, 0.1, 0.1, 0.1), Plan()), Is.False,
            "early stopping is off");
    }

    [Test]
    public void The_newest_model_and_the_best_model_of_each_metric_are_kept()
    {
        Assert.That(ModelSelection.Needed([], Job()), Is.EqualTo(new[] { 0 }));
        Assert.That(ModelSelection.Needed(Rounds(0.5, 0.9, 0.8), Job()), Is.EquivalentTo(new[] { 0, 1, 3 }),
            "0 has the smallest loss");
        Assert.That(ModelSelection.Needed(Rounds(null, null), Job()), Is.EqualTo(new[] { 2 }));
    }

    private static EvaluationPlan Plan() => new(1, Metric.Auroc, ByHospitals: true);

    private static JobPlan Job() => new(
        "test", Seed: 1, Patients: 100, new ModelPlan(ModelKind.LogisticRegression, ["x"]),
        new TrainingPlan(Algorithm.FedAvg, 20, 1, 0.1, null, 0),
        new CohortPlan(3, 1, TimeSpan.FromMinutes(1), [], 0, 1),
        new SecureAggregationPlan(true, 32, 8, 4096, TimeSpan.FromMinutes(1)), new PrivacyPlan(PrivacyMode.Off),
        Plan());

    // Each value is used for every metric of one round. Null means that the round was not evaluated.
    private static RoundRecord[] Rounds(params double?[] values) =>
        Of(
            [.. values.Select(value => value is { } v
                ? new Metrics
                {
                    Hospitals = 3,
                    N = 10,
                    Positives = 5,
                    Auroc = v,
                    AurocError = 0,
                    Accuracy = v,
                    LogLoss = v,
                    Sensitivity = v,
                    Specificity = v,
                    CalibrationError = v,
                }
                : null)]);

    private static RoundRecord[] OfNumbers(params double[] values) =>
        Of([.. values.Select(value => new Metrics
        {
            Hospitals = 3, N = 10,
            Beyond = 0,
            Rmse = value,
            RmseError = 0,
            RSquared = value,
            RSquaredError = 0,
        })]);

    private static RoundRecord[] OfSurvival(params (double CIndex, double Loss)[] values) =>
        Of([.. values.Select(value => new Metrics
        {
            Hospitals = 3, N = 10,
            Events = 5,
            CIndex = value.CIndex,
            PartialLogLoss = value.Loss,
        })]);

    private static RoundRecord[] Of(Metrics?[] figures) =>
    [
        .. figures.Select((one, i) => new RoundRecord(
            new RoundId("job", i + 1, 1), [], [], Digest.Of([(byte)i]), 0, null, 0, 0, 0, TimeSpan.Zero, default,
            one)),
    ];
}
