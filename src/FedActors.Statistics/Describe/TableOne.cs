using FedActors.Core.Results;
using FedActors.Tables.Faults;

namespace FedActors.Statistics.Describe;

/// <summary>The third sum's figures for one column of numbers.</summary>
/// <param name="ByGroup">Null for a group without such figures.</param>
public sealed record RefinedColumn(ColumnHistogram Histogram, NumberSummary?[] ByGroup, NumberSummary? All)
{
    /// <summary>The column with the better quartiles of the third sum.</summary>
    public ColumnDescription Describe()
    {
        var column = Histogram.Describe();
        var quartiles = column.Quantiles[1..^1].Select((rough, k) => Choose(rough, All, k));
        return column with
        {
            Quantiles = [column.Quantiles[0], .. quartiles, column.Quantiles[^1]],
            MediansByTarget = [.. column.MediansByTarget.Zip(ByGroup, (rough, group) => Choose(rough, group, 1))],
        };
    }

    // If the first bins were too wide to tell a quartile, only an exact one is better.
    private static double Choose(double rough, NumberSummary? better, int quartile) =>
        better is null || double.IsNaN(rough) && better.QuartileError > 0 ? rough : better.Quartiles[quartile];
}

/// <summary>Adds the Table 1 of a description or a training to a result. Use each object once.</summary>
public sealed class TableOne(PatientStatistics statistics, IReadOnlyList<RefinedColumn> refined, SmallCounts small)
{
    private const int All = ColumnCounts.All;

    // Below this, the chi-square test is only approximate.
    private const double MinExpected = 5;

    private readonly List<PatientsRow> _rows = [];
    private readonly List<Comparison> _comparisons = [];

    /// <summary>Whether a column of numbers has rows for its quartiles. One sum gives none.</summary>
    public bool HasQuartiles { get; init; } = true;

    // The tests need independent patients.
    private bool HasTests => statistics.Records == statistics.Patients && Present.Length > 1;

    private int[] Present =>
        [.. statistics.Groups.Index().Where(group => group.Item.Patients > 0).Select(group => group.Index)];

    /// <summary>Adds only the table and its units.</summary>
    public JobResult AddRowsTo(JobResult result)
    {
        AddRow("", "", "patients", line =>
            line == All ? result.RoundTotal(statistics.Patients) : small.Round(statistics.Groups[line].Patients));
        foreach (var column in statistics.Columns)
            AddColumn(column);
        return result.Add(PatientsRow.Table.Write(_rows))
            .WithUnits(statistics.Columns.Select(column => KeyValuePair.Create(column.Column, column.Unit)));
    }

    /// <summary>Adds the table, its tests and their explanation.</summary>
    public JobResult AddTo(JobResult result)
    {
        result = AddRowsTo(result);
        var rounding = small.Minimum > 1 ? ", and come from the rounded counts" : "";
        result = result.Explain("Means and standard deviations are exact. Shares are of the patients with a "
            + $"value{rounding}. {DescribeQuartiles()}");
        if (statistics.Records != statistics.Patients)
            result = result.Explain("A patient with several records counts once, with the mean of each number.");
        if (statistics.Groups.IsEmpty)
            return result;
        if (!HasTests)
            return result.Explain("The groups were not tested: that needs two groups, and one row for each patient.");
        foreach (var test in _comparisons.SelectMany(comparison => comparison.Tests))
            result = result.Add(test);
        var differences = DifferenceRow.Table.Write(_comparisons.Select(comparison => comparison.Difference));
        return WarnOfSparseTables(result).Add(differences)
            .Explain("Means were compared by Welch's test, and ranks by the Kruskal-Wallis test, in which values "
                + "within a narrow range (a tenth of a standard deviation near the mean) count as tied. Shares were "
                + "compared by the chi-square test; two by two with Yates's correction, and also by Fisher's exact "
                + "test. Standardised differences (SMD) are absolute, and averaged over the pairs of groups. "
                + "No p-value is adjusted for multiple tests.");
    }

    private JobResult WarnOfSparseTables(JobResult result)
    {
        var sparse = _comparisons.Where(one => one.IsSparse).Select(one => one.Difference.Column).ToList();
        if (sparse.Count == 0)
            return result;
        return result.Warn(AnalysisFaults.AssumptionDoubtful, "The chi-square test is only approximate for "
            + $"'{string.Join("', '", sparse)}': a cell expects fewer than {MinExpected} patients.", sparse);
    }

    private string DescribeQuartiles()
    {
        var errors = _rows.Where(row => row.Statistic == "quartile error");
        var inexact = errors.Where(row => !row.Figures.All(error => error is 0 or double.NaN))
            .Select(row => row.Column).ToList();
        if (inexact.Count == 0)
            return "Quartiles are exact (R's type 7).";
        return "Quartiles (R's type 7) come from counts in narrow ranges. They are exact except for "
            + $"'{string.Join("', '", inexact)}'. For those, "
            + "the row 'quartile error' of patients.csv bounds the error.";
    }

