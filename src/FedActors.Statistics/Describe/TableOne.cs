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

/// <summary>Adds the Table 1 of a description or a training to a result: each figure as it is, with its cells. Use each
/// object once.</summary>
public sealed class TableOne(PatientStatistics statistics, IReadOnlyList<RefinedColumn> refined)
{
    private const int All = ColumnCells.All;

    // Below this, the chi-square test is only approximate.
    private const double LeastExpected = 5;

    private readonly List<NamedRow> _rows = [];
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
        var counted = statistics.Columns.Where(column => !column.IsLeftOut)
            .Select(column => new ColumnCells(statistics, column)).ToList();
        AddRow("", "", "patients", line => line == All ? statistics.Patients : statistics.Groups[line].Patients,
            line => Cells.Join(counted.Take(1).Select(cells => cells.NameSize(line))));
        foreach (var column in statistics.Columns)
            AddColumn(column);
        var lines = _rows[0].Row.Groups.Index().ToDictionary(group => group.Item.Column, group => group.Index);
        var table = PatientsRow.Table.Write(_rows.Select(row => row.Row));
        return result.Add(table, (row, column) => _rows[row].CellsOf(lines.GetValueOrDefault(column, All)))
            .WithUnits(statistics.Columns.Select(column => KeyValuePair.Create(column.Column, column.Unit)));
    }

    /// <summary>Adds the table, its tests and their explanation.</summary>
    public JobResult AddTo(JobResult result)
    {
        result = AddRowsTo(result);
        result = result.Explain("Counts, means and standard deviations are exact. Shares are of the patients with a "
            + $"value. {DescribeQuartiles()}");
        if (statistics.Records != statistics.Patients)
            result = result.Explain("A patient with several records counts once, with the mean of each number.");
        if (statistics.Groups.IsEmpty)
            return result;
        if (!HasTests)
            return result.Explain("The groups were not tested: that needs two groups, and one row for each patient.");
        foreach (var (test, cells) in _comparisons.SelectMany(comparison => comparison.Tests))
            result = result.Add(test, cells);
        var differences = DifferenceRow.Table.Write(_comparisons.Select(comparison => comparison.Difference));
        return WarnOfSparseTables(result).Add(differences, (row, _) => _comparisons[row].Cells)
            .Explain("Means were compared by Welch's test, and ranks by the Kruskal-Wallis test, in which values "
                + "within a narrow range (a tenth of a standard deviation near the mean) count as tied. Shares were "
                + "compared by the chi-square test; two by two with Yates's correction, and also by Fisher's exact "
                + "test. Standardised differences (SMD) are absolute, and averaged over the pairs of groups. "
                + "No p-value is adjusted for multiple tests.");
    }

    // A test that a small cell hides needs no caveat.
    private JobResult WarnOfSparseTables(JobResult result)
    {
        var sparse = _comparisons.Where(one => one.IsSparse && !one.Cells.HasSmall(result.MinimumCount))
            .Select(one => one.Difference.Column).ToList();
        if (sparse.Count == 0)
            return result;
        return result.Warn(AnalysisFaults.AssumptionDoubtful, "The chi-square test is only approximate for "
            + $"'{string.Join("', '", sparse)}': a cell expects fewer than {LeastExpected} patients.", sparse);
    }

    private string DescribeQuartiles()
    {
        var errors = _rows.Select(named => named.Row).Where(row => row.Statistic == "quartile error");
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
        if (column.IsLeftOut)
        {
            AddEmptyRows(column);
            return;
        }
        var cells = new ColumnCells(statistics, column);
        if (column.IsBinary)
            AddYesOrNo(column, cells);
        else if (column.Quantiles.IsEmpty)
            AddWords(column, cells);
        else
            AddNumbers(column, cells);
        AddRow(column.Column, "", "missing", cells.CountMissing, cells.NameMissing);
    }

    private void AddEmptyRows(ColumnDescription column)
    {
        if (column.IsBinary)
            AddEmpty("yes", "share", "patients");
        if (!column.Quantiles.IsEmpty)
            AddEmpty("", "mean", "deviation", "lower quartile", "median", "upper quartile");
        foreach (var word in column.Words)
            AddEmpty(word.Word, "patients", "share");
        AddEmpty("", "missing");

        void AddEmpty(string value, params string[] names)
        {
            foreach (var name in names)
                AddRow(column.Column, value, name, _ => double.NaN, _ => Cells.None);
        }
    }

    private void AddYesOrNo(ColumnDescription column, ColumnCells cells)
    {
        const int Yes = TableColumn.Yes;
        AddRow(column.Column, "yes", "share", line => line == All ? column.Mean : column.MediansByTarget[line],
            line => cells.NameShare(line, Yes));
        AddRow(column.Column, "yes", "patients", line => cells.Count(line, Yes), line => cells.NameCount(line, Yes));
        CompareCounts(column.Column, cells, levels: 2);
    }

    private void AddWords(ColumnDescription column, ColumnCells cells)
    {
        foreach (var (level, (word, _, _)) in column.Words.Index())
        {
            AddRow(column.Column, word, "patients", line => cells.Count(line, level),
                line => cells.NameCount(line, level));
            AddRow(column.Column, word, "share", line => cells.Count(line, level) / cells.CountKnown(line),
                line => cells.NameShare(line, level));
        }
        CompareCounts(column.Column, cells, column.Words.Length);
    }

    private void AddNumbers(ColumnDescription column, ColumnCells cells)
    {
        var name = column.Column;
        var better = refined.FirstOrDefault(one => one.Histogram.Column.Column == name);
        AddFigure("mean", column.Mean, group => group.Mean, cells.NameMoments);
        AddFigure("deviation", column.Deviation, group => group.Deviation, cells.NameMoments);
        if (!HasQuartiles)
            return;
        AddFigure("lower quartile", column.Quantiles[1], group => group.Quartiles[0], cells.NameQuartile);
        AddRow(name, "", "median", line => line == All ? column.Quantiles[2] : column.MediansByTarget[line],
            cells.NameQuartile);
        AddFigure("upper quartile", column.Quantiles[3], group => group.Quartiles[2], cells.NameQuartile);
        if (better?.All is { } whole && double.IsFinite(column.Quantiles[2]))
            AddFigure("quartile error", whole.QuartileError, group => group.QuartileError, cells.NameQuartile);
        if (better is not null && HasTests)
            CompareNumbers(name, better, cells);

        void AddFigure(string statistic, double overall, Func<NumberSummary, double> read, Func<int, Cells> cellsOf) =>
            AddRow(name, "", statistic, line => line == All ? overall : ReadGroup(line, read), cellsOf);

        double ReadGroup(int line, Func<NumberSummary, double> read) =>
            better?.ByGroup[line] is { } group ? read(group) : double.NaN;
    }

    private void CompareNumbers(string name, RefinedColumn column, ColumnCells cells)
    {
        var compared = Array.FindAll(Present, line => cells.CountKnown(line) > 0);
        if (compared.Length < 2)
            return;
        var bins = Array.ConvertAll(
            compared, line => column.Histogram.ByGroup[line].Select(count => (double)count).ToArray());
        var ofRanks = GroupTests.TestRanks($"{name}: Kruskal-Wallis", bins);
        var ofMeans = new ResultTest($"{name}: Welch", double.NaN, compared.Length - 1, double.NaN);
        var difference = double.NaN;
        // The third sum has no small group.
        NumberSummary[] groups = [.. compared.Select(line => column.ByGroup[line]).OfType<NumberSummary>()];
        if (groups.Length == compared.Length)
        {
            ofMeans = GroupTests.TestMeans(ofMeans.Name, groups);
            difference = GroupTests.CompareMeans(groups);
        }
        _comparisons.Add(new Comparison(
            [new(ofMeans, cells.AllMeans), new(ofRanks, cells.AllRanks)], new(name, difference), cells.AllMeans));
    }

    private void CompareCounts(string name, ColumnCells cells, int levels)
    {
        if (!HasTests)
            return;
        var occupied = Enumerable.Range(0, levels).Where(level => cells.Count(All, level) > 0).ToList();
        double[][] groups = [.. Present.Where(line => cells.CountKnown(line) > 0)
            .Select(line => occupied.Select(level => cells.Count(line, level)).ToArray())];
        if (groups.Length < 2 || occupied.Count < 2)
            return;
        List<NamedTest> tests = [new(GroupTests.TestCounts($"{name}: chi-square", groups), cells.WholeTable)];
        var isTwoByTwo = groups is [[_, _], _];
        if (isTwoByTwo)
            tests.Add(new NamedTest(GroupTests.TestExactly($"{name}: Fisher", groups), cells.WholeTable));
        _comparisons.Add(new Comparison(tests, new(name, GroupTests.CompareShares(groups)), cells.WholeTable)
        {
            IsSparse = !isTwoByTwo && GroupTests.ListExpected(groups).Min() < LeastExpected,
        });
    }

    private void AddRow(string column, string value, string statistic, Func<int, double> read, Func<int, Cells> cellsOf)
    {
        var groups = statistics.Groups.Select(
            (group, line) => new NamedValue($"{statistics.Target}={group.Name}", read(line)));
        _rows.Add(new NamedRow(new PatientsRow(column, value, statistic, read(All), [.. groups]), cellsOf));
    }

    /// <param name="CellsOf">Gets the place of a group, or <see cref="All"/>.</param>
    private sealed record NamedRow(PatientsRow Row, Func<int, Cells> CellsOf);

    private sealed record NamedTest(ResultTest Test, Cells Cells);

    /// <param name="Cells">Of the difference.</param>
    private sealed record Comparison(List<NamedTest> Tests, DifferenceRow Difference, Cells Cells)
    {
        public bool IsSparse { get; init; }
    }
}
