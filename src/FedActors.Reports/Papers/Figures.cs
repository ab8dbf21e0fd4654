using FedActors.Core.Results;
using FedActors.Reports.Plots;
using FedActors.Reports.Wording;
using FedActors.Statistics.Inference;
using FedActors.Statistics.Regression;
using FedActors.Tables.Formulas;

namespace FedActors.Reports.Papers;

/// <summary>Chooses the figures of a result from its terms, tables and curves.</summary>
public static class Figures
{
    private const int MaxForests = 20, MaxRows = 60, MaxBands = 3;

    // These counts are coprime, so 24 groups get distinct combinations of colour and dash pattern.
    private const int ColourCount = 8, DashPatternCount = 3;

    public static IEnumerable<Figure> List(JobResult result) =>
        ListEstimates(result).Concat(EvaluationFigures.List(result));

    /// <summary>The figures of effects and of survival.</summary>
    internal static IEnumerable<Figure> ListEstimates(JobResult result)
    {
        Figure?[] figures = [DrawSubgroups(result), DrawTerms(result), DrawCurves(result), .. DrawHospitals(result)];
        return figures.OfType<Figure>();
    }

    /// <summary>The axis of a curve's times.</summary>
    internal static string GetTimeLabel(JobResult result) =>
        result.FindRole(ResultRoles.Time) is { Length: > 0 } label ? label : "Time";

    /// <summary>What the curves show, such as "Survival by Sex (event: Death)".</summary>
    internal static string GetCurveTitle(JobResult result, GroupCurve curve)
    {
        var grouping = result.FindRole(ResultRoles.Treatment) is { Length: > 0 } groups ? $" by {groups}" : "";
        return $"{GetMeasureLabel(curve)}{grouping} (event: {result.FindRole(ResultRoles.Outcome)})";
    }

    private static string GetMeasureLabel(GroupCurve curve) => curve.IsSurvival ? "Survival" : "Cumulative incidence";

    private static Forest? DrawSubgroups(JobResult result)
    {
        var effects = new ResultEffects(result);
        var rows = effects.ListSubgroups().Select(row =>
        {
            var forestRow = CreateRow(result, row.Label, row.Effect ?? JobResult.Term.Hide(""));
            var estimate = row.Effect is null ? "" : forestRow.Cells[0];
            return forestRow with { Cells = [.. row.Arms, estimate, row.Interaction] };
        }).ToList();
        if (rows.Count == 0)
            return null;
        rows[^1] = rows[^1] with { IsSummary = true };
        var caption = $"The effect of “{effects.Treatment}” on “{result.FindRole(ResultRoles.Outcome)}” in subgroups, "
            + $"with 95% intervals. {effects.SubgroupLegend}";

        // No job says whether its outcome is wanted, so the caption says what the labels assume.
        var hasEvents = result.Ratio is not null && effects.HasEventCounts;
        if (hasEvents)
            caption += " “Favours” means fewer events.";
        return CreateForest(result, "subgroups", result.ExplainCounts(caption), rows) with
        {
            Heads = [.. effects.SubgroupArmHeaders, EffectText.GetColumnHeader(result), "p for interaction"],
            CellsBefore = effects.SubgroupArmHeaders.Length,
            Sides = [.. effects.SubgroupArms.Select(arm => hasEvents ? $"Favours {arm}" : $"Lower with {arm}")],
        };
    }

    // Returns null for a single term that has a table of effects, because the plot would only repeat that table.
    private static Forest? DrawTerms(JobResult result)
    {
        var terms = result.ListSlopes().Where(term => term.Low is not null).ToList();
        if (result.Formula is null || terms.Count is 0 or > MaxRows
            || (terms.Count == 1 && result.Effects is not null))
            return null;
        var caption = $"The model of “{result.FindRole(ResultRoles.Outcome)}”, with 95% intervals.";
        return CreateForest(
            result, "forest", caption, terms.Select(term => CreateRow(result, result.Label(term.Name), term)));
    }

    private static ForestRow CreateRow(JobResult result, string label, JobResult.Term term) =>
        CreateRow(result, label, term.Estimate ?? double.NaN, term.Low ?? double.NaN, term.High ?? double.NaN);

