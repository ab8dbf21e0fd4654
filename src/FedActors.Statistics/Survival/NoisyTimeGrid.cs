using System.Collections.Immutable;
using FedActors.Tables.Formulas;

namespace FedActors.Statistics.Survival;

/// <summary>The intervals in which a job with differential privacy counts its patients. The first begins at 0, each
/// includes its end, and an open one follows the last end.</summary>
/// <param name="Step">All times are multiples of it.</param>
internal sealed record NoisyTimeGrid(ImmutableArray<double> Ends, double Step)
{
    // An interval counts as a single time if its width is at most this share of its end.
    private const double MaxTieWidth = 0.004;

    /// <summary>With the open one.</summary>
    public int Intervals => Ends.Length + 1;

    public int Find(double time) => TimeGrid.Find(Ends, time);

    public double GetStart(int interval) => interval == 0 ? 0 : Ends[interval - 1];

    public double GetWidth(int interval) => Ends[interval] - GetStart(interval);

    /// <summary>Whether all who leave in this interval leave at its end.</summary>
    public bool IsTie(int interval) => GetWidth(interval) <= Math.Max(1.001 * Step, MaxTieWidth * Ends[interval]);

    /// <summary>The start of an interval that holds only this time.</summary>
    public double FindStartOfTie(double time) =>
        Math.Max(0, RoundUp(time - Math.Max(Step, MaxTieWidth * time / 2), Step));

    /// <summary>The chance that one patient who leaves in this interval does so strictly before another.</summary>
    public double GetEarlyShare(int interval) => IsTie(interval) ? 0 : (1 - Step / GetWidth(interval)) / 2;

    /// <summary>The share of an interval that has passed at a time within it.</summary>
    public double GetProgress(int interval, double time) =>
        IsTie(interval) ? 1 : (time - GetStart(interval)) / GetWidth(interval);

    /// <summary>The smallest of 1, 2, 5, 10, 20 and so on steps that is at least this long.</summary>
    public double FindRoundDistance(double minimum) =>
        CurveReport.ListRoundDistances(Step).First(distance => distance >= minimum);

    /// <summary>The first multiple of a distance that is not before a time.</summary>
    public static double RoundUp(double time, double distance) =>
        SurvivalOutcome.KeepTenDigits(distance * Math.Ceiling(SurvivalOutcome.KeepTenDigits(time / distance)));

    /// <summary>The round times that cut an interval into at most so many pieces.</summary>
    public IEnumerable<double> Split(double start, double end, int pieces)
    {
        var distance = FindRoundDistance((end - start) / pieces);
        var first = RoundUp(start, distance);
        return Enumerable.Range(0, pieces + 1).Select(k => SurvivalOutcome.KeepTenDigits(first + k * distance))
            .Where(time => time < end);
    }

    /// <summary>At most so many of some times, evenly spread, and always the last one.</summary>
    public static IEnumerable<T> Thin<T>(IReadOnlyList<T> times, int most)
    {
        var stride = (times.Count + most - 1) / most;
        return times.Where((_, k) => (times.Count - 1 - k) % stride == 0);
    }
}
