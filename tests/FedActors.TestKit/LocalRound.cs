using System.Numerics.Tensors;
using FedActors.Analyses.Models;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Training;
using FedActors.Core.Aggregation;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;

namespace FedActors.TestKit;

/// <summary>A hospital's round without code, mask or noise.</summary>
public static class LocalRound
{
    /// <summary>What the hospital keeps before its first round.</summary>
    public static double[] FirstOwn(TrainingPlan plan, IModel model, ReadOnlySpan<double> parameters)
    {
        var own = new double[plan.OwnLength(model.Layout)];
        if (plan.Algorithm != Algorithm.Scaffold)
            SharedLayers.Gather(plan, model.Layout, parameters, own, local: true);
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
            SharedLayers.Scatter(plan, model.Layout, own, start, local: true);
        var moved = new double[LocalTraining.LengthOf(plan, model)];
        var outcome = LocalTraining.Run(
            plan, patients, model, start, table, seed, moved, new TrainingScratch(), drift);
        if (plan.LocalLayers.IsEmpty)
            moved.CopyTo(update, 0);
        else
        {
            SharedLayers.Gather(plan, model.Layout, moved, update, local: false);
            TensorPrimitives.Add(start, moved, start);
            SharedLayers.Gather(plan, model.Layout, start, own, local: true);
        }
        if (plan.Algorithm == Algorithm.Scaffold)
            Scaffold.Advance(own, state, update, plan.LocalSteps, plan.LearningRate);
        return outcome;
    }
}
