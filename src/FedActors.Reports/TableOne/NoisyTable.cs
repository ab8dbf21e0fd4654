using FedActors.Analyses.Describe;
using FedActors.Analyses.Numerics;
using FedActors.Core.Results;
using FedActors.Reports.Wording;

namespace FedActors.Reports.TableOne;

/// <summary>The Table 1 of a description with noise: each mean and each share with its interval.</summary>
internal static class NoisyTable
{
    public static TextTable Write(JobResult result)
    {
        var figures = result.FindTable("patients")!;
        var rows = figures.Rows.Skip(1).GroupBy(row => row.Labels[0])
            .SelectMany(column => WriteColumn(result, column.Key, [.. column]));
        var groups = figures.Columns.Skip(3).Select(result.NameGroup)
            .Zip(figures.Rows[0].Values, (group, patients) => $"{group} (n ≈ {ResultText.Count(patients)})");
        return new TextTable("table-1", $"{TableOneRows.NameTable(result)}, with noise", ["Characteristic", .. groups],
            [.. rows])
        {
            Note = $"{TableOneRows.Legend} All figures contain noise, and the 95 % intervals (CI) include it. A dash "
                + "stands for a figure that the noise hides.",
        };
    }

    private static IEnumerable<string[]> WriteColumn(JobResult result, string column, List<ResultRow> rows)
    {
        var name = TableOneRows.NameWithUnit(result.Label(column), result.FindUnit(column));
        var shares = rows.Where(row => row.Labels[2] == "share").Select(row => row.Labels[1]).ToList();
        if (shares.Count == 0)
        {
            var width = Read("mean high")[0] - Read("mean low")[0];
            yield return [$"{name}, mean (CI)",
                .. WriteCells("mean", "", value => ResultText.Estimate(value, width))];
            yield return ["  SD", .. Read("deviation").Select(value => ResultText.Short(value, digits: 2))];
        }
        else if (shares.Count > 1)
            yield return [$"{name}, % (CI)", .. rows[0].Values.Select(_ => "")];
        foreach (var value in shares)
        {
            var label = shares.Count > 1 ? $"  {result.NameValue(column, value)}" : $"{name}, % (CI)";
            yield return [label, .. WriteCells("share", value, share => ResultText.Fixed(100 * share, 1))];
        }
        if (Read("missing").Any(double.IsFinite))
            yield return ["  missing, n", .. Read("missing").Select(count => ResultText.Count(count))];

        double[] Read(string statistic, string value = "") =>
            rows.First(row => row.Labels[1] == value && row.Labels[2] == statistic).Values;

        IEnumerable<string> WriteCells(string statistic, string value, Func<double, string> write) =>
            Read(statistic, value).Zip(Read($"{statistic} low", value), Read($"{statistic} high", value))
                .Select(one => ResultText.WithInterval(one.First, new Interval(one.Second, one.Third), write));
    }
}
