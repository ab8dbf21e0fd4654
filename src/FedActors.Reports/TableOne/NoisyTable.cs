using FedActors.Core.Results;
using FedActors.Reports.Wording;
using FedActors.Statistics.Describe;
using FedActors.Statistics.Inference;

namespace FedActors.Reports.TableOne;

/// <summary>The Table 1 of a description with differential privacy: each mean and each share with its
/// interval.</summary>
internal static class NoisyTable
{
    public static TextTable Write(JobResult result)
    {
        var figures = PatientsRow.Table.Read(result);
        var patients = figures.Single(row => row.Column.Length == 0);
        var rows = figures.Remove(patients).GroupBy(row => row.Column)
            .SelectMany(column => WriteColumn(result, column.Key, [.. column]));
        var groups = TableOneRows.NameGroups(result, patients)
            .Zip(patients.Figures, (group, count) => $"{group} (n ≈ {ResultText.Count(count)})");
        return new TextTable(
            "table-1", $"{TableOneRows.NameTable(result)}, with differential privacy", ["Characteristic", .. groups],
            [.. rows])
        {
            Note = $"{TableOneRows.Legend} All figures contain noise, which the 95% confidence intervals (CI) account "
                + "for. A dash marks a figure that is hidden by the noise.",
        };
    }

    private static IEnumerable<string[]> WriteColumn(JobResult result, string column, List<PatientsRow> rows)
    {
        var name = TableOneRows.NameWithUnit(result.Label(column), result.FindUnit(column));
        var shares = rows.Where(row => row.Statistic == "share").Select(row => row.Value).ToList();
        if (shares.Count == 0)
        {
            var width = Find("mean high").All - Find("mean low").All;
            yield return [$"{name}, mean (CI)",
                .. WriteCells("mean", "", value => ResultText.Estimate(value, width))];
            yield return ["  SD", .. Read("deviation").Select(value => ResultText.Significant(value, digits: 2))];
        }
        else if (shares.Count > 1)
            yield return [$"{name}, % (CI)", .. rows[0].Figures.Select(_ => "")];
        foreach (var value in shares)
        {
            var label = shares.Count > 1 ? $"  {result.NameValue(column, value)}" : $"{name}, % (CI)";
            yield return [label, .. WriteCells("share", value, share => ResultText.Fixed(100 * share, 1))];
        }
        if (Read("missing").Any(double.IsFinite))
            yield return ["  missing, n", .. Read("missing").Select(count => ResultText.Count(count))];

        IEnumerable<double> Read(string statistic, string value = "") => Find(statistic, value).Figures;

        PatientsRow Find(string statistic, string value = "") =>
            rows.First(row => row.Value == value && row.Statistic == statistic);

        IEnumerable<string> WriteCells(string statistic, string value, Func<double, string> write) =>
            Read(statistic, value).Zip(Read($"{statistic} low", value), Read($"{statistic} high", value))
                .Select(item => ResultText.WithInterval(item.First, new Interval(item.Second, item.Third), write));
    }
}
