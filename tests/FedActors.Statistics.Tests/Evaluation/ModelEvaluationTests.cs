using FedActors.Protocol.Faults;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Tests.Evaluation;

public class ModelEvaluationTests
{
    [Test]
    public void Classes_are_judged_one_against_the_rest()
    {
        var metrics = Evaluated([.7, .2, .1, .5, .4, .1, .1, .1, .8, .3, .3, .4], Outcomes.Class([0, 1, 2, 0], 3));
        Assert.Multiple(() =>
        {
            // Class 0: 3 of 4 pairs; class 1: 3 of 3; class 2: 3 of 3.
            Assert.That(metrics.MacroAuroc, Is.EqualTo((.75 + 1 + 1) / 3).Within(1e-15));
            Assert.That(metrics.Accuracy, Is.EqualTo(.5));
            Assert.That(metrics.LogLoss, Is.EqualTo(-(Math.Log(.7) + Math.Log(.4) + Math.Log(.8) + Math.Log(.3)) / 4)
                .Within(1e-15));
        });
    }

    [Test]
    public void A_class_that_nobody_has_is_left_out_of_the_mean()
    {
        Assert.That(Evaluated([.8, .1, .1, .2, .7, .1], Outcomes.Class([0, 1], 3)).MacroAuroc,
            Is.EqualTo(1));
        Assert.That(Evaluated([.8, .2], Outcomes.Class([0], 2)).MacroAuroc, Is.NaN);
    }

    [Test]
    public void Numbers_are_judged_in_the_units_of_their_column()
    {
        var metrics = Evaluated([1, 2, 4], Outcomes.Real([1, 3, 5], unit: 10));
        Assert.That((metrics.Rmse, metrics.RSquared), Is.EqualTo((10 * Math.Sqrt(2 / 3.0), 0.75)).Within(1e-12));
        Assert.That(Evaluated([1, 2], Outcomes.Real([1, 1])).RSquared, Is.NaN);
    }

    [Test]
    public void Concordance_counts_pairs_of_which_one_is_known_to_have_lived_longer()
    {
        // Events occur at 2 and 4. The patient censored at 2 outlives the event at 2. The one censored at 1 is in no
        // pair.
        var outcomes = Outcomes.Survival([2, 4, 2, 1, 5], [1, 1, 0, 0, 0]);
        var metrics = Evaluated([3, 1, 3, 9, 2], outcomes);
        // Pairs: (0,1) right, (0,2) tied, (0,4) right, (1,4) wrong.
        Assert.That((metrics.CIndex, metrics.Events), Is.EqualTo((2.5 / 4, 2)));
        Assert.That(Evaluated([1, 2], Outcomes.Survival([1, 2], [0, 0])).CIndex, Is.NaN);
    }

    [Test]
    public void A_model_whose_answers_are_no_numbers_has_diverged(
        [Values(double.NaN, double.PositiveInfinity)] double x)
    {
        Outcomes[] outcomes =
        [
            Outcomes.Binary([0, 1, 0, 1]), Outcomes.Class([0, 1], 2), Outcomes.Real([1, 2, 3, 4]),
            Outcomes.Survival([1, 2, 3, 4], [1, 0, 1, 0]),
        ];
        foreach (var each in outcomes)
            Assert.That(() => Evaluated([.5, .5, x, x], each),
                Throws.InstanceOf<FaultException>().With.Message.Contains("FA-4004"), $"{each.Kind}");
    }

    [Test]
    public void As_many_answers_as_patients_are_asked_for() =>
        Assert.That(() => Evaluated([1, 2], Outcomes.Class([0, 1], 2)), Throws.ArgumentException);

    [Test]
    public void A_hospital_keeps_the_metric_of_a_program_that_sends_no_predictions()
    {
        var dice = new Metric("dice", 0, 1, true);
        var rows = new Predictions(
            default, Outcomes.None(0))
        { CustomMetricSums = [MetricSums.FromValues(dice, [0.5, 0.75, 1])] };

        var test = LocalEvaluation.Compute("weights", rows, isHeldOut: true);

        Assert.That(test.Patients, Is.EqualTo(3));
        Assert.That(test.Figures.Single().Value, Is.EqualTo(0.75));
    }

    private static Metrics Evaluated(double[] answers, Outcomes truth) =>
        Evaluator.Score(new Predictions(answers, truth));
}