    private void AddColumn(ColumnDescription column)
    {
        var counts = new ColumnCounts(statistics, column, small);
        if (column.IsBinary)
            AddYesOrNo(column, counts);
        else if (column.Quantiles.IsEmpty)
            AddWords(column, counts);
        else
            AddNumbers(column, counts);
        AddRow(column.Column, "", "missing", line => counts.PublishMissing(line));
    }

    private void AddYesOrNo(ColumnDescription column, ColumnCounts counts)
    {
        const int Yes = TableColumn.Yes;
        AddRow(column.Column, "yes", "share", line => counts.PublishShare(line, Yes));
        AddRow(column.Column, "yes", "patients", line => counts.PublishCount(line, Yes));
        CompareCounts(column.Column, counts, levels: 2);
    }

    private void AddWords(ColumnDescription column, ColumnCounts counts)
    {
        foreach (var (level, (word, _, _)) in column.Words.Index())
        {
            AddRow(column.Column, word, "patients", line => counts.PublishCount(line, level));
            AddRow(column.Column, word, "share", line => counts.PublishShare(line, level));
        }
        CompareCounts(column.Column, counts, column.Words.Length);
    }

    private void AddNumbers(ColumnDescription column, ColumnCounts counts)
    {
        var name = column.Column;
        var better = refined.FirstOrDefault(one => one.Histogram.Column.Column == name);
        AddFigure("mean", column.Mean, group => group.Mean);
        AddFigure("deviation", column.Deviation, group => group.Deviation);
        if (!HasQuartiles)
            return;
        AddFigure("lower quartile", column.Quantiles[1], group => group.Quartiles[0]);
        AddEstimate("median", line => line == All ? column.Quantiles[2] : column.MediansByTarget[line]);
        AddFigure("upper quartile", column.Quantiles[3], group => group.Quartiles[2]);
        if (better?.All is { } whole && double.IsFinite(column.Quantiles[2]))
            AddFigure("quartile error", whole.QuartileError, group => group.QuartileError);
        if (better is not null && HasTests)
            CompareNumbers(name, better, counts);

        void AddFigure(string statistic, double overall, Func<NumberSummary, double> read) =>
            AddEstimate(statistic, line => line == All ? overall : ReadGroup(line, read));

        void AddEstimate(string statistic, Func<int, double> read) =>
            AddRow(name, "", statistic, line => counts.PublishEstimate(line, read(line)));

        double ReadGroup(int line, Func<NumberSummary, double> read) =>
            better?.ByGroup[line] is { } group ? read(group) : double.NaN;
    }

    private void CompareNumbers(string name, RefinedColumn column, ColumnCounts counts)
    {
        var compared = Array.FindAll(Present, line => counts.CountKnown(line) > 0);
        if (compared.Length < 2)
            return;
        var bins = Array.ConvertAll(
            compared, line => column.Histogram.ByGroup[line].Select(count => (double)count).ToArray());
        var ofRanks = GroupTests.TestRanks($"{name}: Kruskal-Wallis", bins);
        var groups = Array.ConvertAll(compared, line => column.ByGroup[line]!);
        var ofMeans = GroupTests.TestMeans($"{name}: Welch", groups);
        _comparisons.Add(new Comparison([ofMeans, ofRanks], new(name, GroupTests.CompareMeans(groups))));
    }

    private void CompareCounts(string name, ColumnCounts counts, int levels)
    {
        if (!HasTests)
            return;
        var occupied = Enumerable.Range(0, levels).Where(level => counts.Count(All, level) > 0).ToList();
        double[][] groups = [.. Present.Where(line => counts.CountKnown(line) > 0)
            .Select(line => occupied.Select(level => counts.Count(line, level)).ToArray())];
        if (groups.Length < 2 || occupied.Count < 2)
            return;
        List<ResultTest> tests = [GroupTests.TestCounts($"{name}: chi-square", groups)];
        var isTwoByTwo = groups is [[_, _], _];
        if (isTwoByTwo)
            tests.Add(GroupTests.TestExactly($"{name}: Fisher", groups));
        _comparisons.Add(new Comparison(tests, new(name, GroupTests.CompareShares(groups)))
        {
            IsSparse = !isTwoByTwo && GroupTests.ListExpected(groups).Min() < MinExpected,
        });
    }

    private void AddRow(string column, string value, string statistic, Func<int, double> read)
    {
        var groups = statistics.Groups.Select(
            (group, line) => new NamedValue($"{statistics.Target}={group.Name}", read(line)));
        _rows.Add(new PatientsRow(column, value, statistic, read(All), [.. groups]));
    }

    private sealed record Comparison(List<ResultTest> Tests, DifferenceRow Difference)
    {
        public bool IsSparse { get; init; }
    }
}
