using FedActors.Core.Results;
using FedActors.Statistics.Evaluation.BySubgroup;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Evaluation.Noisy;
using MathNet.Numerics.Distributions;

namespace FedActors.Statistics.Tests.Evaluation.Measures;

public sealed class MaskMetricsTests
{
    private const int Runs = 1000;

    [Test]
    public void The_Dice_is_the_mean_over_classes_however_many_patients_have_them()
    {
        var metrics = Estimate(new Class(Repeat(0.9, 30), []), new Class(Repeat(0.1, 10), [1, .. Repeat(0, 19)]));

        Assert.That(metrics.GetValue(Metric.Dice), Is.EqualTo(0.5).Within(1e-9));
        var findings = metrics.ByClass![1].FalseFindings;
        // R: prop.test(1, 20, correct = FALSE)
        Assert.That(
            new[] { findings.Mean, findings.Low, findings.High }, Is.EqualTo([0.05, 0.00888, 0.23613]).Within(1e-5));
    }

    [Test]
    public void No_published_figure_depends_on_a_small_class()
    {
        var common = new Class(Repeat(0.9, 30), []);

        var one = Estimate(common, new Class([0.2], Repeat(0, 29)));
        var four = Estimate(common, new Class(Repeat(0.7, 4), Repeat(1, 26)));

        Assert.That(one.ListClassesWithoutDice(), Is.EqualTo(["2"]));
        Assert.That(one.Own, Is.EqualTo(four.Own));
        Assert.That(ListRows(one, level: ""), Is.EqualTo(ListRows(four, level: "")));
    }

    [Test]
    public void A_small_group_without_the_class_has_no_share_of_false_findings()
    {
        var only = Estimate(new Class(Repeat(0.9, 26), Repeat(1, 4))).ByClass![0];

        Assert.That(only.Dice.Patients, Is.EqualTo(25));
        Assert.That(new[] { only.FalseFindings.Mean, only.FalseFindings.Patients }, Is.All.NaN);
    }

    [Test]
    public void Patients_without_any_lesion_give_false_findings_but_no_Dice()
    {
        var metrics = Estimate(new Class([], [.. Repeat(1, 5), .. Repeat(0, 15)]));

        Assert.That(metrics.GetValue(Metric.Dice), Is.NaN);
        Assert.That(metrics.ByClass![0].FalseFindings.Mean, Is.EqualTo(0.25));
    }

    [Test]
    public void A_subgroup_that_lacks_a_class_has_no_mean_Dice()
    {
        var metrics = Estimate(new Class(Repeat(0.5, 20), []), new Class([], Repeat(0, 20)));

        Assert.That(ListRows(metrics, level: "")[0][1], Is.EqualTo(0.5));
        Assert.That(ListRows(metrics, level: "F").Select(row => row[1]), Is.EqualTo([double.NaN, 0.5, double.NaN]));
    }

    // Treating these three classes as independent would cover only about 74%.
    [Test]
    public void The_interval_holds_when_the_classes_of_a_patient_are_perfectly_correlated()
    {
        var random = new Random(1);
        var covered = Enumerable.Range(0, Runs).Count(_ =>
        {
            var same = new Class([.. Enumerable.Range(0, 30).Select(_ => random.NextDouble())], []);
            return Estimate(same, same, same).Own[0] is { Low: <= 0.5, High: >= 0.5 };
        });

        Assert.That(covered, Is.InRange(0.93 * Runs, 0.97 * Runs));
    }

    [TestCase(0.1)]
    [TestCase(2)]
    public void The_interval_with_noise_holds_for_patients_whose_classes_are_all_found_or_all_missed(double noise)
    {
        var random = new Random(1);
        var evaluation = new NoisyDiceEvaluation(["1", "2", "4"], heldOut: 200);
        var group = new PerformanceRow(PerformanceRow.All, Level: "", Class: "", PublishedCount.Hidden);
        var covered = Enumerable.Range(0, Runs).Count(_ =>
        {
            var totals = new double[evaluation.Length];
            Normal.Samples(random, totals, mean: 0, noise);
            for (var patient = 0; patient < 200; patient++)
            {
                var dice = random.Next(2);
                evaluation.Add([1, dice, 1, dice, patient % 2, dice], outcome: 0, weight: 1, totals);
            }
            var columns = evaluation.Summarise(group, totals, noise).First().Own;
            return columns[1].Value <= 0.5 && 0.5 <= columns[2].Value;
        });

        Assert.That(covered, Is.InRange(0.93 * Runs, 0.995 * Runs));
    }

    [Test]
    public void A_patient_with_extreme_scores_in_all_classes_just_fills_the_clip()
    {
        var evaluation = new NoisyDiceEvaluation(["1", "2", "3", "4"], heldOut: 200);
        var vector = new double[evaluation.Length];

        evaluation.Add([1, 1, 1, 0, 0, 1, 0, 0], outcome: 0, weight: 1, vector);

        Assert.That(vector.Sum(value => value * value), Is.EqualTo(1).Within(1e-12));
    }

    private static double[] Repeat(double value, int patients) => [.. Enumerable.Repeat(value, patients)];

    private static Metrics Estimate(params Class[] classes)
    {
        var values = classes.SelectMany(item => new[] { item.Dice, item.FalseFindings });
        var sums = MaskMetrics.CreateSums(classes.Select((_, k) => $"{k + 1}"))
            .Zip(values, (empty, own) => empty.WithValues(own));
        var small = new SmallCounts(5);
        return MaskMetrics.Estimate([.. sums], minPatients: 10, small)!.RoundCounts(small);
    }

    // Each row has its patients, and then its figures.
    private static List<double[]> ListRows(Metrics metrics, string level)
    {
        var rows = MaskMetrics.Tabulate(new PerformanceRow("sex", level, Class: "", PublishedCount.Hidden), metrics);
        return [.. rows.Select(double[] (row) => [row.Patients, .. row.Own.Select(column => column.Value)])];
    }

    private sealed record Class(double[] Dice, double[] FalseFindings);
}
