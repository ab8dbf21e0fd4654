using System.Collections.Immutable;
using FedActors.Protocol.Studies;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Describe;

/// <summary>The one sum that gives a Table 1 without its quartiles, for a description and for a training. A line of
/// the table is a group of patients, or all of them.</summary>
/// <param name="by">Divides the patients; null for a table without groups.</param>
public sealed class TableCounts(IEnumerable<DeclaredColumn> inputs, DeclaredColumn? by)
{
    // The hospitals with patients, the records, and then the patients of each line.
    private const int RecordsOffset = 1, LinesOffset = 2;

    private readonly TableColumn? _by = by is null ? null : new TableColumn(by);

    public ImmutableArray<TableColumn> Columns { get; } = [.. inputs.Select(input => new TableColumn(input))];

    /// <summary>One for each group, and the last one for all patients.</summary>
    public int Lines => Groups.Length + 1;

    public int Length => LinesOffset + Lines + Columns.Sum(GetLength);

    // A number divides the patients only if it has no other values than 0 and 1.
    private ImmutableArray<string> Groups => _by switch
    {
        null => [],
        { IsCategory: true } => _by.Levels,
        _ => _by.Levels[..TableColumn.Other],
    };

    /// <summary>The records of each line.</summary>
    public List<PatientRecords> ListLines(PatientRecords records) =>
        [.. _by?.SplitByLevel(records).Take(Groups.Length) ?? [], records];

    /// <summary>One hospital's numbers.</summary>
    public double[] Count(PatientRecords records)
    {
        var lines = ListLines(records);
        var columns = new double[Columns.Length][];
        Parallel.For(0, columns.Length, k => columns[k] = Count(Columns[k], lines));
        return
        [
            Math.Min(1, records.Count), records.Rows.Length, .. lines.Select(line => line.Count),
            .. columns.SelectMany(counts => counts),
        ];
    }

    /// <summary>The true statistics. Every quantile is NaN.</summary>
    public PatientStatistics Read(ReadOnlySpan<double> totals)
    {
        var patients = ToCounts(totals.Slice(LinesOffset, Lines));
        List<TargetGroup> groups = [.. Groups.Zip(patients, (name, size) => new TargetGroup(name, size))];
        if (_by is { IsCategory: true } && groups[^1].Patients == 0)
            groups.RemoveAt(groups.Count - 1);
        var columns = new List<ColumnDescription>();
        var index = LinesOffset + Lines;
        foreach (var column in Columns)
        {
            columns.Add(Describe(column, totals.Slice(index, GetLength(column)), patients[^1], groups.Count));
            index += GetLength(column);
        }
        return new PatientStatistics(
            (int)totals[0], patients[^1], (long)totals[RecordsOffset], [.. groups], [.. columns])
        {
            Target = by?.Name ?? "",
            GroupsOverlap = groups.Sum(group => group.Patients) > patients[^1],
        };
    }

    private static long[] ToCounts(ReadOnlySpan<double> totals) =>
        Array.ConvertAll(totals.ToArray(), count => (long)count);

    private static double[] Count(TableColumn column, List<PatientRecords> lines) =>
        [.. lines.SelectMany(column.CountLevels), .. column.IsNumber ? SumMoments(column, lines[^1]) : []];

    private static double[] SumMoments(TableColumn column, PatientRecords records) =>
        MomentSums.Sum(column.ListMeans(records), centre: 0);

    // The deviation of a sample divides by n - 1.
    private static double ToSampleStandardDeviation(double variance, long count) =>
        Math.Sqrt(variance) * Math.Sqrt(count / Math.Max(1.0, count - 1));

    private int GetLength(TableColumn column) =>
        Lines * (1 + column.Levels.Length) + (column.IsNumber ? MomentSums.Length : 0);

    private ColumnDescription Describe(TableColumn column, ReadOnlySpan<double> totals, long patients, int groups)
    {
        var width = 1 + column.Levels.Length;
        var lines = ToCounts(totals[..(Lines * width)]).Chunk(width)
            .Select(counts => new LineCounts(counts[0], counts[1..])).ToList();
        var (known, levels) = lines[^1];
        var byGroup = lines[..groups];
        var described = new ColumnDescription(
            column.Input.Name, column.Input.Unit, known, patients - known, double.NaN, double.NaN, [], [], [])
        {
            KnownByTarget = [.. byGroup.Select(line => line.Known)],
        };
        if (column.IsCategory)
        {
            var words = column.Levels.Select(
                (word, level) => new WordCount(word, levels[level], [.. byGroup.Select(line => line.Levels[level])]));
            return described with { Words = [.. words.Where(word => word.Patients > 0)] };
        }
        if (levels[TableColumn.Other] == 0 || !column.IsNumber)
        {
            var share = levels[TableColumn.Yes] / Math.Max(1.0, known);
            return described with
            {
                IsBinary = true,
                Mean = share,
                Deviation = ToSampleStandardDeviation(share * (1 - share), known),
                MediansByTarget = [.. byGroup.Select(line => line.Levels[TableColumn.Yes] / (double)line.Known)],
            };
        }
        var (mean, variance) = MomentSums.Read(known, totals[(Lines * width)..]);
        return described with
        {
            Mean = mean,
            Deviation = ToSampleStandardDeviation(variance, known),
            Quantiles = [.. Histogram.QuantileLevels.Select(_ => double.NaN)],
            MediansByTarget = [.. byGroup.Select(_ => double.NaN)],
        };
    }

    private sealed record LineCounts(long Known, long[] Levels);
}
