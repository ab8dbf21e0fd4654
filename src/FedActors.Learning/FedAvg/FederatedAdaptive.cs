//  FedAdam, FedYogi, FedAdagrad
//      m = beta1 m + (1 - beta1) u        u is the mean update
//      v = v + u²                                        FedAdagrad
//      v = v - (1 - beta2) u² sign(v - u²)               FedYogi
//      v = beta2 v + (1 - beta2) u²                      FedAdam
//      next = parameters + rate m / (sqrt(v) + tau)
//  Source:   Reddi et al., "Adaptive Federated Optimization", ICLR 2021, algorithm 2. v starts at tau², its smallest
//            allowed value, and FedAdagrad has beta1 = 0, as in section 5.
//  State:    m, from zero (omitted if beta1 = 0), then v: 2d or d numbers.

using FedActors.Learning.Plans;

namespace FedActors.Learning.FedAvg;

/// <summary>How the second moment is calculated from the squared updates.</summary>
internal enum SecondMoment
{
    /// <summary>The sum of all squared updates.</summary>
    Adagrad,

    /// <summary>An average that changes by at most a fixed share of the squared update.</summary>
    Yogi,

    /// <summary>A moving average.</summary>
    Adam,
}

/// <summary>
/// Adaptive server optimisers. Each hospital applies them to the mean update.
/// The step of each coordinate is divided by the size of its past updates.
/// </summary>
/// <param name="moment">Selects one of the three algorithms.</param>
/// <param name="rate">The server learning rate, above 0.</param>
/// <param name="beta1">In [0, 1).</param>
/// <param name="beta2">In [0, 1).</param>
/// <param name="tau">Degree of adaptivity, above 0.</param>
internal sealed class FederatedAdaptive(SecondMoment moment, double rate, double beta1, double beta2, double tau)
    : IServerOptimizer
{
    /// <inheritdoc />
    public double[] CreateInitialState(int parameters)
    {
        var state = new double[parameters * (HasMomentum ? 2 : 1)];
        state.AsSpan(state.Length - parameters).Fill(tau * tau);
        return state;
    }

    /// <inheritdoc />
    public double[] Apply(ReadOnlySpan<double> parameters, Span<double> state, AggregatedUpdate sum)
    {
        var d = parameters.Length;
        OptimizerChecks.CheckLengths(parameters, state, sum, d * (HasMomentum ? 2 : 1));
        var update = sum.Mean.Span;
        var second = state[^d..];
        var next = new double[d];
        for (var i = 0; i < d; i++)
        {
            var m = update[i];
            if (HasMomentum)
                m = state[i] = beta1 * state[i] + (1 - beta1) * m;
            second[i] = UpdateSecondMoment(second[i], update[i] * update[i]);
            next[i] = parameters[i] + rate * m / (Math.Sqrt(second[i]) + tau);
        }
        return OptimizerChecks.RequireFinite(next);
    }

    private bool HasMomentum => beta1 > 0;

    private double UpdateSecondMoment(double v, double square) => moment switch
    {
        SecondMoment.Adagrad => v + square,
        SecondMoment.Yogi when v > square => v - (1 - beta2) * square,
        SecondMoment.Yogi when v < square => v + (1 - beta2) * square,
        SecondMoment.Yogi => v,
        SecondMoment.Adam => beta2 * v + (1 - beta2) * square,
        _ => throw new InvalidOperationException($"Unknown second moment: {moment}."),
    };
}
