using CsCheck;
using FedActors.Core.Evaluation;
using FedActors.Core.Tests.Reference;

namespace FedActors.Core.Tests.Evaluation;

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
        var points = RocCurve.Of(scores, labels).Points;
        var area = points.Zip(points.Skip(1), (one, next) =>
            (one.Specificity - next.Specificity) * (one.Sensitivity + next.Sensitivity) / 2).Sum();
        return Math.Abs(area - BinaryEvaluation.Auroc(scores, labels)) < 1e-12
            && points[^1] is { Sensitivity: 1, Specificity: 0 };
    });

    [Test]
    public void A_threshold_reproduces_its_sensitivity_and_specificity() => Judged.Sample((scores, labels) =>
    {
        var point = RocCurve.Of(scores, labels).At(specificity: 0.8);
        var metrics = BinaryEvaluation.Of(scores, labels, point.Threshold);
        return point.Specificity >= 0.8 && Math.Abs(metrics.Sensitivity!.Value - point.Sensitivity) < 1e-12
            && Math.Abs(metrics.Specificity!.Value - point.Specificity) < 1e-12;
    });

    [TestCase(0.1, 0.367)]
    [TestCase(0.36751, 0.36753)]
    public void A_threshold_has_few_digits_and_a_specificity_can_be_met_exactly(double lower, double threshold)
    {
        double[] scores = [.. Enumerable.Repeat(lower, 93), .. Enumerable.Repeat(0.367537, 8)];
        Assert.That(RocCurve.Of(scores, [.. new double[100], 1]).At(0.93), Is.EqualTo(new RocPoint(threshold, 1, 0.93)));
    }

    [Test]
    public void Groups_of_similar_predictions_hold_every_case_once_and_keep_equal_ones_together() =>
        Judged.Sample((scores, labels) =>
        {
            var groups = CalibrationCurve.Of(scores, labels, areShares: true);
            return groups.Sum(group => group.Cases) == scores.Length
                && Math.Abs(groups.Sum(group => group.Cases * group.Observed) - labels.Sum()) < 1e-9
                && Math.Abs(groups.Sum(group => group.Cases * group.Predicted) - scores.Sum()) < 1e-9
                && groups.Select(group => group.Predicted).Distinct().Count() == groups.Length;
        });

    [TestCase("100")]
    [TestCase("500")]
    [TestCase("1000")]
    public void The_share_of_survivors_is_the_one_that_R_computes(string time)
    {
        var curve = KaplanMeier.Of(ReferencePatients.Column("days"), ReferencePatients.Column("died"));
        Assert.That(curve.At(double.Parse(time)), Is.EqualTo(ReferencePatients.Of("kaplan-meier", time).Value).Within(1e-11));
    }

    [Test]
    public void Patients_are_at_risk_until_the_end_of_their_observation()
    {
        var curve = KaplanMeier.Of([3, 1, 2, 2], [1, 0, 1, 0]);
        Assert.That(curve.Steps.ToArray(), Is.EqualTo(((double, double)[])[(2, 1 - 1 / 3.0), (3, 0)]));
        Assert.That(((double[])[0, 1, 2, 3, 4]).Select(curve.AtRisk), Is.EqualTo((int[])[4, 4, 3, 1, 0]));
        Assert.That(curve.EndOf(share: 0.5), Is.EqualTo(2));
    }
}
