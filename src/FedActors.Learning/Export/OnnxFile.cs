using FedActors.Learning.Models;
using FedActors.Tables.Inputs;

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

    public static byte[] Export(TrainedModel model)
    {
        var graph = new OnnxGraph();
        var inputs = new OnnxDesign(graph, model.Design).AddFeatures();
        var predictions = ModelCatalog.Create(model.Model).Export(graph, model.Weights.Parameters, inputs);
        var answers = InTargetUnits(graph, model, predictions);
        var columns = model.Baseline?.Times.Length ?? model.Model.Layout.Outputs;
        return graph.ToBytes(model.Job, Output, answers, columns, model.ContainsPatientData ? model.Warning : null);
    }

    private static string InTargetUnits(OnnxGraph graph, TrainedModel model, string predictions)
    {
        var target = model.Design.Target;
        switch (model.Model.Outcome)
        {
            case OutcomeKind.Binary or OutcomeKind.Class:
                return predictions;
            case OutcomeKind.Real when target.HasLogLink:
                return graph.Add("Exp", predictions);
            case OutcomeKind.Real:
                return graph.Add(
                    "Add", graph.Add("Mul", predictions, graph.Constant(target.Scale!.Value)),
                    graph.Constant(target.Centre!.Value));
            case OutcomeKind.Survival:
                if (model.Baseline is not { } baseline)
                    return graph.Add("Exp", predictions);
                var hazard = graph.Add("Exp", graph.Add("Sub", predictions, graph.Constant(baseline.Centre)));
                var sums = graph.Constant([.. baseline.CumulativeHazard.Select(sum => -sum)], 1, baseline.Times.Length);
                var survival = graph.Add("Exp", graph.Add("Mul", hazard, sums));
                return graph.Add("Sub", graph.Constant(1), survival);
            default:
                throw new InvalidOperationException($"Unknown kind of outcome: {model.Model.Outcome}.");
        }
    }
}
