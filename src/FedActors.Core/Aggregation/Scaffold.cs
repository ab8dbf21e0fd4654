//  SCAFFOLD
//      hospital i, K steps:    y -= eta (g_i(y) - c_i + c)
//                              c_i' = c_i - c + (x - y) / (K eta)
//      hub:                    x' = x + rate * mean(y - x)
//                              c' = c + sum over the remaining hospitals of w_i (c_i' - c_i)
//                              w_i is the hospital's share of all patients
//  Source:   Karimireddy et al., ICML 2020, algorithm 1 with option II. The means are weighted by patients, because the
//            objective is too.
//  One sum:  c_i' - c_i = -c - (y - x)/(K eta) contains only public numbers and the update, and K and eta are the same
//            for all hospitals. So the hub calculates the sum of the controls from the sum of the updates. Hospitals
//            send half as many bytes, and any protection of the update also protects the control.
//  Keeps:    c = sum of w_i c_i over all hospitals, up to the rounding of the sum. For this, a hospital calculates c_i'
//            from the update that it really sent, shortened to the range.
//  State:    c, d numbers, from zero. Each hospital keeps c_i, from zero.

using System.Numerics.Tensors;

namespace FedActors.Core.Aggregation;

/// <summary>
/// Stochastic controlled averaging. Corrects the drift of each hospital with control variates from earlier rounds.
/// </summary>
public sealed class Scaffold : IAggregationStrategy
{
    private readonly double _rate;
    private readonly double _drift;
    private readonly double _patients;

    /// <param name="rate">Step size at the hub, above 0.</param>
    /// <param name="localSteps">K, at least 1.</param>
    /// <param name="localRate">eta, above 0.</param>
    /// <param name="patients">Number of training patients at all hospitals, at least 1.</param>
    public Scaffold(double rate, int localSteps, double localRate, long patients)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(patients, 1);
        (_rate, _drift, _patients) = (rate, -1 / (localSteps * localRate), patients);
    }

    /// <inheritdoc />
    public double[] FirstState(int parameters) => new double[parameters];

    /// <inheritdoc />
    public double[] Next(ReadOnlySpan<double> parameters, Span<double> state, AggregatedUpdate sum)
    {
        NextModel.CheckLengths(parameters, state, sum, parameters.Length);
        // A hospital that missed the job's statistics brings more patients than the plan knows.
        var share = Math.Min(1, sum.Weight / _patients);
        var mean = sum.Mean.Span;
        var next = new double[parameters.Length];
        for (var i = 0; i < next.Length; i++)
        {
            next[i] = parameters[i] + _rate * mean[i];
            state[i] += share * (_drift * mean[i] - state[i]);
        }
        return NextModel.Finite(next);
    }

    /// <summary>Calculates a hospital's control after a round.</summary>
    /// <param name="own">c_i. Overwritten with c_i'.</param>
    /// <param name="server">c, from the state of the round's model.</param>
    /// <param name="sent">The update that the hospital sent.</param>
    /// <param name="localSteps">K.</param>
    /// <param name="localRate">eta.</param>
    public static void Advance(
        Span<double> own, ReadOnlySpan<double> server, ReadOnlySpan<double> sent, int localSteps, double localRate)
    {
        TensorPrimitives.Subtract(own, server, own);
        TensorPrimitives.MultiplyAdd(sent, -1 / (localSteps * localRate), own, own);
    }
}
