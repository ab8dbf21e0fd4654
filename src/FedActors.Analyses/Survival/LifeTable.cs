//  Kaplan-Meier and Aalen-Johansen on a grid
//      A patient who is censored before the end of an interval is at risk for half of it. If every time lies on the
//      grid, the estimates are exact.
//  Error:    the delta method for each interval's multinomial counts. For one cause, this is Greenwood's formula. It
//            equals the infinitesimal jackknife of R's survfit.
//  Source:   Kaplan, Meier, JASA 1958;53:457; Aalen, Johansen, Scand. J. Stat. 1978;5:141.

using System.Collections.Immutable;
using FedActors.Analyses.Formulas;
using FedActors.Analyses.Numerics;

namespace FedActors.Analyses.Survival;

/// <summary>The counts of one group in the intervals of a grid, and the estimates that follow from them.</summary>
internal sealed class LifeTable
{
    private const double HalfInterval = 0.5;

    // The counts of an interval: censored at its end, one for each cause, censored before its end.
    private readonly double[][] _intervals;

    // The patients of each interval whose time is exactly its end.
    private readonly double[] _atEnd;

    /// <param name="counts">Interval after interval. The last interval has no end.</param>
    public LifeTable(double[] counts, int causes)
        : this(
            [.. counts.Chunk(MeasureInterval(causes)).Select(interval => interval[..^1])],
            [.. counts.Chunk(MeasureInterval(causes)).Select(interval => interval[^1])])
    {
    }

    private LifeTable(double[][] intervals, double[] atEnd)
    {
        _intervals = intervals;
        _atEnd = atEnd;
        AtRisk = new double[_intervals.Length];
        for (var k = _intervals.Length - 1; k >= 0; k--)
            AtRisk[k] = _intervals[k].Sum() + AtRisk.ElementAtOrDefault(k + 1);
    }

    /// <summary>The patients at the start of each interval.</summary>
    public double[] AtRisk { get; }

    // The intervals that have an end.
    private int Closed => _intervals.Length - 1;

    public static int MeasureInterval(int causes) => causes + 3;

    /// <summary>Adds a patient to the counts of a group.</summary>
    /// <param name="cause">0 for censored.</param>
    public static void Add(Span<double> counts, ImmutableArray<double> grid, int causes, double time, int cause)
    {
        var interval = TimeGrid.Find(grid, time);
        var own = counts.Slice(interval * MeasureInterval(causes), MeasureInterval(causes));
        var isEarly = interval < grid.Length && time < grid[interval];
        own[cause == 0 && isEarly ? causes + 1 : cause]++;
        own[^1] += isEarly ? 0 : 1;
    }

    /// <summary>The 95 % interval of a share on the logarithmic scale, as R's survfit gives it.</summary>
    public static Interval Bound(double share, double error)
    {
        var factor = Math.Exp(Interval.Reach * error / share);
        return new Interval(share / factor, Math.Min(1, share * factor));
    }

    /// <summary>The same patients on a coarser grid.</summary>
    /// <param name="kept">The intervals whose ends stay, ascending.</param>
    public LifeTable Join(IReadOnlyList<int> kept)
    {
        var joined = new List<double[]>();
        var first = 0;
        foreach (var last in kept.Append(Closed))
        {
            double[] counts = [.. _intervals[last]];
            foreach (var earlier in _intervals[first..last])
            {
                counts[^1] += earlier[0];
                for (var k = 1; k < counts.Length; k++)
                    counts[k] += earlier[k];
            }
            joined.Add(counts);
            first = last + 1;
        }
        return new LifeTable([.. joined], [.. kept.Append(Closed).Select(interval => _atEnd[interval])]);
    }

    /// <summary>The patients who are observed until the end of an interval.</summary>
    public double CountObserved(int interval) => AtRisk[interval + 1] + _atEnd[interval];

    /// <summary>The events of a cause until the last time of the grid.</summary>
    public double CountEvents(int cause) => _intervals[..^1].Sum(counts => counts[cause]);

    /// <summary>The share without any event at the last time of the grid.</summary>
    public double EstimateSurvival() => ListSurvival(HalfInterval)[^1];

    /// <summary>The share with an event of this cause until the last time of the grid, and its standard error.
    /// </summary>
    public (double Value, double Error) EstimateIncidence(int cause)
    {
        var survival = ListSurvival(HalfInterval);
        var later = 0.0;
        var variance = 0.0;
        for (var k = Closed - 1; k >= 0; k--)
        {
            variance += FindVariance(k, cause, survival[k], later);
            later += survival[k] * _intervals[k][cause] / CountExposed(k, HalfInterval);
        }
        return (later, Math.Sqrt(Math.Max(0, variance)));
    }

    /// <summary>The most that the grid can move the last survival: the patients who are censored within an interval
    /// may all have left at its start.</summary>
    public double BoundRounding() => EstimateSurvival() - ListSurvival(lostShare: 1)[^1];

    // At the start of each interval: the share without any event.
    private double[] ListSurvival(double lostShare)
    {
        var survival = new double[_intervals.Length];
        survival[0] = 1;
        for (var k = 0; k < Closed; k++)
            survival[k + 1] = survival[k] * (1 - CountAllEvents(k) / CountExposed(k, lostShare));
        return survival;
    }

    private double CountAllEvents(int interval) => _intervals[interval][1..^1].Sum();

    // A patient who is censored early misses this share of the interval.
    private double CountExposed(int interval, double lostShare) =>
        Math.Max(1, AtRisk[interval] - lostShare * _intervals[interval][^1]);

    // What the chance of one interval's counts adds. An event of any cause there prevents later ones.
    private double FindVariance(int interval, int cause, double survival, double laterIncidence)
    {
        var exposed = CountExposed(interval, HalfInterval);
        var all = CountAllEvents(interval) / exposed;
        var own = _intervals[interval][cause] / exposed;
        var ofOthers = all < 1 ? -laterIncidence / (1 - all) : 0;
        var ofOwn = survival + ofOthers;
        var mean = own * ofOwn + (all - own) * ofOthers;
        var square = own * ofOwn * ofOwn + (all - own) * ofOthers * ofOthers;
        return (square - mean * mean) / exposed;
    }
}
