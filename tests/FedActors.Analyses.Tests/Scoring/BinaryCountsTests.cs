using CsCheck;
using FedActors.Analyses.Models;
using FedActors.Analyses.Scoring;
using FedActors.Analyses.Tables;

namespace FedActors.Analyses.Tests.Scoring;

public class BinaryCountsTests
{
    private const int Bits = 10;

    private static readonly Gen<(double[] Scores, double[] Labels)> Patients =
        (from place in Gen.Double[-9, 9]
         from noise in Gen.Double[-3, 3]
         from sick in Gen.Bool
         select (Score: 1 / (1 + Math.Exp(-(place + (sick ? noise : -noise)))), Label: sick ? 1.0 : 0.0))
        .Array[1, 60]
        .Select(patients =>
            (patients.Select(patient => patient.Score).ToArray(), patients.Select(patient => patient.Label).ToArray()));

    [Test]
    public void The_calibration_error_matches_its_definition_up_to_rounding() => Patients.Sample(patients =>
    {
        // Each group spans one unit of log odds. The first and last groups are open-ended.
        var expected = patients.Scores.Zip(patients.Labels, (score, label) => (score, label))
            .GroupBy(one => Math.Clamp(Math.Floor(Math.Log(one.score / (1 - one.score)) + 8), 0, 15))
            .Sum(group => Math.Abs(group.Sum(one => one.score - one.label))) / patients.Scores.Length;
        var step = Math.ScaleB(1, -Bits) / (2.0 * patients.Scores.Length);
        Assert.That(Figures(patients.Scores, patients.Labels).CalibrationError,
            Is.EqualTo(expected).Within(ScoreHistogram.Groups * step + 1e-12));
    });

    [Test]
    public void The_stated_error_of_the_AUROC_is_reached_if_all_scores_share_one_bin()
    {
        var figures = Figures([0.501, 0.502], [0, 1]);
        Assert.That((figures.Auroc, figures.AurocError), Is.EqualTo((0.5, 0.5)));
        Assert.That(Ranks.ComputeAuroc([0.501, 0.502], [0, 1]), Is.EqualTo(1));
    }

    [Test]
    public void Scores_of_exactly_0_and_1_have_bins_and_a_finite_loss()
    {
        var figures = Figures([0, 1, 1, 0], [0, 1, 0, 1]);
        Assert.That(figures.Auroc, Is.EqualTo(0.5));
        Assert.That(figures.LogLoss, Is.EqualTo(-Math.Log(Predictions.SmallestProbability) / 2).Within(1e-3));
        Assert.Throws<ArgumentException>(() => Figures([double.NaN], [0]));
    }

    private static Metrics Figures(double[] scores, double[] labels)
    {
        var counting = new BinaryCounts();
        var counts = new long[counting.Length];
        counting.Count(scores, Outcomes.Binary(labels), Bits, counts);
        return counting.Of(counts, Bits)!;
    }
}
