//  The hospital as a confounder, with differential privacy
//      Each sum of a pooled fit also holds each hospital's residual and the drift of its columns. An intercept for each
//      hospital would move the score by the sum of their products. That sum is large only if hospitals differ in both
//      the outcome and a term, so a randomised trial stays pooled however much its hospitals' risks differ.
//  Privacy:  the rules read only noisy sums.

using FedActors.Core.Numerics;

namespace FedActors.Statistics.NoisyFits;

/// <summary>Decides whether a pooled fit would let differences between hospitals pass for an effect.</summary>
internal static class HospitalCheck
{
    // A shift counts if it is this many standard errors of the pooled estimate.
    private const double MinShift = 0.75;

    // It must also be this many times what noise and chance would give.
    private const double MinSignalToNoise = 3;

    // A coefficient compares whole hospitals if this share of its information lies between them.
    private const double MinShareBetween = 0.8;

    /// <summary>Whether some slope would clearly be another one within hospitals.</summary>
    /// <param name="pooled">Without the hospitals' cells.</param>
    public static bool IsConfounded(CurrentFit fit, NewtonSystem pooled, CellSums found)
    {
        var cells = found.Centre();
        var dispersion = fit.Progress.Deviation * fit.Progress.Deviation;
        var inverse = pooled.Invert(fit.Model.Free);
        var inverseWithin = pooled.Without(found).Invert(fit.Model.Free);
        return ListSlopes(fit)
            .Any(slope => !ComparesHospitals(pooled, inverse.Multiply(slope), found) && IsShifted(slope));

        bool IsShifted(double[] slope)
        {
            var influence = inverseWithin.Multiply(slope);
            double shift = 0, byChance = 0;
            foreach (var (k, weight) in cells.Weights.Index())
            {
                var drift = influence.Dot(cells.Drifts[k]) / weight;
                var level = cells.Residuals[k] / weight;
                shift += drift * cells.Residuals[k];
                byChance += level * level * influence.SquaredLength * (cells.Noise.Drift * cells.Noise.Drift + weight)
                    + drift * drift * (cells.Noise.Residual * cells.Noise.Residual + dispersion * weight);
            }
            var minShift = MinShift * Math.Sqrt(dispersion * inverse.Multiply(slope, slope));
            return Math.Abs(shift) > Math.Max(minShift, MinSignalToNoise * Math.Sqrt(byChance));
        }
    }

    /// <summary>Whether some slope <see cref="ComparesHospitals"/>.</summary>
    public static bool HasTermOfHospitals(CurrentFit fit, NewtonSystem pooled, CellSums found) => ListSlopes(fit)
        .Select(pooled.Invert(fit.Model.Free).Multiply).Any(influence => ComparesHospitals(pooled, influence, found));

    /// <summary>Whether an estimate rests almost entirely on differences between hospitals.</summary>
    /// <param name="influence">How the estimate follows the pooled score.</param>
    public static bool ComparesHospitals(NewtonSystem pooled, double[] influence, CellSums found)
    {
        var cells = found.Centre();
        var noise = cells.Noise.Drift * cells.Noise.Drift * influence.SquaredLength;
        double[] parts = [.. cells.Drifts.Select(drift => PortableMath.Raise(influence.Dot(drift), 2) - noise)];
        var inverseWeights = Array.ConvertAll(cells.Weights, weight => 1 / weight);
        var byChance = noise * Math.Sqrt(2 * inverseWeights.SquaredLength);
        var whole = pooled.Measured.Multiply(influence, influence);
        return parts.Dot(inverseWeights) > Math.Max(MinShareBetween * whole, 2 * MinSignalToNoise * byChance);
    }

    private static IEnumerable<double[]> ListSlopes(CurrentFit fit) =>
        fit.Model.Free.Skip(1).Select(parameter => fit.Coordinates.Axes[parameter]);
}
