using FedActors.Core.Results;
using FedActors.Tables.Faults;

namespace FedActors.Statistics.Describe;

/// <summary>The refined quartiles and moments of a numeric column, from the third secure sum.</summary>
/// <param name="ByGroup">Null for a group without these statistics.</param>
public sealed record RefinedColumn(ColumnHistogram Histogram, NumberSummary?[] ByGroup, NumberSummary? All)
{
    /// <summary>The column with the better quartiles of the third sum.</summary>
    public ColumnDescription Describe()
    {
        var column = Histogram.Describe();
        var quartiles = column.Quantiles[1..^1].Select((approximate, k) => ChooseQuartile(approximate, All, k));
        return column with
        {
            Quantiles = [column.Quantiles[0], .. quartiles, column.Quantiles[^1]],
            MediansByTarget =
                [.. column.MediansByTarget.Zip(ByGroup, (approximate, group) => ChooseQuartile(approximate, group, 1))],
        };
    }

    // Prefers the refined quartile. If the first histogram was too coarse to give any value, accepts only an exact one.
    private static double ChooseQuartile(double approximate, NumberSummary? refinement, int quartile)
    {
        if (refinement is null)
            return approximate;
        var staysUnknown = double.IsNaN(approximate) && refinement.QuartileError > 0;
        return staysUnknown ? approximate : refinement.Quartiles[quartile];
    }
}

