using System.Numerics.Tensors;
using FedActors.Statistics.Numerics;

namespace FedActors.Statistics.Evaluation;

//  The metrics in whole numbers, so that they can travel beside an update
//      Each ratio of the evaluator has three sums: numerator, denominator and patients. Their variances stay behind.
//  Layout:   the hospitals that counted; a histogram of the log odds from -8 to 8 for each ranked output; the sums.
//  Error:    a hospital rounds each sum to 2^-48. Rows in one bin count as tied: see Metrics.AurocError.

/// <summary>Evaluates predictions in one sum of small whole numbers. The metrics have no intervals.</summary>
public sealed class RoundEvaluation(Evaluator evaluator)
{
    private const int Bins = 128;
    private const double LargestLogOdds = 8;
    private const int HistogramAt = 1;

    // A sum lies within ±2^58. Each hospital adds the offset, so that no digit is negative.
    private const int Digits = 9, FractionBits = 48;
    private const double Largest = 1L << 58;

    private static readonly Int128 Offset = Int128.One << 107;

    public int Length => SumsAt + Digits * Places.Length;

    private int SumsAt => HistogramAt + 2 * Bins * evaluator.RankedOutputs;

    private int[] Places => field ??= [.. RatioSums.ListPlacesWithoutVariance(evaluator.MetricRatios)];

    /// <summary>One hospital's counts. None is larger than its rows, or than
    /// <see cref="SmallDigits.Largest"/>.</summary>
    /// <param name="counts">Length <see cref="Length"/>; overwritten.</param>
    /// <exception cref="ArgumentException">An answer is not finite, or is not a probability.</exception>
    public void Count(Predictions rows, Span<long> counts)
    {
        var histogram = new double[SumsAt - HistogramAt];
        var tally = CreateTally();
        if (rows.Truth.Rows > 0)
            Measure(rows, histogram, tally);

        counts[0] = 1;
        TensorPrimitives.ConvertChecked<double, long>(histogram, counts[HistogramAt..]);
        foreach (var (k, place) in Places.Index())
        {
            var sum = double.IsNaN(tally.Reals[place]) ? Largest : Math.Clamp(tally.Reals[place], -Largest, Largest);
            var steps = (Int128)Math.Round(Math.ScaleB(sum, FractionBits));
            SmallDigits.Write(Offset + steps, counts.Slice(SumsAt + k * Digits, Digits));
        }
    }

    /// <summary>The metrics of all hospitals; null if none counted a row, or if the counts contradict each other.
    /// </summary>
    /// <param name="counts">Sums of <see cref="Count"/>.</param>
    public Metrics? Read(ReadOnlySpan<long> counts)
    {
        var hospitals = counts[0];
        if (hospitals < 1 || counts.ContainsAnyInRange(long.MinValue, -1L))
            return null;

        var ranks = Ranking.Read(ReadHistogram(counts), Bins);
        var metrics = evaluator.ReadRound(ReadTally(counts), ranks);
        return AreConsistent(metrics, ranks) ? metrics with { Hospitals = (int)hospitals } : null;
    }

    private static bool AreConsistent(Metrics metrics, Ranks[] ranks) =>
        metrics.N > 0
        && Array.TrueForAll(ranks, one => one.Positives + one.Negatives == metrics.N)
        && !metrics.List().Any(metric => metrics.Of(metric) < metric.Minimum || metrics.Of(metric) > metric.Maximum);

    private static int FindBin(double probability)
    {
        var logOdds = Evaluator.Logit(Math.Clamp(probability, 0, 1));
        return (int)Math.Clamp(Math.Floor((logOdds + LargestLogOdds) * (Bins / (2 * LargestLogOdds))), 0, Bins - 1);
    }

    private Tally CreateTally() => Tally.Create(0, RatioSums.Length * evaluator.MetricRatios);

    private double[] ReadHistogram(ReadOnlySpan<long> counts) =>
        Array.ConvertAll(counts[HistogramAt..SumsAt].ToArray(), count => (double)count);

    private Tally ReadTally(ReadOnlySpan<long> counts)
    {
        var tally = CreateTally();
        foreach (var (k, place) in Places.Index())
        {
            var steps = SmallDigits.Read(counts.Slice(SumsAt + k * Digits, Digits)) - counts[0] * Offset;
            tally.Reals[place] = Math.ScaleB((double)steps, -FractionBits);
        }
        return tally;
    }

    private void Measure(Predictions rows, double[] histogram, Tally tally)
    {
        if (!TensorPrimitives.IsFiniteAll(rows.Answers.Span))
            throw new ArgumentException("An answer is not finite.", nameof(rows));
        evaluator.CheckAnswers(rows);
        Ranking.Count(rows, FindBinOfRow, Bins, histogram);
        evaluator.MeasureMetrics(rows, new Ranking(Ranking.Read(histogram, Bins), FindBinOfRow), tally);

        int FindBinOfRow(int row, int output) => FindBin(rows.GetAnswer(row, output));
    }
}
