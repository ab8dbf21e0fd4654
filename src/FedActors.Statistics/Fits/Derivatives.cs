using FedActors.Core.Numerics;

namespace FedActors.Statistics.Fits;

/// <summary>The loss and its derivatives at one point, summed over rows and without a penalty.</summary>
/// <param name="Hessian">The upper triangle, row after row. For a wide model, only the diagonal.</param>
public sealed record Derivatives(double Rows, double Loss, double[] Gradient, double[] Hessian)
{
    /// <summary>A model with more parameters is wide: its Hessian would take more than 7 MB in each answer.</summary>
    public const int MaxForHessian = 500;

    /// <summary>The length of <see cref="ToNumbers"/>.</summary>
    public static int GetLength(int parameters) => 2 + parameters + GetHessianLength(parameters);

    /// <summary>The same with a loss that is this many times as large.</summary>
    internal Derivatives Multiply(double factor) => new(Rows, factor * Loss,
        Array.ConvertAll(Gradient, value => factor * value), Array.ConvertAll(Hessian, value => factor * value));

    /// <summary>Reads <see cref="ToNumbers"/>, or a sum of such numbers.</summary>
    public static Derivatives Read(ReadOnlySpan<double> numbers, int parameters) => new(
        numbers[0], numbers[1], [.. numbers.Slice(2, parameters)],
        [.. numbers[(2 + parameters)..GetLength(parameters)]]);

    public double[] ToNumbers() => [Rows, Loss, .. Gradient, .. Hessian];

    /// <summary>One element of the Hessian. A wide model has only those with equal indices.</summary>
    public double ReadCurvature(int row, int column) =>
        Hessian[Gradient.Length > MaxForHessian ? row : PackedSymmetricMatrix.Locate(Gradient.Length, row, column)];

    /// <summary>The length of <see cref="Hessian"/>.</summary>
    public static int GetHessianLength(int parameters) =>
        parameters > MaxForHessian ? parameters : PackedSymmetricMatrix.Length(parameters);
}
