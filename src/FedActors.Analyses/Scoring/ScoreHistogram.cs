//  A histogram of scores
//      Counts probabilities by their log odds: [-8, 8] in 128 steps of 1/8. Values outside fall into the first or the
//      last bin.
//  Source:   Ranks.cs; calibration error as the mean of |predicted - observed| over groups: Naeini et al., AAAI 2015.
//  Error:    for the area, half the share of pairs of a positive and a negative in the same bin. The order within a bin
//            is unknown.

namespace FedActors.Analyses.Scoring;

/// <summary>Counts patients by score, and computes the area under the curve and the calibration error from the
/// counts.</summary>
internal static class ScoreHistogram
{
    public const int Bins = 128;

    /// <summary>Groups of bins in which predicted and observed shares are compared.</summary>
    public const int Groups = 16;

    private const double LargestLogOdds = 8;

    /// <summary>The bin of a score: 0 to <see cref="Bins"/> - 1. It rises with the score.</summary>
    /// <exception cref="ArgumentException">The score is not a probability.</exception>
    public static int BinOf(double score)
    {
        if (!(score is >= 0 and <= 1))
            throw new ArgumentException("A score is not a probability.", nameof(score));
        var place = (Math.Log(score / (1 - score)) + LargestLogOdds) * (Bins / (2 * LargestLogOdds));
        return (int)Math.Clamp(Math.Floor(place), 0, Bins - 1);
    }

    /// <summary>The group of a bin.</summary>
    public static int GroupOf(int bin) => bin / (Bins / Groups);

    /// <summary>The sum over groups of |predicted - observed| patients.</summary>
    /// <param name="predicted">Sums of probabilities, in units of <paramref name="step"/>.</param>
    /// <param name="observed">Patients for whom the predicted outcome is true.</param>
    public static double Miscalibrated(ReadOnlySpan<long> predicted, ReadOnlySpan<long> observed, double step)
    {
        var sum = 0.0;
        for (var group = 0; group < Groups; group++)
            sum += Math.Abs(step * predicted[group] - observed[group]);
        return sum;
    }

    /// <param name="positives">Patients with the label, for each bin.</param>
    /// <param name="negatives">Patients without the label, for each bin.</param>
    public static Ranks Rank(ReadOnlySpan<long> positives, ReadOnlySpan<long> negatives) =>
        new([.. negatives, .. positives]);
}
