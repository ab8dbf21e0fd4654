using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using FedActors.Core.Numerics;

namespace FedActors.Tables.Numerics;

/// <summary>Sums of x xᵀ. A matrix is its upper triangle, row after row.</summary>
public static class OuterProducts
{
    /// <summary>Adds weight × x xᵀ to an upper triangle, or to a diagonal.</summary>
    public static void Add(ReadOnlySpan<double> x, double weight, Span<double> matrix)
    {
        if (matrix.Length == x.Length)
        {
            for (var k = 0; k < x.Length; k++)
                matrix[k] += weight * x[k] * x[k];
            return;
        }
        for (var k = 0; k < x.Length; k++)
        {
            if (x[k] == 0)
                continue;
            var into = matrix.Slice(PackedUpper.RowStart(x.Length, k), x.Length - k);
            AddMultiple(x[k..], weight * x[k], into);
        }
    }

    /// <param name="vectors">Each has the length <paramref name="order"/>.</param>
    public static double[] Sum(IEnumerable<double[]> vectors, int order)
    {
        var matrix = new double[PackedUpper.Length(order)];
        foreach (var vector in vectors)
            Add(vector, 1, matrix);
        return matrix;
    }

    /// <summary>The product of a symmetric matrix and a vector.</summary>
    public static double[] Multiply(double[] matrix, double[] vector)
    {
        var product = new double[vector.Length];
        for (var i = 0; i < vector.Length; i++)
        {
            for (var j = 0; j < vector.Length; j++)
                product[i] += matrix[PackedUpper.Locate(vector.Length, i, j)] * vector[j];
        }
        return product;
    }

    // The same bits as TensorPrimitives.FusedMultiplyAdd, whose checks take longer than these short rows.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void AddMultiple(ReadOnlySpan<double> x, double factor, Span<double> into)
    {
        var factors = Vector256.Create(factor);
        var k = 0;
        for (; k + Vector256<double>.Count <= x.Length; k += Vector256<double>.Count)
        {
            var sums = Vector256.Create<double>(into[k..]);
            Vector256.FusedMultiplyAdd(Vector256.Create(x[k..]), factors, sums).CopyTo(into[k..]);
        }
        for (; k < x.Length; k++)
            into[k] = Math.FusedMultiplyAdd(x[k], factor, into[k]);
    }
}
