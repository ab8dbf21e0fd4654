//  Standard errors of a regression's weights
//      The inverse of the Hessian of the whole objective, at the trained weights: sum of the hospitals' Hessians, plus
//      l2 for each weight with a penalty. A round of federated Newton adds up the same numbers, so a federation can
//      compute them in one more secure sum. A linear regression also needs the variance of its errors: their squares by
//      the rows minus the weights.
//  Source:   McCullagh, Nelder, "Generalized Linear Models", 1989, ch. 4.4; for Cox: Kalbfleisch, Prentice, "The
//            Statistical Analysis of Failure Time Data", 2002, 4.3.
//  Holds:    exactly for l2 = 0 at the minimum. With a penalty, weights are pulled towards 0 and the errors are
//            approximate. If patients have several rows, the errors are too large rather than too small: they hold as
//            if all rows of a patient said the same.
//  Size:     O(n d² + d³).

using FedActors.Core.Jobs;
using FedActors.Core.Numerics;
using FedActors.Tabular.Models;
using FedActors.Tabular.Tables;
using MathNet.Numerics.LinearAlgebra;

namespace FedActors.Tabular.Training;

/// <summary>Tells how sure the weights of a regression are.</summary>
public static class StandardErrors
{
    /// <summary>The standard error of each parameter, in the units of the model's inputs; null if the inputs depend on
    /// each other.</summary>
    /// <param name="parameters">The trained model's parameters.</param>
    /// <param name="hospitals">Each hospital's training patients.</param>
    /// <param name="l2">Weight of the penalty, at least 0.</param>
    public static double[]? Of(
        ISecondOrderModel model, ReadOnlySpan<double> parameters, IEnumerable<PatientTable> hospitals, double l2)
    {
        var d = model.Layout.Length;
        var (gradient, hessian) = (new double[d], new double[PackedUpper.Length(d)]);
        var sum = Matrix<double>.Build.Dense(d, d);
        var (losses, rows, squares) = (0.0, 0L, 0.0);
        foreach (var patients in hospitals)
        {
            losses += patients.Rows
                * model.LossGradientAndHessian(parameters, PatientBatch.All(patients), gradient, hessian);
            rows += patients.Rows;
            squares += Enumerable.Range(0, patients.Units).Sum(unit => Math.Pow(patients.RowsOf(unit).Count, 2));
            for (int i = 0, at = 0; i < d; i++)
                for (var j = i; j < d; j++, at++)
                    sum[j, i] = sum[i, j] += patients.Rows * hessian[at];
        }
        foreach (var tensor in model.Layout.Tensors.Where(tensor => tensor.IsRegularized))
            for (var i = tensor.Offset; i < tensor.Offset + tensor.Length; i++)
                sum[i, i] += l2;
        // The loss of a linear regression is half the squared error.
        var variance = model.Layout.Outcome == OutcomeKind.Real ? 2 * losses / (rows - d) : 1;
        variance *= squares / rows;
        try
        {
            var inverse = sum.Cholesky().Solve(Matrix<double>.Build.DenseIdentity(d)).Diagonal();
            double[] errors = [.. inverse.Select(one => Math.Sqrt(one * variance))];
            return Array.TrueForAll(errors, double.IsFinite) ? errors : null;
        }
        catch (ArgumentException)     // MathNet throws this if the matrix is not positive definite
        {
            return null;
        }
    }
}
