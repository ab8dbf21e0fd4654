//  Source:   Berndt, Hall, Hall, Hausman, Ann. Econ. Soc. Meas. 1974;3:653.

using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Statistics.Fits;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Families;

/// <summary>One Newton step of a negative binomial regression, for the coefficients and log(theta) together. Theta is
/// the dispersion parameter, and log(theta) is the last parameter.</summary>
internal sealed class ThetaStep(FitMethod method, Fit fit) : IFitStep
{
    public int Length => GetVectorLength(method.Columns);

    private int Parameters => method.Columns + 1;

    /// <summary>The length of the summed vector: the <see cref="Derivatives"/>, then the sum of the squared per-row
    /// gradients with respect to log(theta).</summary>
    public static int GetVectorLength(int columns) => Derivatives.GetLength(columns + 1) + 1;

    public double[] Sum(PatientTable rows)
    {
        var point = fit.Search!.Propose();
        var distribution = new NegativeBinomialDistribution(Math.Exp(point[^1]));
        var gradient = new double[Parameters];
        var hessian = new double[PackedSymmetricMatrix.Length(Parameters)];
        var thetaColumn = new double[Parameters];
        var inputs = new double[Parameters];
        // A loss of NaN marks a proposed theta as out of range.
        var loss = distribution.Theta < NegativeBinomialLikelihood.MaxTheta ? 0 : double.NaN;
        var squaredThetaGradients = 0.0;
        rows = method.Prepare(rows, fit, point);
        for (var row = 0; row < rows.Rows; row++)
        {
            var weight = rows.GetWeight(row);
            if (weight == 0)
                continue;
            var outcome = rows.Labels[row];
            var linearPredictor = rows.ComputeLinearPredictor(row, point.AsSpan(0, method.Columns));
            var byPredictor = distribution.Evaluate(outcome, linearPredictor);
            var byTheta = distribution.EvaluateTheta(outcome, linearPredictor);
            var mean = distribution.Predict(linearPredictor);
            var thetaPlusMean = distribution.Theta + mean;
            rows.Row(row).CopyTo(inputs);
            TensorPrimitives.FusedMultiplyAdd(inputs, weight * byPredictor.Gradient, gradient, gradient);
            OuterProducts.Add(
                inputs, weight * byPredictor.Curvature * (distribution.Theta + outcome) / thetaPlusMean, hessian);
            TensorPrimitives.FusedMultiplyAdd(
                inputs, weight * byPredictor.Gradient * mean / thetaPlusMean, thetaColumn, thetaColumn);
            loss += weight * byTheta.Loss;
            gradient[^1] += weight * byTheta.Gradient;
            thetaColumn[^1] += weight * byTheta.Curvature;
            squaredThetaGradients += weight * byTheta.Gradient * byTheta.Gradient;
        }
        SetThetaColumn(hessian, thetaColumn);
        return [.. new Derivatives(rows.Rows, loss, gradient, hessian).ToNumbers(), squaredThetaGradients];
    }

    public Fit Update(double[]? totals)
    {
        if (totals is null)
            return method.Advance(fit, sums: null);
        var sums = Derivatives.Read(totals, Parameters);
        var objective = method.Objective with { Parameters = Parameters };
        // Far from the estimate, the loss need not be convex in theta. Then fall back to the BHHH approximation for
        // log(theta), the sum of squared gradients, which guarantees a descent direction.
        if (!objective.Factorise(sums, objective.ListFree([])).Kept.Contains(method.Columns))
            SetThetaColumn(sums.Hessian, [.. new double[method.Columns], totals[^1]]);
        return method.Advance(fit, sums);
    }

    private void SetThetaColumn(double[] hessian, double[] column)
    {
        for (var k = 0; k < Parameters; k++)
            hessian[PackedSymmetricMatrix.Locate(Parameters, k, method.Columns)] = column[k];
    }
}
