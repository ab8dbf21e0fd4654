using CsCheck;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Classification;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Tests.Evaluation;

public sealed class CurveTests
{
    // Few distinct scores, so that ties are the rule. Both labels occur.
    private static readonly Gen<(double[] Scores, double[] Labels)> Judged =
        Gen.Select(Gen.Int[0, 12].Select(k => k / 12.0), Gen.Bool.Select(b => b ? 1.0 : 0.0)).Array[1, 90]
            .Select(rows => ((double[])[0.3, 0.7, .. rows.Select(row => row.Item1)],
                (double[])[0, 1, .. rows.Select(row => row.Item2)]));

    [Test]
    public void The_area_under_a_ROC_curve_is_the_AUROC() => Judged.Sample((scores, labels) =>
    {
        var points = RocCurve.Compute(scores, labels).Points;
        var area = points.Zip(points.Skip(1), (one, next) =>
            (one.Specificity - next.Specificity) * (one.Sensitivity + next.Sensitivity) / 2).Sum();
        return Math.Abs(area - Ranks.ComputeAuroc(scores, labels)) < 1e-12
            && points[^1] is { Sensitivity: 1, Specificity: 0 };
    });

    [Test]
    public void A_threshold_reproduces_its_sensitivity_and_specificity() => Judged.Sample((scores, labels) =>
    {
        var point = RocCurve.Compute(scores, labels).FindAtSpecificity(specificity: 0.8);
        var metrics = Evaluator.Score(new Predictions(scores, Outcomes.Binary(labels)), point.Threshold);
        return point.Specificity >= 0.8 && Math.Abs(metrics.Sensitivity!.Value - point.Sensitivity) < 1e-12
            && Math.Abs(metrics.Specificity!.Value - point.Specificity) < 1e-12;
    });

    [TestCase(0.1, 0.367)]
    [TestCase(0.36751, 0.36753)]
    public void A_threshold_has_few_digits_and_a_specificity_can_be_met_exactly(double lower, double threshold)
    {
        double[] scores = [.. Enumerable.Repeat(lower, 93), .. Enumerable.Repeat(0.367537, 8)];
        Assert.That(
            RocCurve.Compute(scores, [.. new double[100], 1])
                .FindAtSpecificity(0.93), Is.EqualTo(new RocPoint(threshold, 1, 0.93)));
    }
}
