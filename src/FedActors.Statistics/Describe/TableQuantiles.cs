using System.Collections.Immutable;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Describe;

/// <summary>The two further sums of a description, for its columns of numbers that are not only 0 and 1: histograms,
/// and then finer counts around each quartile.</summary>
/// <param name="first">What <paramref name="table"/> has given.</param>
internal sealed class TableQuantiles(TableCounts table, PatientStatistics first)
{
    private readonly List<NumberColumn> _numbers =
    [
        .. table.Columns.Zip(first.Columns).Where(column => !column.Second.Quantiles.IsEmpty)
            .Select(column =>
                new NumberColumn(column.First, column.Second, Histogram.Fit(column.Second))),
    ];

    public int HistogramsLength => Lines * _numbers.Sum(number => number.Bins.Length);

    // The groups, and all patients.
    private int Lines => first.Groups.Length + 1;

    /// <summary>A number's quartiles are longer than its histogram.</summary>
    public static long MeasureMaxLengths(TableCounts table) =>
        (long)table.Columns.Count(column => column.IsNumber) * table.Lines * QuartileCounts.MaxLength;

    public double[] CountHistograms(PatientRecords records) =>
        CountEach(records, (column, _, values) => _numbers[column].Bins.Count(values));

    public List<ColumnHistogram> ReadHistograms(ImmutableArray<double> totals)
    {
        var histograms = new List<ColumnHistogram>();
        var index = 0;
        foreach (var (_, described, bins) in _numbers)
        {
            var lines = totals.Slice(index, Lines * bins.Length).Select(count => (long)count).Chunk(bins.Length)
                .Select(counts => counts.ToImmutableArray()).ToArray();
            histograms.Add(new ColumnHistogram(described, bins, lines[^1], lines[..^1]));
            index += Lines * bins.Length;
        }
        return histograms;
    }

    /// <summary>The first sum's statistics with the best quantiles of both further sums.</summary>
    public PatientStatistics Describe(List<RefinedColumn> refined) => first with
    {
        Columns =
        [
            .. first.Columns.Select(
                column =>
                    refined.Find(refinedColumn => refinedColumn.Histogram.Column == column)?.Describe() ?? column),
        ],
    };

    public static int MeasureQuartiles(List<ColumnHistogram> histograms) =>
        histograms.SelectMany(histogram => histogram.PlanQuartiles()).Sum(line => line?.Length ?? 0);

    public double[] CountQuartiles(List<ColumnHistogram> histograms, PatientRecords records)
    {
        var plans = histograms.ConvertAll(histogram => histogram.PlanQuartiles());
        return CountEach(records, (column, line, values) => plans[column][line]?.Count(values) ?? []);
    }

    public static List<RefinedColumn> ReadQuartiles(List<ColumnHistogram> histograms, ImmutableArray<double> totals)
    {
        var columns = new List<RefinedColumn>();
        var index = 0;
        foreach (var histogram in histograms)
        {
            var summaries = new List<NumberSummary?>();
            foreach (var line in histogram.PlanQuartiles())
            {
                summaries.Add(line?.Read(totals.AsSpan()[index..]));
                index += line?.Length ?? 0;
            }
            columns.Add(new RefinedColumn(histogram, [.. summaries[..^1]], summaries[^1]));
        }
        return columns;
    }

    // Column after column, and line after line in each.
    private double[] CountEach(PatientRecords records, LineCounter count)
    {
        List<PatientRecords> lines = [.. table.ListLines(records).Take(first.Groups.Length), records];
        var columns = new double[_numbers.Count][];
        Parallel.For(0, columns.Length, k => columns[k] =
            [.. lines.SelectMany((own, line) => count(k, line, _numbers[k].Column.ListMeans(own)))]);
        return [.. columns.SelectMany(counts => counts)];
    }

    private delegate double[] LineCounter(int column, int line, double[] values);

    private sealed record NumberColumn(TableColumn Column, ColumnDescription Described, Histogram Bins);
}
