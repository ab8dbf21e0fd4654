using System.Text.Json.Nodes;
using FedActors.Reports.Comparisons;
using FedActors.Reports.Wording;
using FedActors.Simulation.Sweeps;
using FedActors.Statistics.Evaluation.Measures;
using Spectre.Console;

namespace FedActors.Cli.Output;

/// <summary>Prints the result of <c>--folds</c>, <c>--repeat</c> and <c>--sweep</c>.</summary>
internal static class SweepText
{
    public static void Print(IAnsiConsole console, SweepResult result)
    {
        var metrics = result.ListMetrics();
        var table = new Table().Border(TableBorder.Simple).AddColumns("Setting", "Model", "Runs");
        foreach (var metric in metrics)
            table.AddColumn(new TableColumn(Markup.Escape(MetricInfo.Of(metric).Name)).RightAligned());
        foreach (var row in result.Rows)
        {
            if (row.Failed is { } fault)
                table.AddRow(new Text(row.Setting), new Text($"failed: {fault}"));
            foreach (var (index, model) in row.ListModels().Index())
            {
                var means = metrics.Select(metric => Write(metric, result.Average(metric, model)));
                string[] cells = [index == 0 ? row.Setting : "", model.Name, $"{model.Runs.Length}", .. means];
                table.AddRow(cells.Select(cell => new Text(cell)));
            }
        }
        console.Write(table);
        foreach (var remark in result.ListRemarks())
            console.WriteLine(remark);
    }

    public static JsonArray ToJson(SweepResult result) => [.. result.Rows.Select(row => ToJson(result, row))];

    private static string Write(Metric metric, MeanMetric mean)
    {
        var text = ResultText.FormatMetric(metric, mean.Mean);
        if (mean.Interval is var (low, high))
            text += $" ({ResultText.FormatMetric(metric, low)} to {ResultText.FormatMetric(metric, high)})";
        return mean.IsPartial ? $"{text} from {mean.Runs}" : text;
    }

    private static JsonObject ToJson(SweepResult result, SweepRow row)
    {
        var document = new JsonObject { ["setting"] = row.Setting, ["runs"] = row.Runs.Length };
        if (row.Failed is { } fault)
            document["failed"] = fault;
        foreach (var model in row.ListModels())
        {
            var figures = document[model.Name] = new JsonObject();
            foreach (var metric in ComparisonColumns.ListMetrics(row.Runs[0].Federated))
                figures[metric.Name] = ToJson(result.Average(metric, model));
        }
        return document;
    }

    private static JsonObject ToJson(MeanMetric mean) => new()
    {
        ["mean"] = mean.Mean,
        ["interval"] = mean.Interval is var (low, high) ? new JsonArray(low, high) : null,
        ["runs"] = mean.Runs,
    };
}
