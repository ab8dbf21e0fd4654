using System.Collections.ObjectModel;
using FedActors.Client.Results;
using FedActors.Learning.Export;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Inputs;

namespace FedActors;

/// <summary>One prediction for each row, in the order of the rows. A row that the model cannot predict has NaN.
/// </summary>
/// <remarks>A prediction is the probability of a binary outcome, the expected value of a number, or the index of the
/// most probable of the <see cref="Classes"/>. For a Cox model it is the relative hazard, or the risk by the last of
/// the job's <c>times</c> if it has any.</remarks>
public sealed class PredictionList : ReadOnlyCollection<double>
{
    internal PredictionList(TrainedModel model, TablePredictor predictor, IEnumerable<string> warnings)
        : base(ListPredictions(model, predictor))
    {
        Warnings = [.. warnings];
        if (model.Metadata.Outcome != OutcomeKind.Class)
            return;
        Classes = model.Metadata.Classes;
        Probabilities = [.. predictor.RawOutputs.Chunk(Classes.Count)];
    }

    /// <summary>What to check before you rely on these predictions, such as values outside the training range or
    /// categories that the model has not seen.</summary>
    public IReadOnlyList<string> Warnings { get; }

    /// <summary>The class names of a multiclass model; empty for any other model.</summary>
    public IReadOnlyList<string> Classes { get; } = [];

    /// <summary>For a multiclass model, each row's probabilities in the order of <see cref="Classes"/>; empty for any
    /// other model.</summary>
    public IReadOnlyList<IReadOnlyList<double>> Probabilities { get; } = [];

    private static double[] ListPredictions(TrainedModel model, TablePredictor predictor)
    {
        if (model.Metadata.Outcome != OutcomeKind.Class)
            return predictor.Risks is [.., var last] ? last.Risks : predictor.RawOutputs;
        return [.. predictor.RawOutputs.Chunk(model.Metadata.Classes.Length)
            .Select(row => row.Any(double.IsNaN) ? double.NaN : Predictions.FindMostProbable(row))];
    }
}
