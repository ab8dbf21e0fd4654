//  The sums of an exact fit of a generalised linear model
//      With weights w, residuals r and curvatures c: the gradient X'(w r) and the Hessian X' diag(w c) X.
//      The analyses train and regression both use these sums.
//  Source:   McCullagh, Nelder, "Generalized Linear Models", 1989, ch. 2.5.

using System.Numerics.Tensors;
using FedActors.Analyses.Numerics;
using FedActors.Analyses.Tables;

namespace FedActors.Analyses.Models;

/// <summary>The parameters are one for each feature, and then perhaps a bias.</summary>
internal static class Glm
{
    /// <summary>Adds the derivatives of the rows' summed loss to the buffers, and returns this loss.</summary>
    /// <param name="hessian">An upper triangle, or only a diagonal.</param>
    public static double AddDerivatives(
        Family family, ReadOnlySpan<double> parameters, PatientBatch batch, Span<double> gradient, Span<double> hessian)
    {
        var rows = batch.Patients;
        var inputs = CreateInputs(parameters.Length);
        var sum = 0.0;
        for (var i = 0; i < batch.Count; i++)
        {
            var row = batch.RowAt(i);
            var (loss, residual, curvature) = Evaluate(family, parameters, rows, row);
            rows.Row(row).CopyTo(inputs);
            sum += loss;
            TensorPrimitives.FusedMultiplyAdd(inputs, residual, gradient, gradient);
            OuterProducts.Add(inputs, curvature, hessian);
        }
        return sum;
    }

    /// <summary>Each patient's part of the gradient.</summary>
    public static IEnumerable<double[]> ListScores(Family family, double[] parameters, PatientTable rows)
    {
        var inputs = CreateInputs(parameters.Length);
        for (var unit = 0; unit < rows.Units; unit++)
        {
            var score = new double[parameters.Length];
            var (first, count) = rows.RowsOf(unit);
            for (var row = first; row < first + count; row++)
            {
                rows.Row(row).CopyTo(inputs);
                TensorPrimitives.FusedMultiplyAdd(
                    inputs, Evaluate(family, parameters, rows, row).Residual, score, score);
            }
            yield return score;
        }
    }

    /// <summary>One row's loss and its derivatives, times the row's weight.</summary>
    public static RowLoss Evaluate(Family family, ReadOnlySpan<double> parameters, PatientTable rows, int row)
    {
        var weight = rows.GetWeight(row);
        if (weight == 0)
            return default;
        var (loss, residual, curvature) = family.Evaluate(rows.Labels[row], rows.Score(row, parameters));
        return new RowLoss(weight * loss, weight * residual, weight * curvature);
    }

    // A row overwrites all but the input of a bias.
    private static double[] CreateInputs(int length) => [.. Enumerable.Repeat(1.0, length)];
}
