//  An intercept for each hospital
//      For given slopes, a hospital finds its best intercept alone. It then centres its columns at their means,
//      weighted by the curvatures. The sums of the centred rows give the same slopes and errors as a factor "hospital"
//      does.
//  Source:   Frisch, Waugh, Econometrica 1933;1:387; Stammann, "Fast and Feasible Estimation of Generalized Linear
//            Models with High-Dimensional k-way Fixed Effects", 2018.

using FedActors.Core.Numerics;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Fits;

/// <summary>Finds a hospital's own intercept, and keeps it there.</summary>
internal static class HospitalIntercept
{
    private const int MaxSteps = 300;
    private const double MaxStep = 5, Tolerance = 1e-14;

    /// <summary>The same rows with the intercept in their offsets, and with centred columns. Sums over these rows are
    /// those of the profile likelihood.</summary>
    public static PatientTable Absorb(GlmLikelihood likelihood, PatientTable rows, double[] point)
    {
        if (Find(likelihood, rows, point) is { } own)
            return own.Apply(rows);
        // These rows say nothing about the slopes.
        var kept = ColumnScales.Identity(rows.Features);
        return rows.Rescale(kept.Centres, kept.Scales, weights: new double[rows.Rows], rows.Offsets);
    }

    /// <summary>Null if the hospital has no rows, or if its intercept is infinite, as it is without events.</summary>
    public static Centring? Find(GlmLikelihood likelihood, PatientTable rows, double[] point)
    {
        var distribution = likelihood.FindDistribution(point);
        var slopes = point[..likelihood.Columns];
        var outcomes = rows.Labels.ToArray();
        if (rows.Rows == 0 || !double.IsFinite(distribution.Link(outcomes.Average())))
            return null;
        double[] linearPredictors = [.. outcomes.Select((_, row) => rows.ComputeLinearPredictor(row, slopes))];
        var start = distribution.Link(outcomes.Average()) - linearPredictors.Average();
        var intercept = Solve(distribution, likelihood.Shape, rows, linearPredictors, start);
        double[] curvatures = [.. linearPredictors.Select((linearPredictor, row) =>
            rows.GetWeight(row) * distribution.Evaluate(outcomes[row], linearPredictor + intercept).Curvature)];
        var centres = curvatures.Sum() is > 0 and < double.PositiveInfinity
            ? Average(rows, curvatures)
            : new double[rows.Features];
        return new Centring(centres, intercept + DeterministicSum.Dot(centres, slopes), curvatures.Sum());
    }

    // Newton's method. The slope rises with the intercept, so each value also narrows a bracket.
    private static double Solve(
        Distribution distribution, LossShape shape, PatientTable rows, double[] linearPredictors, double intercept)
    {
        var low = double.NegativeInfinity;
        var high = double.PositiveInfinity;
        for (var k = 0; k < MaxSteps; k++)
        {
            double slope = 0, curvature = 0;
            for (var row = 0; row < linearPredictors.Length; row++)
            {
                var loss = distribution.Evaluate(rows.Labels[row], linearPredictors[row] + intercept);
                slope += rows.GetWeight(row) * loss.Gradient;
                curvature += rows.GetWeight(row) * loss.Curvature;
            }
            var step = -slope / curvature;
            if (shape == LossShape.Quadratic || !(Math.Abs(step) > Tolerance * (1 + Math.Abs(intercept))))
                return intercept + step;
            if (slope > 0)
                high = intercept;
            else
                low = intercept;
            intercept += Math.Clamp(step, -MaxStep, MaxStep);
            if (intercept <= low || intercept >= high)
                intercept = (low + high) / 2;
        }
        return intercept;
    }

    /// <summary>The mean of each column. It is taken from the first row on, so a column that does not vary here has
    /// exactly its value.</summary>
    public static double[] Average(PatientTable rows, double[] weights)
    {
        var first = rows.Row(0).ToArray();
        var sums = new double[first.Length];
        for (var row = 0; row < rows.Rows; row++)
        {
            var values = rows.Row(row);
            for (var k = 0; k < sums.Length; k++)
                sums[k] += weights[row] * (values[k] - first[k]);
        }
        var total = weights.Sum();
        return [.. first.Zip(sums, (value, sum) => value + sum / total)];
    }

    /// <param name="Intercept">For the centred columns. Its estimate is uncorrelated with those of the slopes.</param>
    /// <param name="Information">The curvature of the loss by that intercept.</param>
    public sealed record Centring(double[] Centres, double Intercept, double Information)
    {
        /// <summary>Rows of the same hospital with centred columns, and with the intercept in their offsets.</summary>
        public PatientTable Apply(PatientTable rows)
        {
            double[] offsets = [.. Enumerable.Range(0, rows.Rows).Select(row => (rows.Offsets?[row] ?? 0) + Intercept)];
            return rows.Rescale(Centres, ColumnScales.Identity(rows.Features).Scales, rows.Weights, offsets);
        }
    }
}
