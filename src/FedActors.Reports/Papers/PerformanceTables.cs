using FedActors.Core.Results;
using FedActors.Reports.Wording;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.BySubgroup;
using FedActors.Statistics.Inference;

namespace FedActors.Reports.Papers;

/// <summary>Formats the result table <c>performance</c>: the evaluation metrics by class, by subgroup, and by
/// both.</summary>
internal static class PerformanceTables
{
    private const string ClassNote = "The AUROC compares one class with all others. The sensitivity is the proportion "
        + "of its patients for whom it was the most probable class.";

    private const string MaskNote = "Each class is identified by its labels, and its Dice is the mean over the "
        + "patients who have it. False findings are the proportion of the other patients in whom the model marks at "
        + "least one pixel.";

    /// <summary>Returns the non-empty tables. Each omits the columns that have no value.</summary>
    public static IEnumerable<TextTable> CreateAll(JobResult result)
    {
        var rows = PerformanceRow.Table.Read(result);
        var overallRows = rows.Where(IsOverall).ToList();
        // Several labels have a table of their own.
        if (!LabelRow.Table.IsIn(result) && overallRows.FindAll(HasClass) is [_, ..] classes)
            yield return CreateClassTable(result, classes);
        if (overallRows.Count == rows.Length)
            yield break;
        yield return CreateSubgroupTable(result, [.. rows.Where(row => !HasClass(row))], rows.Any(HasClass));
        if (rows.Where(row => HasClass(row) && !IsOverall(row)).ToList() is [_, ..] classBySubgroupRows)
            yield return CreateClassBySubgroupTable(result, classBySubgroupRows);
    }

    private static bool IsOverall(PerformanceRow row) => row is { Subgroup: PerformanceRow.All, Level: "" };

    private static bool IsMask(JobResult result) => result.Metrics?.ByClass is not null;

    private static bool HasClass(PerformanceRow row) => row.Class.Length > 0;

    private static TextTable CreateClassTable(JobResult result, List<PerformanceRow> rows)
    {
        var columns = ListColumns(result, rows, "AUROC");
        var lines = rows.Select(row => CreateRow(row.Class, row, columns));
        return new TextTable("classes", "Performance by "
            + "class", ["Class", .. columns.Select(column => column.Head)], [.. lines])
        {
            Note = $"{(IsMask(result) ? MaskNote : ClassNote)} {ExplainMetrics(result)}",
        };
    }

    private static TextTable CreateSubgroupTable(JobResult result, List<PerformanceRow> rows, bool hasClasses)
    {
        var columns = ListColumns(result, rows, hasClasses ? "Macro AUROC" : "AUROC");
        var lines = new List<string[]>();
        foreach (var levels in rows.GroupBy(row => row.Subgroup))
        {
            if (IsOverall(levels.First()))
            {
                lines.Add(CreateRow("All", levels.First(), columns));
                continue;
            }
            lines.Add(CreateHeadingRow(ResultText.Capitalize(result.Label(levels.Key)), columns));
            lines.AddRange(levels.Select(row => CreateRow($"  {GetLevelLabel(result, row)}", row, columns)));
        }
        var macroNote = hasClasses ? " The macro AUROC leaves out a class that no patient of the group has." : "";
        var note = IsMask(result)
            ? "A group has a mean Dice only if each class has enough patients in that group."
            : $"An AUROC is also lower in a group whose patients are more alike.{macroNote}";
        return new TextTable("by-subgroup", "Performance by "
            + "subgroup", ["", .. columns.Select(column => column.Head)], [.. lines])
        {
            Note = $"Small groups differ by chance, so compare their intervals. {note} {ExplainMetrics(result)}",
        };
    }

    private static TextTable CreateClassBySubgroupTable(JobResult result, List<PerformanceRow> rows)
    {
        var columns = ListColumns(result, rows, "AUROC");
        var lines = new List<string[]>();
        foreach (var classes in rows.GroupBy(row => $"{result.Label(row.Subgroup)}: {GetLevelLabel(result, row)}"))
        {
            lines.Add(CreateHeadingRow(ResultText.Capitalize(classes.Key), columns));
            lines.AddRange(classes.Select(row => CreateRow($"  {row.Class}", row, columns)));
        }
        string[] head = ["", .. columns.Select(column => column.Head)];
        return new TextTable("classes-by-subgroup", "Performance by class and subgroup", [.. head], [.. lines])
        {
            Note = ExplainMetrics(result),
        };
    }

