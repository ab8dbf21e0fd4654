using FedActors.Core.Results;
using FedActors.Reports.Wording;
using FedActors.Statistics.Describe;

namespace FedActors.Reports.TableOne;

/// <summary>The Table 1 of a description or a training: all patients, each group, and the tests.</summary>
internal sealed class DescriptionTable
{
    private readonly JobResult _result;
    private readonly PatientsRow _patients;
    private readonly ILookup<string, PatientsRow> _byColumn;
    private readonly ILookup<string, DifferenceRow> _differences;
    private readonly TableOneRows _rows;

    private DescriptionTable(JobResult result)
    {
        _result = result;
        _rows = new TableOneRows(result.FormatCount);
        _byColumn = PatientsRow.Table.Read(result).ToLookup(row => row.Column);
        _differences = DifferenceRow.Table.Read(result).ToLookup(row => row.Column);
        _patients = _byColumn[""].Single();
    }

    // The tests of a trained model belong to its fit, and not to this table.
    private bool HasTests => _result.Tests is not null && DifferenceRow.Table.IsIn(_result);

    // The number of patients overall, followed by that of each group.
    private double[] GroupSizes => [.. _patients.Figures];

    public static TextTable Create(JobResult result) => new DescriptionTable(result).Write();

    private TextTable Write()
    {
        foreach (var column in _byColumn.Where(rows => rows.Key.Length > 0))
            AddColumn(column.Key, column.First().Statistic);
        var groups = TableOneRows.NameGroups(_result, _patients).Zip(GroupSizes, _rows.NameGroup);
        string[] tests = HasTests ? ["p", "Test", "SMD"] : [];
        var table = _rows.ToTable("table-1", TableOneRows.NameTable(_result), [.. groups, .. tests]);
        return table with { Note = BuildNote() };
    }

    private string BuildNote()
    {
        List<string> sentences = [TableOneRows.Legend];
        if (HasTests)
            sentences.Add("SMD: standardised mean difference.");
        if (_result.MinimumCount > 1 && _rows.HasDash)
            sentences.Add($"A group of fewer than {_result.MinimumCount} patients has no estimate.");
        if (_result.MinimumCount > 1)
            sentences.Add($"{_result.SmallCounts.Explanation} Percentages are based on the rounded counts.");
        return string.Join(' ', sentences);
    }

    // The first row of a column tells its kind.
    private void AddColumn(string column, string statistic)
    {
        var title = TableOneRows.NameWithUnit(_result.Label(column), _result.FindUnit(column));
        if (statistic == "share")
            AddBinary(column, title);
        else if (statistic == "mean")
            AddNumbers(column, title);
        else
            AddCategory(column, title);
        if (ReadOverall(column, "missing") != 0)
            _rows.AddMissing(Read(column, "missing"));
    }

    private void AddBinary(string column, string title)
    {
        var nonMissing = GroupSizes.Zip(Read(column, "missing"), (patients, missing) => patients - missing);
        // The difference of two rounded counts is not the denominator of the share.
        if (_result.MinimumCount > 1)
            _rows.AddPercentages(title, ReadProportions(column, "yes"));
        else
            _rows.AddFractions(title, ReadProportions(column, "yes"), nonMissing);
        AddTest(column, FormatSmd(column), "Fisher", "chi-square");
    }

    private void AddCategory(string column, string title)
    {
        _rows.AddCategory(title);
        AddTest(column, FormatSmd(column), "Fisher", "chi-square");
        foreach (var row in _byColumn[column].Where(row => row.Statistic == "patients"))
            _rows.AddValue(_result.NameValue(column, row.Value), ReadProportions(column, row.Value));
    }

    private void AddNumbers(string name, string title)
    {
        var means = Read(name, "mean").Zip(Read(name, "deviation"), (mean, sd) => new MeanAndDeviation(mean, sd));
        _rows.AddMeans(title, [.. means]);
        AddTest(name, FormatSmd(name), "Welch");
        if (!_byColumn[name].Any(row => row.Statistic == "median"))
            return;
        AddMedians(name);
        AddTest(name, smd: "", "Kruskal-Wallis");
    }

    private void AddMedians(string name)
    {
        var quartiles = Read(name, "lower quartile").Zip(Read(name, "median"), Read(name, "upper quartile"))
            .Select(item => new Quartiles(item.First, item.Second, item.Third));
        _rows.AddMedians("  ", [.. quartiles], ReadOverall(name, "deviation"));
    }

    // Adds the first of these tests that the result has.
    private void AddTest(string column, string smd, params string[] names)
    {
        var tests = _result.Tests ?? [];
        foreach (var name in names)
        {
            if (tests.FirstOrDefault(test => test.Name == $"{column}: {name}") is not { } matchingTest)
                continue;
            _rows.Extend(1 + GroupSizes.Length, [ResultText.PValue(matchingTest.P), name, smd]);
            return;
        }
    }

    private string FormatSmd(string column) => ResultText.ThreeDecimals(_differences[column].FirstOrDefault()?.Smd);

    private IEnumerable<CountAndShare> ReadProportions(string column, string value) =>
        Read(column, "patients", value)
            .Zip(Read(column, "share", value), (count, share) => new CountAndShare(count, share));

    private double ReadOverall(string column, string statistic) =>
        _byColumn[column].FirstOrDefault(row => row.Value == "" && row.Statistic == statistic)?.All ?? double.NaN;

    private double[] Read(string column, string statistic, string value = "")
    {
        var row = _byColumn[column].FirstOrDefault(row => row.Value == value && row.Statistic == statistic);
        return [.. row?.Figures ?? GroupSizes.Select(_ => double.NaN)];
    }
}
