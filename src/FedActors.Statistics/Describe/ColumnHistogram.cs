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
        Quantiles = [.. Histogram.QuantileLevels.Select(share => Bins.FindQuantile(All, share))],
        MediansByTarget = [.. ByGroup.Select(counts => Bins.FindQuantile(counts, 0.5))],
    };

    /// <summary>One for each group, and then one for all patients. An empty group has null.</summary>
    public QuartileCounts?[] PlanQuartiles() =>
    [
        .. ByGroup.Append(All).Select(
            counts => counts.Sum() > 0 ? QuartileCounts.Refine(Bins, counts, Column.Mean) : null),
    ];
}
