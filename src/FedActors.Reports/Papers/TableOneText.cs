using FedActors.Analyses.Describe;
using FedActors.Core.Studies;

namespace FedActors.Reports.Papers;

/// <summary>Writes the Table 1 of a description for a manuscript.</summary>
internal sealed class TableOneText(JobResult result)
{
    private readonly ResultTable _table = result.FindTable("patients")!;

    private bool HasTests => result.Tests is not null;

    public TextTable Write()
    {
        var columns = _table.Rows.Skip(1).ToLookup(row => row.Labels[0]);
        var sizes = _table.Columns.Skip(3)
            .Zip(_table.Rows[0].Values, (group, size) => $"{group} (n = {ResultText.Count(size)})");
        var rows = PublishedStatistics.Read(result)
            .Columns.SelectMany(column => WriteColumn(column, [.. columns[column.Column]]));
        string[] tests = HasTests ? ["p", "Test", "SMD"] : [];
        return new TextTable("table-1", "Table 1", ["Characteristic", .. sizes, .. tests], [.. rows])
        {
            Note = "Shares are of the patients with a value. SD: standard deviation. "
                + (HasTests ? "SMD: standardised mean difference. " : "")
                + $"A dash hides a figure that tells of fewer than {result.MinimumCount} patients, "
                + "or would reveal one.",
        };
    }

    private IEnumerable<string[]> WriteColumn(ColumnDescription column, ResultRow[] rows)
    {
        var name = column.Column;
        var title = column.Unit.Length > 0 ? $"{name} ({column.Unit})" : name;
        if (column.IsBinary)
            yield return [$"{title}, n (%)", .. WriteShares("yes"), .. WriteTest(name, true, "Fisher", "chi-square")];
        else if (column.Quantiles.IsEmpty)
            yield return [$"{title}, n (%)", .. Fill(""), .. WriteTest(name, true, "Fisher", "chi-square")];
        else
        {
            // Two or three digits of the deviation.
            var decimals = column.Deviation > 0 ? (int)Math.Ceiling(1.7 - Math.Log10(column.Deviation)) : 1;
            var means = Read("mean").Zip(Read("deviation"), (mean, deviation) =>
                double.IsNaN(mean + deviation)
                    ? ResultText.None
                    : $"{ResultText.Fixed(mean, decimals)} ({ResultText.Fixed(deviation, decimals)})");
            yield return [$"{title}, mean (SD)", .. means, .. WriteTest(name, true, "Welch")];
            var medians = Read("median").Zip(Read("lower quartile"), Read("upper quartile"))
                .Select(one => WriteMedian(one, decimals));
            yield return ["  median (quartiles)", .. medians, .. WriteTest(name, false, "Kruskal-Wallis")];
        }
        foreach (var word in column.Words)
            yield return [$"  {word.Word}", .. WriteShares(word.Word), .. WriteTest(name, false)];
        if (column.Missing != 0)
            yield return ["  missing, n", .. Read("missing").Select(count => ResultText.Count(count)),
                .. WriteTest(name, false)];

        double[] Read(string statistic, string value = "") =>
            Array.Find(rows, row => row.Labels[1] == value && row.Labels[2] == statistic)?.Values
                ?? [.. Fill(double.NaN)];

        IEnumerable<string> WriteShares(string value) =>
            Read("patients", value).Zip(Read("share", value), (count, share) =>
            double.IsNaN(count + share)
                ? ResultText.Count(count)
                : $"{ResultText.Count(count)} ({ResultText.Fixed(100 * share, 1)})");
    }

    private IEnumerable<T> Fill<T>(T value) => Enumerable.Repeat(value, _table.Rows[0].Values.Length);

    private static string WriteMedian((double Median, double Low, double High) figures, int decimals)
    {
        var (median, low, high) = figures;
        return double.IsNaN(low + high) ? Write(median) : $"{Write(median)} ({Write(low)} to {Write(high)})";

        string Write(double value) => double.IsNaN(value)
            ? ResultText.None
            : ResultText.Fixed(value, double.IsInteger(value) ? 0 : Math.Max(1, decimals));
    }

    // The first of these tests that the result has.
    private string[] WriteTest(string column, bool withDifference, params string[] tests)
    {
        if (!HasTests)
            return [];
        var test = tests.SelectMany(name => result.Tests!.Value.Where(one => one.Name == $"{column}: {name}"))
            .FirstOrDefault();
        var difference = result.FindTable("differences")!.Rows.FirstOrDefault(row => row.Labels[0] == column);
        if (test is null)
            return ["", "", ""];
        return [PaperTables.WriteP(test.P), test.Name[(column.Length + 2)..],
            withDifference ? ResultText.Score(difference?.Values[0]) : ""];
    }
}
