using FedActors.Analyses.Describe;
using FedActors.Analyses.Numerics;
using FedActors.Analyses.Scoring;
using FedActors.Analyses.Training;
using FedActors.Core.Results;
using FedActors.Reports.Plots;
using FedActors.Reports.Wording;

namespace FedActors.Reports.Papers;

/// <summary>A figure of a result. The report shows it, and a file holds it alone.</summary>
/// <param name="Name">Names its file.</param>
public abstract record Figure(string Name, string Caption);

/// <summary>Lines and dots between two axes.</summary>
public sealed record Chart(string Name, string Caption, Axis X, Axis Y, Line[] Lines) : Figure(Name, Caption)
{
    public Dot[] Dots { get; init; } = [];

    public RiskLine[] AtRisk { get; init; } = [];
}

/// <summary>One estimate in each row.</summary>
/// <param name="Neutral">The value without an effect.</param>
public sealed record Forest(string Name, string Caption, Axis Axis, double Neutral, ForestRow[] Rows) : Figure(
    Name, Caption);

/// <param name="Text">The estimate and its interval in numbers.</param>
public sealed record ForestRow(string Label, double Value, Interval Ends, string Text, bool IsSummary = false);

/// <summary>Chooses the figures of a result from its terms, tables and curves.</summary>
public static class Figures
{
    private const int MostForests = 20, MostRows = 60, Styles = 6;

    /// <summary>Empty for a training and a description, whose reports draw their own figures.</summary>
    public static IEnumerable<Figure> List(JobResult result)
    {
        if (result.Analysis is TrainKind.Key or DescribeKind.Key)
            return [];
        Figure?[] figures =
        [
            DrawTerms(result), DrawCurves(result), DrawRoc(result), DrawCalibration(result), DrawNetBenefit(result),
            .. DrawHospitals(result),
        ];
        return figures.OfType<Figure>();
    }

    private static Forest? DrawTerms(JobResult result)
    {
        var terms = result.Terms.Where(term => term is { Name: not "(Intercept)", Low: not null }).ToList();
        if (result.Formula is null || terms.Count is 0 or > MostRows)
            return null;
        var rows = terms.Select(
            term => CreateRow(result, term.Name, term.Estimate!.Value, term.Low!.Value, term.High!.Value));
        return CreateForest(result, "forest", "Each term with its 95 % interval, for one unit of its column.", rows);
    }

    private static IEnumerable<Forest> DrawHospitals(JobResult result)
    {
        var byTerm = (result.FindTable("by-hospital")?.Rows ?? []).ToLookup(row => row.Labels[0]);
        var summaries = (result.FindTable("heterogeneity")?.Rows ?? []).Where(row => row.Values[^1] > 0);
        foreach (var (k, (labels, summary)) in summaries.Take(MostForests).Index())
        {
            var rows = byTerm[labels[0]].Select(
                row => CreateRow(result, row.Labels[1], row.Values[0], row.Values[2], row.Values[3]))
                .Append(CreateRow(
                    result, "Random effects", summary[0], summary[2], summary[3]) with
                { IsSummary = true });
            var caption = $"{labels[0]} at each hospital, with 95 % intervals. tau² = {ResultText.Short(summary[5])}, "
                + $"I² = {ResultText.Percent(summary[6] / 100)}.";
            yield return CreateForest(result, $"by-hospital-{k + 1}", caption, rows);
        }
    }

    private static ForestRow CreateRow(JobResult result, string label, double estimate, double low, double high)
    {
        Func<double, double> scale = result.Ratio is null ? value => value : Math.Exp;
        return new ForestRow(
            label, scale(estimate), new Interval(scale(low), scale(high)),
            PaperTables.WriteEffect(result, estimate, low, high));
    }

    private static Forest CreateForest(JobResult result, string name, string caption, IEnumerable<ForestRow> all)
    {
        ForestRow[] rows = [.. all];
        var values = rows.SelectMany(row => (double[])[row.Value, row.Ends.Low, row.Ends.High]);
        return result.Ratio is { } ratio
            ? new Forest(name, caption, Axis.Ratios(ResultText.Capital(ratio), values), Neutral: 1, rows)
            : new Forest(name, caption, Axis.Around("Estimate", values.Append(0), ticks: 3), Neutral: 0, rows);
    }

