using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace FedActors.Analyses.Describe;

/// <summary>A word of a column, and how many patients have it in at least one record.</summary>
/// <param name="ByTarget">The same count in each of <see cref="PatientStatistics.Groups"/>.</param>
public sealed record WordCount(string Word, long Patients, ImmutableArray<long> ByTarget);

/// <summary>A column of all hospitals together.</summary>
/// <param name="Known">Patients with a value.</param>
/// <param name="Missing">Patients without a value in any of their records.</param>
/// <param name="Mean">Each patient counts once, with the mean of the records. NaN for words.</param>
/// <param name="Deviation">The standard deviation of a sample, with n - 1 as in journals. NaN for words.</param>
/// <param name="Quantiles">The 5th, 25th, 50th, 75th and 95th percentile; empty for words, and for numbers that are all
/// 0 or 1.</param>
/// <param name="MediansByTarget">The median in each of <see cref="PatientStatistics.Groups"/>; for numbers that are all
/// 0 or 1, the share of 1.</param>
/// <param name="Words">The most frequent first; empty for numbers.</param>
public sealed record ColumnDescription(
    string Column, string Unit, long Known, long Missing, double Mean, double Deviation,
    ImmutableArray<double> Quantiles, ImmutableArray<double> MediansByTarget, ImmutableArray<WordCount> Words)
{
    /// <summary>Whether all numbers are 0 or 1. The mean is then the share of patients with a 1.</summary>
    public bool IsBinary { get; init; }

    /// <summary>Patients with a value in each of <see cref="PatientStatistics.Groups"/>.</summary>
    public ImmutableArray<long> KnownByTarget { get; init; } = [];

    /// <summary>For numbers of which most lie close together: the patients with other values. Else 0. Mean and
    /// deviation tell the values of these patients.</summary>
    [JsonIgnore]
    public long Unusual { get; init; }

    // Quantiles come from the histograms. All counts and shares come from the cross-table.
    internal static ColumnDescription Of(
        CountAxis axis, ColumnSummary summary, ImmutableArray<long> records, ImmutableArray<long>[] recordsByTarget,
        CrossTableLine all, CrossTableLine[] byTarget)
    {
        var column = new ColumnDescription(
            axis.Input.Column, axis.Input.Unit, all.Known, all.Patients - all.Known, double.NaN, double.NaN, [], [], [])
        {
            KnownByTarget = [.. byTarget.Select(line => line.Known)],
        };
        if (axis.Edges.IsDefaultOrEmpty)
            return column with
            {
                Words = [.. axis.Input.Values.Append(axis.Input.Others).Select((word, place) =>
                        new WordCount(word, all.Values[place], [.. byTarget.Select(line => line.Values[place])]))
                    .Where(word => word.Patients > 0)],
            };
        if (!summary.IsBinary)
            return column with
            {
                Mean = summary.Mean,
                Deviation = summary.Deviation * Correction(summary.Known),
                Quantiles = Histogram.QuantilesOf(axis, records),
                Unusual = UnusualOf(axis, summary, records[..^1], all),
                MediansByTarget = [.. recordsByTarget.Select(counts => Histogram.Quantile(axis, counts, .5))],
            };
        var share = all.Values[1] / Math.Max(1.0, all.Known);
        return column with
        {
            IsBinary = true,
            Mean = share,
            Deviation = Math.Sqrt(share * (1 - share)) * Correction(all.Known),
            MediansByTarget = [.. byTarget.Select(line => line.Values[1] / (double)line.Known)],
        };

        // The deviation of a sample divides by n - 1.
        static double Correction(long count) => Math.Sqrt(count / Math.Max(1.0, count - 1));
    }

    // One patient can be unusual in several groups. So if patients have several records, the cross-table counts the
    // patients below and above the usual values.
    private static long UnusualOf(
        CountAxis axis, ColumnSummary summary, ImmutableArray<long> bins, CrossTableLine patients)
    {
        // The usual values can lie in several fine bins. So find the fullest range that is as wide as an equal bin.
        var edges = axis.Edges;
        var width = Histogram.BinWidth(1.001 * summary.Deviation);
        var usual = Enumerable.Range(0, edges.Length).Select(first => Enumerable.Range(first, edges.Length - first)
            .Skip(1).TakeWhile(last => edges[last] - edges[first] <= width).Sum(last => bins[last]))
            .Append(bins.Max()).Max();
        var records = 2 * usual > bins.Sum() ? bins.Sum() - usual : 0;
        return patients.Values is [var below, _, var above] ? Math.Min(records, Math.Max(1, below + above)) : records;
    }
}
