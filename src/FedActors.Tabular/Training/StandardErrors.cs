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

/// <summary>Tells how sure the weights of a regression are, in the units of the model's inputs.</summary>
/// <param name="Errors">The standard error of each parameter. NaN for an input that is 0 for all patients.</param>
/// <param name="Steps">How far one step of Newton's method would move each parameter. 0 at the minimum.</param>
public sealed record StandardErrors(double[] Errors, double[] Steps)
{
    // A ratio that would change by less than a twentieth, or by less than half its standard error, is good enough.
    private const double SmallStep = 0.05, SmallShare = 0.5;

    /// <summary>Whether further training would change no parameter so much that it matters.</summary>
    public bool HasConverged =>
        !Steps.Zip(Errors).Any(one => Math.Abs(one.First) > Math.Max(SmallStep, SmallShare * one.Second));

    /// <summary>The errors of a trained model; null if the inputs depend on each other.</summary>
    /// <param name="parameters">The trained model's parameters.</param>
    /// <param name="hospitals">Each hospital's training patients.</param>
    /// <param name="l2">Weight of the penalty, at least 0.</param>
    public static StandardErrors? Of(
        ISecondOrderModel model, ReadOnlySpan<double> parameters, IEnumerable<PatientTable> hospitals, double l2)
    {
        var d = model.Layout.Length;
        var (gradient, hessian) = (new double[d], new double[PackedUpper.Length(d)]);
        var (sum, slope) = (Matrix<double>.Build.Dense(d, d), Vector<double>.Build.Dense(d));
        var (losses, rows, squares) = (0.0, 0L, 0.0);
        foreach (var patients in hospitals)
        {
            losses += patients.Rows
                * model.LossGradientAndHessian(parameters, PatientBatch.All(patients), gradient, hessian);
            rows += patients.Rows;
            slope += patients.Rows * Vector<double>.Build.Dense(gradient);
            squares += Enumerable.Range(0, patients.Units).Sum(unit => Math.Pow(patients.RowsOf(unit).Count, 2));
            for (int i = 0, at = 0; i < d; i++)
                for (var j = i; j < d; j++, at++)
                    sum[j, i] = sum[i, j] += patients.Rows * hessian[at];
        }
        // The input for rare words is 0 for all patients if these words were frequent at other hospitals.
        int[] unused = [.. Enumerable.Range(0, d).Where(i => sum[i, i] == 0)];
        foreach (var tensor in model.Layout.Tensors.Where(tensor => tensor.IsRegularized))
            for (var i = tensor.Offset; i < tensor.Offset + tensor.Length; i++)
                (sum[i, i], slope[i]) = (sum[i, i] + l2, slope[i] + l2 * parameters[i]);
        foreach (var i in unused)
            sum[i, i] = 1;
        // The loss of a linear regression is half the squared error.
        var variance = model.Layout.Outcome == OutcomeKind.Real ? 2 * losses / (rows - d + unused.Length) : 1;
        variance *= squares / rows;
        try
        {
            var inverse = sum.Cholesky().Solve(Matrix<double>.Build.DenseIdentity(d));
            double[] errors = [.. inverse.Diagonal().Select(one => Math.Sqrt(one * variance))];
            if (!Array.TrueForAll(errors, double.IsFinite))
                return null;
            foreach (var i in unused)
                errors[i] = double.NaN;
            return new StandardErrors(errors, [.. -(inverse * slope)]);
        }
        catch (ArgumentException)     // MathNet throws this if the matrix is not positive definite
        {
            return null;
        }
    }
}
