//  Counts with noise
//      next = clip * the noisy sum. The code of noisy sums gives the mean over the hospitals' public numbers of
//      patients, in units of the clip.

using System.Numerics.Tensors;
using FedActors.Core.Jobs;

namespace FedActors.Core.Aggregation;

/// <summary>Adds the hospitals' counts, which contain noise. Statistics use it.</summary>
public sealed class NoisySum(PrivacyPlan privacy) : IAggregationStrategy
{
    /// <inheritdoc />
    public double[] Next(ReadOnlySpan<double> parameters, Span<double> state, AggregatedUpdate sum)
    {
        NextModel.CheckLengths(parameters, state, sum, stateLength: 0);
        var next = new double[parameters.Length];
        TensorPrimitives.Multiply(sum.Mean.Span, sum.Weight * privacy.Clip / privacy.SamplingRate, next);
        return NextModel.Finite(next);
    }
}
