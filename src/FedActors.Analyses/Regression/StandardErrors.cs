//  Standard errors of a regression's weights
//      The inverse of the Hessian of the whole objective, at the trained weights: sum of the hospitals' Hessians, plus
//      l2 for each weight with a penalty. A round of federated Newton adds up the same numbers, so a federation can
//      compute them in one more secure sum. A linear regression also needs the variance of its errors: their squares by
//      the rows minus the weights.
//  Source:   McCullagh, Nelder, "Generalized Linear Models", 1989, ch. 4.4; for Cox: Kalbfleisch, Prentice, "The
//            Statistical Analysis of Failure Time Data", 2002, 4.3.
//  Holds:    exactly for l2 = 0 at the minimum. With a penalty, weights are pulled towards 0 and the errors are
//            approximate.
//  Rows:     if patients have several rows, the errors are cluster-robust: H⁻¹ (sum of s sᵀ) H⁻¹, where s is one
//            patient's part of the gradient (PatientScores.cs). They need many patients, at least about 50.
//  Size:     O(n d² + d³).

using FedActors.Analyses.Models;
using FedActors.Analyses.Tables;
using FedActors.Core.Jobs;
using FedActors.Core.Numerics;
using MathNet.Numerics.LinearAlgebra;

namespace FedActors.Analyses.Regression;

/// <summary>Tells how sure the weights of a regression are, in the units of the model's inputs.</summary>
/// <param name="Errors">The standard error of each parameter. NaN for an input that is 0 for all patients.</param>
/// <param name="Steps">How far one step of Newton's method would move each parameter. 0 at the minimum.</param>
public sealed record StandardErrors(double[] Errors, double[] Steps)
{
    // A ratio that would change by less than a twentieth, or by less than half its standard error, is good enough.
    private const double SmallStep = 0.05, SmallShare = 0.5;

    // In units of a scaled input. The interval of a ratio then spans more than 17 powers of ten.
    private const double HugeError = 10;

    /// <summary>For each parameter, how much of its precision comes from the penalty and not from patients: 0 to 1.
    /// Without a penalty, it is 1 if the patients say next to nothing, else 0.</summary>
    public double[] PenaltyShares { get; private init; } = [];

    /// <summary>Whether further training would change no parameter so much that it matters.</summary>
    public bool HasConverged =>
        !Steps.Zip(Errors).Any(one => Math.Abs(one.First) > Math.Max(SmallStep, SmallShare * one.Second));

    /// <summary>The errors of a trained model; null if the inputs depend on each other.</summary>
    /// <param name="parameters">The trained model's parameters.</param>
    /// <param name="hospitals">Each hospital's training patients.</param>
    /// <param name="l2">Weight of the penalty, at least 0.</param>
    public static StandardErrors? Of(
        SecondOrderModel model, ReadOnlySpan<double> parameters, IReadOnlyList<PatientTable> hospitals, double l2)
    {
        var d = model.Layout.Length;
        var (gradient, hessian) = (new double[d], new double[PackedUpper.Length(d)]);
        var (sum, slope) = (Matrix<double>.Build.Dense(d, d), Vector<double>.Build.Dense(d));
        var (losses, rows, penalties) = (0.0, 0L, new double[d]);
        foreach (var patients in hospitals)
        {
            losses += patients.Rows
                * model.LossGradientAndHessian(parameters, PatientBatch.All(patients), gradient, hessian);
            rows += patients.Rows;
            slope += patients.Rows * Vector<double>.Build.Dense(gradient);
            for (int i = 0, at = 0; i < d; i++)
                for (var j = i; j < d; j++, at++)
                    sum[j, i] = sum[i, j] += patients.Rows * hessian[at];
        }
        // The input for rare words is 0 for all patients if these words were frequent at other hospitals.
        int[] unused = [.. Enumerable.Range(0, d).Where(i => sum[i, i] == 0)];
        foreach (var tensor in model.Layout.Tensors.Where(tensor => tensor.IsRegularized))
            for (var i = tensor.Offset; i < tensor.Offset + tensor.Length; i++)
                (sum[i, i], slope[i], penalties[i]) = (sum[i, i] + l2, slope[i] + l2 * parameters[i], l2);
        foreach (var i in unused)
            sum[i, i] = 1;
        // The loss of a linear regression is half the squared error.
        var variance = model.Layout.Outcome == OutcomeKind.Real ? 2 * losses / (rows - d + unused.Length) : 1;
        try
        {
            var inverse = sum.Cholesky().Solve(Matrix<double>.Build.DenseIdentity(d));
            var covariance = inverse * variance;
            if (hospitals.Any(patients => patients.Units < patients.Rows))
            {
                var middle = Matrix<double>.Build.DenseOfDiagonalArray(penalties) * variance;
                foreach (var patients in hospitals)
                    middle += PatientScores.Products(model, parameters, patients);
                covariance = inverse * middle * inverse;
            }
            double[] errors = [.. covariance.Diagonal().Select(Math.Sqrt)];
            if (!Array.TrueForAll(errors, double.IsFinite))
                return null;
            foreach (var i in unused)
                errors[i] = double.NaN;
            return new StandardErrors(errors, [.. -(inverse * slope)])
            {
                PenaltyShares = [.. inverse.Diagonal().Select((one, i) =>
                    unused.Contains(i) ? 0 : one > HugeError * HugeError ? 1 : one * penalties[i])],
            };
        }
        catch (ArgumentException)     // MathNet throws this if the matrix is not positive definite
        {
            return null;
        }
    }
}
