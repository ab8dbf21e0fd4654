//  The order of magnitude of each column, from one noisy sum
//      A mean loses a column that is small beside its bound, but a histogram of logarithms finds any size equally well.
//  Bins:     one for each power of 4. A column's size lies in the pair of bins with the best evidence.
//  Evidence: a column's own counts, and the peaks of all columns together. Overrating a size loses that one column,
//            whereas underrating it drowns all others. So a column without evidence gets the largest common size.
//  Privacy:  a patient's vector has the length 1 or 0, and the sum clips it like any other vector.
//  Source:   Karwa, Vadhan, "Finite sample differentially private confidence intervals", ITCS 2018, section 3.

using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Learning.DpAuto;

/// <summary>A column whose size is its distance from an origin.</summary>
/// <param name="Term">Its index among a row's terms; null for the outcome.</param>
/// <param name="Unit">The histogram reaches from 4^-12 to 4^12 units.</param>
internal sealed record MeasuredColumn(int? Term, double Origin = 0, double Unit = 1);

/// <summary>Counts the patients by the size of their value in each column.</summary>
internal sealed record MagnitudeHistogram(ImmutableArray<MeasuredColumn> Columns) : IPatientQuery
{
    public const int Bins = 2 * MiddleBin + 1;

    /// <summary>The size at which the last bin begins.</summary>
    public const double LargestSize = 1 << (2 * MiddleBin);

    private const int MiddleBin = 12;

    // Noise alone gives a pair of bins so many standard deviations in about 1 of 1,000 jobs.
    private const double CriticalValue = 4;

    // A hint needs less, because another sum checks it.
    private const double HintValue = 3;

    // Few values of a column that fills its declared range lie in so many lowest pairs.
    private const int LowPairs = Bins - 5;

    // The logarithms of the prior odds of a size, against the largest common one.
    private const double CommonSizeOdds = -3;
    private const double RareSizeOdds = -10;

    /// <summary>The noise in each bin should be 3% of the patients. The length is the number of columns.</summary>
    public static BudgetAllocation Allocation { get; } = new(Precision: 0.03, LargestShare: 0.07);

    public int Length => Bins * Columns.Length;

    /// <summary>The most common size in all columns together; null if none stands out from the noise.</summary>
    /// <param name="noise">The standard deviation of each count.</param>
    public static double? FindTypicalSize(double[] counts, double noise)
    {
        var pooled = Pool(counts);
        var peaks = ListPeaks(counts, noise);
        if (peaks.Count == 0)
            return null;
        var highest = peaks.MaxBy(pair => CountPair(pooled, pair));
        return AverageSize(pooled, [highest, highest + 1]);
    }

    /// <summary>The mean size of each column's values, in its units.</summary>
    /// <param name="isBounded">Whether a declared range ends at <see cref="LargestSize"/>. A column without evidence
    /// is then taken to fill that range, and the size of a skewed one allows for its tail.</param>
    /// <inheritdoc cref="FindTypicalSize"/>
    public static double[] FindSizes(double[] counts, double noise, bool isBounded)
    {
        var peaks = ListPeaks(counts, noise);
        var largest = isBounded ? Bins - 3 : peaks.LastOrDefault(MiddleBin);
        var odds = new double[Bins - 1];
        Array.Fill(odds, RareSizeOdds);
        foreach (var pair in isBounded ? peaks.Union(ListLowPairs(counts, noise)) : peaks)
            odds[pair] = CommonSizeOdds;
        odds[largest] = 0;
        return [.. counts.Chunk(Bins).Select(column => FindSize(column, noise, odds, isBounded))];
    }

    /// <summary>The pairs of bins far below the end of a declared range that seem to hold values.</summary>
    /// <inheritdoc cref="FindTypicalSize"/>
    public static IEnumerable<int> ListLowPairs(double[] counts, double noise)
    {
        var pooled = Pool(counts);
        var min = HintValue * PoolNoise(counts, noise);
        return Enumerable.Range(0, LowPairs).Where(pair => CountPair(pooled, pair) > min);
    }

