using FedActors.Analyses.Inputs;
using FedActors.Analyses.Tables;

namespace FedActors.Analyses.Describe;

/// <summary>Gives each patient the same weight in a column of numbers, whatever the number of records.</summary>
internal static class PatientMeans
{
    /// <summary>One record of each patient in each group. It has the mean of the patient's values there.</summary>
    /// <param name="by">Divides the records into groups; null for one group.</param>
    public static Records Average(Records records, InputPlan input, CountAxis? by)
    {
        var table = records.Table;
        var column = table.Find(input.Column)!;
        var target = by is null ? null : table.Find(by.Input.Column)!;
        var means = new Dictionary<int, double>();
        var owners = records.Rows.Index()
            .GroupBy(one => (records.Patients[one.Index], by?.GroupOf(target!, one.Item)), one => one.Item);
        foreach (var rows in owners)
        {
            var known = rows.Where(row => !double.IsNaN(input.ReadNumber(column, row)));
            means[rows.First()] = FindMean([.. known.Select(column.Number)]);
        }
        var averaged = new Column(
            column.Name, [.. Enumerable.Range(0, table.Rows).Select(row => means.GetValueOrDefault(row, double.NaN))]);
        table = table with { Columns = table.Columns.Replace(column, averaged) };
        return records.Where(means.ContainsKey) with { Table = table };
    }

    // A value that never changes stays exactly as it is.
    private static double FindMean(double[] values) =>
        values is [var first, ..] ? first + values.Average(value => value - first) : double.NaN;
}