    private static Chart? DrawCurves(JobResult result)
    {
        var curves = result.Curves.Where(curve => curve.Group is not null).ToList();
        var end = curves.Select(curve => curve.Points[^1][0]).DefaultIfEmpty().Max();
        if (end == 0)
            return null;
        var isSurvival = curves[0].Name == "survival";
        var start = isSurvival ? 1.0 : 0;
        var shares = curves.SelectMany(curve => curve.Points)
            .SelectMany(point => (double[])[point[1], point[3], point[4]]);
        var y = Axis.Around(
            isSurvival ? "Survival" : "Cumulative incidence", shares.Append(start), 0, 1, isShare: true);
        // Numbers at risk are known only at the times of the grid.
        var ticks = ChooseTicks([0, .. curves.MaxBy(curve => curve.Points.Length)!.Points.Select(point => point[0])]);
        var x = new Axis(NameTime(result), 0, end, [.. ticks.Select(tick => (tick, ResultText.Short(tick, 6)))]);
        var lines = curves.Select(
            (curve, k) => new Line([[0, start], .. curve.Points], NameStyle(k), curve.Group!, IsStep: true)
            {
                Band = [[0, start, start], .. curve.Points.Select(point => (double[])[point[0], point[3], point[4]])],
            });
        var groups = curves.Index().DistinctBy(curve => curve.Item.Group!.Split(';')[0]);
        return new Chart(curves[0].Name, "The shaded bands are pointwise 95 % intervals. The curves step at the times "
            + "of the grid. The numbers below count the patients who are still observed after each time.", x, y,
                [.. lines])
        {
            AtRisk = [.. groups.Select(
                curve => new RiskLine(NameStyle(curve.Index), time => CountRemaining(curve.Item, time)))],
        };
    }

    // With times, the formula begins with a column: Surv(days, died).
    private static string NameTime(JobResult result) =>
        result.Formula?.Split('(', ',') is [_, var column, _, ..] ? $"Time ({column})" : "Time";

    private static string NameStyle(int place) => $"group group-{place % Styles}";

    private static double CountRemaining(ResultCurve curve, double time) =>
        time == 0 ? curve.Points[0][5] : Array.Find(curve.Points, point => point[0] == time)?[6] ?? double.NaN;

    // From the last time back, so that labels do not touch.
    private static List<double> ChooseTicks(double[] times)
    {
        var gap = times[^1] / 6.5;
        var ticks = new List<double>();
        foreach (var time in times.Reverse())
        {
            if (time >= gap && (ticks.Count == 0 || ticks[^1] - time >= gap))
                ticks.Add(time);
        }
        return [.. ticks, 0];
    }

    private static Chart? DrawRoc(JobResult result)
    {
        if (result.FindCurve("roc") is not { } roc)
            return null;
        var x = Axis.Between("1 − specificity", 0, 1, isShare: true);
        return new Chart(
            "roc", "The ROC curve. A coin toss follows the dashed line.", x, x with { Name = "Sensitivity" },
            [DrawDiagonal(x), new Line(roc.Points, "federated")]);
    }

    private static Chart? DrawCalibration(JobResult result)
    {
        if (result.FindCurve("calibration") is not { } curve)
            return null;
        var values = curve.Points.SelectMany(point => point);
        var x = result.Metrics?.Brier is null
            ? Axis.Around("Predicted", values)
            : Axis.Around("Predicted", values.Append(0), 0, 1, isShare: true);
        return new Chart("calibration", "Each dot is a group of patients with similar predictions, with its 95 % "
            + "interval. On the dashed line, predictions are right on average.", x, x with { Name = "Observed" },
                [DrawDiagonal(x)])
        {
            Dots = [.. curve.Points.Select(point => new Dot(point[0], point[1], new Interval(point[2], point[3])))],
        };
    }

    private static Chart? DrawNetBenefit(JobResult result)
    {
        if (result.FindCurve("net-benefit") is not { } curve || result.Metrics?.ObservedRisk is not { } share)
            return null;
        var x = Axis.Between("Risk threshold", 0, curve.Points[^1][0], isShare: true);
        var y = Axis.Between("Net benefit", -share / 5, 1.05 * share);
        // The net benefit of treating all falls without end.
        var all = Enumerable.Range(0, 200).Select(k => x.To * k / 200)
            .Select(risk => (double[])[risk, share - (1 - share) * risk / (1 - risk)]);
        Line[] lines =
        [
            new([[0, 0], [x.To, 0]], "guess"),
            new(all.Where(point => point[1] >= y.From), "alone", "treat all"),
            new(curve.Points.Where(point => point[1] >= y.From), "federated", "prediction"),
        ];
        return new Chart("net-benefit", "The decision curve. The prediction helps at thresholds where it lies above "
            + "both treating all and treating nobody (dashed).", x, y, lines);
    }

    private static Line DrawDiagonal(Axis axis) => new([[axis.From, axis.From], [axis.To, axis.To]], "guess");
}
