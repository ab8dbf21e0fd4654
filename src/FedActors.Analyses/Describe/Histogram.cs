using System.Collections.Immutable;
using FedActors.Analyses.Faults;
using FedActors.Analyses.Inputs;
using FedActors.Analyses.Numerics;
using FedActors.Protocol.Faults;

//  Histograms of the numbers of all hospitals
//  Error:    quantiles are read from a histogram with 60 equal bins between mean ± 3 deviations, so they are off by at
//            most a twentieth of a deviation near the middle. If values near 0 are possible, further bins there grow by
//            a quarter each, because most values of a skewed column lie in few equal bins. Beyond 3 deviations, bins
//            grow by 15 % each, because the median of a small group can lie there. Survival is a life table over 60
//            intervals. If the times are small whole numbers, it equals the Kaplan-Meier estimate. In longer
//            studies, the usual days of visits have bins of their own, because many times are tied there.


namespace FedActors.Analyses.Describe;

/// <summary>Chooses the bins for a column of numbers, and reads quantiles from their counts.</summary>
internal static class Histogram
{
    /// <summary>The most edges of a <see cref="TimeAxis"/>: its intervals, its tail, and two for each visit and 0.
    /// </summary>
    public static int MostTimeEdges => 2 * Bins + 2 * (Visits.Length * MostVisits + 1);

    private const int Bins = 60;
    private const double HalfWidth = 3;                                         // deviations on each side of the mean
    private const double Growth = 1.25;                                         // of bins near 0
    private const double TailGrowth = 1.15;                                     // of bins far from the mean

    private const int MostVisits = 20;

    // The usual days between two visits of a study.
    private static readonly double[] Visits = [21, 28, 30, 42, 84, 90, 91, 100, 180, 182, 365, 365.25 / 4, 365.25];

    // The width of the equal bins around the mean.
    public static double BinWidth(double deviation) => deviation * 2 * HalfWidth / Bins;

    public static ImmutableArray<double> EdgesOf(ColumnSummary summary)
    {
        var middle = summary.Mean;
        var width = BinWidth(Math.Max(summary.Deviation, 1e-12));
        var edges = Enumerable.Range(0, Bins + 1).Select(k => middle + (k - Bins / 2) * width);
        if (Math.Abs(middle) <= Bins / 2 * width)
        {
            var fine = Enumerable.Range(0, Bins).Select(k => 2 * width * PortableMath.Raise(Growth, -k)).ToList();
            edges = edges.Append(0).Concat(fine).Concat(middle < 0 ? fine.Select(edge => -edge) : []);
        }
        var tail = TailOf(summary)
            .SelectMany(far => new[] { middle - far * summary.Deviation, middle + far * summary.Deviation });
        var first = Math.Floor(middle - Bins / 2 * width);
        var last = Math.Ceiling(middle + Bins / 2 * width);
        // A score from 0 to 100 can have a deviation of 50. Such a score also needs a bin for each whole number.
        if (last - first > 2 * Bins && middle is > 0 and < 2 * Bins)
            (first, last) = (0, 2 * Bins);
        var wholes = WholeNumbers(first, last).Where(whole => Math.Abs(whole - middle) < Bins * width);
        return [.. edges.Concat(tail).Concat(BinsOf(wholes)).Distinct().Order()];
    }

    // A value that most records share lies between these two edges.
    public static ImmutableArray<double> UsualOf(ColumnSummary summary) =>
        [summary.Mean - summary.Deviation, Math.BitIncrement(summary.Mean + summary.Deviation)];

    public static CountAxis TimeAxis(string column, ColumnSummary summary)
    {
        var last = summary.Mean + HalfWidth * summary.Deviation;
        if (!(last > 0) && summary.Known > 0)
            throw new FaultException(new Fault(AnalysisFaults.ValueNotAllowed,
                $"The time '{column}' is 0 for all patients.", "job.target.time",
                "Check how the query makes the time."));
        // Short intervals first: most events and departures are early if a few patients are followed for long.
        var edges = Enumerable.Range(1, Bins).Select(k => last * k * k / (Bins * Bins))
            .Concat(TailOf(summary).Select(far => summary.Mean + far * summary.Deviation));
        // A bin for every day would show on which day each patient died.
        var moments = Math.Floor(last) <= 2 * Bins
            ? WholeNumbers(0, Math.Floor(last))
            : Visits.SelectMany(days => Enumerable.Range(1, MostVisits)
                .Select(visit => Math.Round(visit * days, MidpointRounding.AwayFromZero))).Where(day => day <= last);
        return new CountAxis(new InputPlan(column) { Kind = ColumnKind.Number },
            [.. edges.Concat(BinsOf(moments.Append(0))).Distinct().Order()]);
    }

    public static ImmutableArray<long> SumOf(ImmutableArray<long>[] rows) =>
        [.. rows[0].Select((_, group) => rows.Sum(row => row[group]))];

    public static ImmutableArray<double> QuantilesOf(CountAxis axis, ImmutableArray<long> counts) =>
        [.. ((double[])[.05, .25, .5, .75, .95]).Select(share => Quantile(axis, counts, share))];

    // Within a bin, the values are taken to be spread evenly. If nearly all values share a wide bin, a few others lie
    // so far away that the bins are too wide. Then nobody knows the quantile.
    public static double Quantile(CountAxis axis, ImmutableArray<long> counts, double share)
    {
        var known = counts[..^1];
        var wanted = share * known.Sum();
        var below = 0L;
        for (var g = 0; g < known.Length; g++)
        {
            if (below + known[g] >= wanted && known[g] > 0)
            {
                var isAtEnd = g == 0 || g == known.Length - 1;
                var (from, to) = isAtEnd ? (0, double.PositiveInfinity) : (axis.Edges[g - 1], axis.Edges[g]);
                if (to == Math.BitIncrement(from))
                    return from;
                // The first bin from 0 on is so narrow that it holds zeros.
                if (from == 0 && to < 1e-5 * (axis.Edges[^1] - axis.Edges[0]))
                    return 0;
                if (10 * known[g] > 9 * known.Sum() && known.Length > 2
                    && to - from > (Growth - 1) * Math.Abs(from) * 1.001)
                    return double.NaN;
                return isAtEnd
                    ? axis.Edges[Math.Min(g, axis.Edges.Length - 1)]
                    : from + (wanted - below) / known[g] * (to - from);
            }
            below += known[g];
        }
        return double.NaN;
    }

    // Distances from the mean, in standard deviations. By Chebyshev's inequality, fewer than 5 values lie beyond the
    // last one.
    private static IEnumerable<double> TailOf(ColumnSummary summary) =>
        Enumerable.Range(1, Bins).Select(k => HalfWidth * PortableMath.Raise(TailGrowth, k))
            .TakeWhile(far => 5 * far * far < TailGrowth * TailGrowth * summary.Known);

    // In a narrow range, each whole number gets a bin of its own. So ages, scores and whole years are exact.
    private static IEnumerable<double> WholeNumbers(double first, double last) => last - first <= 2 * Bins
        ? Enumerable.Range(0, (int)(last - first) + 1).Select(k => first + k).Where(whole => whole != 0)
        : [];

    private static IEnumerable<double> BinsOf(IEnumerable<double> numbers) =>
        numbers.SelectMany(number => new[] { number, Math.BitIncrement(number) });
}
