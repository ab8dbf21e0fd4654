using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Learning.Plans;
using FedActors.Reports.TableOne;
using FedActors.Reports.Wording;
using FedActors.Statistics.Describe;
using FedActors.Statistics.Effects;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.BySubgroup;
using FedActors.Statistics.Evaluation.Comparison;
using FedActors.Statistics.Evaluation.Measures;
using FedActors.Statistics.Fits;
using FedActors.Statistics.Imputation;
using FedActors.Statistics.Inference;
using FedActors.Statistics.NoisySums;
using FedActors.Statistics.Regression;
using FedActors.Statistics.Survival;
using FedActors.Tables.Formulas;

namespace FedActors.Reports.Papers;

/// <summary>The tables of a result, rounded for readers.</summary>
public static class PaperTables
{
    /// <summary>The name of the table of all coefficients.</summary>
    internal const string Estimates = "estimates";

    private static readonly Dictionary<string, string> StatisticLabels = new()
    {
        ["deviance"] = "Deviance",
        ["nullDeviance"] = "Null deviance",
        ["residualDf"] = "Residual degrees of freedom",
        ["dispersion"] = "Dispersion",
        ["theta"] = "Theta",
        ["logLikelihood"] = "Log-likelihood",
        ["nullLogLikelihood"] = "Null log-likelihood",
        ["aic"] = "AIC",
        ["bic"] = "BIC",
        ["events"] = "Events",
        [StatisticRow.HospitalSd] = "Standard deviation between hospitals",
        ["residualSd"] = "Standard deviation within hospitals",
    };

    private static readonly Dictionary<string, string> ComparisonLabels = new()
    {
        ["auroc"] = "AUROC",
        ["c-index"] = "C-index",
        ["mse"] = "Mean squared error",
    };

    // Result tables that have a custom layout, here or elsewhere in the report, or that are only exported as CSV. All
    // other tables get the generic layout.
    private static readonly string[] TablesWithCustomLayout =
    [
        SubgroupRow.Table.Name, MarginalRow.Table.Name, ImputedRow.Table.Name, ImputationRow.Table.Name,
        LogRankRow.Table.Name, BalanceRow.Table.Name, ArmSizeRow.Table.Name, HeterogeneityRow.Table.Name,
        HospitalEstimateRow.Table.Name, StatisticRow.Fit.Name, StatisticRow.Validation.Name, NoiseRow.Table.Name,
        ThresholdRow.Table.Name, LabelRow.Table.Name, ConfusionRow.Table.Name, PatientsRow.Table.Name,
        ArmRow.Table.Name, MedianRow.Table.Name, PerformanceRow.Table.Name, BaselineRow.Table.Name,
        RiskCalibrationRow.Table.Name, HazardRatioRow.Table.Name, WithoutTermRow.Table.Name,
        ComparisonRow.Table.Name,
    ];

    /// <summary>The tables for a manuscript. The main answer comes first. Empty for a trained model, because its
    /// report shows its terms for typical steps of the inputs, and its metrics beside other models.</summary>
    public static IEnumerable<TextTable> CreateAll(JobResult result)
    {
        if (result.Model is not null)
            return [];
        if (PatientsRow.Table.IsIn(result))
            return [result.Description is null ? NoisyTable.Write(result) : DescriptionTable.Create(result)];
        var effects = new ResultEffects(result);
        var metrics = CreateMetricsTable(result);
        var isValidation = result.Formula is null;
        TextTable?[] tables =
        [
            isValidation ? metrics : null, CreateComparisonTable(result), EvaluationTables.WriteRisks(result),
            OutcomeTable.Write(result), CreateHazardRatioTable(result),
            effects.TabulateArms(), effects.TabulateSubgroups(), CreateTermsTable(result), effects.TabulateContrasts(),
            CreateImputationTable(result), CreateCurvesTable(result), CreateMediansTable(result),
            CreateBaselineTable(result), CreateWithoutTermTable(result),
            .. result.Tables.Where(table => !TablesWithCustomLayout.Contains(table.Name)).Select(FormatGeneric),
            CreateTestsTable(result), CreateLogRankTable(result), isValidation ? null : metrics,
            CreateBalanceTable(result), CreateHeterogeneityTable(result), CreateFitTable(result),
        ];
        return tables.OfType<TextTable>();
    }

    private static TextTable FormatGeneric(ResultTable table)
    {
        var rows = table.ConvertCells(label => label, WritePlainly);
        return new TextTable($"{table.Name}-table", ResultText.Capitalize(table.Name), table.Columns, [.. rows])
        {
            Note = "A dash marks a number that is hidden or does not exist.",
        };
    }

    private static string WritePlainly(double value) =>
        double.IsInteger(value) ? ResultText.Count(value) : ResultText.Significant(value, digits: 4);

