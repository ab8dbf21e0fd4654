//  FedAvg
//      next = parameters + mean update, where the mean is weighted by patients.
//  Source:   McMahan et al., AISTATS 2017, algorithm 1. Also the global step of FedProx: Li et al., MLSys 2020,
//            algorithm 2. The hospitals add FedProx's proximal term.

using System.Numerics.Tensors;
using FedActors.Learning.Plans;

namespace FedActors.Learning.FedAvg;

/// <summary>Federated averaging.</summary>
internal sealed class FedAvgServerOptimizer : IServerOptimizer
{
    /// <inheritdoc />
    public double[] Apply(ReadOnlySpan<double> parameters, Span<double> state, AggregatedUpdate sum)
    {
        var next = parameters.ToArray();
        ApplyInPlace(next, state, sum);
        return OptimizerChecks.RequireFinite(next);
    }

    /// <inheritdoc />
    public void ApplyInPlace(Span<double> parameters, Span<double> state, AggregatedUpdate sum)
    {
        OptimizerChecks.CheckLengths(parameters, state, sum, stateLength: 0);
        TensorPrimitives.Add(parameters, sum.Mean.Span, parameters);
    }
}
