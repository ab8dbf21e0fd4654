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
    private readonly TableOneRows _rows = new();

    private DescriptionTable(JobResult result)
    {
        _result = result;
        _byColumn = PatientsRow.Table.Read(result).ToLookup(row => row.Column);
        _patients = _byColumn[""].Single();
    }

    // The tests of a trained model belong to its fit, and not to this table.
    private bool HasTests => _result.Tests is not null && DifferenceRow.Table.IsIn(_result);

    // Of all patients, and of each group.
    private double[] Sizes => [.. _patients.Figures];

    public static TextTable Write(JobResult result) => new DescriptionTable(result).Write();

    private TextTable Write()
    {
        foreach (var column in _byColumn.Where(rows => rows.Key.Length > 0))
            AddColumn(column.Key, column.First().Statistic);
        var groups = TableOneRows.NameGroups(_result, _patients).Zip(Sizes, TableOneRows.NameGroup);
        string[] tests = HasTests ? ["p", "Test", "SMD"] : [];
        return _rows.ToTable(
            "table-1", TableOneRows.NameTable(_result), [.. groups, .. tests]) with
        { Note = WriteNote() };
    }

    private string WriteNote()
    {
        List<string> sentences = [TableOneRows.Legend];
        if (HasTests)
            sentences.Add("SMD: standardised mean difference.");
        sentences.Add(
            $"A dash hides a figure that tells of fewer than {_result.MinimumCount} patients, or would reveal one.");
        return string.Join(' ', sentences);
    }

    // The first row of a column tells its kind.
    private void AddColumn(string column, string statistic)
    {
        var title = TableOneRows.NameWithUnit(_result.Label(column), _result.FindUnit(column));
        if (statistic == "share")
            AddYesOrNo(column, title);
        else if (statistic == "mean")
            AddNumbers(column, title);
        else
            AddCategory(column, title);
        if (ReadOverall(column, "missing") != 0)
            _rows.AddMissing(Read(column, "missing"));
    }

    private void AddYesOrNo(string column, string title)
    {
        var known = Sizes.Zip(Read(column, "missing"), (patients, missing) => patients - missing);
        _rows.AddFractions(title, ReadShares(column, "yes"), known);
        AddTest(column, FindDifference(column), "Fisher", "chi-square");
    }

    private void AddCategory(string column, string title)
    {
        _rows.AddCategory(title);
        AddTest(column, FindDifference(column), "Fisher", "chi-square");
        foreach (var row in _byColumn[column].Where(row => row.Statistic == "patients"))
            _rows.AddValue(_result.NameValue(column, row.Value), ReadShares(column, row.Value));
    }

    private void AddNumbers(string name, string title)
    {
        var means = Read(name, "mean").Zip(Read(name, "deviation"), (mean, sd) => new MeanAndDeviation(mean, sd));
        _rows.AddMeans(title, [.. means]);
        AddTest(name, FindDifference(name), "Welch");
        if (!_byColumn[name].Any(row => row.Statistic == "median"))
            return;
        var quartiles = Read(name, "lower quartile").Zip(Read(name, "median"), Read(name, "upper quartile"))
            .Select(one => new Quartiles(one.First, one.Second, one.Third));
        _rows.AddMedians(quartiles, ReadOverall(name, "deviation"));
        AddTest(name, difference: "", "Kruskal-Wallis");
    }

    // Adds the first of these tests that the result has.
    private void AddTest(string column, string difference, params string[] names)
    {
        var tests = _result.Tests ?? [];
        foreach (var name in names)
        {
            if (tests.FirstOrDefault(test => test.Name == $"{column}: {name}") is not { } found)
                continue;
            _rows.Extend(1 + Sizes.Length, [ResultText.PValue(found.P), name, difference]);
            return;
        }
    }

    private string FindDifference(string column)
    {
        var row = DifferenceRow.Table.Read(_result).FirstOrDefault(row => row.Column == column);
        return ResultText.Score(row?.Smd);
    }

    private IEnumerable<CountAndShare> ReadShares(string column, string value) =>
        Read(column, "patients", value).Zip(Read(column, "share", value), (n, share) => new CountAndShare(n, share));

    private double ReadOverall(string column, string statistic) =>
        _byColumn[column].FirstOrDefault(row => row.Value == "" && row.Statistic == statistic)?.All ?? double.NaN;

    private double[] Read(string column, string statistic, string value = "")
    {
        var row = _byColumn[column].FirstOrDefault(row => row.Value == value && row.Statistic == statistic);
        return [.. row?.Figures ?? Sizes.Select(_ => double.NaN)];
    }
}
