using FedActors.Protocol.Numerics;

namespace FedActors.Tables.Checks;

/// <summary>So many patients of a total have something.</summary>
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
        _ => $"{NumberText.Of(NumberText.Round(100 * Value, DataFinding.Digits))} %",
    };
}

/// <summary>Decides whether chance can explain a difference. A job with more comparisons needs more evidence, so that
/// chance makes fewer than one finding in a hundred jobs. Only hospitals use this class.</summary>
/// <param name="comparisons">Hospitals times columns.</param>
public sealed class SignificanceLevel(double comparisons)
{
    // Minus the logarithm of the largest chance that counts as no chance.
    private readonly double _surprise = Math.Max(9, Math.Log(200 * comparisons));

    /// <summary>The standard errors that a difference needs: 4.2, or more.</summary>
    public double Errors => Math.Sqrt(2 * _surprise);

    /// <summary>The standard errors for each of two figures, if both must lie beyond a limit.</summary>
    public double ErrorsOfEach => Errors / Math.Sqrt(2);

    // The root of a count has a standard error of at most one half.
    private double Margin => ErrorsOfEach / 2;

    /// <summary>The least that the true share can be.</summary>
    public double BoundBelow(Proportion share) =>
        Math.Pow(Math.Max(0, Math.Sqrt(share.Count) - Margin), 2) / Math.Max(1, share.Total);

    /// <summary>The most that the true share can be.</summary>
    public double BoundAbove(Proportion share) =>
        Math.Pow(Math.Sqrt(share.Count + 1) + Margin, 2) / Math.Max(1, share.Total);

    /// <summary>Whether none of this hospital's patients has something, although some should, judging by the others.
    /// </summary>
    public bool IsAbsent(Proportion own, Proportion others)
    {
        if (own.Count > 0 || own.Total == 0 || others.Count == 0)
            return false;
        // Both powers bound the chance that a random deal gives this hospital none (hypergeometric distribution).
        var all = own.Total + others.Total;
        var surprise = Math.Max(
            -others.Count * Math.Log(1 - own.Total / all), -own.Total * Math.Log(1 - others.Count / all));
        return surprise > _surprise;
    }
}
