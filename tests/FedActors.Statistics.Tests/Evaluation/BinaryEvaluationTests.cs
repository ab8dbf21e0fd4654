using CsCheck;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Classification;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Tests.Evaluation;

public class BinaryEvaluationTests
{
    // Few distinct scores, so that ties are the rule.
    private static readonly Gen<(double[] Scores, double[] Labels)> Judged =
        Gen.Select(Gen.Int[0, 6].Select(k => k / 6.0), Gen.Bool.Select(b => b ? 1.0 : 0.0)).Array[1, 60]
            .Select(rows => (rows.Select(row => row.Item1).ToArray(), rows.Select(row => row.Item2).ToArray()));

    [TestCase(0.00123, 0.0012)]
    [TestCase(0.374, 0.37)]
    [TestCase(0.997, 0.99)]
    [TestCase(1, 0.5)]
    public void The_threshold_is_the_share_of_positive_patients_and_never_1(double share, double threshold) =>
        Assert.That(Metric.ChooseThreshold(share), Is.EqualTo(threshold));

    [Test]
    public void Auroc_is_the_share_of_pairs_in_the_right_order_with_ties_half() => Judged.Sample((scores, labels) =>
    {
        var (wins, pairs) = (0.0, 0);
        for (var i = 0; i < scores.Length; i++)
        {
            for (var j = 0; j < scores.Length; j++)
            {
                if (labels[i] != 1 || labels[j] != 0)
                    continue;
                pairs++;
                wins += scores[i] > scores[j] ? 1 : scores[i] == scores[j] ? 0.5 : 0;
            }
        }
        var auroc = Ranks.ComputeAuroc(scores, labels);
        return pairs == 0 ? double.IsNaN(auroc) : Math.Abs(auroc - wins / pairs) < 1e-14;
    });

    [Test]
    public void Counts_and_shares_agree() => Judged.Sample((scores, labels) =>
    {
        var m = Evaluate(scores, labels);
        var (missed, falseAlarms) = (m.Missed!.Value, m.FalseAlarms!.Value);
        var positives = labels.Count(label => label == 1);
        var negatives = labels.Length - positives;
        return m.N == scores.Length
            && missed == scores.Zip(labels).Count(row => row is { Second: 1, First: < 0.5 })
            && falseAlarms == scores.Zip(labels).Count(row => row is { Second: 0, First: >= 0.5 })
            && Math.Abs(m.GetValue(Metric.Accuracy) - (1 - (missed + falseAlarms) / m.N)) < 1e-12
            && (positives == 0 ? double.IsNaN(m.GetValue(Metric.Sensitivity))
                : Math.Abs(m.GetValue(Metric.Sensitivity) - (1 - missed / positives)) < 1e-12)
            && (negatives == 0 ? double.IsNaN(m.GetValue(Metric.Specificity))
                : Math.Abs(m.GetValue(Metric.Specificity) - (1 - falseAlarms / negatives)) < 1e-12);
    });

    [Test]
    public void A_certain_but_wrong_prediction_has_a_large_finite_loss()
    {
        var wrong = Evaluate([0, 1], [1, 0]);
        Assert.That(wrong.LogLoss, Is.EqualTo(-Math.Log(1e-15)).Within(1e-9));
        Assert.That(Evaluate([1, 0], [1, 0]).LogLoss, Is.EqualTo(0));
    }

    [Test]
    public void A_score_that_is_not_a_probability_is_refused([Values(-0.1, 1.1)] double score) =>
        Assert.That(() => Evaluate([score], [1]), Throws.ArgumentException);

    [Test]
    public void Scores_without_labels_or_patients_are_refused()
    {
        Assert.That(() => Evaluate([0.5, 0.5], [1]), Throws.ArgumentException);
        Assert.That(() => Evaluate([], []), Throws.ArgumentException);
    }

    private static Metrics Evaluate(double[] scores, double[] labels) =>
        Evaluator.Score(new Predictions(scores, Outcomes.Binary(labels)));
}
