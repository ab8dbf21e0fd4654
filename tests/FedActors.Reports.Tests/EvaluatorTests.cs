using FedActors.Core.Results;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Inference;
using FedActors.Tables.Patients;

namespace FedActors.Reports.Tests;

/// <summary>The test from sums agrees with <see cref="Evaluator.Estimate"/>, which agrees with R.</summary>
public sealed class EvaluatorTests
{
    private const int Rows = 900;

    [Test]
    public void The_AUROC_and_its_interval_are_those_of_the_rows(
        [Values(1, 3)] int each, [Values(0.1, 6)] double spread)
    {
        var scores = Draw(1, Rows / each).SelectMany(score => Enumerable.Repeat(score - 0.5, each)).ToArray();
        var risks = Array.ConvertAll(scores, score => 1 / (1 + Math.Exp(1 - spread * score)));
        double[] labels = [.. Draw(2).Select((patientHash, row) => patientHash < risks[row] ? 1 : 0)];
        int[] patients = [.. Enumerable.Range(0, Rows).Select(row => row / each)];
        var rows = new Predictions(risks, Outcomes.Binary(labels)) { Patients = patients };

        var result = Test(rows);

        var exact = Evaluator.Estimate(rows, threshold: 0.27);
        AssertAgree(Metric.Auroc, result.Metrics!, exact, 5e-4);
        AssertAgree(Metric.Sensitivity, result.Metrics!, exact, 1e-9);
        Assert.That(result.FindTable("thresholds")!.Rows[2].Values[2], Is.InRange(0.9, 0.94));
        Assert.That(result.FindCurve("calibration")!.Points.Select(point => point[1] - point[0]),
            Has.Exactly(10).InRange(-0.15, 0.15));
    }

    [Test]
    public void The_macro_AUROC_and_its_interval_are_those_of_the_rows()
    {
        double[] shares = [.. Draw(1, 3 * Rows).Chunk(3).SelectMany(own => own.Select(one => one / own.Sum()))];
        double[] labels = [.. Draw(2).Select((patientHash, row) => patientHash < shares[3 * row] ? 0 : 1 + row % 2)];
        var rows = new Predictions(shares, Outcomes.Class(labels, 3));

        var result = Test(rows);

        AssertAgree(Metric.MacroAuroc, result.Metrics!, Evaluator.Estimate(rows), 2e-4);
        Assert.That(result.FindTable("confusion")!.Rows[0].Values.Sum(), Is.EqualTo(labels.Count(label => label == 0)));
    }

    [Test]
    public void The_error_of_a_number_is_that_of_the_rows()
    {
        var rows = new Predictions(Draw(1), Outcomes.Real([.. Draw(1).Zip(Draw(2), (a, b) => a + b / 3)]));

        var labels = rows.Truth.Labels.ToArray();
        var error = Draw(2).Average(patientHash => patientHash * patientHash / 9);
        var variance = labels.Average(label => label * label) - Math.Pow(labels.Average(), 2);
        Assert.That(Test(rows).Metrics!.Rmse, Is.EqualTo(Math.Sqrt(error)).Within(1e-12));
        Assert.That(Test(rows).Metrics!.RSquared, Is.EqualTo(1 - error / variance).Within(1e-12));
    }

    [Test]
    public void The_C_index_with_ties_is_that_of_all_pairs([Values] bool entersLate)
    {
        var hazards = Array.ConvertAll(Draw(1), patientHash => Math.Round(patientHash, 1));
        double[] times = [.. Draw(2).Select((lot, row) => Math.Ceiling(20 * lot / (1 + hazards[row])))];
        double[]? entries = entersLate ? [.. Draw(3).Select((lot, row) => Math.Floor(lot * times[row]))] : null;
        var truth = Outcomes.Survival(times, Array.ConvertAll(Draw(4), Math.Round), entries: entries);

        var metrics = Test(new Predictions(hazards, truth)).Metrics!;

        var pairs = (
            from first in Enumerable.Range(0, Rows)
            from other in Enumerable.Range(0, Rows)
            where truth.Labels[first] == 1 && (entries is null || entries[other] < times[first])
            where times[other] > times[first] || (times[other] == times[first] && truth.Labels[other] == 0)
            let right = (1 + Math.Sign(hazards[first] - hazards[other])) / 2.0
            select (First: first, Other: other, Right: right)).ToList();
        var index = pairs.Average(pair => pair.Right);
        var changes = new double[Rows];
        foreach (var (first, other, right) in pairs)
        {
            changes[first] += (right - index) / pairs.Count;
            changes[other] += (right - index) / pairs.Count;
        }
        var interval = Interval.ForConcordance(index, Math.Sqrt(changes.Sum(change => change * change)), Rows);
        AssertAgree(Metric.CIndex, metrics, new EvaluatedMetrics { CIndex = index, CIndexInterval = interval }, 1e-9);
    }

    [Test]
    public void A_patient_who_is_censored_at_the_time_of_an_event_is_still_at_risk()
    {
        var curve = Test(new Predictions(new double[4], Outcomes.Survival([3, 1, 2, 2], [1, 0, 1, 0]))).Curves.Single();

        Assert.That(curve.Points.Where(point => double.IsInteger(point[0])),
            Is.EqualTo((double[][])[[1, 1, 4], [2, 1 - 1 / 3.0, 3], [3, 0, 1]]));
    }

    private static double[] Draw(int seed, int count = Rows) =>
        [.. Enumerable.Range(0, count).Select(i => Math.Abs(1e5 * Math.Sin(seed * 1e4 + i)) % 1)];

    private static JobResult Test(Predictions rows)
    {
        var model = MadeUpRun.Plan.Model with { Outcome = rows.Truth.Kind, Classes = ["a", "b", "c"] };
        return (MadeUpRun.Plan with { Model = model }).Evaluate(rows, threshold: 0.27);
    }

    private static void AssertAgree(Metric metric, Metrics actual, Metrics exact, double tolerance)
    {
        Assert.That(List(actual), Is.EqualTo(List(exact)).Within(tolerance));

        double[] List(Metrics one) =>
            [one.GetValue(metric), one.FindInterval(metric)!.Value.Low, one.FindInterval(metric)!.Value.High];
    }
}
