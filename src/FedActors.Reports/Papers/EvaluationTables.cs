using FedActors.Core.Results;
using FedActors.Reports.Wording;
using FedActors.Statistics.Evaluation;

namespace FedActors.Reports.Papers;

/// <summary>The tables of an evaluation beside its metrics.</summary>
internal static class EvaluationTables
{
    public static IEnumerable<TextTable> List(JobResult result, CaseNouns words)
    {
        TextTable[] tables = [WriteThresholds(result, words), WriteLabels(result), WriteConfusion(result)];
        // A validation shows its risks among its main tables.
        if (result.Model is not null && WriteRisks(result) is { } risks)
            tables = [.. tables, risks];
        return PerformanceTables.CreateAll(result).Concat(tables).Where(table => !table.Rows.IsEmpty);
    }

    /// <summary>Null unless the result has tested the risks of a Cox model.</summary>
    public static TextTable? WriteRisks(JobResult result)
    {
        if (!RiskCalibrationRow.Table.IsIn(result))
            return null;
        var rows = RiskCalibrationRow.Table.Read(result).Select(string[] (row) =>
        [
            row.Group == RiskCalibrationRow.Everybody ? "All" : $"{ResultText.Capitalize(row.Group)} third",
            ResultText.Significant(row.Time, 6), result.FormatCount(row.Patients), WritePercent(row.Predicted),
            ResultText.WithInterval(row.Observed, new(row.Low, row.High), WritePercent),
            ResultText.Ratio(row.ObservedOverExpected),
        ]);
        string[] head = ["Predicted risk", "Time", "Patients", "Predicted, %", "Observed, % (95% CI)", "O/E"];
        return new TextTable("risks", "Predicted and observed risks", [.. head], [.. rows])
        {
            Note = result.ExplainCounts("The risk of the event by each time point. O/E: ratio of observed to "
                + "expected."),
        };

        static string WritePercent(double risk) => ResultText.Fixed(100 * risk, 1);
    }

    private static TextTable WriteThresholds(JobResult result, CaseNouns words)
    {
        var rows = ThresholdRow.Table.Read(result).Select(string[] (row) =>
        [
            $"{ResultText.ExactPercent(row.Threshold)} ({row.Choice})", ResultText.Percent(row.Sensitivity),
            ResultText.Percent(row.Specificity), ResultText.Percent(row.PositivePredictiveValue),
        ]);
        string[] head = ["Threshold", "Sensitivity", "Specificity", "Positive predictive value"];
        return new TextTable("thresholds", "Decision thresholds", [.. head], [.. rows])
        {
            Note = result.Formula is null ? "To use a different threshold, set evaluation.threshold." : "",
        };
    }

    private static TextTable WriteLabels(JobResult result)
    {
        var rows = LabelRow.Table.Read(result).Select(string[] (row) =>
        [
            row.Label,
            ResultText.WithInterval(row.Auroc, new(row.Low, row.High), value => ResultText.ThreeDecimals(value)),
            ResultText.Percent(row.Sensitivity), ResultText.Percent(row.Specificity),
        ]);
        return new TextTable(
            "labels", "Performance by label", ["Label", "AUROC (95% CI)", "Sensitivity", "Specificity"], [.. rows])
        {
            Note = "A label counts as detected at a probability of 50% or more.",
        };
    }

    private static TextTable WriteConfusion(JobResult result)
    {
        var classes = ConfusionRow.Table.Read(result);
        var rows = classes.Select(
            string[] (row) => [row.Truth, .. row.Predicted.Select(count => result.FormatCount(count.Value))]);
        return new TextTable(
            "confusion", "Confusion matrix", ["Truth", .. classes.Select(row => row.Truth)], [.. rows])
        {
            Note = result.ExplainCounts("Rows are true classes and columns are predicted classes."),
        };
    }
}
