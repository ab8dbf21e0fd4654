using System.Collections.Immutable;
using FedActors.Analyses.Describe;
using FedActors.Analyses.Numerics;
using FedActors.Analyses.Regression;
using FedActors.Analyses.Scoring;
using FedActors.Analyses.Survival;
using FedActors.Analyses.Training;
using FedActors.Analyses.Validation;
using FedActors.Core.Results;
using FedActors.Reports.TableOne;
using FedActors.Reports.Wording;

namespace FedActors.Reports.Papers;

/// <summary>The tables of a result, rounded for readers.</summary>
public static class PaperTables
{
    private static readonly Dictionary<string, string> Statistics = new()
    {
        ["deviance"] = "Deviance",
        ["nullDeviance"] = "Deviance without terms",
        ["residualDf"] = "Residual degrees of freedom",
        ["dispersion"] = "Dispersion",
        ["theta"] = "Theta",
        ["logLikelihood"] = "Log-likelihood",
        ["nullLogLikelihood"] = "Log-likelihood without terms",
        ["aic"] = "AIC",
        ["events"] = "Events",
    };

    /// <summary>Empty for a training, whose report has other tables.</summary>
    public static IEnumerable<TextTable> List(JobResult result)
    {
        if (result.Analysis == TrainKind.Key)
            return [];
        if (result.Analysis == DescribeKind.Key)
            return [DescriptionTable.Write(result)];
        if (result.Analysis is not (RegressionKind.Key or SurvivalKind.Key or ValidateKind.Key))
            return ListPlainly(result);

        // The main answer comes first.
        TextTable?[] tables = result.Formula is null
            ? [WriteMetrics(result), WriteTerms(result)]
            :
            [
                WriteTerms(result), WriteCurves(result), WriteTests(result), WriteLogRank(result), WriteMetrics(result),
                WriteBalance(result), WriteHeterogeneity(result), WriteFit(result),
            ];
        return tables.OfType<TextTable>();
    }

    /// <summary>An estimate and its interval, as ratios if the result has them.</summary>
    internal static string WriteEffect(JobResult result, double estimate, double low, double high) =>
        result.Ratio is null
        ? WriteInterval(estimate, new Interval(low, high), value => WriteEstimate(value, high - low))
        : WriteInterval(
            Math.Exp(estimate), new Interval(Math.Exp(low), Math.Exp(high)), value => WriteRatio(value, high - low));

    // An analysis without a presentation of its own shows all that it has published.
    private static IEnumerable<TextTable> ListPlainly(JobResult result)
    {
        if (!result.Terms.IsEmpty)
            yield return WriteEstimates(result);
        foreach (var table in result.Tables)
        {
            var rows = table.Rows.Select(string[] (row) => [.. row.Labels, .. row.Values.Select(WritePlainly)]);
            yield return new TextTable($"{table.Name}-table", ResultText.Capital(table.Name), table.Columns, [.. rows])
            {
                Note = "A dash stands for a number that is hidden or does not exist.",
            };
        }
        if (WriteTests(result) is { } tests)
            yield return tests;
    }

    private static string WritePlainly(double value) =>
        double.IsInteger(value) ? ResultText.Count(value) : ResultText.Short(value, digits: 4);

    // The interval decides the digits.
    private static string WriteEstimate(double value, double width) => width is > 1e-6 and < 1e9
        ? ResultText.Fixed(value, (int)Math.Ceiling(1.3 - Math.Log10(width)))
        : ResultText.Short(value);

    // Three digits, or two decimals below 1. A narrow interval, as for one year or one mmHg, needs more.
    private static string WriteRatio(double ratio, double width)
    {
        if (ratio is not (> 1e-4 and < 1e4))
            return ResultText.Short(ratio);
        var usual = ratio < 0.1 ? 1 - Math.Floor(Math.Log10(ratio)) : 2 - Math.Max(0, Math.Floor(Math.Log10(ratio)));
        var needed = width > 1e-9 ? Math.Ceiling(-Math.Log10(ratio * width / 4)) : 0;
        return ResultText.Fixed(ratio, (int)Math.Max(0, Math.Max(usual, needed)));
    }

    private static string WriteInterval(double value, Interval? interval, Func<double, string> write)
    {
        if (!double.IsFinite(value))
            return ResultText.None;
        return ResultText.Between(interval, write) is { Length: > 0 } ends ? $"{write(value)} ({ends})" : write(value);
    }

    private static string NameEffect(JobResult result) => $"{ResultText.Capital(result.Ratio ?? "estimate")} (95 % CI)";

    private static TextTable? WriteTerms(JobResult result)
    {
        if (result.Terms.IsEmpty)
            return null;
        var table = WriteEstimates(result);
        if (result.Formula is not null)
            return table;
        return new TextTable(
            "calibration-table", "Calibration", ["", NameEffect(result)], [.. table.Rows.Select(row => row[..2])])
        {
            Note = "A prediction is well calibrated if its intercept is near 0 and its slope is near 1.",
        };
    }

    private static TextTable WriteEstimates(JobResult result)
    {
        var rows = result.Terms.Select(term => new[] { term.Name, WriteTerm(term), ResultText.PValue(term.P) });
        var title = result.FindTable("balance") is null ? "Estimates" : "Estimates, weighted by the propensity score";
        var hasBaseline = result.Ratio is not null && result.Terms[0].Name == "(Intercept)";
        return new TextTable("estimates", title, ["Term", NameEffect(result), "p"], [.. rows])
        {
            Note = "An estimate is for one unit of its column. A category is compared with its reference. "
                + (hasBaseline ? "The intercept is no ratio, but the baseline. " : "")
                + "A dash stands for a number that does not exist.",
        };

        string WriteTerm(JobResult.Term term) =>
            WriteEffect(result, term.Estimate ?? double.NaN, term.Low ?? double.NaN, term.High ?? double.NaN);
    }

