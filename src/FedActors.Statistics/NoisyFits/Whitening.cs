using FedActors.Core.Numerics;
using FedActors.Core.Steps;

namespace FedActors.Statistics.NoisyFits;

/// <summary>Where and how the next sum measures the rows. In its coordinates, the information of all patients is about
/// their number times the unit matrix. So each direction gets the same noise.</summary>
/// <param name="Point">The parameters.</param>
/// <param name="Shape">The assumed information of one patient. Its inverse root gives the coordinates.</param>
[StatePart("noisy-frame")]
internal sealed record Whitening(double[] Point, SymmetricMatrix Shape)
{
    // Of the typical linear predictor, and of the slope of an indicator, which is half its coefficient.
    private const double MaxStep = 1.5;
    private const double MaxIndicatorLength = 1;

    // Most patients are within this multiple of the typical distance from the centre.
    private const double RadiusFactor = 1.7;

    /// <summary>Turns a step in whitened coordinates into a change of the parameters.</summary>
    public SymmetricMatrix InvertSqrtInformation() => Shape.Apply(value => 1 / Math.Sqrt(value));

    /// <summary>The length of a score whose residual is one step of the outcome. No clipping norm may be smaller. Rare
    /// events can hide in the noise of a histogram, and a fit that clips them all finds none.</summary>
    public double GetMinimumClipNorm(NullModelEstimate counts)
    {
        var variance = Enumerable.Range(0, counts.Intercepts.Length).Sum(k => Shape.Rows[k][k]);
        return RadiusFactor * counts.OutcomeStep * Math.Sqrt(Point.Length / variance);
    }

    /// <summary>The point after a step in whitened coordinates. The step is shortened. Otherwise Newton's method
    /// overshoots a rare level with a large effect, and does not come back in time.</summary>
    public double[] TakeStep(double[] from, double[] step, NoisyModel model, NullModelEstimate counts)
    {
        var change = InvertSqrtInformation().Multiply(step);
        if (!model.Family.IsLinear)
            LimitStep(change, Math.Sqrt(DeterministicSum.Dot(step, step) / counts.Variance), model);
        return [.. from.Zip(change, (before, move) => before + move)];
    }

    private static void LimitStep(double[] change, double length, NoisyModel model)
    {
        foreach (ref var move in change.AsSpan())
            move /= Math.Max(1, length / MaxStep);
        foreach (var indicator in model.Indicators)
        {
            var excess = change[indicator] - Math.Clamp(change[indicator], -MaxIndicatorLength, MaxIndicatorLength);
            change[indicator] -= excess;

            // The patients without this level keep their step.
            foreach (ref var move in change.AsSpan(0, model.Family.Intercepts))
                move -= excess;
        }
    }
}
