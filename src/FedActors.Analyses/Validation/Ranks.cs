namespace FedActors.Analyses.Validation;

/// <summary>Ranks a row among those of all hospitals, from a histogram of their scores. Rows in one bin tie.</summary>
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
        Auroc = positives.Select((count, bin) => count * _below[bin]).Sum() / Positives;
    }

    public double Positives { get; }

    public double Negatives { get; }

    /// <summary>NaN if all rows have the same label.</summary>
    public double Auroc { get; }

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
        return isPositive ? (_below[bin] - Auroc) / Positives : (_above[bin] - Auroc) / Negatives;
    }
}
