//  An intercept for each hospital
//      For given slopes, a hospital finds its best intercept alone. It then centres its columns at their means, weighted
//      by the curvatures. The sums of the centred rows give the same slopes and errors as a factor "hospital" does.
//  Source:   Frisch, Waugh, Econometrica 1933;1:387; Stammann, "Fast and Feasible Estimation of Generalized Linear
//            Models with High-Dimensional k-way Fixed Effects", 2018.

using FedActors.Core.Numerics;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Fits;

/// <summary>Finds a hospital's own intercept, and keeps it there.</summary>
internal static class OwnIntercept
{
    private const int MostSteps = 300;
    private const double LongestStep = 5, Tolerance = 1e-14;

    /// <summary>The same rows with the intercept in their offsets, and with centred columns. Sums over these rows are
    /// those of the profile likelihood.</summary>
    public static PatientTable Absorb(GlmLikelihood likelihood, PatientTable rows, double[] point)
    {
        var distribution = likelihood.FindDistribution(point);
        var slopes = point[..likelihood.Columns];
        var ones = Enumerable.Repeat(1.0, rows.Features).ToArray();
        var centres = new double[rows.Features];
        var outcomes = rows.Labels.ToArray();
        // The intercept of a hospital without events is infinite. Its rows say nothing about the slopes.
        if (rows.Rows == 0 || !double.IsFinite(distribution.Link(outcomes.Average())))
            return rows.Rescale(centres, ones, weights: new double[rows.Rows], rows.Offsets);
        double[] scores = [.. outcomes.Select((_, row) => rows.Score(row, slopes))];
        var start = distribution.Link(outcomes.Average()) - scores.Average();
        var intercept = Solve(distribution, likelihood.Shape, rows, scores, start);
        double[] curvatures = [.. scores.Select((score, row) =>
            rows.GetWeight(row) * distribution.Evaluate(outcomes[row], score + intercept).Curvature)];
        if (curvatures.Sum() is > 0 and < double.PositiveInfinity)
            centres = Average(rows, curvatures);
        var shift = intercept + EightLanes.Dot(centres, slopes);
        return rows.Rescale(
            centres, ones, rows.Weights, [.. scores.Select((_, row) => (rows.Offsets?[row] ?? 0) + shift)]);
    }

    // Newton's method. The slope rises with the intercept, so each value also narrows a bracket.
    private static double Solve(
        Distribution distribution, LossShape shape, PatientTable rows, double[] scores, double intercept)
    {
        var low = double.NegativeInfinity;
        var high = double.PositiveInfinity;
        for (var k = 0; k < MostSteps; k++)
        {
            double slope = 0, curvature = 0;
            for (var row = 0; row < scores.Length; row++)
            {
                var loss = distribution.Evaluate(rows.Labels[row], scores[row] + intercept);
                slope += rows.GetWeight(row) * loss.Residual;
                curvature += rows.GetWeight(row) * loss.Curvature;
            }
            var step = -slope / curvature;
            if (shape == LossShape.Quadratic || !(Math.Abs(step) > Tolerance * (1 + Math.Abs(intercept))))
                return intercept + step;
            if (slope > 0)
                high = intercept;
            else
                low = intercept;
            intercept += Math.Clamp(step, -LongestStep, LongestStep);
            if (intercept <= low || intercept >= high)
                intercept = (low + high) / 2;
        }
        return intercept;
    }

    // The mean is taken from the first row on, so a column that does not vary here becomes exactly 0.
    private static double[] Average(PatientTable rows, double[] weights)
    {
        var first = rows.Row(0).ToArray();
        var sums = new double[first.Length];
        for (var row = 0; row < rows.Rows; row++)
        {
            for (var k = 0; k < sums.Length; k++)
                sums[k] += weights[row] * (rows.Row(row)[k] - first[k]);
        }
        var total = weights.Sum();
        return [.. first.Zip(sums, (value, sum) => value + sum / total)];
    }
}