/// <summary>Adds the Table 1 of a description or a training to a result. Use each object once.</summary>
public sealed class TableOne(
    PatientStatistics statistics, IReadOnlyList<RefinedColumn> refined, SmallCounts smallCounts)
{
    private const int All = ColumnCounts.All;

    // Below this, the chi-square test is only approximate.
    private const double MinExpected = 5;

    private readonly List<PatientsRow> _rows = [];
    private readonly List<Comparison> _comparisons = [];

    /// <summary>Whether a column of numbers has rows for its quartiles. One sum gives none.</summary>
    public bool HasQuartiles { get; init; } = true;

    // The tests need independent patients.
    private bool HasTests => statistics.Records == statistics.Patients && NonEmptyGroups.Length > 1;

    private int[] NonEmptyGroups =>
        [.. statistics.Groups.Index().Where(group => group.Item.Patients > 0).Select(group => group.Index)];

    /// <summary>Adds only the table and its units.</summary>
    public JobResult AddRowsTo(JobResult result)
    {
        AddRow("", "", "patients", groupIndex =>
            groupIndex == All
                ? result.RoundTotal(statistics.Patients)
                : smallCounts.Round(statistics.Groups[groupIndex].Patients));
        foreach (var column in statistics.Columns)
            AddColumn(column);
        return result.Add(PatientsRow.Table.Write(_rows))
            .WithUnits(statistics.Columns.Select(column => KeyValuePair.Create(column.Column, column.Unit)));
    }

    /// <summary>Adds the table, its tests and their explanation.</summary>
    public JobResult AddTo(JobResult result)
    {
        result = AddRowsTo(result);
        var rounding = smallCounts.Minimum > 1 ? ", and come from the rounded counts" : "";
        result = result.Explain("Means and standard deviations are exact. Percentages refer to the patients with a "
            + $"value{rounding}. {DescribeQuartiles()}");
        if (statistics.Records != statistics.Patients)
            result = result.Explain("A patient with several records counts once, with the mean of each number.");
        if (statistics.Groups.IsEmpty)
            return result;
        if (!HasTests)
            return result.Explain("The groups were not tested, because that requires two groups and one row per "
                + "patient.");
        foreach (var test in _comparisons.SelectMany(comparison => comparison.Tests))
            result = result.Add(test);
        var differences = DifferenceRow.Table.Write(_comparisons.Select(comparison => comparison.Difference));
        return WarnOfSparseTables(result).Add(differences)
            .Explain("Means were compared by Welch's test, and ranks by the Kruskal-Wallis test, in which values "
                + "within a narrow range (a tenth of a standard deviation near the mean) count as tied. Proportions "
                + "were compared by the chi-square test. For two-by-two tables, we applied Yates's correction and also "
                + "used Fisher's exact test. Standardised differences (SMD) are absolute, and averaged over the pairs "
                + "of groups. No p-value is adjusted for multiple testing.");
    }

    private JobResult WarnOfSparseTables(JobResult result)
    {
        var sparse = _comparisons.Where(comparison => comparison.IsSparse)
            .Select(comparison => comparison.Difference.Column).ToList();
        if (sparse.Count == 0)
            return result;
        return result.Warn(AnalysisFaults.AssumptionDoubtful, "The chi-square test is only approximate for "
            + Invariant($"'{string.Join("', '", sparse)}': a cell has an expected count below {MinExpected}."), sparse);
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
        var counts = new ColumnCounts(statistics, column, smallCounts);
        if (column.IsBinary)
            AddBinary(column, counts);
        else if (column.Quantiles.IsEmpty)
            AddCategory(column, counts);
        else
            AddNumbers(column, counts);
        AddRow(column.Column, "", "missing", groupIndex => counts.PublishMissing(groupIndex));
    }

    private void AddBinary(ColumnDescription column, ColumnCounts counts)
    {
        const int Yes = TableColumn.Yes;
        AddRow(column.Column, "yes", "share", groupIndex => counts.PublishShare(groupIndex, Yes));
        AddRow(column.Column, "yes", "patients", groupIndex => counts.PublishCount(groupIndex, Yes));
        CompareCounts(column.Column, counts, levels: 2);
    }

    private void AddCategory(ColumnDescription column, ColumnCounts counts)
    {
        foreach (var (level, (levelName, _, _)) in column.Words.Index())
        {
            AddRow(column.Column, levelName, "patients", groupIndex => counts.PublishCount(groupIndex, level));
            AddRow(column.Column, levelName, "share", groupIndex => counts.PublishShare(groupIndex, level));
        }
        CompareCounts(column.Column, counts, column.Words.Length);
    }

    private void AddNumbers(ColumnDescription column, ColumnCounts counts)
    {
        var name = column.Column;
        var refinement = refined.FirstOrDefault(refinedColumn => refinedColumn.Histogram.Column.Column == name);
        AddStatistic("mean", column.Mean, group => group.Mean);
        AddStatistic("deviation", column.Deviation, group => group.Deviation);
        if (!HasQuartiles)
            return;
        AddStatistic("lower quartile", column.Quantiles[1], group => group.Quartiles[0]);
        AddEstimate(
            "median", groupIndex => groupIndex == All ? column.Quantiles[2] : column.MediansByTarget[groupIndex]);
        AddStatistic("upper quartile", column.Quantiles[3], group => group.Quartiles[2]);
        if (refinement?.All is { } overallSummary && double.IsFinite(column.Quantiles[2]))
            AddStatistic("quartile error", overallSummary.QuartileError, group => group.QuartileError);
        if (refinement is not null && HasTests)
            CompareNumbers(name, refinement, counts);

        void AddStatistic(string statistic, double overall, Func<NumberSummary, double> read) =>
            AddEstimate(statistic, groupIndex => groupIndex == All ? overall : ReadGroup(groupIndex, read));

        void AddEstimate(string statistic, Func<int, double> read) =>
            AddRow(name, "", statistic, groupIndex => counts.PublishEstimate(groupIndex, read(groupIndex)));

        double ReadGroup(int groupIndex, Func<NumberSummary, double> read) =>
            refinement?.ByGroup[groupIndex] is { } group ? read(group) : double.NaN;
    }

    private void CompareNumbers(string name, RefinedColumn column, ColumnCounts counts)
    {
        var compared = Array.FindAll(NonEmptyGroups, groupIndex => counts.CountKnown(groupIndex) > 0);
        if (compared.Length < 2)
            return;
        var bins = Array.ConvertAll(
            compared, groupIndex => column.Histogram.ByGroup[groupIndex].Select(count => (double)count).ToArray());
        var rankTest = GroupTests.KruskalWallis($"{name}: Kruskal-Wallis", bins);
        var groups = Array.ConvertAll(compared, groupIndex => column.ByGroup[groupIndex]!);
        var meanTest = GroupTests.WelchAnova($"{name}: Welch", groups);
        _comparisons.Add(new Comparison([meanTest, rankTest], new(name, GroupTests.ComputeSmdOfMeans(groups))));
    }

    private void CompareCounts(string name, ColumnCounts counts, int levels)
    {
        if (!HasTests)
            return;
        var occupied = Enumerable.Range(0, levels).Where(level => counts.Count(All, level) > 0).ToList();
        double[][] groups = [.. NonEmptyGroups.Where(groupIndex => counts.CountKnown(groupIndex) > 0)
            .Select(groupIndex => occupied.Select(level => counts.Count(groupIndex, level)).ToArray())];
        if (groups.Length < 2 || occupied.Count < 2)
            return;
        List<ResultTest> tests = [GroupTests.PearsonChiSquare($"{name}: chi-square", groups)];
        var isTwoByTwo = groups is [[_, _], _];
        if (isTwoByTwo)
            tests.Add(GroupTests.FisherExact($"{name}: Fisher", groups));
        _comparisons.Add(new Comparison(tests, new(name, GroupTests.ComputeSmdOfProportions(groups)))
        {
            IsSparse = !isTwoByTwo && GroupTests.ListExpected(groups).Min() < MinExpected,
        });
    }

    private void AddRow(string column, string value, string statistic, Func<int, double> read)
    {
        var groups = statistics.Groups.Select(
            (group, groupIndex) => new NamedValue($"{statistics.Target}={group.Name}", read(groupIndex)));
        _rows.Add(new PatientsRow(column, value, statistic, read(All), [.. groups]));
    }

    private sealed record Comparison(List<ResultTest> Tests, DifferenceRow Difference)
    {
        public bool IsSparse { get; init; }
    }
}