    private static TextTable? CreateTermsTable(JobResult result)
    {
        if (result.Terms.IsEmpty)
            return null;
        var table = CreateEstimatesTable(result);
        if (result.Formula is not null || result.Metrics is null)
            return table;
        return new TextTable(
            "calibration-table", "Calibration", ["", EffectText.GetColumnHeader(result)],
            [.. table.Rows.Select(row => row[..2])])
        {
            Note = result.Metrics?.CIndex is null
                ? "A prediction is well calibrated if its intercept is near 0 and its slope is near 1."
                : "The slope should be near 1. Below 1, the predicted hazard ratios are too extreme.",
        };
    }

    internal static TextTable CreateEstimatesTable(JobResult result)
    {
        var rows = result.Terms.Select(
            string[] (term) => [result.Label(term.Name), EffectText.Write(result, term), ResultText.PValue(term.P)]);
        var title = result.FindRole(ResultRoles.Outcome) is { Length: > 0 } outcome
            ? $"The model of “{outcome}”"
            : "Estimates";
        var method = DescribeMethod(result);
        var hasBaseline = result.Ratio is not null && result.ListSlopes().Count() < result.Terms.Length;
        var hasDash = result.Terms.Any(term => term.P is null);
        var dashMeaning = result.Privacy.Epsilon is null ? "does not exist" : "is hidden by the noise";
        string[] notes =
        [
            "Estimates for numeric variables are per unit, unless the row states a different increment.",
            hasBaseline ? "Baseline rows, such as the intercept, are not ratios." : "",
            result.Privacy.Epsilon is null ? "" : "Intervals and p-values account for the noise.",
            hasDash ? $"A dash marks a number that {dashMeaning}." : "",
            "CI: confidence interval.",
        ];
        return new TextTable(Estimates, title + method, ["Term", EffectText.GetColumnHeader(result), "p"], [.. rows])
        {
            Note = string.Join(' ', notes.Where(note => note.Length > 0)),
        };
    }

    internal static string DescribeMethod(JobResult result)
    {
        if (BalanceRow.Table.IsIn(result))
            return ", weighted by the propensity score";
        if (ImputationRow.Table.IsIn(result))
            return ", with imputed values";
        if (StatisticRow.Fit.Read(result).Any(row => row.Statistic == StatisticRow.HospitalSd))
            return ", with a random intercept";
        return "";
    }

    private static TextTable? CreateImputationTable(JobResult result)
    {
        return CreateTable(result, ImputedRow.Table, "Imputed values", ["Variable", "Patients, n (%)"],
            row => [result.NameParts(row.Column), result.FormatCount(row.Patients) + FormatPercentage(row.Patients)],
            result.ExplainCounts());

        string FormatPercentage(double patients) =>
            double.IsNaN(patients) ? "" : $" ({ResultText.Fixed(100 * patients / result.Patients!.Used, 1)})";
    }

    private static TextTable? CreateTestsTable(JobResult result)
    {
        if (result.Tests is not { } tests)
            return null;
        var rows = tests.Select(test => new[]
        {
            ResultText.Capitalize(result.NameParts(test.Name)),
            FormatTestStatistic(test),
            ResultText.Count(test.Df) + (test.ResidualDf is { } residual ? $", {ResultText.Count(residual)}" : ""),
            ResultText.PValue(test.P),
        });
        return new TextTable("test-table", "Tests", ["Test", "Statistic", "df", "p"], [.. rows])
        {
            Note = result.Terms.IsEmpty
                ? ""
                : "A test named after a term tests all of that term's coefficients jointly.",
        };
    }

    // An exact test has only its p-value.
    private static string FormatTestStatistic(ResultTest test)
    {
        if (double.IsNaN(test.Statistic + test.Df))
            return ResultText.Dash;
        var symbol = test.ResidualDf is null ? "χ²" : "F";
        return $"{symbol} = {ResultText.Significant(test.Statistic, 4)}";
    }

    /// <summary>A metric with its interval.</summary>
    internal static string FormatMetric(Metrics metrics, Metric metric, string opening = ResultText.PlainInterval) =>
        ResultText.WithInterval(
            metrics.GetValue(metric), metrics.FindInterval(metric), value =>
                ResultText.FormatMetricBriefly(metric, value), opening);

