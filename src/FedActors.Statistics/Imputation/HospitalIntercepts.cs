//  The hospital in an imputation model
//      Each hospital adds a shift of its own to the model's intercepts, and keeps it. The shift has a normal prior.
//      Its deviation is that of the errors for a number, and 1 for the log odds of a class. So a hospital with many
//      values gets its own mean, and a hospital without any gets that of the others.
//      The sums are those of the profile likelihood, so none of them is by hospital.
//  Source:   van Buuren, "Flexible Imputation of Missing Data", 2018, ch. 7.3; HospitalIntercept.cs.

using FedActors.Core.Numerics;
using FedActors.Protocol.Randomness;
using FedActors.Statistics.Families;
using FedActors.Statistics.Fits;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Imputation;

/// <summary>Runs at a hospital. The first input of each model is its intercept.</summary>
internal static class HospitalIntercepts
{
    // Of the prior. For a number, it weighs as much as one patient.
    private const double Precision = 1;

    private const int MaxSteps = 100;
    private const double MaxStep = 1, Tolerance = 1e-10;

    /// <summary>Takes the hospital's shift out of the sums of a linear model.</summary>
    /// <param name="products">Of the inputs and the number, as an upper triangle; overwritten.</param>
    public static void Profile(double[] products, int order)
    {
        var sums = products[..order];
        OuterProducts.Add(sums, -1 / (sums[0] + Precision), products);
    }

    /// <summary>The sums of a model of classes, at the hospital's best shift.</summary>
    public static Derivatives Profile(MultinomialLikelihood likelihood, PatientTable known, double[] point)
    {
        var (shift, curvature) = FindShift(likelihood, known, point);
        var sums = likelihood.Differentiate(known, Move(point, shift, likelihood.Columns));
        double[][] mixed = [.. point.Select(double[] (_, parameter) =>
            [.. shift.Select((_, k) => sums.ReadCurvature(k * likelihood.Columns, parameter))])];
        double[] hessian = [.. sums.Hessian];
        for (var i = 0; i < point.Length; i++)
        {
            var solved = curvature.Solve(mixed[i]);
            for (var j = i; j < point.Length; j++)
                hessian[PackedSymmetricMatrix.Locate(point.Length, i, j)] -= DeterministicSum.Dot(solved, mixed[j]);
        }
        return sums with { Loss = sums.Loss + Precision * DeterministicSum.Dot(shift, shift) / 2, Hessian = hessian };
    }

    /// <summary>The parameters of a <see cref="Draw"/>, with a shift from its posterior.</summary>
    /// <param name="known">The patients who have the column.</param>
    public static double[] DrawShift(
        ImputationModels models, int column, PatientTable known, double[] parameters, SplitMix64 secret)
    {
        if (models.FindLikelihood(column) is { } likelihood)
        {
            var (best, curvature) = FindShift(likelihood, known, parameters);
            var errors = curvature.Scatter([.. best.Select(_ => secret.NextNormal())]);
            return Move(parameters, [.. best.Zip(errors, (estimate, error) => estimate + error)], known.Features);
        }
        var coefficients = parameters[..^1];
        var residuals = Enumerable.Range(0, known.Rows)
            .Sum(row =>
                models.Standardise(column, known.Labels[row]) - DeterministicSum.Dot(known.Row(row), coefficients));
        var weight = known.Rows + Precision;
        var shift = residuals / weight + parameters[^1] * secret.NextNormal() / Math.Sqrt(weight);
        return Move(parameters, [shift], known.Features);
    }

    private static double[] Move(double[] parameters, double[] shift, int inputs)
    {
        double[] moved = [.. parameters];
        for (var k = 0; k < shift.Length; k++)
            moved[k * inputs] += shift[k];
        return moved;
    }

    // Newton's method. The shift has one number for each class but the first.
    private static (double[] Shift, Cholesky Curvature) FindShift(
        MultinomialLikelihood likelihood, PatientTable known, double[] point)
    {
        var probabilities = Enumerable.Range(0, known.Rows).Select(row => likelihood.Predict(known.Row(row), point))
            .ToList();
        double[] observed = [.. likelihood.Classes.Skip(1).Select(label => known.Labels.Count(label))];
        var shift = new double[observed.Length];
        for (var steps = 0; ; steps++)
        {
            var (expected, products) = SumProbabilities(probabilities, shift);
            var curvature = new Cholesky(
                (i, j) =>
                    (i == j ? expected[i] + Precision : 0) - products[PackedSymmetricMatrix.Locate(shift.Length, i, j)],
                Enumerable.Range(0, shift.Length), tolerance: 0);
            var step = curvature.Solve([.. shift.Select((own, k) => expected[k] - observed[k] + Precision * own)]);
            var length = step.Select(Math.Abs).DefaultIfEmpty().Max();
            if (!(length > Tolerance) || steps == MaxSteps)
                return (shift, curvature);
            for (var k = 0; k < shift.Length; k++)
                shift[k] -= step[k] * Math.Min(1, MaxStep / length);
        }
    }

    // The sums of the shifted chances of all classes but the first, and the sums of their products.
    private static (double[] Sums, double[] Products) SumProbabilities(List<double[]> probabilities, double[] shift)
    {
        var factors = Array.ConvertAll(shift, Math.Exp);
        var sums = new double[shift.Length];
        var products = new double[PackedSymmetricMatrix.Length(shift.Length)];
        var shifted = new double[shift.Length];
        foreach (var own in probabilities)
        {
            var total = own[0] + DeterministicSum.Dot(own.AsSpan(1), factors);
            for (var k = 0; k < shifted.Length; k++)
            {
                shifted[k] = own[k + 1] * factors[k] / total;
                sums[k] += shifted[k];
            }
            OuterProducts.Add(shifted, 1, products);
        }
        return (sums, products);
    }
}
