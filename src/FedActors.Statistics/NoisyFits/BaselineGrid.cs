using System.Collections.Immutable;
using FedActors.Core.Numerics;
using FedActors.Statistics.NoisySums;

namespace FedActors.Statistics.NoisyFits;

/// <summary>The intervals of a baseline hazard.</summary>
/// <param name="Levels">The logarithm of each interval's cumulative hazard, in a model without terms.</param>
internal sealed record BaselineGrid(double[] Ends, double[] Levels)
{
    /// <summary>Of a Cox model.</summary>
    public const int MinIntervals = 4, MaxIntervals = TimeHistogramStage.MaxBins / 2;

    // An interval's events, as a multiple of the noise of a count that takes the fit's whole budget.
    private const double EventsPerNoise = 50;

    // As shares of the events that an interval should have.
    private const double MinEvents = 0.75, MinEventsAtGivenTime = 0.4;

    /// <summary>How many rates the events can support.</summary>
    public static double CountAffordable(double events, double noise) => events / (EventsPerNoise * noise);

    /// <summary>The histogram's own bins, up to its last end.</summary>
    public static BaselineGrid Keep(TimeHistogram histogram) =>
        Create(histogram, histogram.Ends, [.. Enumerable.Range(0, histogram.Ends.Length + 1)]);

    /// <summary>Joins the histogram's bins to about so many intervals with equally many events.</summary>
    /// <param name="most">The limit on the intervals.</param>
    /// <param name="times">An interval should end at each of them.</param>
    public static BaselineGrid Merge(TimeHistogram histogram, int intervals, int most, ImmutableArray<double> times)
    {
        var events = histogram.Events;
        var wanted = Math.Max(events.Sum(), histogram.Noise) / intervals;
        List<int> starts = [0];
        for (var next = 1; next < events.Length; next++)
        {
            var needed = wanted * (times.Contains(histogram.Ends[next - 1]) ? MinEventsAtGivenTime : MinEvents);
            var isFull = events[starts[^1]..next].Sum() >= needed && events[next..].Sum() >= wanted / 2;
            if (isFull && starts.Count < most)
                starts.Add(next);
        }
        var ends = starts.Skip(1).Select(start => histogram.Ends[start - 1]).ToList();
        var last = Math.Max(histogram.LastEvent, 1.1 * ends.LastOrDefault());
        return Create(histogram, [.. ends, last], [.. starts, events.Length]);
    }

    // Interval k holds the bins from starts[k] up to starts[k + 1].
    private static BaselineGrid Create(TimeHistogram histogram, double[] ends, int[] starts)
    {
        var levels = new double[ends.Length];
        var later = Math.Max(0, histogram.Events[starts[^1]..].Sum() + histogram.Censored[starts[^1]..].Sum());
        for (var k = ends.Length - 1; k >= 0; k--)
        {
            var events = Math.Max(histogram.Events[starts[k]..starts[k + 1]].Sum(), histogram.Noise / 2);
            var leaving = events + Math.Max(0, histogram.Censored[starts[k]..starts[k + 1]].Sum());
            levels[k] = PortableMath.Log(events / (later + leaving / 2));
            later += leaving;
        }
        return new BaselineGrid(ends, levels);
    }
}
