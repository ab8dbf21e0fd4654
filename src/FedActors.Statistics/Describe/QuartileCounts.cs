//  Quartiles from two histograms
//      A quartile lies between two neighbouring values, as in R's quantile(type = 7). The first histogram shows the
//      bins of these values. The second divides those bins at up to 100 round numbers, each with a bin of its own.
//  Error:    none if both values are such round numbers. Otherwise less than a tenth of the first bin's width,
//            which is a hundredth of a standard deviation near the mean. The result states the bound.

using System.Collections.Immutable;
using FedActors.Core.Numerics;

namespace FedActors.Statistics.Describe;

/// <summary>A column of numbers in one group of patients, or in all.</summary>
/// <param name="Deviation">With n - 1.</param>
/// <param name="Quartiles">The lower quartile, the median and the upper quartile; NaN if one is not known.</param>
/// <param name="QuartileError">No quartile is further from that of the pooled rows. 0: all three are exact.</param>
public sealed record NumberSummary(
    double Known, double Mean, double Deviation, double[] Quartiles, double QuartileError);

/// <summary>The moments of one group, and fine counts around its quartiles.</summary>
/// <param name="Centre">Near the mean.</param>
public sealed record QuartileCounts(Histogram Bins, double Centre)
{
    private const int MaxParts = 100;

    private static readonly double[] QuantileLevels = [0.25, 0.5, 0.75];

    /// <summary>Each quartile lies between two ranks, and each rank's bin is divided.</summary>
    public static int MaxLength => CountsOffset + 2 * QuantileLevels.Length * (2 * (MaxParts + 2) + 2) + 3;

    public int Length => CountsOffset + Bins.Length;

    private static int CountsOffset => MomentSums.Length;

    /// <summary>Divides the bins of the quartiles further.</summary>
    /// <param name="counts">The group's patients in each bin.</param>
    public static QuartileCounts Refine(Histogram coarse, ImmutableArray<long> counts, double centre)
    {
        double[] all = [.. counts.Select(count => (double)count)];
        var ranks = QuantileLevels.Select(share => share * (all.Sum() - 1)).SelectMany(ListNeighbours);
        List<double> edges = [coarse.Edges[0]];
        foreach (var bin in ranks.Select(rank => FindBin(all, rank).Bin).Distinct().Order())
        {
            if (bin > 0 && bin < coarse.Edges.Length)
                Divide(coarse.Edges[bin - 1], coarse.Edges[bin], edges);
        }
        return new QuartileCounts(new Histogram([.. edges]), centre);
    }

    public double[] Count(double[] values) => [.. MomentSums.Sum(values, Centre), .. Bins.Count(values)];

    public NumberSummary Read(ReadOnlySpan<double> sums)
    {
        var counts = sums[CountsOffset..Length].ToArray();
        var known = counts.Sum();
        var (distance, variance) = MomentSums.Read((long)known, sums);
        var deviation = Math.Sqrt(variance * known / (known - 1));
        var quartiles = Array.ConvertAll(QuantileLevels, share => Interpolate(counts, share * (known - 1)));
        return new NumberSummary(known, Centre + distance, deviation,
            [.. quartiles.Select(quartile => quartile.Value)], quartiles.Max(quartile => quartile.Error));
    }

    private static double[] ListNeighbours(double rank) => [Math.Floor(rank), Math.Ceiling(rank)];

    // The bin of the value with this rank, from 0, and the value's place within the bin, from 0 to 1.
    private static (int Bin, double Place) FindBin(double[] counts, double rank)
    {
        var bin = 0;
        for (; bin < counts.Length - 1 && rank >= counts[bin]; bin++)
            rank -= counts[bin];
        return (bin, (rank + 0.5) / counts[bin]);
    }

    // Each round number in the range gets a bin of its own, because measurements are written with few digits.
    private static void Divide(double from, double to, List<double> edges)
    {
        var exponent = -15;
        while (exponent < 22 && PortableMath.Raise(10, exponent) * MaxParts < to - from)
            exponent++;
        var power = PortableMath.Raise(10, Math.Abs(exponent));
        var first = Math.Floor(exponent < 0 ? from * power : from / power);
        Append(from);
        for (var k = 0; k < MaxParts + 2; k++)
        {
            var number = exponent < 0 ? (first + k) / power : (first + k) * power;
            if (number < from || number >= to)
                continue;
            Append(number);
            Append(Math.BitIncrement(number));
        }
        Append(to);

        // The edges come in their order, but some come twice.
        void Append(double edge)
        {
            if (edge > edges[^1])
                edges.Add(edge);
        }
    }

    private (double Value, double Error) Interpolate(double[] counts, double rank)
    {
        var below = Estimate(counts, Math.Floor(rank));
        var above = Estimate(counts, Math.Ceiling(rank));
        var share = rank - Math.Floor(rank);
        return (below.Value + share * (above.Value - below.Value), below.Error + share * (above.Error - below.Error));
    }

    private (double Value, double Error) Estimate(double[] counts, double rank)
    {
        var (bin, place) = FindBin(counts, rank);
        if (bin == 0 || bin == Bins.Edges.Length)
            return (double.NaN, 0);
        var from = Bins.Edges[bin - 1];
        var to = Bins.Edges[bin];
        if (to == Math.BitIncrement(from))
            return (from, 0);
        return (from + place * (to - from), Math.Max(place, 1 - place) * (to - from));
    }
}
