using FedActors.Analyses.Describe;
using FedActors.Analyses.Formulas;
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

    /// <summary>Where the numbers at risk stand; empty if that is at the ticks.</summary>
    public double[] RiskTimes { get; init; } = [];
}

/// <summary>One estimate in each row.</summary>
/// <param name="Neutral">The value without an effect.</param>
public sealed record Forest(string Name, string Caption, Axis Axis, double Neutral, ForestRow[] Rows)
    : Figure(Name, Caption)
{
    /// <summary>The heads of the rows' cells.</summary>
    public string[] Heads { get; init; } = [];

    /// <summary>This many cells stand before the intervals.</summary>
    public int CellsBefore { get; init; }
}

/// <param name="Label">If it begins with spaces, the row belongs to a heading above.</param>
/// <param name="Cells">Numbers as texts, such as the estimate and its interval.</param>
public sealed record ForestRow(string Label, double Value, Interval Ends, string[] Cells, bool IsSummary = false);

/// <summary>Chooses the figures of a result from its terms, tables and curves.</summary>
public static class Figures
{
    private const int MostForests = 20, MostRows = 60, Styles = 6, Dashes = 3;

    /// <summary>Empty for a training and a description, whose reports draw their own figures.</summary>
    public static IEnumerable<Figure> List(JobResult result)
    {
        if (result.Analysis is TrainKind.Key or DescribeKind.Key)
            return [];
        Figure?[] figures =
        [
            DrawSubgroups(result), DrawTerms(result), DrawCurves(result), DrawRoc(result), DrawCalibration(result),
            DrawNetBenefit(result),
            .. DrawHospitals(result),
        ];
        return figures.OfType<Figure>();
    }

    /// <summary>The axis of a curve's times.</summary>
    internal static string NameTime(JobResult result) =>
        result.FindRole(ResultRoles.Time) is { Length: > 0 } label ? label : "Time";

    /// <summary>What a curve shows.</summary>
    internal static string NameShare(JobResult result, ResultCurve curve) =>
        curve.Name == "survival" ? $"Free of “{result.FindRole(ResultRoles.Outcome)}”" : "Cumulative incidence";

    private static Forest? DrawSubgroups(JobResult result)
    {
        var effects = new ResultEffects(result);
        var rows = effects.ListSubgroups().Select(row =>
        {
            var drawn = CreateRow(result, row.Label, row.Effect ?? JobResult.Term.Hide(""));
            return drawn with { Cells = [.. row.Arms, row.Effect is null ? "" : drawn.Cells[0], row.Interaction] };
        }).ToList();
        if (rows.Count == 0)
            return null;
        rows[^1] = rows[^1] with { IsSummary = true };
        var caption = $"The effect of “{effects.Treatment}” on “{result.FindRole(ResultRoles.Outcome)}” in subgroups, "
            + $"with 95 % intervals. The arms show {effects.SubgroupCounts}.";
        return CreateForest(result, "subgroups", caption, rows) with
        {
            Heads = [.. effects.SubgroupArms, EffectText.Name(result), "p for interaction"],
            CellsBefore = 2,
        };
    }

    // One row would only repeat the table.
    private static Forest? DrawTerms(JobResult result)
    {
        var terms = result.ListSlopes().Where(term => term.Low is not null).ToList();
        if (result.Formula is null || terms.Count is 0 or > MostRows
            || (terms.Count == 1 && result.Effects is not null))
            return null;
        var caption = $"The model of “{result.FindRole(ResultRoles.Outcome)}”, with 95 % intervals.";
        return CreateForest(
            result, "forest", caption, terms.Select(term => CreateRow(result, result.Label(term.Name), term)));
    }

