//  L-BFGS
//      Estimates Newton's step from the last changes of the gradient. It starts from the Hessian's diagonal, so the
//      scale of an input does not matter, and a rare indicator moves as fast as a frequent one.
//  Source:   Nocedal, Wright, "Numerical Optimization", 2006, algorithm 7.4 and equation 7.20.

using System.Numerics.Tensors;
using FedActors.Core.Numerics;

namespace FedActors.Statistics.Fits;

/// <summary>Chooses steps without the whole Hessian.</summary>
internal static class Lbfgs
{
    private const int Memory = 10;

    /// <summary>The history after the search's step has led to this gradient.</summary>
    public static Secant[] Remember(MinimiserState minimiser, double[] gradient)
    {
        if (minimiser.Gradient.Length == 0)
            return [];
        double[] change = [.. gradient.Zip(minimiser.Gradient, (now, before) => now - before)];
        // The loss is convex, so only rounding can hide the curvature along a step.
        if (DeterministicSum.Dot(minimiser.Step, change) <= 0)
            return minimiser.History;
        return [.. minimiser.History.TakeLast(Memory - 1), new Secant(minimiser.Step, change)];
    }

    /// <param name="inverse">1 divided by the diagonal of the Hessian; 0 for a parameter that must not move.</param>
    public static double[] ChooseStep(Secant[] history, double[] gradient, double[] inverse)
    {
        var step = Array.ConvertAll(gradient, slope => -slope);
        var curvatures = Array.ConvertAll(history, secant => DeterministicSum.Dot(secant.Step, secant.Change));
        var shares = new double[history.Length];
        for (var k = history.Length - 1; k >= 0; k--)
        {
            shares[k] = DeterministicSum.Dot(history[k].Step, step) / curvatures[k];
            TensorPrimitives.FusedMultiplyAdd(history[k].Change, -shares[k], step, step);
        }
        TensorPrimitives.Multiply<double>(step, inverse, step);
        if (history is [.., var last])
        {
            var squares = last.Change.Select((change, i) => change * change * inverse[i]).Sum();
            TensorPrimitives.Multiply(step, curvatures[^1] / squares, step);
        }
        for (var k = 0; k < history.Length; k++)
        {
            var excess = DeterministicSum.Dot(history[k].Change, step) / curvatures[k];
            TensorPrimitives.FusedMultiplyAdd(history[k].Step, shares[k] - excess, step, step);
        }
        return step;
    }
}
