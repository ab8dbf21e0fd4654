using System.Numerics.Tensors;
using FedActors.Analyses.Models;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Training;

namespace FedActors.TestKit;

/// <summary>A hospital's round without code, mask or noise.</summary>
public static class LocalRound
{
    /// <summary>What the hospital keeps before its first round.</summary>
    public static double[] FirstOwn(TrainingPlan plan, IModel model, ReadOnlySpan<double> parameters)
    {
        var own = new double[plan.OwnLength(model.Layout)];
        if (plan.Algorithm != Algorithm.Scaffold)
            Gather(Arrange(plan, model).Local, parameters, own);
        return own;
    }

    /// <summary>Trains, and changes what the hospital keeps.</summary>
    public static TrainingResult Train(
        TrainingPlan plan, long patients, IModel model, ReadOnlySpan<double> parameters, ReadOnlySpan<double> state,
        double[] own, PatientTable table, ulong seed, double[] update)
    {
        double[] start = parameters.ToArray(), drift = [];
        if (plan.Algorithm == Algorithm.Scaffold)
            TensorPrimitives.Subtract(state, own, drift = new double[own.Length]);
        else if (own.Length > 0)
            Scatter(Arrange(plan, model).Local, own, start);
        var moved = new double[LocalTraining.LengthOf(plan, model)];
        var outcome = LocalTraining.Run(
            plan, patients, model, start, table, seed, moved, new TrainingScratch(), drift);
        if (plan.LocalLayers.IsEmpty)
            moved.CopyTo(update, 0);
        else
        {
            Gather(Arrange(plan, model).Shared, moved, update);
            TensorPrimitives.Add(start, moved, start);
            Gather(Arrange(plan, model).Local, start, own);
        }
        if (plan.Algorithm == Algorithm.Scaffold)
            Scaffold.Advance(own, state, update, plan.LocalSteps, plan.LearningRate);
        return outcome;
    }

    private static UpdateLayout Arrange(TrainingPlan plan, IModel model) => new(model.Layout, plan.LocalLayers);

    private static void Gather(IEnumerable<PlacedTensor> parts, ReadOnlySpan<double> model, Span<double> vector)
    {
        foreach (var (tensor, at) in parts)
            model.Slice(tensor.Offset, tensor.Length).CopyTo(vector[at..]);
    }

    private static void Scatter(IEnumerable<PlacedTensor> parts, ReadOnlySpan<double> vector, Span<double> model)
    {
        foreach (var (tensor, at) in parts)
            vector.Slice(at, tensor.Length).CopyTo(model[tensor.Offset..]);
    }
}
