using System.Numerics.Tensors;
using FedActors.Core.Quantization;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;

namespace FedActors.Learning.Plans;

/// <summary>Checks that every strategy needs for its input and its result.</summary>
internal static class OptimizerChecks
{
    public static void CheckLengths(
        ReadOnlySpan<double> parameters, ReadOnlySpan<double> state, AggregatedUpdate sum, int stateLength)
    {
        if (sum.Mean.Length != parameters.Length)
            throw new ArgumentException($"A mean of {sum.Mean.Length} cannot update {parameters.Length} parameters.",
                nameof(sum));
        if (state.Length != stateLength)
            throw new ArgumentException($"The strategy needs a state of {stateLength}, not {state.Length}.",
                nameof(state));
    }

    /// <exception cref="FaultException">FA-4004: a weight is not finite or is too large.</exception>
    public static double[] RequireFinite(double[] next) =>
        TensorPrimitives.IsFiniteAll<double>(next) ? next : throw CreateNotFiniteFault();

    public static FaultException CreateNotFiniteFault() => new(DivergenceAdvice.CreateFault(
        "Training diverged. "
        + Invariant($"The next model has weights that are not finite or are beyond {ModelBound.Weight:0}.")));
}
