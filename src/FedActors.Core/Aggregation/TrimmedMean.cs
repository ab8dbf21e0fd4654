namespace FedActors.Core.Aggregation;

/// <summary>
/// For each coordinate, removes the largest and the smallest values and takes the mean of the rest, or takes the
/// median. Source: Yin et al., ICML 2018, definitions 1 and 2. The calculation is in <see cref="CoordinateRanks"/>.
/// </summary>
/// <param name="trim">Number of values to remove at each end, at least 0. Null for the median.</param>
public sealed class TrimmedMean(int? trim) : IRobustRule
{
    /// <inheritdoc />
    public void Aggregate(SingleUpdates updates, Span<double> aggregate)
    {
        var n = updates.Count;
        var first = trim ?? (n - 1) / 2;
        CoordinateRanks.Mean(updates, SortingNetwork.For(n, first, n - 2 * first), aggregate);
    }
}
