using FedActors.Core.Results;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Tests.Evaluation;

/// <summary>What the gate leaves of an evaluation.</summary>
public sealed class EvaluationCellsTests
{
    [Test]
    public void Two_missed_cases_hide_the_sensitivity_and_the_accuracy_but_not_the_AUROC()
    {
        // 100 cases, and 100 others of which 20 raise an alarm.
        double[] labels = [.. Enumerable.Range(0, 200).Select(k => k < 100 ? 1.0 : 0)];
        double[] risks = [.. labels.Select((_, k) => (k is >= 2 and < 120 ? 0.6 : 0.1) + k % 20 / 100.0)];

        var metrics = Publish(new Predictions(risks, Outcomes.Binary(labels))).Metrics!;

        Assert.That((double?[])[metrics.Sensitivity, metrics.SensitivityInterval?.Low, metrics.Accuracy], Is.All.NaN);
        Assert.That(metrics.Specificity, Is.EqualTo(0.8));
        Assert.That(metrics.Auroc, Is.GreaterThan(0.8));
    }

    [Test]
    public void No_two_cuts_of_the_ranking_tell_a_small_count([Values(60, 400, 3000)] int patients)
    {
        var rows = DrawRisks(patients);
        var cases = rows.Truth.Labels.ToArray().Sum();

        var result = Publish(rows);

        var roc = RocCurvePoint.Curve.Read(result);
        var thresholds = ThresholdRow.Table.Read(result);
        var found = roc.Select(point => point.Sensitivity).Concat(thresholds.Select(row => row.Sensitivity));
        var alarms = roc.Select(point => point.FalseAlarms).Concat(thresholds.Select(row => 1 - row.Specificity));
        Assert.That(ListSteps(found, cases).Concat(ListSteps(alarms, patients - cases)), Is.All.AtLeast(5));
        Assert.That(roc, Has.Length.AtLeast(Math.Max(3, patients / 60)));
        Assert.That(CalibrationPoint.Curve.Read(result), Has.Length.AtLeast(patients < 1000 ? 1 : 7));

        static IEnumerable<double> ListSteps(IEnumerable<double> shares, double all)
        {
            var counts = shares.Where(double.IsFinite).Select(share => Math.Round(share * all)).Distinct().Order();
            return counts.Zip(counts.Skip(1), (lower, higher) => higher - lower);
        }
    }

    [Test]
    public void With_a_minimum_count_of_1_nothing_is_hidden_even_if_patients_have_many_rows()
    {
        var rows = DrawRisks(90) with { Patients = Enumerable.Range(0, 90).Select(row => row / 9).ToArray() };

        Assert.That(Publish(rows, minimum: 1).Hidden, Is.Null);
    }

    [Test]
    public void The_AUROC_of_two_different_predictions_rests_on_their_four_cells()
    {
        double[] labels = [.. Enumerable.Range(0, 100).Select(k => k is < 3 or >= 70 ? 1.0 : 0)];
        double[] risks = [.. labels.Select((_, k) => k < 40 ? 0.1 : 0.3)];

        Assert.That(Publish(new Predictions(risks, Outcomes.Binary(labels))).Metrics!.Auroc, Is.NaN);
    }

    [Test]
    public void Neither_its_class_nor_the_accuracy_tells_a_small_cell_of_a_confusion_matrix()
    {
        int[] counts = [40, 2, 0, 0, 30, 10, 8, 0, 50];
        var cells = counts.SelectMany((count, cell) => Enumerable.Repeat(cell, count)).ToList();
        double[] answers = [.. cells.SelectMany(cell => Enumerable.Range(0, 3).Select(k => k == cell % 3 ? 0.8 : 0.1))];

        var result = Publish(new Predictions(answers, Outcomes.Class([.. cells.Select(double (cell) => cell / 3)], 3)));

        var shown = ConfusionRow.Table.Read(result).SelectMany(row => row.Predicted).Select(one => one.Value).ToList();
        Assert.That(result.Metrics!.Accuracy, Is.EqualTo(120 / 140.0));
        Assert.That(shown, Is.EqualTo([double.NaN, double.NaN, 0, 0, double.NaN, double.NaN, 8, 0, 50]));
    }

    [Test]
    public void No_step_of_the_curve_of_a_risk_group_has_only_a_few_events()
    {
        // Each third has 40 patients. All die, each on a day of her own.
        double[] days = [.. Enumerable.Range(1, 120).Select(day => (double)day)];
        double[] hazards = [.. days.Select(day => day % 3)];

        var result = Publish(new Predictions(hazards, Outcomes.Survival(days, [.. days.Select(_ => 1.0)])));

        var alive = RiskGroupPoint.GetCurve("low").Read(result).Select(point => Math.Round(40 * point.Survival))
            .Prepend(40).Distinct().ToList();
        Assert.That(alive.Zip(alive.Skip(1), (before, after) => before - after), Is.All.AtLeast(5));
        Assert.That(alive, Has.Count.AtLeast(6));
    }

    private static Predictions DrawRisks(int patients)
    {
        var random = new Random(patients);
        double[] risks = [.. Enumerable.Range(0, patients).Select(_ => random.NextDouble())];
        return new Predictions(risks, Outcomes.Binary([.. risks.Select(risk => random.NextDouble() < risk ? 1.0 : 0)]));
    }

    private static JobResult Publish(Predictions rows, int minimum = 5)
    {
        var evaluator = Evaluator.Create(EvaluationGoal.Describe(rows.Truth) with { MinimumCount = minimum });
        var draft = evaluator.Report(rows, new JobResult("job", "validate", []) { MinimumCount = minimum });
        var result = CellSuppression.Apply(draft);
        Assert.That(result.Warnings.Select(warning => warning.Code), Has.No.Member("FA-4105"));
        return result;
    }
}
