using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Reports.Wording;
using FedActors.Statistics.Describe;
using FedActors.Statistics.Inference;

namespace FedActors.Reports.TableOne;

/// <summary>Builds the rows of a Table 1. Every table of patients has these labels and this rounding. Each list of
/// figures has one entry for each column, and all patients come first. NaN stands for a hidden figure.</summary>
internal sealed class TableOneRows(Func<double, string> writeCount)
{
    public const string Legend = "Percentages exclude missing values. SD: standard deviation.";

    private readonly List<List<string>> _rows = [];

    public bool HasDash => _rows.Exists(row => row.Contains(ResultText.Dash));

    /// <summary>The title of a description.</summary>
    public static string NameTable(JobResult result) => $"The patients{DescribeGrouping(result)}";

    /// <summary>Such as " by “Sex”"; empty without groups.</summary>
    public static string DescribeGrouping(JobResult result) =>
        PatientsRow.Table.Read(result).SelectMany(row => row.Groups).FirstOrDefault() is { } group
            ? $" by “{result.Label(group.Column.Split('=').First())}”"
            : "";

    /// <summary>The heads of <see cref="PatientsRow.Figures"/>.</summary>
    public static IEnumerable<string> NameGroups(JobResult result, PatientsRow row) =>
        row.Groups.Select(group => result.NameGroup(group.Column)).Prepend("All patients");

    public static string NameWithUnit(string column, string unit) => unit.Length > 0 ? $"{column} ({unit})" : column;

    /// <summary>A column of yes or no, or one value that stands for its column.</summary>
    public void AddPercentages(string name, IEnumerable<CountAndShare> figures) =>
        Add($"{name}, n (%)", figures.Select(FormatCountAndPercent));

    /// <summary>A column of yes or no, as in "49/407 (12.0)".</summary>
    /// <param name="known">The patients with a value.</param>
    public void AddFractions(string name, IEnumerable<CountAndShare> figures, IEnumerable<double> known) =>
        Add($"{name}, n/N (%)",
            figures.Zip(known, (figure, patients) =>
                FormatCountAndPercent(figure).Replace(" (", $"/{writeCount(patients)} (")));

    /// <summary>A category. <see cref="AddValue"/> adds its values.</summary>
    public void AddCategory(string name) => Add($"{name}, n (%)", []);

    public void AddValue(string value, IEnumerable<CountAndShare> figures) =>
        Add($"  {value}", figures.Select(FormatCountAndPercent));

    public void AddMeans(string name, IReadOnlyList<MeanAndDeviation> figures)
    {
        var decimals = ChooseDecimals(figures[0].Deviation);
        Add($"{name}, mean (SD)", figures.Select(figure => WriteMean(figure, decimals)));
    }

    /// <param name="lead">Begins the row's label.</param>
    /// <param name="deviation">Of all patients. It limits the decimals, which are the same in the whole row.</param>
    public void AddMedians(string lead, IReadOnlyList<Quartiles> figures, double deviation)
    {
        var values =
            figures.SelectMany(item => new[] { item.Lower, item.Median, item.Upper }).Where(double.IsFinite).ToList();
        var max = Math.Clamp(ChooseDecimals(deviation), 1, 9);
        var decimals = Enumerable.Range(0, max)
            .FirstOrDefault(digits => values.TrueForAll(value => Math.Round(value, digits) == value), max);
        Add($"{lead}median (quartiles)", figures.Select(figure => WriteMedian(figure, decimals)));
    }

    public void AddMissing(IEnumerable<double> counts) => Add("  missing, n", counts.Select(writeCount));

    /// <summary>Puts more cells into the last row, from this column of the table on.</summary>
    public void Extend(int column, IEnumerable<string> cells) => _rows[^1] = [.. Pad(_rows[^1], column), .. cells];

    /// <param name="columns">The heads of all columns but the first.</param>
    public TextTable ToTable(string name, string title, IEnumerable<string> columns)
    {
        ImmutableArray<string> head = ["Characteristic", .. columns];
        return new TextTable(name, title, head, [.. _rows.Select(row => Pad(row, head.Length))]);
    }

    /// <summary>The head of a column of patients.</summary>
    public string NameGroup(string group, double patients) =>
        $"{group} (n {(double.IsNaN(patients) ? "" : "= ")}{writeCount(patients)})";

    private void Add(string label, IEnumerable<string> cells) => _rows.Add([label, .. cells]);

    private static string[] Pad(List<string> row, int length) => [.. row, .. Enumerable.Repeat("", length - row.Count)];

    // Two or three digits of the deviation.
    private static int ChooseDecimals(double deviation) =>
        deviation > 0 ? (int)Math.Ceiling(1.7 - Math.Log10(deviation)) : 1;

    private string FormatCountAndPercent(CountAndShare figure)
    {
        var count = writeCount(figure.Count);
        return double.IsFinite(figure.Share) ? $"{count} ({ResultText.Fixed(100 * figure.Share, 1)})" : count;
    }

    private static string WriteMean(MeanAndDeviation figure, int decimals)
    {
        if (double.IsNaN(figure.Mean + figure.Deviation))
            return ResultText.Dash;
        return $"{ResultText.Fixed(figure.Mean, decimals)} ({ResultText.Fixed(figure.Deviation, decimals)})";
    }

    private static string WriteMedian(Quartiles figure, int decimals) => ResultText.WithInterval(
        figure.Median, new Interval(figure.Lower, figure.Upper), value => ResultText.Fixed(value, decimals));
}

/// <param name="Share">From 0 to 1.</param>
internal sealed record CountAndShare(double Count, double Share);

internal sealed record MeanAndDeviation(double Mean, double Deviation);

internal sealed record Quartiles(double Lower, double Median, double Upper);