    private static ForestRow CreateRow(JobResult result, string label, JobResult.Term term) =>
        CreateRow(result, label, term.Estimate ?? double.NaN, term.Low ?? double.NaN, term.High ?? double.NaN);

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
            var caption = $"“{result.Label(labels[0])}” at each hospital, with 95 % intervals. tau² = "
                + $"{ResultText.Short(summary[5])}, I² = {ResultText.Percent(summary[6] / 100)}.";
            yield return CreateForest(result, $"by-hospital-{k + 1}", caption, rows);
        }
    }

    private static ForestRow CreateRow(JobResult result, string label, double estimate, double low, double high)
    {
        Func<double, double> scale = result.Ratio is null ? value => value : Math.Exp;
        return new ForestRow(
            label, scale(estimate), new Interval(scale(low), scale(high)),
            [EffectText.Write(result, estimate, low, high)]);
    }

    private static Forest CreateForest(JobResult result, string name, string caption, IEnumerable<ForestRow> all)
    {
        ForestRow[] rows = [.. all];
        var values = rows.SelectMany(row => (double[])[row.Value, row.Ends.Low, row.Ends.High]);
        var forest = result.Ratio is { } ratio
            ? new Forest(name, caption, Axis.Ratios(ResultText.Capital(ratio), values), Neutral: 1, rows)
            : new Forest(name, caption, Axis.Around("Estimate", values.Append(0), ticks: 3), Neutral: 0, rows);
        return forest with { Heads = [EffectText.Name(result)] };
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
        var y = Axis.Around(NameShare(result, curves[0]), shares.Append(start), 0, 1, isShare: true);
        double[] grid = [.. curves.MaxBy(curve => curve.Points.Length)!.Points.Select(point => point[0])];
        var even = FindEvenTimes(grid);
        var x = even is null
            ? Axis.Between(NameTime(result), 0, end)
            : new Axis(NameTime(result), 0, end, [.. even.Select(tick => (tick, ResultText.Short(tick, 6)))]);
        var lines = curves.Select(curve =>
            new Line([[0, start], .. curve.Points], NameStyle(result, curve), result.NameParts(curve.Group!),
                IsStep: true)
            {
                Band = [[0, start, start], .. curve.Points.Select(point => (double[])[point[0], point[3], point[4]])],
            });
        var atRisk = curves.DistinctBy(ReadGroup).Select(curve =>
            new RiskLine(
                NameStyle(result, curve), time => CountRemaining(curve, time), result.Label(ReadGroup(curve))));
        var caption = $"{y.Name}. The shaded bands are pointwise 95 % intervals. The curves step at the times of the "
            + "grid. The numbers below count the patients who are still observed after each time.";
        return new Chart(curves[0].Name, caption, x, y, [.. lines])
        {
            AtRisk = [.. atRisk],
            RiskTimes = even is null ? [.. SpreadTimes([0, .. grid])] : [],
        };
    }

    private static string ReadGroup(ResultCurve curve) => curve.Group!.Split("; ")[0];

    // The dictionary's order gives the colour, so a group keeps it if another one is hidden. Causes differ in dashes.
    private static string NameStyle(JobResult result, ResultCurve curve)
    {
        var group = Array.IndexOf(result.Find<string[]>(ResultRoles.Groups) ?? [], ReadGroup(curve));
        var causes = result.Curves.Select(one => one.Group?.Split("; ").ElementAtOrDefault(1)).OfType<string>()
            .Distinct().ToList();
        var dashes = causes.Count > 1 ? causes.IndexOf(curve.Group!.Split("; ")[1]) : group;
        return $"group group-{Math.Max(0, group) % Styles} dashes-{Math.Max(0, dashes) % Dashes}";
    }

    // Numbers at risk exist only at the times of the grid. Null if these hold no row of round times.
    private static double[]? FindEvenTimes(double[] grid) => grid
        .Where(step => grid[^1] / step is >= 2 and < 8 && IsRound(step))
        .Select(step =>
            Enumerable.Range(1, (int)(grid[^1] / step + 1e-9)).Select(k => Math.Round(k * step, 9)).ToArray())
        .Where(times => Array.TrueForAll(times, grid.Contains))
        .Select(double[] (times) => [0, .. times]).FirstOrDefault();

    private static bool IsRound(double step) => Math.Round(10 * step / Math.Pow(10, Math.Floor(Math.Log10(step))), 6)
        is var digits && (digits % 10 == 0 || digits is 12 or 15 or 25);

    private static double CountRemaining(ResultCurve curve, double time) =>
        time == 0 ? curve.Points[0][5] : Array.Find(curve.Points, point => point[0] == time)?[6] ?? double.NaN;

    // From the last time back, so that labels do not touch.
    private static List<double> SpreadTimes(double[] times)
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
        var x = result.Metrics?.ObservedRisk is null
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
