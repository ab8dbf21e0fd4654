using FedActors.Core.Results;
using FedActors.Reports.Wording;
using FedActors.Statistics.Inference;
using FedActors.Statistics.Survival;

namespace FedActors.Reports.Papers;

/// <summary>Rounds an estimate and its interval for readers.</summary>
internal static class EffectText
{
    /// <summary>The head of a column of <see cref="Write(JobResult, JobResult.Term, string)"/>.</summary>
    public static string GetColumnHeader(JobResult result) =>
        $"{ResultText.Capitalize(result.Ratio ?? "estimate")} (95% CI)";

    /// <summary>On the scale of the terms, or as a ratio if the result has ratios.</summary>
    public static string Write(JobResult result, JobResult.Term term, string opening = ResultText.PlainInterval) =>
        Write(result, term.Estimate ?? double.NaN, term.Low ?? double.NaN, term.High ?? double.NaN, opening);

    /// <inheritdoc cref="Write(JobResult, JobResult.Term, string)"/>
    public static string Write(
        JobResult result, double estimate, double low, double high, string opening = ResultText.PlainInterval)
    {
        if (result.Ratio is null)
            return ResultText.WithInterval(
                estimate, new Interval(low, high), value => ResultText.Estimate(value, high - low), opening);
        var ratios = new Interval(Math.Exp(low), Math.Exp(high));
        return ResultText.WithInterval(Math.Exp(estimate), ratios, value => WriteRatio(value, high - low), opening);
    }

    /// <summary>The ratio between two groups of curves.</summary>
    public static string WriteHazardRatio(
        JobResult result, HazardRatioRow row, string opening = ResultText.PlainInterval) => Write(
        result with { Ratio = "hazard ratio" }, Math.Log(row.HazardRatio), Math.Log(row.Low), Math.Log(row.High),
        opening);

    /// <summary>A mean or a difference.</summary>
    /// <param name="factor">100 for percent.</param>
    public static string FormatMean(JobResult.Term effect, double factor, string opening = ResultText.PlainInterval)
    {
        var interval = new Interval(effect.Low ?? double.NaN, effect.High ?? double.NaN);
        var width = factor * (interval.High - interval.Low);
        return ResultText.WithInterval(
            effect.Estimate ?? double.NaN, interval, value => ResultText.Estimate(factor * value, width), opening);
    }

    /// <summary>Formats a log ratio as a ratio. A Fieller interval can be unbounded, which is shown as 0 or
    /// infinity.</summary>
    public static string FormatRatio(JobResult.Term effect)
    {
        if (effect.P is null)
            return ResultText.Dash;
        var width = effect.High - effect.Low ?? 1;
        return $"{Format(effect.Estimate, ResultText.Dash)} ({Format(effect.Low, "0")} to {Format(effect.High, "∞")})";

        string Format(double? log, string fallback) =>
            log is { } logRatio ? WriteRatio(Math.Exp(logRatio), width) : fallback;
    }

    /// <summary>The number needed to treat, rounded up. If the difference can be 0, its interval passes through
    /// infinity (Altman, BMJ 1998;317:1309).</summary>
    public static string FormatNumberNeededToTreat(JobResult.Term difference)
    {
        if (difference is not { Estimate: { } value and not 0, Low: { } low, High: { } high })
            return ResultText.Dash;
        var (near, far) = value > 0 ? (high, low) : (low, high);
        var farBound = far * value > 0 ? Invert(far) : $"∞ to {Invert(far)} for one {GetDirection(far)}";
        return $"{Invert(value)} for one event {GetDirection(value)} ({Invert(near)} to {farBound})";

        static string Invert(double risk) => ResultText.Count(Math.Ceiling(1 / Math.Abs(risk) - 1e-9));
        static string GetDirection(double risk) => risk > 0 ? "more" : "fewer";
    }

    /// <summary>The footnote of a table with a dash, and a space after it; empty if the table has no dash.</summary>
    public static string ExplainDash(JobResult result, IEnumerable<string[]> rows)
    {
        if (!rows.SelectMany(row => row.Skip(1)).Any(cell => cell.Contains(ResultText.Dash)))
            return "";
        if (result.Privacy.Epsilon is not null)
            return "A dash marks a figure that is hidden by the noise. ";
        return result.MinimumCount > 1
            ? $"A dash marks a figure that cannot be estimated or whose group has fewer than {result.MinimumCount} "
                + "patients. "
            : "A dash marks a figure that cannot be estimated. ";
    }

    // Uses three significant digits, or two below 1. A narrow interval, as for one year or one mmHg, gets more.
    private static string WriteRatio(double ratio, double width)
    {
        if (ratio is not (> 1e-4 and < 1e4))
            return ResultText.Significant(ratio);
        var defaultDecimals = ratio < 0.1
            ? 1 - Math.Floor(Math.Log10(ratio))
            : 2 - Math.Max(0, Math.Floor(Math.Log10(ratio)));
        var neededDecimals = width > 1e-9 ? Math.Ceiling(-Math.Log10(ratio * width / 4)) : 0;
        return ResultText.Fixed(ratio, (int)Math.Max(0, Math.Max(defaultDecimals, neededDecimals)));
    }
}
