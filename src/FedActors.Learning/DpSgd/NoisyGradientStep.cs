//  From a noisy sum to an update
//      Mode patient-distributed: update = -rate * (clip / q * mean + (l2 / N) w). The mean is the noisy sum of the
//      hospitals' clipped gradients divided by their public number of patients, in units of the clip.
//  Source:   Abadi et al., CCS 2016, Algorithm 1, with a public divisor. The update uses only released numbers.

using System.Numerics.Tensors;
using FedActors.Learning.Plans;

namespace FedActors.Learning.DpSgd;

/// <summary>
/// Converts a noisy sum to an update and passes it to another strategy. So momentum and adaptive optimisers see only
/// released numbers.
/// </summary>
internal sealed class NoisyGradientStep(TrainingPlan plan, IServerOptimizer inner) : IServerOptimizer
{
    /// <inheritdoc />
    public double[] CreateInitialState(int parameters) => inner.CreateInitialState(parameters);

    /// <inheritdoc />
    public double[] Apply(ReadOnlySpan<double> parameters, Span<double> state, AggregatedUpdate sum)
    {
        OptimizerChecks.CheckLengths(parameters, state: [], sum, stateLength: 0);
        var update = new double[parameters.Length];
        TensorPrimitives.Multiply(sum.Mean.Span, plan.Privacy.Clip / plan.Privacy.SamplingRate, update);
        var decay = plan.Algorithm.Penalty / plan.Patients;
        foreach (var tensor in plan.Model.Layout.Tensors.Where(tensor => tensor.IsRegularized))
        {
            var start = Math.Clamp(tensor.Offset - sum.Offset, 0, update.Length);
            var end = Math.Clamp(tensor.Offset + tensor.Length - sum.Offset, 0, update.Length);
            var into = update.AsSpan(start..end);
            TensorPrimitives.MultiplyAdd(parameters[start..end], decay, into, into);
        }
        TensorPrimitives.Multiply(update, -plan.Algorithm.Steps!.LearningRate, update);
        return inner.Apply(parameters, state, sum with { Mean = update });
    }
}
