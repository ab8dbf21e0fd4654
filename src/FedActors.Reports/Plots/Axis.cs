using System.Collections.Immutable;
using System.Globalization;

namespace FedActors.Reports.Plots;

/// <summary>An axis of a plot.</summary>
/// <param name="Name">Its name and unit, for readers.</param>
/// <param name="Ticks">The labelled positions, all between the axis's ends.</param>
/// <param name="IsLog">Whether equal distances are equal ratios. Both ends are then above 0.</param>
public sealed record Axis(
    string Name, double From, double To, ImmutableArray<(double At, string Text)> Ticks, bool IsLog = false)
{
    /// <summary>Returns a value's relative position: 0 at the start of the axis, 1 at its end.</summary>
    public double GetRelativePosition(double value) => IsLog
        ? Math.Log(value / From) / Math.Log(To / From)
        : (value - From) / (To - From);

    /// <summary>Creates a linear axis whose tick spacing is 1, 2 or 5 times a power of ten.</summary>
    /// <param name="ticks">The least number of ticks. There can be up to three times as many.</param>
    /// <param name="isShare">Whether 1 is shown as 100%.</param>
    /// <param name="wholeNumbers">Whether ticks must be integers.</param>
    public static Axis Between(
        string name, double from, double to, int ticks = 4, bool isShare = false, bool wholeNumbers = false)
    {
        var power = Math.Pow(10, Math.Ceiling(Math.Log10(to - from)));
        var step = ((double[])[1, 0.5, 0.2, 0.1, 0.05, 0.02, 0.01]).Select(fraction => fraction * power)
            .First(step => Math.Floor(to / step + 1e-9) - Math.Ceiling(from / step - 1e-9) >= ticks - 1);
        if (wholeNumbers)
            step = Math.Max(1, step);
        var factor = isShare ? 100 : 1;
        var decimals = Math.Max(0, (int)-Math.Floor(Math.Log10(step * factor) + 1e-9));
        var first = (long)Math.Ceiling(from / step - 1e-9);
        var last = (long)Math.Floor(to / step + 1e-9);
        var format = $"N{decimals}";
        var unit = isShare ? "%" : "";
        return new Axis(name, from, to, [.. Enumerable.Range(0, (int)(last - first + 1)).Select(i => (first + i) * step)
            .Select(at => (at, (at * factor).ToString(format, CultureInfo.InvariantCulture) + unit))]);
    }

    /// <summary>Creates a linear axis that covers all finite values, with 5% padding.</summary>
    /// <param name="min">No value can be smaller.</param>
    /// <param name="max">No value can be larger.</param>
    public static Axis Around(
        string name, IEnumerable<double> values, double min = double.NegativeInfinity,
        double max = double.PositiveInfinity, int ticks = 4, bool isShare = false)
    {
        var finite = values.Where(double.IsFinite).DefaultIfEmpty(0).ToList();
        var low = finite.Min();
        var high = finite.Max();
        var padding = high > low ? 0.05 * (high - low) : 0.05 * Math.Max(Math.Abs(high), 0.1);
        low = Math.Max(min, low - padding);
        high = Math.Min(max, high + padding);
        return Between(name, low, high > low ? high : low + padding, ticks, isShare);
    }

    /// <summary>A logarithmic axis for ratios, with 1 on it. Very large intervals are cut.</summary>
    public static Axis Ratios(string name, IEnumerable<double> values)
    {
        var finite = values.Where(value => value is > 0.01 and < 100).Append(0.8).Append(1.25).ToList();
        var low = finite.Min() / 1.05;
        var high = finite.Max() * 1.05;
        double[] ticks = [0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 50, 100];
        var ticksInRange = ticks.Where(tick => tick >= low && tick <= high).ToList();
        // There is room for six labels.
        var shownTicks = ticksInRange.Count <= 6
            ? ticksInRange
            : [.. ticksInRange.Where(tick => tick is 0.01 or 0.1 or 1 or 10 or 100)];
        double[] fineTicks = high / low < 3 ? [0.4, 0.6, 0.8, 1, 1.25, 1.6, 2] : [0.3, 0.5, 0.7, 1, 1.5, 2, 3];
        if (ticksInRange.Count <= 2)
            shownTicks = [.. fineTicks.Where(tick => tick >= low && tick <= high)];
        return new Axis(
            name, low, high, [.. shownTicks.Select(tick => (tick, tick.ToString(CultureInfo.InvariantCulture)))],
            IsLog: true);
    }
}