    internal static TextTable? CreateMetricsTable(JobResult result)
    {
        if (result.Metrics is not { } metrics)
            return null;
        var rows = metrics.ListLeading()
            .Select(string[] (metric) => [MetricInfo.Of(metric).Name, FormatMetric(metrics, metric)]).ToList();
        if (NoisyMetric.FindMain(result) is { } noisy)
        {
            rows[0][0] += ", estimate with noise";
            rows.Insert(0, [$"{noisy.Name} ({noisy.Note})", noisy.Range]);
        }
        // A training prints the table of its classes beside this one.
        if (result.Model is null)
            rows.AddRange((metrics.ByClass ?? []).SelectMany(MaskText.ListRows));
        if (metrics.AurocWithinHospitals is { } withinHospitalAuroc && result.CountHospitals() > 1)
            rows.Add(["AUROC within hospitals", ResultText.ThreeDecimals(withinHospitalAuroc)]);
        if (metrics.Brier is { } brier)
            rows.Add(["Brier score", ResultText.Number(brier)]);
        if (metrics is { PredictedRisk: { } predicted, ObservedRisk: { } observed })
        {
            rows.Add(["Mean predicted risk", ResultText.Percent(predicted)]);
            rows.Add(["Observed risk", ResultText.Percent(observed)]);
            rows.Add(["Observed/expected ratio", ResultText.Ratio(observed / predicted)]);
        }
        if (metrics.RSquared is { } rSquared)
            rows.Add(["R²", ResultText.ThreeDecimals(rSquared)]);
        var location = result.SelectedHospitals is { } selected ? $" at {ResultText.JoinWithAnd(selected)}" : "";
        var title = result switch
        {
            { Formula: null } => $"Performance{location}",
            { Evaluation: null } => "Apparent performance on the patients used for fitting",
            _ => "Performance at a held-out hospital",
        };
        return new TextTable("performance", title, ["Metric", "Value (95% CI)"], [.. rows]);
    }

    private static TextTable? CreateCurvesTable(JobResult result)
    {
        var curves = GroupCurve.List(result);
        if (curves.Count == 0)
            return null;
        var times = GroupCurve.ListTimes(curves);
        // A long grid is shown at about ten of its times, and always at the last.
        var stride = (times.Length + 9) / 10;
        var rows = times.Index().Where(time => (times.Length - 1 - time.Index) % stride == 0)
            .Select(string[] (time) =>
                [ResultText.Significant(time.Item, 6), .. curves.Select(curve => FormatPoint(curve, time.Index))]);
        return new TextTable(
            $"{curves[0].Kind}-table", $"{Figures.GetCurveTitle(result, curves[0])}, % (95% CI)",
            [Figures.GetTimeLabel(result), .. curves.Select(curve => result.NameParts(curve.Name))], [.. rows]);

        static string FormatPoint(GroupCurve curve, int k)
        {
            if (curve.Points.ElementAtOrDefault(k) is not { } point)
                return ResultText.Dash;
            var interval = new Interval(point.Low, point.High);
            return ResultText.WithInterval(point.Share, interval, value => ResultText.Fixed(100 * value, 1));
        }
    }

    private static TextTable? CreateMediansTable(JobResult result)
    {
        var table = CreateTable(
            result, MedianRow.Table, "Median time to event", ["Group", $"{Figures.GetTimeLabel(result)} (95% CI)"],
            row => [result.NameParts(row.Group), FormatMedian(row)]);
        var isReached = MedianRow.Table.Read(result).Any(row => !double.IsNaN(row.Lower));
        var note = "“Not reached” means that the curve, or that end of its interval, stays above one half for as "
            + "long as it can be estimated. A dash marks a group without a median, or one that is too small.";
        return isReached ? table! with { Note = note } : null;

        static string FormatMedian(MedianRow row) => double.IsNaN(row.Median) && double.IsNaN(row.Lower)
            ? ResultText.Dash
            : $"{FormatTime(row.Median)} ({FormatTime(row.Lower)} to {FormatTime(row.Upper)})";

        static string FormatTime(double time) =>
            double.IsNaN(time) ? "not reached" : ResultText.Significant(time, digits: 4);
    }

    private static TextTable? CreateBaselineTable(JobResult result) => CreateTable(
        result, BaselineRow.Table, "Baseline survival", ["Time", "Baseline survival", "Centre"],
        row => [ResultText.Significant(row.Time, 6), ResultText.Significant(row.Survival, 4),
            ResultText.Significant(row.Centre, 6)],
        "A patient’s risk is 1 − baseline survival ^ exp(linear predictor − centre).");

    private static TextTable? CreateWithoutTermTable(JobResult result)
    {
        if (WithoutTermRow.Table.Read(result) is not [var first, ..])
            return null;
        return CreateTable(
            result, WithoutTermRow.Table, $"“{result.Label(first.Term)}” with one covariate left out",
            ["Left out", EffectText.GetColumnHeader(result), "p"],
            row => [result.Label(row.Without), EffectText.Write(result, row.Estimate, row.Low, row.High),
                ResultText.PValue(row.P)],
            "These estimates cost no further privacy budget. A dash means that the model without this covariate "
                + "needs a job of its own. CI: confidence interval.");
    }

