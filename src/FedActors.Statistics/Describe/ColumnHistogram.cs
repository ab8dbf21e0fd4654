using System.Collections.Immutable;

namespace FedActors.Statistics.Describe;

/// <summary>What the second sum of a description says about one column of numbers, and what the third asks of it.
/// </summary>
/// <param name="Column">As the first sum describes it.</param>
/// <param name="All">The patients in each bin.</param>
/// <param name="ByGroup">The same in each group.</param>
public sealed record ColumnHistogram(
    ColumnDescription Column, Histogram Bins, ImmutableArray<long> All, ImmutableArray<long>[] ByGroup)
{
    /// <summary>The column with its quantiles.</summary>
    public ColumnDescription Describe() => Column with
    {
        Quantiles = [.. Histogram.Shares.Select(share => Bins.FindQuantile(All, share))],
        MediansByTarget = [.. ByGroup.Select(counts => Bins.FindQuantile(counts, 0.5))],
        Unusual = CountRarest(All) ?? Bins.CountUnusual(All, Column.Deviation),
        UnusualByTarget =
            [.. ByGroup.Select(counts => CountRarest(counts) ?? CountOthers(counts))],
    };

    /// <summary>One for each group, and then one for all patients. An empty or a small group has null, so it stays
    /// out of the sum.</summary>
    public QuartileCounts?[] PlanQuartiles(int minimum) =>
    [
        .. ByGroup.Append(All).Select(
            counts => counts.Sum() >= minimum ? QuartileCounts.Refine(Bins, counts, Column.Mean) : null),
    ];

    private static long CountOthers(ImmutableArray<long> counts) =>
        2 * counts.Max() > counts.Sum() ? counts.Sum() - counts.Max() : 0;

    // The patients, the mean and the deviation determine the counts of up to three values. Null for other columns.
    private static long? CountRarest(ImmutableArray<long> counts) =>
        counts.RemoveAll(count => count == 0) is { Length: 2 or 3 } values ? values.Min() : null;
}