    private static string GetLevelLabel(JobResult result, PerformanceRow row) =>
        result.Labels?.GetValueOrDefault($"{row.Subgroup}={row.Level}") ?? row.Level;

    private static string ExplainMetrics(JobResult result) => result.Privacy.Epsilon is null
        ? result.ExplainCounts("95% confidence intervals are in brackets. A dash marks a figure that does not exist or "
            + "whose group is too small.")
        : "The figures contain noise, which the 95% confidence intervals in brackets account for. A dash marks a "
            + "figure that is hidden by the noise.";

    private static string[] CreateHeadingRow(string title, List<Column> columns) => [title, .. columns.Select(_ => "")];

    private static string[] CreateRow(string title, PerformanceRow row, List<Column> columns) =>
        [title, .. columns.Select(column => column.Write(row))];

    private static List<Column> ListColumns(JobResult result, List<PerformanceRow> rows, string aurocLabel)
    {
        Column[] builtInColumns =
        [
            new("Patients", row => row.Patients, result.FormatCount) { IsCount = true },
            new("With the outcome", row => row.Events, result.FormatCount) { IsCount = true },
            new(aurocLabel, row => row.Auroc, value => ResultText.ThreeDecimals(value), row =>
                new(row.AurocLow, row.AurocHigh)),
            new("Sensitivity", row => row.Sensitivity, ResultText.Percent,
                row => new(row.SensitivityLow, row.SensitivityHigh)),
            new("Specificity", row => row.Specificity, ResultText.Percent,
                row => new(row.SpecificityLow, row.SpecificityHigh)),
            // Where a sensitivity exists, the accuracy adds nothing.
            new("Accuracy", row =>
                rows.Exists(performanceRow => performanceRow.Sensitivity >= 0) ? double.NaN : row.Accuracy,
                ResultText.Percent, row => new(row.AccuracyLow, row.AccuracyHigh)),
            new("Mean predicted risk", row => row.PredictedRisk, ResultText.Percent),
            new("Observed risk", row => row.ObservedRisk, ResultText.Percent),
            new("RMSE", row => row.Rmse, value => ResultText.Significant(value), row => new(row.RmseLow, row.RmseHigh)),
            new("C-index", row => row.CIndex, value => ResultText.ThreeDecimals(value),
                row => new(row.CIndexLow, row.CIndexHigh)),
        ];
        var customColumns = Enumerable.Range(0, rows[0].Own.Length / 3)
            .Select(metric => CreateCustomMetricColumn(rows[0], 3 * metric));
        if (IsMask(result))
            customColumns =
            [
                CreateCustomMetricColumn(rows[0], 0) with { Format = value => ResultText.ThreeDecimals(value) },
                CreateCustomMetricColumn(rows[0], 3) with { Head = "False findings", Format = ResultText.Percent },
            ];
        return [.. builtInColumns.Concat(customColumns)
            .Where(column => rows.Exists(row => double.IsFinite(column.Read(row))))];
    }

    // A script's custom metric occupies three values: its mean, and the lower and upper bound of its interval.
    private static Column CreateCustomMetricColumn(PerformanceRow first, int index) => new(
        ResultText.Capitalize(first.Own[index].Column.Split('.')[0]), row => row.Own[index].Value,
        value => ResultText.Significant(value), row => new(row.Own[index + 1].Value, row.Own[index + 2].Value));

    /// <param name="GetInterval">Null if the metric has no confidence interval.</param>
    private sealed record Column(
        string Head, Func<PerformanceRow, double> Read, Func<double, string> Format,
        Func<PerformanceRow, Interval>? GetInterval = null)
    {
        public bool IsCount { get; init; }

        public string Write(PerformanceRow row) =>
            IsCount ? Format(Read(row)) : ResultText.WithInterval(Read(row), GetInterval?.Invoke(row), Format);
    }
}
