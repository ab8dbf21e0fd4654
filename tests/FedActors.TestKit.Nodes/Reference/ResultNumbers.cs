using System.Text.Json;
using FedActors.Core.Results;
using FedActors.Reports;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.TestKit;

/// <summary>Names each number of a result, so that a test can compare it with R's.</summary>
public static class ResultNumbers
{
    /// <summary>A cell of a CSV table is <c>TABLE/LABELS/COLUMN</c>. The time or threshold of a curve counts as a
    /// label. There are also <c>metrics/NAME</c> and <c>rows</c>.</summary>
    public static Dictionary<string, double> List(JobResult result)
    {
        var numbers = new Dictionary<string, double> { ["rows"] = result.Patients!.Rows ?? result.Patients.Used };
        foreach (var table in CsvTables.List(result))
        {
            foreach (var (labels, values) in table.Rows)
            {
                var place = result.FindCurve(table.Name) is null ? labels : labels.Add($"{values[0]}");
                foreach (var (column, value) in table.Columns.Skip(labels.Length).Zip(values))
                    numbers[string.Join('/', [table.Name, .. place, column])] = value;
            }
        }
        var metrics = JsonSerializer.SerializeToElement(result.Metrics ?? new(), MetricsJson.Compact);
        foreach (var metric in metrics.EnumerateObject().Where(one => one.Value.ValueKind == JsonValueKind.Number))
            numbers[$"metrics/{metric.Name}"] = metric.Value.GetDouble();
        if (result.Metrics is { } tested)
            numbers["meanSquaredError"] = tested.Brier ?? tested.Rmse * tested.Rmse ?? double.NaN;
        return numbers;
    }

    /// <summary>One line for each number that differs.</summary>
    public static List<string> Compare(JobResult result, IEnumerable<ExpectedNumber> expected)
    {
        var numbers = List(result);
        var differences = new List<string>();
        foreach (var (name, value, tolerance) in expected)
        {
            if (!numbers.TryGetValue(name, out var found))
                differences.Add($"{name} is absent");
            else if (double.IsNaN(value) ? !double.IsNaN(found) : !(Math.Abs(found - value) <= tolerance))
                differences.Add($"{name} is {found:R}, not {value:R}");
        }
        return differences;
    }
}

/// <param name="Name">See <see cref="ResultNumbers.List"/>.</param>
/// <param name="Value">NaN if the number must not exist.</param>
public sealed record ExpectedNumber(string Name, double Value, double Tolerance);
