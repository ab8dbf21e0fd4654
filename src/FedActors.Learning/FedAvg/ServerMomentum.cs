//  FedAvgM
//      v = momentum * v + mean update;  next = parameters + rate * v.
//  Source:   Hsu, Qi, Brown, "Measuring the Effects of Non-Identical Data Distribution for Federated Visual
//            Classification", arXiv:1909.06335, section 4.3. The paper's update has the opposite sign.
//  State:    v, d numbers, from zero.

using System.Numerics.Tensors;
using FedActors.Learning.Plans;

namespace FedActors.Learning.FedAvg;

/// <summary>Federated averaging with server momentum. Each hospital applies it to the mean update.</summary>
/// <param name="rate">The server learning rate, above 0.</param>
/// <param name="momentum">In [0, 1).</param>
internal sealed class ServerMomentum(double rate, double momentum) : IServerOptimizer
{
    /// <inheritdoc />
    public double[] CreateInitialState(int parameters) => new double[parameters];

    /// <inheritdoc />
    public double[] Apply(ReadOnlySpan<double> parameters, Span<double> state, AggregatedUpdate sum)
    {
        OptimizerChecks.CheckLengths(parameters, state, sum, parameters.Length);
        TensorPrimitives.MultiplyAdd(state, momentum, sum.Mean.Span, state);
        var next = new double[parameters.Length];
        TensorPrimitives.MultiplyAdd(state, rate, parameters, next);
        return OptimizerChecks.RequireFinite(next);
    }
}
