using FedActors.Core.Numerics;

namespace FedActors.Statistics.NoisyFits;

/// <summary>A patient who outlives a high hazard has a residual as large as their cumulative hazard. A few of them can
/// hide in the noise, and clipping them would strengthen all slopes in proportion. So the score is shrunk along the
/// slopes before it is clipped, which spares these patients and adds noise mainly to the strong terms.</summary>
internal static class UnlikelySurvivors
{
    // The linear predictor of such a patient lies this many standard deviations above the mean.
    private const double Reach = 2;

    private const double MaxStretch = 4;

    // The bias is a share of the slopes. So the stretch fades below this variance of the linear predictor.
    private const double StrongVariance = 0.25;

    /// <summary>For each coordinate, the multiple of the limit that it may reach. It is empty without times.</summary>
    public static double[] ListStretches(CurrentFit fit, double limit)
    {
        var (point, times) = (fit.Progress.Point, fit.Progress.Times);
        double[] slopes = [0, .. Vectors.Combine(point.Length, fit.Coordinates.UnitSteps, point)[1..]];
        if (times.Count == 0 || slopes.SquaredLength == 0)
            return [];
        var predictor = point[0] + point.Dot(fit.Coordinates.Means) + Reach * Math.Sqrt(fit.MeasureMove(slopes));
        var baselines = times.Count / fit.Progress.Ends.Length;
        var hazard = times.Cells.Sum(cell => PortableMath.Exp(predictor + cell.ComputeIntercept(point))) / baselines;

        double[] shares = [.. slopes.Select(slope => slope * slope / slopes.SquaredLength)];
        var squaredWeight = shares.Dot([.. fit.Weights.Select(weight => weight * weight)]);
        var score = fit.HeavyWeight * hazard * Reach * Math.Sqrt(squaredWeight / fit.Variance);
        var stretch = Math.Min(MaxStretch, CurrentFit.ComputeStretch(CurrentFit.UsualReach * score / limit));
        var strength = Math.Min(1, fit.MeasureMove(slopes) / StrongVariance);
        return Array.ConvertAll(shares, share => Math.Sqrt(1 + (stretch * stretch - 1) * strength * share));
    }
}
