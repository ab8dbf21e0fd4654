//  Source:   Berndt, Hall, Hall, Hausman, Ann. Econ. Soc. Meas. 1974;3:653.

using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Statistics.Fits;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Families;

/// <summary>One step of Newton's method for the coefficients and log(theta) together.</summary>
internal sealed class ThetaStep(FitMethod method, Fit fit) : IFitStep
{
    public int Length => Measure(method.Columns);

    private int Parameters => method.Columns + 1;

    /// <summary>The derivatives, then the sum of the squared scores of log(theta).</summary>
    public static int Measure(int columns) => Derivatives.Measure(columns + 1) + 1;

    public double[] Sum(PatientTable rows)
    {
        var point = fit.Search!.Propose();
        var distribution = new NegativeBinomialDistribution(Math.Exp(point[^1]));
        var gradient = new double[Parameters];
        var hessian = new double[PackedSymmetricMatrix.Length(Parameters)];
        var lastColumn = new double[Parameters];
        var inputs = new double[Parameters];
        var loss = distribution.Theta < NegativeBinomialLikelihood.MaxTheta ? 0 : double.NaN;
        var squares = 0.0;
        rows = method.Prepare(rows, fit, point);
        for (var row = 0; row < rows.Rows; row++)
        {
            var weight = rows.GetWeight(row);
            if (weight == 0)
                continue;
            var outcome = rows.Labels[row];
            var score = rows.Score(row, point.AsSpan(0, method.Columns));
            var byScore = distribution.Evaluate(outcome, score);
            var byTheta = distribution.EvaluateTheta(outcome, score);
            var mean = distribution.Predict(score);
            var total = distribution.Theta + mean;
            rows.Row(row).CopyTo(inputs);
            TensorPrimitives.FusedMultiplyAdd(inputs, weight * byScore.Residual, gradient, gradient);
            OuterProducts.Add(inputs, weight * byScore.Curvature * (distribution.Theta + outcome) / total, hessian);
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
            return method.Advance(fit, sums: null);
        var sums = Derivatives.Read(totals, Parameters);
        var objective = method.Objective with { Parameters = Parameters };
        // Far from the estimate, the loss need not be convex in theta. The squared scores always give a way down.
        if (!objective.Factorise(sums, objective.ListFree([])).Kept.Contains(method.Columns))
            SetLastColumn(sums.Hessian, [.. new double[method.Columns], totals[^1]]);
        return method.Advance(fit, sums);
    }

    private void SetLastColumn(double[] hessian, double[] column)
    {
        for (var k = 0; k < Parameters; k++)
            hessian[PackedSymmetricMatrix.Locate(Parameters, k, method.Columns)] = column[k];
    }
}
