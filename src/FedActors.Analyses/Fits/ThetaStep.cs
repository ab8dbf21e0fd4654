//  The negative binomial fit
//      A Poisson fit comes first. Its residuals give a first theta by the method of moments. If they vary no more than
//      Poisson's, the likelihood is largest at an infinite theta, and the Poisson fit is the result.
//  Source:   Lawless, Can. J. Stat. 1987;15:209; Berndt, Hall, Hall, Hausman, Ann. Econ. Soc. Meas. 1974;3:653.

using System.Numerics.Tensors;
using FedActors.Analyses.Models;
using FedActors.Analyses.Numerics;
using FedActors.Analyses.Tables;
using FedActors.Core.Numerics;

namespace FedActors.Analyses.Fits;

/// <summary>One step of Newton's method for the coefficients and log(theta) together.</summary>
internal sealed class ThetaStep(FitMethod method, Fit fit) : IFitStep
{
    // With a larger theta, the likelihood equals Poisson's within rounding.
    private const double LargestTheta = 1e10;

    // The derivatives, then the sum of the squared scores of log(theta).
    public int Length => Derivatives.Measure(Parameters) + 1;

    private int Parameters => method.Columns + 1;

    /// <summary>The fit after its Poisson fit. Without overdispersion, it stays a Poisson fit.</summary>
    public static Fit Begin(FitMethod method, Fit poisson)
    {
        var totals = poisson.Final!.Glm!;
        var theta = totals.SquaredMeans / totals.ExcessVariance;
        if (theta is not (> 0 and < LargestTheta))
            return poisson;
        var isFinite = poisson.Search!.Status == FitStatus.Converged;
        var start = isFinite ? poisson.Search : MomentsStep.Begin(method, poisson.Moments!);
        var search = Search.Begin(method.Columns + 1) with { Point = [.. start.Point, 0] };
        return poisson with { Stage = FitStage.Theta, Search = search, FirstTheta = theta, Final = null };
    }

    public double[] Sum(PatientTable rows)
    {
        var point = fit.Search!.Propose();
        var family = (Family.NegativeBinomial)method.FindFamily(fit, point);
        var gradient = new double[Parameters];
        var hessian = new double[PackedUpper.Length(Parameters)];
        var lastColumn = new double[Parameters];
        var inputs = new double[Parameters];
        var loss = family.Theta < LargestTheta ? 0 : double.NaN;
        var squares = 0.0;
        rows = method.Prepare(rows, fit, point);
        for (var row = 0; row < rows.Rows; row++)
        {
            var weight = rows.GetWeight(row);
            if (weight == 0)
                continue;
            var outcome = rows.Labels[row];
            var score = rows.Score(row, point.AsSpan(0, method.Columns));
            var byScore = family.Evaluate(outcome, score);
            var byTheta = family.EvaluateTheta(outcome, score);
            var mean = family.Predict(score);
            var total = family.Theta + mean;
            rows.Row(row).CopyTo(inputs);
            TensorPrimitives.FusedMultiplyAdd(inputs, weight * byScore.Residual, gradient, gradient);
            OuterProducts.Add(inputs, weight * byScore.Curvature * (family.Theta + outcome) / total, hessian);
            TensorPrimitives.FusedMultiplyAdd(inputs, weight * byScore.Residual * mean / total, lastColumn, lastColumn);
            loss += weight * byTheta.Loss;
            gradient[^1] += weight * byTheta.Residual;
            lastColumn[^1] += weight * byTheta.Curvature;
            squares += weight * byTheta.Residual * byTheta.Residual;
        }
        SetLastColumn(hessian, lastColumn);
        return [.. new Derivatives(rows.Rows, loss, gradient, hessian).ToNumbers(), squares];
    }

    public Fit Update(double[]? totals)
    {
        if (totals is null)
            return method.Advance(fit, sums: null, FitStage.Theta);
        var sums = Derivatives.Read(totals, Parameters);
        var objective = method.Minimise(Parameters);
        // Far from the estimate, the loss need not be convex in theta. The squared scores always give a way down.
        if (!objective.Factorise(sums, objective.ListFree([])).Kept.Contains(method.Columns))
            SetLastColumn(sums.Hessian, [.. new double[method.Columns], totals[^1]]);
        return method.Advance(fit, sums, FitStage.Theta);
    }

    private void SetLastColumn(double[] hessian, double[] column)
    {
        for (var k = 0; k < Parameters; k++)
            hessian[PackedUpper.Locate(Parameters, k, method.Columns)] = column[k];
    }
}
