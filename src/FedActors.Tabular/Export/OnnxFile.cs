using FedActors.Core.Jobs;
using FedActors.Tabular.Models;

namespace FedActors.Tabular.Export;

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
        var inputs = graph.Join([.. model.Preparation.Inputs.SelectMany(input => input.Kind == ColumnKind.Number
            ? Number(graph, input)
            : Category(graph, input))]);
        var scores = ModelCatalog.Create(model.Model) switch
        {
            MultilayerPerceptron => Layers(graph, model, inputs),
            SecondOrderModel or SoftmaxRegression => Linear(graph, model, inputs),
            _ => throw new NotSupportedException($"A model of kind {model.Model.Kind} has no ONNX graph."),
        };
        var answers = Answers(graph, model, scores);
        return graph.ToBytes(model.Job, Output, answers, model.Model.Layout.Outputs);
    }

    private static IEnumerable<string> Number(OnnxGraph graph, InputPlan input)
    {
        var value = graph.Input(input.Column, OnnxGraph.Doubles);
        // ONNX Runtime warns of a constant that nothing uses.
        var missing = input is { Minimum: null, Maximum: null, Transform: Transform.None } ? ""
            : graph.Constant(double.NaN);
        if (input.Minimum is { } minimum)
            value = graph.Add("Where", graph.Add("Less", value, graph.Constant(minimum)), missing, value);
        if (input.Maximum is { } maximum)
            value = graph.Add("Where", graph.Add("Greater", value, graph.Constant(maximum)), missing, value);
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
        string[] words = [.. input.Values, ""];
        var (width, others) = (input.Inputs.Length, input.HasOthers ? input.Values.Length - 1 : -1);
        // An unlisted word counts as "other", or else "missing".
        var unknown = new double[width];
        if (width > 0 && (input.HasOthers || input.MarksMissing))
            unknown[input.HasOthers ? others : width - 1] = 1;
        var matrix = new double[words.Length * width];
        for (var word = 0; word < words.Length; word++)
        {
            var row = matrix.AsSpan(word * width, width);
            if (word > 0 && word < input.Values.Length)
                row[word - 1] = 1;
            if (word == input.Values.Length && input.MarksMissing)
                row[^1] = 1;
            for (var k = 0; k < width; k++)
                row[k] -= unknown[k];
        }
        var has = graph.HasWord(graph.Input(input.Column, OnnxGraph.Strings), words);
        yield return graph.Add(
            "Add", graph.Add("MatMul", has, graph.Constant(matrix, words.Length, width)),
            graph.Constant(unknown, 1, width));
    }

    private static string Linear(OnnxGraph graph, TrainedModel model, string inputs)
    {
        var (features, outputs) = (model.Model.Features.Length, model.Model.Layout.Outputs);
        var weights = new double[features * outputs];
        for (var k = 0; k < outputs; k++)
            for (var i = 0; i < features; i++)
                weights[i * outputs + k] = model.Parameters[k * features + i];
        var scores = graph.Add("MatMul", inputs, graph.Constant(weights, features, outputs));
        return model.Parameters.Length == weights.Length
            ? scores
            : graph.Add("Add", scores, graph.Constant(model.Parameters.AsSpan()[weights.Length..], 1, outputs));
    }

    private static string Layers(OnnxGraph graph, TrainedModel model, string inputs)
    {
        var (tensors, values) = (model.Tensors.ToList(), inputs);
        for (var k = 0; k < tensors.Count; k += 2)
        {
            var (weights, biases) = (tensors[k], tensors[k + 1]);
            values = graph.Add("MatMul", values, graph.Constant(weights.Values.AsSpan(), [.. weights.Tensor.Shape]));
            values = graph.Add("Add", values, graph.Constant(biases.Values.AsSpan(), 1, biases.Values.Length));
            if (k + 2 < tensors.Count)
                values = graph.Add($"{model.Model.Activation}", values);        // ONNX uses the same names
        }
        return values;
    }

    private static string Answers(OnnxGraph graph, TrainedModel model, string scores)
    {
        var target = model.Preparation.Target;
        switch (model.Model.Outcome)
        {
            case OutcomeKind.Binary:
                return graph.Add("Sigmoid", scores);
            case OutcomeKind.Class:
                return graph.Add("Softmax", scores);
            case OutcomeKind.Real:
                return graph.Add(
                    "Add", graph.Add("Mul", scores, graph.Constant(target.Scale!.Value)),
                    graph.Constant(target.Centre!.Value));
            case OutcomeKind.Survival:
                var hazard = graph.Add("Exp", scores);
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
