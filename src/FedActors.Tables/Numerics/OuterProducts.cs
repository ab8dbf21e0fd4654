using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using FedActors.Core.Numerics;

namespace FedActors.Tables.Numerics;

/// <summary>Sums of x xᵀ. A matrix is its upper triangle, row after row.</summary>
public static class OuterProducts
{
    // So many rows share one pass over the matrix.
    private const int RowsAtOnce = 4;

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

    /// <summary>Gives the same bits as <see cref="Add"/> for one row after the other, but is faster.</summary>
    /// <param name="rows">Row after row.</param>
    /// <param name="weights">One for each row.</param>
    public static void AddRows(ReadOnlySpan<double> rows, ReadOnlySpan<double> weights, Span<double> matrix)
    {
        var order = weights.IsEmpty ? 0 : rows.Length / weights.Length;
        var row = 0;
        for (; row + RowsAtOnce <= weights.Length && matrix.Length != order; row += RowsAtOnce)
            AddFour(rows.Slice(row * order, RowsAtOnce * order), weights.Slice(row, RowsAtOnce), matrix);
        for (; row < weights.Length; row++)
            Add(rows.Slice(row * order, order), weights[row], matrix);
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

    private static void AddFour(ReadOnlySpan<double> rows, ReadOnlySpan<double> weights, Span<double> matrix)
    {
        var order = rows.Length / RowsAtOnce;
        for (var k = 0; k < order; k++)
        {
            var into = matrix[..(order - k)];
            matrix = matrix[into.Length..];
            var column = Vector256.Create(rows[k], rows[order + k], rows[2 * order + k], rows[3 * order + k]);
            if (!Vector256.EqualsAny(column, Vector256<double>.Zero))
            {
                AddFourMultiples(rows[k..], order, Vector256.Create(weights) * column, into);
                continue;
            }
            for (var row = 0; row < RowsAtOnce; row++)
            {
                var x = rows.Slice(row * order + k, into.Length);
                if (x[0] != 0)
                    AddMultiple(x, weights[row] * x[0], into);
            }
        }
    }

    // Four rows begin a stride apart. Each sum is loaded and stored once, and gets their terms in their order.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void AddFourMultiples(
        ReadOnlySpan<double> rows, int stride, Vector256<double> factors, Span<double> into)
    {
        var first = rows[..into.Length];
        var second = rows.Slice(stride, into.Length);
        var third = rows.Slice(2 * stride, into.Length);
        var fourth = rows.Slice(3 * stride, into.Length);
        var k = 0;
        for (; k + Vector256<double>.Count <= into.Length; k += Vector256<double>.Count)
        {
            var sums = Load(into, k);
            sums = Vector256.FusedMultiplyAdd(Load(first, k), Vector256.Create(factors[0]), sums);
            sums = Vector256.FusedMultiplyAdd(Load(second, k), Vector256.Create(factors[1]), sums);
            sums = Vector256.FusedMultiplyAdd(Load(third, k), Vector256.Create(factors[2]), sums);
            sums = Vector256.FusedMultiplyAdd(Load(fourth, k), Vector256.Create(factors[3]), sums);
            sums.StoreUnsafe(ref into[k]);
        }
        for (; k < into.Length; k++)
        {
            var sum = Math.FusedMultiplyAdd(first[k], factors[0], into[k]);
            sum = Math.FusedMultiplyAdd(second[k], factors[1], sum);
            sum = Math.FusedMultiplyAdd(third[k], factors[2], sum);
            into[k] = Math.FusedMultiplyAdd(fourth[k], factors[3], sum);
        }
    }

    // The caller has checked that four numbers follow.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector256<double> Load(ReadOnlySpan<double> numbers, int at) =>
        Vector256.LoadUnsafe(in MemoryMarshal.GetReference(numbers), (nuint)at);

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