    public void Write(PatientRows patient, Span<double> vector)
    {
        foreach (var row in patient)
        {
            for (var k = 0; k < Columns.Length; k++)
            {
                var (term, origin, unit) = Columns[k];
                var value = term is null ? row.Outcome : row.Terms[term.Value];
                var bin = MiddleBin + (Math.ILogB((value - origin) / unit) >> 1);
                // The origin has no size, and neither has a missing value, which is 0 here. Both take the same steps.
                var hasSize = bin >= 0 && value != 0;
                vector[k * Bins + Math.Clamp(bin, 0, Bins - 1)] += hasSize ? row.Weight : 0;
            }
        }
        // A patient with few values that have a size counts more in each of them.
        var length = Math.Sqrt(DeterministicSum.Dot(vector, vector));
        TensorPrimitives.Divide(vector, length > 0 ? length : 1, vector);
    }

    // Larger values count too if there clearly are any, because a long tail decides a column's spread.
    private static double FindSize(double[] counts, double noise, double[] odds, bool expectsTail)
    {
        var best = Enumerable.Range(0, Bins - 1).MaxBy(pair => odds[pair] + WeighEvidence(pair));
        var tail = Enumerable.Range(0, Bins).Skip(best + 2).Where(bin => counts[bin] > CriticalValue * noise);
        var seen = AverageSize(counts, [best, best + 1, .. tail]);
        return expectsTail ? Math.Max(seen, ExtrapolateTail(counts, noise, best)) : seen;

        // The logarithm of the likelihood ratio against an empty pair.
        double WeighEvidence(int pair)
        {
            var deviations = Math.Max(0, CountPair(counts, pair)) / (Math.Sqrt(2) * noise);
            return deviations * deviations / 2;
        }
    }

    // Estimates a skewed column's largest value, and returns a third of it, because a range ends at three sizes. The
    // noise hides that value, but not the bin above the peak. If the logarithms have the deviation σ, that bin holds
    // about σ² / 10 as many values as the peak, and the largest lies 3 σ beyond the peak.
    private static double ExtrapolateTail(double[] counts, double noise, int peak)
    {
        var share = (counts.ElementAtOrDefault(peak + 2) - noise / 2) / Math.Max(noise, CountPair(counts, peak));
        var deviation = Math.Sqrt(10 * Math.Clamp(share, 0, 0.5));
        return AverageSize(counts, [peak, peak + 1]) * PortableMath.Exp(3 * deviation) / 3;
    }

    // The pairs that hold more of all values than their neighbours, and more than noise would. The smallest is first.
    private static List<int> ListPeaks(double[] counts, double noise)
    {
        var pooled = Pool(counts);
        var min = CriticalValue * PoolNoise(counts, noise);
        return [.. Enumerable.Range(0, Bins - 1).Where(pair => CountPair(pooled, pair) > min && IsHighest(pair))];

        bool IsHighest(int pair) =>
            CountPair(pooled, pair) > Math.Max(CountPair(pooled, pair - 1), CountPair(pooled, pair + 1));
    }

    private static double[] Pool(double[] counts)
    {
        var pooled = new double[Bins];
        foreach (var (index, count) in counts.Index())
            pooled[index % Bins] += count;
        return pooled;
    }

    // The standard deviation of a pair of bins, added over all columns.
    private static double PoolNoise(double[] counts, double noise) => noise * Math.Sqrt(2.0 * counts.Length / Bins);

    private static double CountPair(double[] counts, int lower) =>
        lower is >= 0 and < Bins - 1 ? counts[lower] + counts[lower + 1] : 0;

    private static double AverageSize(double[] counts, int[] bins)
    {
        var weights = Array.ConvertAll(bins, bin => Math.Max(0, counts[bin]));
        var sizes = Array.ConvertAll(bins, bin => Math.ScaleB(2, 2 * (bin - MiddleBin)));
        var total = weights.Sum();
        return total > 0 ? DeterministicSum.Dot(weights, sizes) / total : sizes[^1];
    }
}