    private static IEnumerable<Forest> DrawHospitals(JobResult result)
    {
        var byTerm = HospitalEstimateRow.Table.Read(result).ToLookup(row => row.Term);
        var summaries = HeterogeneityRow.Table.Read(result).Where(row => row.Hospitals > 0);
        foreach (var (k, pooled) in summaries.Take(MaxForests).Index())
        {
            var rows = byTerm[pooled.Term]
                .Select(row => CreateRow(result, row.Hospital, row.Estimate, row.Low, row.High));
            var summary = CreateRow(result, "Random effects", pooled.Estimate, pooled.Low, pooled.High);
            var caption = $"“{result.Label(pooled.Term)}” at each hospital, with 95% intervals. tau² = "
                + $"{ResultText.Significant(pooled.Tau2)}, I² = {ResultText.Percent(pooled.I2Percent / 100)}.";
            var forest = CreateForest(
                result, $"by-hospital-{k + 1}", caption, [.. rows, summary with { IsSummary = true }]);
            yield return forest with { Term = pooled.Term };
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
            ? new Forest(name, caption, Axis.Ratios(ResultText.Capitalize(ratio), values), NullValue: 1, rows)
            : new Forest(name, caption, Axis.Around("Estimate", values.Append(0), ticks: 3), NullValue: 0, rows);
        return forest with { Heads = [EffectText.GetColumnHeader(result)] };
    }

    private static Chart? DrawCurves(JobResult result)
    {
        var curves = GroupCurve.List(result);
        var end = curves.Select(curve => curve.Points[^1].Time).DefaultIfEmpty().Max();
        if (end == 0)
            return null;
        var start = curves[0].IsSurvival ? 1.0 : 0;
        var probabilities = curves.SelectMany(curve => curve.Drawn)
            .SelectMany(point => (double[])[point.Share, point.Low, point.High]);
        var y = Axis.Around(GetMeasureLabel(curves[0]), [0, start, .. probabilities], 0, 1, isShare: true);
        var grid = GroupCurve.ListTimes(curves);
        var evenTicks = FindEvenlySpacedTicks(grid, end);
        var x = evenTicks is null
            ? Axis.Between(GetTimeLabel(result), 0, end)
            : new Axis(
                GetTimeLabel(result), 0, end, [.. evenTicks.Select(tick => (tick, ResultText.Significant(tick, 6)))]);
        var atRisk = curves.DistinctBy(curve => curve.Group).Select(curve => new RiskLine(
            GetCssClass(result, curves, curve), time => curve.WriteRemaining(result, time), result.Label(curve.Group)));
        // Many bands would hide the lines.
        var hasBands = curves.Count <= MaxBands;
        var bandNote = hasBands ? " The shaded bands are pointwise 95% confidence intervals." : "";
        // A curve that skips events would lie too high between its points if it were drawn in steps.
        var isStep = result.MinimumCount <= 1 && result.Privacy.Epsilon is null;
        var interpolationNote = isStep ? "" : " Straight lines join the published points.";
        var caption =
            $"{GetCurveTitle(result, curves[0])}.{interpolationNote}{bandNote} "
            + "The numbers below show how many patients are still under observation after each time point.";
        return new Chart(curves[0].Kind, result.ExplainCounts(caption), x, y, [.. curves.Select(CreateLine)])
        {
            Width = 680,
            AtRisk = [.. atRisk],
            RiskTimes = evenTicks is null ? [.. ChooseRiskTableTimes(grid, end)] : [],
        };

        Line CreateLine(GroupCurve curve)
        {
            var points = curve.Drawn.Select(point => new PlotPoint(point.Time, point.Share));
            var band = curve.Drawn.Select(point => new BandPoint(point.Time, point.Low, point.High));
            var style = GetCssClass(result, curves, curve);
            return new Line([new(0, start), .. points], style, result.NameParts(curve.Name), isStep)
            {
                Band = hasBands ? [new(0, start, start), .. band] : [],
            };
        }
    }

    // The dictionary's order gives the colour, so a group keeps it if another one is hidden. Causes differ in dashes.
    private static string GetCssClass(JobResult result, List<GroupCurve> all, GroupCurve curve)
    {
        var group = Array.IndexOf(result.Find<string[]>(ResultRoles.Groups) ?? [], curve.Group);
        var causes = all.Select(groupCurve => groupCurve.Cause).Distinct().ToList();
        var dashes = causes.Count > 1 ? causes.IndexOf(curve.Cause) : group;
        return $"group group-{Math.Max(0, group) % ColourCount} dashes-{Math.Max(0, dashes) % DashPatternCount}";
    }

    // Numbers at risk exist only at the grid's times. Returns null unless the grid contains all multiples of a round
    // step.
    private static double[]? FindEvenlySpacedTicks(double[] grid, double end) => grid
        .Where(step => end / step is >= 2 and < 8 && IsRound(step))
        .Select(step =>
            Enumerable.Range(1, (int)(end / step + 1e-9)).Select(k => Math.Round(k * step, 9)).ToArray())
        .Where(times => Array.TrueForAll(times, grid.Contains))
        .Select(double[] (times) => [0, .. times]).FirstOrDefault();

    // A round step has one significant digit, or starts with 12, 15 or 25.
    private static bool IsRound(double step)
    {
        var leadingDigits = Math.Round(10 * step / Math.Pow(10, Math.Floor(Math.Log10(step))), 6);
        return leadingDigits % 10 == 0 || leadingDigits is 12 or 15 or 25;
    }

    // Picks times from the last one backwards, far enough apart that their labels do not overlap.
    private static List<double> ChooseRiskTableTimes(double[] times, double end)
    {
        var gap = end / 6.5;
        var ticks = new List<double>();
        foreach (var time in times.Reverse())
        {
            if (time >= gap && ticks.TrueForAll(later => later - time >= gap))
                ticks.Add(time);
        }
        return [.. ticks, 0];
    }
}