    private static TextTable? WriteTests(JobResult result)
    {
        if (result.Tests is not { } tests)
            return null;
        var rows = tests.Select(test => new[]
        {
            test.Name, $"{(test.ResidualDf is null ? "χ²" : "F")} = {ResultText.Short(test.Statistic, 4)}",
            test.ResidualDf is { } residual ? $"{test.Df}, {ResultText.Count(residual)}" : $"{test.Df}",
            ResultText.PValue(test.P),
        });
        return new TextTable("test-table", "Tests", ["Test", "Statistic", "df", "p"], [.. rows])
        {
            Note = result.Terms.IsEmpty
                ? ""
                : "A test with a term's name tests all coefficients of that term together.",
        };
    }

    private static TextTable? WriteMetrics(JobResult result)
    {
        if (result.Metrics is not { } metrics)
            return null;
        var rows = metrics.ListLeading().Select(metric => new[]
        {
            MetricInfo.Of(metric).Name,
            WriteInterval(metrics.Of(metric), metrics.FindInterval(metric), value => ResultText.Brief(metric, value)),
        }).ToList();
        if (metrics is { Brier: { } brier, PredictedRisk: { } predicted, ObservedRisk: { } observed })
        {
            rows.Add(["Brier score", ResultText.Number(brier)]);
            rows.Add(["Mean predicted risk", ResultText.Percent(predicted)]);
            rows.Add(["Observed risk", ResultText.Percent(observed)]);
            rows.Add(["Observed over expected", ResultText.Ratio(observed / predicted)]);
        }
        if (metrics.RSquared is { } explained)
            rows.Add(["R²", ResultText.Score(explained)]);
        var title = result.Formula is null ? "Performance" : "Performance at a hospital that was left out";
        return new TextTable("performance", title, ["Metric", "Value (95 % CI)"], [.. rows]);
    }

    private static TextTable? WriteCurves(JobResult result)
    {
        var curves = result.Curves.Where(curve => curve.Group is not null).ToList();
        if (curves.Count == 0)
            return null;
        var times = curves.MaxBy(curve => curve.Points.Length)!.Points.Select(point => point[0]).ToList();
        // A long grid is shown at about ten of its times, and always at the last.
        var every = (times.Count + 9) / 10;
        var rows = times.Index().Where(time => (times.Count - 1 - time.Index) % every == 0)
            .Select(string[] (time) =>
                [ResultText.Short(time.Item, 6), .. curves.Select(curve => WritePoint(curve, time.Index))]);
        var title = curves[0].Name == "survival" ? "Survival" : "Cumulative incidence";
        return new TextTable(
            $"{curves[0].Name}-table", title, ["Time", .. curves.Select(curve => curve.Group!)], [.. rows])
        {
            Note = "In percent, with 95 % intervals.",
        };

        static string WritePoint(ResultCurve curve, int k) =>
            curve.Points.ElementAtOrDefault(k) is [_, var share, _, var low, var high, ..]
            ? WriteInterval(share, new Interval(low, high), value => ResultText.Fixed(100 * value, 1))
            : ResultText.None;
    }

    private static TextTable? WriteLogRank(JobResult result) =>
        Write(result, "log-rank", "Observed and expected events",
        ["Group", "Event", "Patients", "Observed", "Expected"],
        values => values.Select(value => ResultText.Count(value)));

    private static TextTable? WriteBalance(JobResult result)
    {
        var table = Write(result, "balance", "Balance before and after weighting",
            ["Term", "Untreated", "Treated", "SMD", "Untreated, weighted", "Treated, weighted", "SMD, weighted"],
            values => values.Select((value, k) => k % 3 == 2 ? ResultText.Score(value) : ResultText.Short(value)));
        if (table is null || result.FindTable("weights")?.Rows is not [var untreated, var treated])
            return null;
        return table with
        {
            Note = "Means, and standardised mean differences (SMD) of treated minus untreated. The effective size is "
                + $"{untreated.Values[1]:#,0} of {untreated.Values[0]:#,0} untreated, and {treated.Values[1]:#,0} of "
                + $"{treated.Values[0]:#,0} treated.",
        };
    }

    private static TextTable? WriteHeterogeneity(JobResult result) => Write(result, "heterogeneity",
        "Heterogeneity between hospitals",
        ["Term", $"Random effects: {NameEffect(result)}", "tau²", "I²", "Q", "p of Q", "Hospitals"],
        values =>
        [
            WriteEffect(result, values[0], values[2], values[3]), ResultText.Short(values[5]),
                ResultText.Percent(values[6] / 100),
            ResultText.Short(values[7]), ResultText.PValue(values[8]), ResultText.Count(values[9]),
        ]);

    private static TextTable? WriteFit(JobResult result)
    {
        var rows = result.FindTable("fit")?.Rows.Select(row => new[]
        {
            Statistics.GetValueOrDefault(row.Labels[0], row.Labels[0]), ResultText.Short(row.Values[0], 6),
        });
        return rows is null ? null : new TextTable("fit-table", "The fit", ["Statistic", "Value"], [.. rows]);
    }

    private static TextTable? Write(
        JobResult result, string name, string title, ImmutableArray<string> head,
        Func<double[], IEnumerable<string>> writeCells)
    {
        var rows = result.FindTable(name)?.Rows.Select(string[] (row) => [.. row.Labels, .. writeCells(row.Values)]);
        return rows is null ? null : new TextTable($"{name}-table", title, head, [.. rows]);
    }
}
