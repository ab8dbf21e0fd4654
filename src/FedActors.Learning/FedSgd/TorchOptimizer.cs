//  PyTorch's AdamW, and its SGD with momentum
//  Source:   Kingma and Ba, ICLR 2015, section 2; Loshchilov and Hutter, ICLR 2019. The constants are PyTorch's.
//  State:    the momentum, then the moving average of the squared gradient: 2d numbers, from zero. SGD does not step by
//            that average, but the gradients' code needs it.

using FedActors.Core.Numerics;
using FedActors.Learning.FedAvg;
using FedActors.Learning.Plans;

namespace FedActors.Learning.FedSgd;

/// <summary>One optimiser step for a network. It expects the negative gradient as the mean update.</summary>
/// <param name="kind">Null for Adam.</param>
/// <param name="step">From 1.</param>
internal sealed class TorchOptimizer(OptimizerKind? kind, double rate, double weightDecay, int step) : IServerOptimizer
{
    public const double Epsilon = 1e-8;

    private const double Beta1 = 0.9, Beta2 = 0.999;

    /// <summary>What the average of squares must be divided by after so many steps, because it starts from zero.
    /// </summary>
    public static double GetBiasOfSquares(int steps) => 1 - PortableMath.Raise(Beta2, steps);

    /// <inheritdoc />
    public double[] CreateInitialState(int parameters) => new double[2 * parameters];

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
        OptimizerChecks.CheckLengths(parameters, state, sum, 2 * parameters.Length);
        var descent = sum.Mean.Span;
        var momentum = state[..parameters.Length];
        var squares = state[parameters.Length..];
        var correction = Math.Sqrt(GetBiasOfSquares(step));
        var adamRate = rate * correction / (1 - PortableMath.Raise(Beta1, step));
        var isSgd = kind == OptimizerKind.Sgd;
        for (var i = 0; i < parameters.Length; i++)
        {
            squares[i] = Beta2 * squares[i] + (1 - Beta2) * descent[i] * descent[i];
            if (isSgd)
            {
                momentum[i] = Beta1 * momentum[i] + descent[i] - weightDecay * parameters[i];
                parameters[i] += rate * momentum[i];
                continue;
            }
            momentum[i] = Beta1 * momentum[i] + (1 - Beta1) * descent[i];
            parameters[i] *= 1 - rate * weightDecay;
            parameters[i] += adamRate * momentum[i] / (Math.Sqrt(squares[i]) + Epsilon * correction);
        }
    }
}
