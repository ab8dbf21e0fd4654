using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Core.Numerics;

//  Histograms of the numbers of all hospitals
//  Error:    quantiles are read from a histogram with 60 equal bins between mean ± 3 deviations, so they are off by at
//            most a twentieth of a deviation near the middle. If values near 0 are possible, further bins there grow by
//            a quarter each, because most values of a skewed column lie in few equal bins. Beyond 3 deviations, bins
//            grow by 15% each, because the median of a small group can lie there.

namespace FedActors.Statistics.Describe;

/// <summary>The bins of a column of numbers. It reads quantiles from their counts.</summary>
/// <param name="Edges">A bin lies below the first edge, between two edges, or from the last one on.</param>
public sealed record Histogram(ImmutableArray<double> Edges)
{
    private const int Bins = 60;
    private const double HalfWidth = 3;                                         // deviations on each side of the mean
    private const double Growth = 1.25;                                         // of bins near 0
    private const double TailGrowth = 1.15;                                     // of bins far from the mean

    /// <summary>Of <see cref="ColumnDescription.Quantiles"/>.</summary>
    public static ImmutableArray<double> QuantileLevels { get; } = [.05, .25, .5, .75, .95];

    public int Length => Edges.Length + 1;

    /// <summary>Chooses the bins from the mean and the deviation.</summary>
    public static Histogram Fit(ColumnDescription column)
    {
        var middle = column.Mean;
        var deviation = column.Deviation * Math.Sqrt((column.Known - 1.0) / column.Known);
        var width = GetBinWidth(Math.Max(deviation, 1e-12));
        var edges = Enumerable.Range(0, Bins + 1).Select(k => middle + (k - Bins / 2) * width);
        if (Math.Abs(middle) <= Bins / 2 * width)
        {
            var fine = Enumerable.Range(0, Bins).Select(k => 2 * width * PortableMath.Raise(Growth, -k)).ToList();
            edges = edges.Append(0).Concat(fine).Concat(middle < 0 ? fine.Select(edge => -edge) : []);
        }
        var tail = ListTail(column.Known)
            .SelectMany(far => new[] { middle - far * deviation, middle + far * deviation });
        var first = Math.Floor(middle - Bins / 2 * width);
        var last = Math.Ceiling(middle + Bins / 2 * width);
        // A score from 0 to 100 can have a deviation of 50. Such a score also needs a bin for each whole number.
        if (last - first > 2 * Bins && middle is > 0 and < 2 * Bins)
            (first, last) = (0, 2 * Bins);
        var wholes = WholeNumbers(first, last).Where(whole => Math.Abs(whole - middle) < Bins * width);
        return new Histogram([.. edges.Concat(tail).Concat(BinsOf(wholes)).Distinct().Order()]);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public double[] Count(double[] values)
    {
        var counts = new double[Length];
        var edges = Edges.AsSpan();
        foreach (var value in values)
        {
            // A binary search without a branch, which the processor would guess wrongly half of the time.
            var bin = 0;
            for (var bins = counts.Length; bins > 1; bins -= bins / 2)
                bin += bins / 2 * (edges[bin + bins / 2 - 1] <= value ? 1 : 0);
            counts[bin]++;
        }
        return counts;
    }

    // Within a bin, the values are taken to be spread evenly. If nearly all values share a wide bin, a few others lie
    // so far away that the bins are too wide. Then nobody knows the quantile.
    public double FindQuantile(ImmutableArray<long> known, double share)
    {
        var wanted = share * known.Sum();
        var below = 0L;
        for (var g = 0; g < known.Length; g++)
        {
            if (below + known[g] >= wanted && known[g] > 0)
            {
                var isAtEnd = g == 0 || g == known.Length - 1;
                var (from, to) = isAtEnd ? (0, double.PositiveInfinity) : (Edges[g - 1], Edges[g]);
                if (to == Math.BitIncrement(from))
                    return from;
                // The first bin from 0 on is so narrow that it holds zeros.
                if (from == 0 && to < 1e-5 * (Edges[^1] - Edges[0]))
                    return 0;
                if (10 * known[g] > 9 * known.Sum() && known.Length > 2
                    && to - from > (Growth - 1) * Math.Abs(from) * 1.001)
                    return double.NaN;
                return isAtEnd
                    ? Edges[Math.Min(g, Edges.Length - 1)]
                    : from + (wanted - below) / known[g] * (to - from);
            }
            below += known[g];
        }
        return double.NaN;
    }

    // The width of the equal bins around the mean.
    private static double GetBinWidth(double deviation) => deviation * 2 * HalfWidth / Bins;

    // Distances from the mean, in standard deviations. By Chebyshev's inequality, no value lies beyond the last one.
    private static IEnumerable<double> ListTail(long known) =>
        Enumerable.Range(1, Bins).Select(k => HalfWidth * PortableMath.Raise(TailGrowth, k))
            .TakeWhile(far => far * far < TailGrowth * TailGrowth * known);

    // In a narrow range, each whole number gets a bin of its own. So ages, scores and whole years are exact.
    private static IEnumerable<double> WholeNumbers(double first, double last) => last - first <= 2 * Bins
        ? Enumerable.Range(0, (int)(last - first) + 1).Select(k => first + k).Where(whole => whole != 0)
        : [];

    private static IEnumerable<double> BinsOf(IEnumerable<double> numbers) =>
        numbers.SelectMany(number => new[] { number, Math.BitIncrement(number) });
}
