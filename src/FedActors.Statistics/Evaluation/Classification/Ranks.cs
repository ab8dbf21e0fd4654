//  The AUROC
//      The share of the pairs of a positive and a negative row in which the positive one has the higher score. Rows in
//      one bin tie, and such a pair counts half. Rows in one place have a bin for each score, which is exact.
//  Source:   Hanley, McNeil, Radiology 1982;143:29.

using FedActors.Tables.Patients;

namespace FedActors.Statistics.Evaluation.Classification;

/// <summary>Ranks a row among all rows, from a histogram of their scores.</summary>
internal sealed class Ranks
{
    // For each bin: the share of the negatives below it, and the share of the positives above it.
    private readonly double[] _below;
    private readonly double[] _above;

    /// <param name="histogram">The negatives of each bin, then the positives.</param>
    public Ranks(double[] histogram)
    {
        var bins = histogram.Length / 2;
        var positives = histogram[bins..];
        Negatives = histogram[..bins].Sum();
        Positives = positives.Sum();
        _below = ListMidranks(histogram[..bins]);
        _above = Array.ConvertAll(ListMidranks(positives), rank => 1 - rank);
        double lower = 0, ordered = 0, tied = 0;
        for (var bin = 0; bin < bins; bin++)
        {
            ordered += positives[bin] * lower;
            tied += positives[bin] * histogram[bin];
            lower += histogram[bin];
        }
        Auroc = (ordered + tied / 2) / (Positives * Negatives);
        LargestError = tied / 2 / (Positives * Negatives);
    }

    public double Positives { get; }

    public double Negatives { get; }

    /// <summary>NaN if all rows have the same label.</summary>
    public double Auroc { get; }

    /// <summary>The order within the bins can change the AUROC by at most this.</summary>
    public double LargestError { get; }

    /// <summary>Ranks rows that lie in one place.</summary>
    /// <param name="isPositive">For each row.</param>
    /// <param name="bins">The bin of each row: the place of its score among all different scores.</param>
    public static Ranks RankExactly(ReadOnlySpan<double> scores, Func<int, bool> isPositive, out int[] bins)
    {
        bins = ListIndices(scores);
        var places = bins.Length == 0 ? 0 : bins.Max() + 1;
        var histogram = new double[2 * places];
        for (var row = 0; row < bins.Length; row++)
            histogram[(isPositive(row) ? places : 0) + bins[row]]++;
        return new Ranks(histogram);
    }

    /// <summary>The exact AUROC of any scores; NaN if all rows have the same label.</summary>
    /// <param name="labels">0 or 1, as many as scores.</param>
    public static double ComputeAuroc(ReadOnlySpan<double> scores, double[] labels) =>
        RankExactly(scores, row => labels[row] == 1, out _).Auroc;

    /// <summary>For each score: how many different scores are lower.</summary>
    public static int[] ListIndices(ReadOnlySpan<double> scores)
    {
        var rows = CountingSort.OrderOf(scores);
        var indices = new int[rows.Length];
        for (var i = 1; i < rows.Length; i++)
            indices[rows[i]] = indices[rows[i - 1]] + (scores[rows[i]].Equals(scores[rows[i - 1]]) ? 0 : 1);
        return indices;
    }

    /// <summary>For each bin: the share of all rows that lie below its middle.</summary>
    public static double[] ListMidranks(double[] counts)
    {
        var total = counts.Sum();
        var ranks = new double[counts.Length];
        var below = 0.0;
        for (var bin = 0; bin < counts.Length; bin++)
        {
            ranks[bin] = (below + counts[bin] / 2) / total;
            below += counts[bin];
        }
        return ranks;
    }

    /// <summary>How much one row raises the AUROC. Source: DeLong et al., Biometrics 1988;44:837.</summary>
    public double GetInfluence(int bin, bool isPositive)
    {
        if (!double.IsFinite(Auroc))
            return 0;
        return (GetPlacement(bin, isPositive) - Auroc) / (isPositive ? Positives : Negatives);
    }

    /// <summary>The share of a row's pairs that have the right order, ties half.</summary>
    public double GetPlacement(int bin, bool isPositive) => isPositive ? _below[bin] : _above[bin];
}
