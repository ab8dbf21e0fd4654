using FedActors.Learning.Models;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Learning.Export;

/// <summary>
/// Writes a trained model in the ONNX format, so that other programs can apply it. The file takes the columns as the
/// query returned them: numbers as binary64, with NaN for a missing one, and words as text, empty for a missing one.
/// Each input has one row for each patient and one column.
/// </summary>
public static class OnnxFile
{
    /// <summary>The name of the file's only output.</summary>
    public const string Output = "prediction";

    public static byte[] Of(TrainedModel model)
    {
        var graph = new OnnxGraph();
        var inputs = graph.Join([.. model.Form.Inputs.SelectMany(input => input.Kind == ColumnKind.Number
            ? Number(graph, input)
            : Category(graph, input))]);
        double[] factors = [.. model.Form.Inputs.SelectMany(ListFactors)];
        if (factors.Contains(0))
            inputs = graph.Add("Mul", inputs, graph.Constant(factors, 1, factors.Length));
        var predictions = ModelCatalog.Create(model.Model).Export(graph, model.Weights.Parameters, inputs);
        var answers = InTargetUnits(graph, model, predictions);
        return graph.ToBytes(model.Job, Output, answers, model.Model.Layout.Outputs);
    }

    // 0 for each input that the model ignores, and else 1.
    private static double[] ListFactors(InputPlan input)
    {
        double[] factors = [.. input.Inputs.Select(_ => input.IsIgnored ? 0.0 : 1)];
        if (input is { MarksMissing: true, IgnoresMarker: true })
            factors[^1] = 0;
        return factors;
    }

    private static IEnumerable<string> Number(OnnxGraph graph, InputPlan input)
    {
        var value = graph.Input(input.Column, OnnxGraph.Doubles);
        var codes = input.MissingCodes.Select(Column.NumberOf).Where(double.IsFinite).ToList();
        // ONNX Runtime warns of a constant that nothing uses.
        var missing = codes.Count == 0 && input.Transform == Transform.None ? "" : graph.Constant(double.NaN);
        foreach (var code in codes)
            value = graph.Add("Where", graph.Add("Equal", value, graph.Constant(code)), missing, value);
        if (input.Transform == Transform.Log)
            value = graph.Add("Log",
                graph.Add("Where", graph.Add("Greater", value, graph.Constant(0)), value, missing));
        var isMissing = graph.Add("IsNaN", value);
        value = graph.Add("Where", isMissing, graph.Constant(input.Fill), value);
        value = graph.Add("Sub", value, graph.Constant(input.Centre!.Value));
        yield return graph.Add("Div", value, graph.Constant(input.Scale!.Value));
        if (input.MarksMissing)
            yield return graph.ToDouble(isMissing);
    }

    // Which word a patient has, times a matrix: each word gives one row of the inputs.
    private static IEnumerable<string> Category(OnnxGraph graph, InputPlan input)
    {
        string[] words = [.. input.Words, ""];
        var levels = input.ListLevelsOfWords();
        var width = input.Inputs.Length;
        // An unlisted word counts as missing.
        var unknown = new double[width];
        if (input.MarksMissing)
            unknown[^1] = 1;
        var matrix = new double[words.Length * width];
        for (var word = 0; word < words.Length; word++)
        {
            var row = matrix.AsSpan(word * width, width);
            if (word < levels.Length && levels[word] > 0)
                row[levels[word] - 1] = 1;
            if (word == levels.Length && input.MarksMissing)
                row[^1] = 1;
            for (var k = 0; k < width; k++)
                row[k] -= unknown[k];
        }
        var has = graph.HasWord(graph.Input(input.Column, OnnxGraph.Strings), words);
        yield return graph.Add(
            "Add", graph.Add("MatMul", has, graph.Constant(matrix, words.Length, width)),
            graph.Constant(unknown, 1, width));
    }

    private static string InTargetUnits(OnnxGraph graph, TrainedModel model, string predictions)
    {
        var target = model.Form.Target;
        switch (model.Model.Outcome)
        {
            case OutcomeKind.Binary or OutcomeKind.Class:
                return predictions;
            case OutcomeKind.Real:
                return graph.Add(
                    "Add", graph.Add("Mul", predictions, graph.Constant(target.Scale!.Value)),
                    graph.Constant(target.Centre!.Value));
            case OutcomeKind.Survival:
                var hazard = graph.Add("Exp", predictions);
                if (model.Baseline is not { } baseline)
                    return hazard;
                var survival =
                    graph.Add("Exp", graph.Add("Mul", hazard, graph.Constant(-baseline.At(baseline.Horizon))));
                return graph.Add("Sub", graph.Constant(1), survival);
            default:
                throw new InvalidOperationException($"Unknown kind of outcome: {model.Model.Outcome}.");
        }
    }
}
