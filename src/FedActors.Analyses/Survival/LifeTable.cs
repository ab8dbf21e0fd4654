//  Kaplan-Meier and Aalen-Johansen on a grid
//      Each time is rounded up to the grid. The estimates are exactly those of the rounded times.
//  Error:    the delta method for each interval's multinomial counts. For one cause, this is Greenwood's formula. It
//            equals the infinitesimal jackknife of R's survfit.
//  Source:   Kaplan, Meier, JASA 1958;53:457; Aalen, Johansen, Scand. J. Stat. 1978;5:141.

using FedActors.Analyses.Numerics;

namespace FedActors.Analyses.Survival;

/// <summary>The counts of one group in the intervals of a grid, and the estimates that follow from them.</summary>
internal sealed class LifeTable
{
    // The counts of an interval: censored at its end, one for each cause, censored before its end.
    private readonly double[][] _intervals;

    // The patients of each interval whose time is exactly its end.
    private readonly double[] _atEnd;

    // At the start of each interval: the share without any event.
    private readonly double[] _survival;

    /// <param name="counts">Interval after interval. The last interval has no end.</param>
    public LifeTable(double[] counts, int causes)
    {
        _intervals = [.. counts.Chunk(MeasureInterval(causes)).Select(interval => interval[..^1])];
        _atEnd = [.. counts.Chunk(MeasureInterval(causes)).Select(interval => interval[^1])];
        AtRisk = new double[_intervals.Length];
        for (var k = _intervals.Length - 1; k >= 0; k--)
            AtRisk[k] = _intervals[k].Sum() + AtRisk.ElementAtOrDefault(k + 1);
        _survival = new double[_intervals.Length];
        _survival[0] = 1;
        for (var k = 1; k < _survival.Length; k++)
            _survival[k] = _survival[k - 1] * (1 - FindHazard(k - 1));
    }

    /// <summary>The patients at the start of each interval.</summary>
    public double[] AtRisk { get; }

    public static int MeasureInterval(int causes) => causes + 3;

    /// <summary>Adds a patient to the counts of a group.</summary>
    /// <param name="cause">0 for censored.</param>
    public static void Add(Span<double> counts, IReadOnlyList<double> grid, int causes, double time, int cause)
    {
        var interval = grid.Count(end => end < time);
        var own = counts.Slice(interval * MeasureInterval(causes), MeasureInterval(causes));
        var isEarly = interval < grid.Count && time < grid[interval];
        own[cause == 0 && isEarly ? causes + 1 : cause]++;
        own[^1] += isEarly ? 0 : 1;
    }

    /// <summary>The patients who are observed until the end of an interval.</summary>
    public double CountObserved(int interval) => AtRisk[interval + 1] + _atEnd[interval];

    /// <summary>The share without any event at the end of an interval.</summary>
    public double GetSurvival(int interval) => _survival[interval + 1];

    /// <summary>The events of a cause until the last time of the grid.</summary>
    public double CountEvents(int cause) => _intervals[..^1].Sum(counts => counts[cause]);

    /// <summary>The share with an event of this cause until the end of each interval, and its standard error.</summary>
    public IEnumerable<(double Value, double Error)> ListIncidences(int cause)
    {
        var incidences = new double[_intervals.Length - 1];
        for (var k = 0; k < incidences.Length; k++)
        {
            incidences[k] = incidences.ElementAtOrDefault(k - 1) + _survival[k] * FindHazard(k, cause);
            var variance = Enumerable.Range(0, k + 1).Sum(j => FindVariance(j, cause, incidences[k] - incidences[j]));
            yield return (incidences[k], Math.Sqrt(Math.Max(0, variance)));
        }
    }

    /// <summary>The most that the grid can raise the survival: the curve if patients who are censored within an
    /// interval had left at its start, instead of at its end.</summary>
    public double BoundRounding(int minimum)
    {
        double lowest = 1, gap = 0;
        for (var k = 0; k < _intervals.Length - 1 && CountObserved(k) >= minimum; k++)
        {
            var events = FindHazard(k) * AtRisk[k];
            lowest *= 1 - events / Math.Max(1, AtRisk[k] - _intervals[k][^1]);
            gap = Math.Max(gap, _survival[k + 1] - lowest);
        }
        return gap;
    }

    /// <summary>The 95 % interval of a share on the logarithmic scale, as R's survfit gives it.</summary>
    public static Interval Bound(double share, double error)
    {
        var factor = Math.Exp(Interval.Reach * error / share);
        return new Interval(share / factor, Math.Min(1, share * factor));
    }

    private double FindHazard(int interval, int cause) => _intervals[interval][cause] / Math.Max(1, AtRisk[interval]);

    private double FindHazard(int interval) => _intervals[interval][1..^1].Sum() / Math.Max(1, AtRisk[interval]);

    // What the chance of one interval's counts adds. An event of any cause there prevents later ones.
    private double FindVariance(int interval, int cause, double laterIncidence)
    {
        var all = FindHazard(interval);
        var own = FindHazard(interval, cause);
        var ofOthers = all < 1 ? -laterIncidence / (1 - all) : 0;
        var ofOwn = _survival[interval] + ofOthers;
        var mean = own * ofOwn + (all - own) * ofOthers;
        var square = own * ofOwn * ofOwn + (all - own) * ofOthers * ofOthers;
        return (square - mean * mean) / Math.Max(1, AtRisk[interval]);
    }
}
