namespace FedActors.Core.Results;

/// <summary>
/// Disclosure control for jobs without differential privacy: rounds counts, following OpenSAFELY's convention, and
/// decides which groups are too small. See docs/concepts/disclosure-control.md.
/// </summary>
/// <param name="Minimum">The study's <c>minimum-count</c>. With 1, no rule applies.</param>
public sealed record SmallCounts(int Minimum)
{
    /// <summary>Robust errors need this many patients in each group of a model.</summary>
    public const int EnoughForRobustErrors = 10;

    /// <summary>Ends each warning and each refusal that a small group causes.</summary>
    public const string Remedies = "Merge levels in the formula, or ask for minimum-count = 1 in the study.";

    /// <summary>The largest count below 1.5 times the minimum.</summary>
    public int LargestHidden => (3 * Minimum - 1) / 2;

    /// <summary>The rounding in one sentence; empty if counts are exact.</summary>
    public string Explanation => Minimum > 1
        ? $"Counts other than the analysed total are rounded to multiples of {Minimum}, and those from 1 to "
            + $"{LargestHidden} are hidden (≤{LargestHidden})."
        : "";

    /// <summary>Whether a group of this size is too small to describe. An empty group is not.</summary>
    public bool IsSmall(double patients) => patients > 0 && patients < Minimum;

    /// <summary>The one function that rounds a count of patients, rows or events.</summary>
    public PublishedCount Round(double count)
    {
        if (Minimum <= 1 || count == 0)
            return PublishedCount.Unrounded(count);
        if (count <= LargestHidden)
            return PublishedCount.Hidden;
        return PublishedCount.Unrounded(Minimum * Math.Round(count / Minimum, MidpointRounding.AwayFromZero));
    }

    /// <summary>The estimate of a group of so many patients; NaN if that group is small.</summary>
    public double Screen(double estimate, double patients) => IsSmall(patients) ? double.NaN : estimate;

    /// <summary>A rounded count for readers, such as "1,810" or "≤7".</summary>
    public string Write(double rounded) =>
        double.IsNaN(rounded) ? $"≤{LargestHidden}" : Invariant($"{rounded:#,0}");

    /// <summary>As <see cref="Write"/>, but "about 1,810" unless counts are exact.</summary>
    public string WriteRounded(double rounded) =>
        Minimum > 1 && rounded > 0 ? $"about {Write(rounded)}" : Write(rounded);
}
