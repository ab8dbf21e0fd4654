using FedActors.Core.Results;
using FedActors.Tables.Faults;
using FedActors.Tables.Groups;

namespace FedActors.Statistics.Describe;

/// <summary>The third sum's figures for one column of numbers.</summary>
/// <param name="ByGroup">Null for a group without such figures.</param>
public sealed record RefinedColumn(ColumnHistogram Histogram, NumberSummary?[] ByGroup, NumberSummary? All);

/// <summary>Publishes the Table 1 of a description or a training. It shows no figure of a group that
/// <see cref="PatientStatistics.WithoutSmallCounts"/> hides. Use each object once.</summary>
/// <param name="all">With its small counts.</param>
/// <param name="shown">Without them.</param>
public sealed class TableOne(
    PatientStatistics all, PatientStatistics shown, IReadOnlyList<RefinedColumn> refined, int minimum)
{
    // Below this, the chi-square test is only approximate.
    private const double LeastExpected = 5;

    private readonly SmallCounts _small = new(minimum);
    private readonly List<PatientsRow> _rows = [];
    private readonly List<DifferenceRow> _differences = [];
    private readonly List<ResultTest> _tests = [];
    private readonly List<string> _sparse = [];

    // The tests need independent patients.
    private bool HasTests => shown.Records == shown.Patients && Present.Length > 1;

    private int[] Present =>
        [.. shown.Groups.Index().Where(group => group.Item.Patients != 0).Select(group => group.Index)];

    /// <summary>The statistics with the better quartiles of the third sum.</summary>
    public static PatientStatistics Refine(PatientStatistics shown, IReadOnlyList<RefinedColumn> refined)
    {
        return shown with { Columns = [.. shown.Columns.Select(RefineColumn)] };

        ColumnDescription RefineColumn(ColumnDescription column)
        {
            if (refined.FirstOrDefault(one => one.Histogram.Column.Column == column.Column) is not { } better)
                return column;
            return column with
            {
                Quantiles = [.. column.Quantiles.Select(
                    (value, k) => k is 0 or 4 ? value : Keep(value, better.All?.Quartiles[k - 1]))],
                MediansByTarget = [.. column.MediansByTarget.Zip(
                    better.ByGroup, (value, group) => Keep(value, group?.Quartiles[1]))],
            };
        }

        // A hidden number stays hidden.
        static double Keep(double value, double? better) => double.IsNaN(value) ? value : better ?? value;
    }

    /// <summary>Whether a column of numbers has rows for its quartiles. One sum gives none.</summary>
    public bool HasQuartiles { get; init; } = true;

    /// <summary>Adds only the table and its units.</summary>
    public JobResult AddRowsTo(JobResult result)
    {
        AddRow("", "", "patients", Show(shown.Patients), shown.Groups.Select(group => Show(group.Patients)));
        foreach (var column in shown.Columns)
            AddColumn(column, all.Columns.FirstOrDefault(one => one.Column == column.Column));
        return result.Add(PatientsRow.Table.Write(_rows))
            .WithUnits(shown.Columns.Select(column => KeyValuePair.Create(column.Column, column.Unit)));
    }

    /// <summary>Adds the table, its tests and their explanation.</summary>
    public JobResult AddTo(JobResult result)
    {
        result = AddRowsTo(result);
        result = result.Explain("Counts, means and standard deviations are exact. Shares are of the patients with a "
            + $"value. {DescribeQuartiles()}");
        if (shown.Records != shown.Patients)
            result = result.Explain("A patient with several records counts once, with the mean of each number.");
        if (shown.Groups.IsEmpty)
            return result;
        if (!HasTests)
            return result.Explain("The groups were not tested: that needs two groups, and one row for each patient.");
        if (_sparse.Count > 0)
            result = result.Warn(AnalysisFaults.AssumptionDoubtful, "The chi-square test is only approximate for "
                + $"'{string.Join("', '", _sparse)}': a cell expects fewer than {LeastExpected} patients.");
        return _tests.Aggregate(result, (soFar, test) => soFar.Add(test))
            .Add(DifferenceRow.Table.Write(_differences))
            .Explain("Means were compared by Welch's test, and ranks by the Kruskal-Wallis test, in which values "
                + "within a narrow range (a tenth of a standard deviation near the mean) count as tied. Shares were "
                + "compared by the chi-square test; two by two with Yates's correction, and also by Fisher's exact "
                + "test. Standardised differences (SMD) are absolute, and averaged over the pairs of groups. A column "
                + "with a hidden figure has no test. No p-value is adjusted for multiple tests.");
    }

    private static double Show(long count) => count < 0 ? double.NaN : count;

    private static double Divide(long count, long total) => Show(count) / Show(total);

    private string DescribeQuartiles()
    {
        var errors = _rows.Where(row => row.Statistic == "quartile error").ToList();
        var inexact = errors.Where(row => !row.Figures.All(error => error is 0 or double.NaN))
            .Select(row => row.Column).ToList();
        var rough = $"For fewer than {2 * minimum} patients, "
            + "they are read from ranges of about a tenth of a standard deviation.";
        if (inexact.Count == 0)
            return $"Quartiles are exact (R's type 7). {rough}";
        return $"Quartiles (R's type 7) come from counts in narrow ranges. They are exact except for "
            + $"'{string.Join("', '", inexact)}'. For those, "
            + $"the row 'quartile error' of patients.csv bounds the error. {rough}";
    }

    // "counted" is null for a column that no sum has read.
    private void AddColumn(ColumnDescription column, ColumnDescription? counted)
    {
        if (column.IsBinary)
            AddYesOrNo(column, counted);
        else if (column.Quantiles.IsEmpty)
            AddWords(column);
        else
            AddNumbers(column, refined.FirstOrDefault(one => one.Histogram.Column.Column == column.Column));
        var hasGroups = column.Missing >= 0 && counted is not null
            && shown.Groups.All(group => group.Patients >= 0);
        double[] missing = hasGroups
            ? [.. all.Groups.Zip(counted!.KnownByTarget, (group, known) => (double)group.Patients - known)]
            : [];
        AddRow(column.Column, "", "missing", Show(column.Missing), _small.HideParts(missing));
    }

    private void AddYesOrNo(ColumnDescription column, ColumnDescription? counted)
    {
        AddRow(column.Column, "yes", "share", column.Mean, column.MediansByTarget);
        if (counted is null)
            return;
        double[] yes = [.. column.MediansByTarget.Zip(
            counted.KnownByTarget, (share, known) => known == 0 ? 0 : Math.Round(share * known))];
        // A count and its share reveal how many patients have a value.
        if (all.Groups.Zip(counted.KnownByTarget).Any(one => _small.IsSmall(one.First.Patients - one.Second)))
            Array.Fill(yes, double.NaN);
        AddRow(column.Column, "yes", "patients", Math.Round(column.Mean * Show(column.Known)), yes);
        CompareCounts(column.Column, group => [counted.KnownByTarget[group] - yes[group], yes[group]]);
    }

    private void AddWords(ColumnDescription column)
    {
        foreach (var (word, patients, byGroup) in column.Words)
        {
            AddRow(column.Column, word, "patients", Show(patients), byGroup.Select(Show));
            AddRow(column.Column, word, "share", Divide(patients, column.Known),
                byGroup.Zip(column.KnownByTarget, Divide));
        }
        CompareCounts(column.Column, group => [.. column.Words.Select(word => Show(word.ByTarget[group]))]);
    }

    private void AddNumbers(ColumnDescription column, RefinedColumn? better)
    {
        var name = column.Column;
        var medians = column.MediansByTarget;
        NumberSummary?[] groups = [.. medians.Select((median, g) => double.IsNaN(median) ? null : better?.ByGroup[g])];
        // If nearly all patients of a group share a value, its mean and deviation tell the values of the others.
        var hasMoments = double.IsFinite(column.Mean) && better is not null
            && !better.Histogram.ByGroup.Any(bins => _small.IsSmall(bins.Sum() - bins.Max()));
        AddRow(name, "", "mean", column.Mean, Read(group => hasMoments ? group.Mean : double.NaN));
        AddRow(name, "", "deviation", column.Deviation, Read(group => hasMoments ? group.Deviation : double.NaN));
        if (!HasQuartiles)
            return;
        AddRow(name, "", "lower quartile", column.Quantiles[1], Read(group => group.Quartiles[0]));
        AddRow(name, "", "median", column.Quantiles[2], medians);
        AddRow(name, "", "upper quartile", column.Quantiles[3], Read(group => group.Quartiles[2]));
        if (better?.All is { } whole && double.IsFinite(column.Quantiles[2]))
            AddRow(name, "", "quartile error", whole.QuartileError, Read(group => group.QuartileError));
        if (!HasTests || !hasMoments)
            return;
        int[] compared = [.. Present.Where(g => better!.Histogram.ByGroup[g].Sum() > 0)];
        if (compared.Length < 2 || compared.Any(g => groups[g] is null))
            return;
        var summaries = Array.ConvertAll(compared, g => groups[g]!);
        var bins = Array.ConvertAll(
            compared, g => better!.Histogram.ByGroup[g].Select(count => (double)count).ToArray());
        _tests.Add(GroupTests.TestMeans($"{name}: Welch", summaries));
        _tests.Add(GroupTests.TestRanks($"{name}: Kruskal-Wallis", bins));
        _differences.Add(new DifferenceRow(name, GroupTests.CompareMeans(summaries)));

        IEnumerable<double> Read(Func<NumberSummary, double> figure) =>
            groups.Select(group => group is null ? double.NaN : figure(group));
    }

    // With the margins of a table, its test would reveal a hidden cell.
    private void CompareCounts(string name, Func<int, double[]> countsOf)
    {
        if (!HasTests)
            return;
        double[][] groups = [.. Present.Select(countsOf).Where(counts => counts.Sum() != 0)];
        if (groups.Length < 2 || groups.Any(counts => double.IsNaN(counts.Sum())))
            return;
        int[] values = [.. Enumerable.Range(0, groups[0].Length).Where(k => groups.Any(counts => counts[k] > 0))];
        if (values.Length < 2)
            return;
        groups = Array.ConvertAll(groups, counts => Array.ConvertAll(values, k => counts[k]));
        _tests.Add(GroupTests.TestCounts($"{name}: chi-square", groups));
        if (groups is [[_, _], _])
            _tests.Add(GroupTests.TestExactly($"{name}: Fisher", groups));
        else if (GroupTests.ListExpected(groups).Min() < LeastExpected)
            _sparse.Add(name);
        _differences.Add(new DifferenceRow(name, GroupTests.CompareShares(groups)));
    }

    private void AddRow(string column, string value, string statistic, double whole, IEnumerable<double> byGroup)
    {
        var cells = byGroup.Concat(Enumerable.Repeat(double.NaN, shown.Groups.Length)).Take(shown.Groups.Length);
        var groups = shown.Groups.Zip(cells, (group, cell) => new NamedValue($"{shown.Target}={group.Name}", cell));
        _rows.Add(new PatientsRow(column, value, statistic, whole, [.. groups]));
    }
}