    private static TextTable? CreateComparisonTable(JobResult result)
    {
        return CreateTable(
            result, ComparisonRow.Table, "Comparison of two predictions",
            ["Metric", "This prediction", "Compared with", "Difference (95% CI)", "p"], FormatRow,
            "Both predictions were evaluated on the same patients, so the difference is paired.");

        static string[] FormatRow(ComparisonRow row)
        {
            var difference = ResultText.WithInterval(row.Difference, new Interval(row.Low, row.High), Format);
            var name = ComparisonLabels.GetValueOrDefault(row.Metric, row.Metric);
            return [name, Format(row.Model), Format(row.ComparedWith), difference, ResultText.PValue(row.P)];

            string Format(double value) => ResultText.Estimate(value, row.High - row.Low);
        }
    }

    private static TextTable? CreateLogRankTable(JobResult result) => CreateTable(
        result, LogRankRow.Table, "Observed and expected events",
        ["Group", "Event", "Patients", "Observed", "Expected"],
        row =>
        [
            result.NameParts(row.Group), result.NameParts(row.Event), result.FormatCount(row.Patients),
            result.FormatCount(row.Observed), ResultText.Count(row.Expected),
        ],
        result.ExplainCounts());

    private static TextTable? CreateHazardRatioTable(JobResult result) => CreateTable(
        result, HazardRatioRow.Table, "Hazard ratios within hospitals",
        ["Group", "Compared with", "Event", "Hazard ratio (95% CI)"],
        row =>
        [
            result.NameParts(row.Group), result.NameParts(row.Reference), result.NameParts(row.Event),
            EffectText.WriteHazardRatio(result, row),
        ],
        "The curves pool hospitals that differ, so judge the groups by these ratios. CI: confidence interval.");

    private static TextTable? CreateBalanceTable(JobResult result)
    {
        var table = CreateTable(
            result, BalanceRow.Table, "Balance before and after weighting",
            ["Term", "Untreated", "Treated", "SMD", "Untreated, weighted", "Treated, weighted", "SMD, weighted"],
            row =>
            [
                result.NameParts(row.Term),
                ResultText.Significant(row.Untreated), ResultText.Significant(row.Treated),
                ResultText.ThreeDecimals(row.SmdBefore),
                ResultText.Significant(row.UntreatedWeighted), ResultText.Significant(row.TreatedWeighted),
                ResultText.ThreeDecimals(row.SmdAfter),
            ]);
        if (table is null)
            return null;
        var sizes = ArmSizeRow.Table.Read(result)
            .Select(arm => $"{result.FormatCount(arm.EffectiveSize)} of {result.FormatCount(arm.Rows)} {arm.Group}");
        var noise = result.Privacy.Epsilon is null
            ? ""
            : "The noise alone can move an SMD, by as much as the methods state. ";
        return table with
        {
            Note = "Means, and standardised mean differences (SMD) of treated minus untreated. The effective sample "
                + $"size is {string.Join(", and ", sizes)}. {noise}{result.ExplainCounts()}".TrimEnd(),
        };
    }

    private static TextTable? CreateHeterogeneityTable(JobResult result) => CreateTable(
        result, HeterogeneityRow.Table, "Heterogeneity between hospitals",
        ["Term", $"Random effects: {EffectText.GetColumnHeader(result)}", "tau²", "I²", "Q", "p of Q", "Hospitals"],
        row =>
        [
            result.NameParts(row.Term), EffectText.Write(result, row.Estimate, row.Low, row.High),
            ResultText.Significant(row.Tau2), ResultText.Percent(row.I2Percent / 100), ResultText.Significant(row.Q),
            ResultText.PValue(row.POfQ), ResultText.Count(row.Hospitals),
        ]);

    private static TextTable? CreateFitTable(JobResult result)
    {
        var note = StatisticRow.Fit.Read(result).Any(IsCount) ? result.ExplainCounts() : "";
        return CreateTable(result, StatisticRow.Fit, "Model fit", ["Statistic", "Value"],
            row => [StatisticLabels.GetValueOrDefault(row.Statistic, row.Statistic), FormatValue(row)], note);

        static bool IsCount(StatisticRow row) => row.Statistic == "events";

        string FormatValue(StatisticRow row) =>
            IsCount(row) ? result.FormatCount(row.Value) : ResultText.Significant(row.Value, 6);
    }

    // Null if the result has no such rows.
    private static TextTable? CreateTable<TRow>(
        JobResult result, TableSchema<TRow> schema, string title, ImmutableArray<string> headers,
        Func<TRow, string[]> formatCells, string note = "")
    {
        var rows = schema.Read(result);
        if (rows.IsEmpty)
            return null;
        return new TextTable($"{schema.Name}-table", title, headers, [.. rows.Select(formatCells)]) { Note = note };
    }
}
