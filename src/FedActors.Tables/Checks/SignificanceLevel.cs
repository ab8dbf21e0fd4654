using FedActors.Protocol.Text;

namespace FedActors.Tables.Checks;

/// <summary>The number of patients with some property, out of a total.</summary>
public readonly record struct Proportion(double Count, double Total)
{
    private const int Few = 10;

    public double Value => Total > 0 ? Count / Total : 0;

    /// <summary>The patients of the total who lack it.</summary>
    public Proportion Rest => new(Math.Max(0, Total - Count), Total);

    /// <summary>The share among the other hospitals, if this is the share among all.</summary>
    public Proportion Without(Proportion own) => new(Math.Max(0, Count - own.Count), Math.Max(0, Total - own.Total));

    /// <summary>A percentage. It tells no small count, because an officer also reads the other hospitals' shares.
    /// </summary>
    public override string ToString() => (Count, Rest.Count) switch
    {
        ( > 0 and < Few, _) => "a few",
        (_, > 0 and < Few) => "nearly all",
        _ => $"{NumberText.Of(NumberText.Round(100 * Value, DataFinding.Digits))}%",
    };
}

/// <summary>The significance level of the data checks, with a Bonferroni correction over hospitals and columns. So
/// fewer than one job in a hundred has a false finding. Only hospitals use this class.</summary>
/// <param name="comparisons">Hospitals times columns.</param>
public sealed class SignificanceLevel(double comparisons)
{
    // The family-wise error rate is 1/200 for each tail. The alpha of one comparison is at most exp(-9).
    private const double InverseFamilyWiseAlpha = 200;
    private const double MinNegativeLogAlpha = 9;

    private readonly double _negativeLogAlpha =
        Math.Max(MinNegativeLogAlpha, Math.Log(InverseFamilyWiseAlpha * comparisons));

    /// <summary>The critical z value, from the bound P(Z > z) ≤ exp(-z²/2). At least 4.2.</summary>
    public double CriticalZ => Math.Sqrt(2 * _negativeLogAlpha);

    /// <summary>The critical z value for each of two estimates, if both must exceed it.</summary>
    public double JointCriticalZ => CriticalZ / Math.Sqrt(2);

    // The square root of a count has a standard error of at most one half.
    private double Margin => JointCriticalZ / 2;

    /// <summary>The lower confidence bound of a proportion.</summary>
    public double GetLowerBound(Proportion share) =>
        Math.Pow(Math.Max(0, Math.Sqrt(share.Count) - Margin), 2) / Math.Max(1, share.Total);

    /// <summary>The upper confidence bound of a proportion.</summary>
    public double GetUpperBound(Proportion share) =>
        Math.Pow(Math.Sqrt(share.Count + 1) + Margin, 2) / Math.Max(1, share.Total);

    /// <summary>Whether this hospital has a count of zero that is significant, given the other hospitals' proportion.
    /// </summary>
    public bool IsAbsent(Proportion own, Proportion others)
    {
        if (own.Count > 0 || own.Total == 0 || others.Count == 0)
            return false;
        // Each of the two terms bounds the hypergeometric probability of a count of zero.
        var all = own.Total + others.Total;
        var negativeLogP = Math.Max(
            -others.Count * Math.Log(1 - own.Total / all), -own.Total * Math.Log(1 - others.Count / all));
        return negativeLogP > _negativeLogAlpha;
    }
}
