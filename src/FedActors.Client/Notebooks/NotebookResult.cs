using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Client.Results;
using FedActors.Core.Results;
using FedActors.Protocol.Studies;
using FedActors.Reports;
using FedActors.Reports.Comparisons;
using FedActors.Reports.Papers;
using FedActors.Reports.Plots;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Client.Notebooks;

/// <summary>A result, prepared for display in Python and R, so that neither package has to compute or format
/// anything.</summary>
/// <param name="Folder">The absolute path of its files.</param>
public sealed record NotebookResult(JobResult Result, string Folder)
{
    /// <summary>Null unless a simulation has trained a model.</summary>
    public RunSummary? Summary { get; init; }

    private EvaluatedMetrics? Headline => Summary is null ? Result.Metrics : Summary.ChooseHeadline(Result);

    /// <summary>The answer of <c>fedactors notebook run</c>.</summary>
    /// <param name="text">The result as the command line prints it.</param>
    public object ToDocument(string text) => new
    {
        Folder,
        Json = JsonNode.Parse(Result.ToBytes()),
        Text = text,
        Metrics = JsonSerializer.SerializeToNode(Headline, MetricsJson.Compact),
        ModelCard = Result.Model is null ? null : Path.Combine(Folder, ResultFolder.ModelCard),
        Tables = ListTables(),
        Fit = Result.Formula is null || Result.Terms.IsEmpty ? null : new FitSummary(Result),
        Printed = PaperTables.CreateAll(Result),
        Figures = Figures.List(Result).Select(ToJsonShape),
    };

    private Dictionary<string, IEnumerable<NotebookColumn>> ListTables()
    {
        var tables = CsvTables.List(Result).DistinctBy(table => table.Name)
            .ToDictionary(table => table.Name, ListColumns);
        if (Summary is { Federated.Failed: null })
            tables["comparison"] = CreateComparisonTable(Summary, [.. TrainingTables.ListModels(Summary)]);
        if (Summary is { Adapted: not null, Federated.ByHospital: [_, ..] })
            tables["own_patients"] = CreateComparisonTable(Summary, [.. TrainingTables.ListOnOwnPatients(Summary)]);
        return tables;
    }

    private static IEnumerable<NotebookColumn> CreateComparisonTable(RunSummary summary, List<ComparedModel> rows)
    {
        yield return new NotebookColumn("model", [.. rows.Select(row => row.Model)]);
        yield return new NotebookColumn("hospital", [.. rows.Select(row => row.Metrics.Hospital ?? "")]);
        foreach (var metric in ComparisonColumns.ListMetrics(summary.Federated))
        {
            var values = rows.Select(object (row) => row.Metrics.GetValue(metric));
            yield return new NotebookColumn(summary.Federated.GetJsonKey(metric), [.. values]);
        }
        foreach (var column in ComparisonColumns.ListClassColumns(summary.Federated))
            yield return new NotebookColumn(column.Key, [.. rows.Select(object (row) => column.Read(row.Metrics))]);
    }

    private static IEnumerable<NotebookColumn> ListColumns(ResultTable table)
    {
        var rows = table.ConvertCells<object>(label => label, number => number).ToList();
        return table.Columns.Select((name, k) => new NotebookColumn(name, [.. rows.Select(row => row[k])]));
    }

    private object ToJsonShape(Figure figure)
    {
        var chart = figure as Chart;
        var forest = figure as Forest;
        return new
        {
            figure.Name,
            figure.Caption,
            File = Path.Combine(Folder, ResultFolder.GetFileName(figure)),
            X = Describe(chart?.X ?? forest?.Axis),
            Y = Describe(chart?.Y),
            Lines = chart?.Lines.Select(Describe),
            chart?.Dots,
            forest?.NullValue,
            forest?.Rows,
        };
    }

    // R reads the points as the rows of a matrix.
    private static object Describe(Line line) => new
    {
        Points = line.Points.Select(point => new[] { point.X, point.Y }),
        line.Style,
        line.Name,
        line.IsStep,
        Band = line.Band.Select(point => new[] { point.X, point.Low, point.High }),
    };

    private static object? Describe(Axis? axis) =>
        axis is null ? null : new { axis.Name, axis.From, axis.To, axis.IsLog };
}

/// <summary>A column of a table for Python or R.</summary>
/// <param name="Cells">Texts or numbers. Null and NaN are missing values.</param>
public sealed record NotebookColumn(string Name, object?[] Cells)
{
    /// <summary>For a category: its values, in their order. Otherwise null.</summary>
    public IReadOnlyList<string>? Values { get; init; }

    /// <inheritdoc cref="DeclaredColumn.Label"/>
    public string? Label { get; init; }
}
