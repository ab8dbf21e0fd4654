using System.Numerics.Tensors;
using FedActors.Analyses.Models;
using FedActors.Analyses.Tables;
using FedActors.Core.Numerics;

namespace FedActors.Analyses.Fits;

/// <summary>The loss and its derivatives at one point, summed over rows and without a penalty.</summary>
/// <param name="Hessian">The upper triangle, row after row. For a wide model, only the diagonal.</param>
public sealed record Derivatives(double Rows, double Loss, double[] Gradient, double[] Hessian)
{
    /// <summary>A model with more parameters is wide: its Hessian would take more than 7 MB in each answer.</summary>
    public const int MostForHessian = 500;

    /// <summary>The length of <see cref="ToNumbers"/>.</summary>
    public static int Measure(int parameters) => 2 + parameters + MeasureHessian(parameters);

    /// <summary>The sums over one table.</summary>
    public static Derivatives Compute(SecondOrderModel model, double[] point, PatientTable patients)
    {
        var gradient = new double[point.Length];
        var hessian = new double[MeasureHessian(point.Length)];
        if (patients.Rows == 0)
            return new Derivatives(0, 0, gradient, hessian);
        var loss = model.LossGradientAndHessian(point, PatientBatch.All(patients), gradient, hessian);
        TensorPrimitives.Multiply(gradient, patients.Rows, gradient);
        TensorPrimitives.Multiply(hessian, patients.Rows, hessian);
        return new Derivatives(patients.Rows, loss * patients.Rows, gradient, hessian);
    }

    /// <summary>The sums over one table, for a generalised linear model.</summary>
    internal static Derivatives Compute(Family family, double[] point, PatientTable rows)
    {
        var gradient = new double[point.Length];
        var hessian = new double[MeasureHessian(point.Length)];
        var loss = Glm.AddDerivatives(family, point, PatientBatch.All(rows), gradient, hessian);
        return new Derivatives(rows.Rows, loss, gradient, hessian);
    }

    /// <summary>The same with a loss that is this many times as large.</summary>
    internal Derivatives Multiply(double factor) => new(Rows, factor * Loss,
        Array.ConvertAll(Gradient, value => factor * value), Array.ConvertAll(Hessian, value => factor * value));

    /// <summary>Reads <see cref="ToNumbers"/>, or a sum of such numbers.</summary>
    public static Derivatives Read(ReadOnlySpan<double> numbers, int parameters) => new(
        numbers[0], numbers[1], [.. numbers.Slice(2, parameters)], [.. numbers[(2 + parameters)..Measure(parameters)]]);

    public double[] ToNumbers() => [Rows, Loss, .. Gradient, .. Hessian];

    /// <summary>One element of the Hessian. A wide model has only those with equal indices.</summary>
    public double ReadCurvature(int row, int column) =>
        Hessian[Gradient.Length > MostForHessian ? row : PackedUpper.Locate(Gradient.Length, row, column)];

    private static int MeasureHessian(int parameters) =>
        parameters > MostForHessian ? parameters : PackedUpper.Length(parameters);
}
