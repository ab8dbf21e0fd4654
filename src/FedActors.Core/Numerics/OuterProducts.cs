using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using static FedActors.Core.Numerics.ShortVector;

namespace FedActors.Core.Numerics;

/// <summary>Accumulates sums of outer products x xᵀ. A matrix is stored as its upper triangle, row by row.</summary>
public static class OuterProducts
{
    // So many rows share one pass over the matrix.
    private const int RowsPerBlock = 4;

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
            var destination = matrix.Slice(PackedSymmetricMatrix.RowStart(x.Length, k), x.Length - k);
            AddFusedMultiple(x[k..], weight * x[k], destination);
        }
    }

    /// <summary>Gives the same bits as <see cref="Add"/> for one row after the other, but is faster.</summary>
    /// <param name="rows">Row after row.</param>
    /// <param name="weights">One for each row.</param>
    public static void AddRows(ReadOnlySpan<double> rows, ReadOnlySpan<double> weights, Span<double> matrix)
    {
        var order = weights.IsEmpty ? 0 : rows.Length / weights.Length;
        var row = 0;
        for (; row + RowsPerBlock <= weights.Length && matrix.Length != order; row += RowsPerBlock)
            AddRowBlock(rows.Slice(row * order, RowsPerBlock * order), weights.Slice(row, RowsPerBlock), matrix);
        for (; row < weights.Length; row++)
            Add(rows.Slice(row * order, order), weights[row], matrix);
    }

    /// <param name="vectors">Each has the length <paramref name="order"/>.</param>
    public static double[] Sum(IEnumerable<double[]> vectors, int order)
    {
        var matrix = new double[PackedSymmetricMatrix.Length(order)];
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
                product[i] += matrix[PackedSymmetricMatrix.Locate(vector.Length, i, j)] * vector[j];
        }
        return product;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void AddRowBlock(ReadOnlySpan<double> rows, ReadOnlySpan<double> weights, Span<double> matrix)
    {
        var order = rows.Length / RowsPerBlock;
        for (var k = 0; k < order; k++)
        {
            var destination = matrix[..(order - k)];
            matrix = matrix[destination.Length..];
            var rowBlock = new FourRows(rows[k..], order, weights);
            if (rowBlock.HasNoZero)
            {
                rowBlock.AddTo(destination);
                continue;
            }
            for (var row = 0; row < RowsPerBlock; row++)
            {
                var x = rows.Slice(row * order + k, destination.Length);
                if (x[0] != 0)
                    AddFusedMultiple(x, weights[row] * x[0], destination);
            }
        }
    }

    // Four rows from one column on. Each is multiplied by its weight and its first number.
    private readonly ref struct FourRows
    {
        private readonly ReadOnlySpan<double> _rows;
        private readonly int _stride;
        private readonly Vector256<double> _first, _second, _third, _fourth;

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public FourRows(ReadOnlySpan<double> rows, int stride, ReadOnlySpan<double> weights)
        {
            _rows = rows;
            _stride = stride;
            _first = Vector256.Create(weights[0] * rows[0]);
            _second = Vector256.Create(weights[1] * rows[stride]);
            _third = Vector256.Create(weights[2] * rows[2 * stride]);
            _fourth = Vector256.Create(weights[3] * rows[3 * stride]);
            HasNoZero = rows[0] != 0 && rows[stride] != 0 && rows[2 * stride] != 0 && rows[3 * stride] != 0;
        }

        public bool HasNoZero { get; }

        // Each sum is loaded and stored once, and gets the terms of the rows in their order.
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void AddTo(Span<double> sums)
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThan(3 * _stride + sums.Length, _rows.Length);
            var lastAt = sums.Length - Vector256<double>.Count;
            if (lastAt < 0)
            {
                for (var k = 0; k < sums.Length; k++)
                    sums[k] = AddOne(k, sums[k]);
                return;
            }
            // The last vector can overlap the one before. Both start from the old sums, so they agree.
            var last = AddVector(lastAt, Load(sums, lastAt));
            for (var k = 0; k < lastAt; k += Vector256<double>.Count)
                AddVector(k, Load(sums, k)).StoreUnsafe(ref sums[k]);
            last.StoreUnsafe(ref sums[lastAt]);
        }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        private Vector256<double> AddVector(int index, Vector256<double> sums)
        {
            sums = Vector256.FusedMultiplyAdd(Load(_rows, index), _first, sums);
            sums = Vector256.FusedMultiplyAdd(Load(_rows, _stride + index), _second, sums);
            sums = Vector256.FusedMultiplyAdd(Load(_rows, 2 * _stride + index), _third, sums);
            return Vector256.FusedMultiplyAdd(Load(_rows, 3 * _stride + index), _fourth, sums);
        }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        private double AddOne(int index, double sum)
        {
            sum = Math.FusedMultiplyAdd(_rows[index], _first[0], sum);
            sum = Math.FusedMultiplyAdd(_rows[_stride + index], _second[0], sum);
            sum = Math.FusedMultiplyAdd(_rows[2 * _stride + index], _third[0], sum);
            return Math.FusedMultiplyAdd(_rows[3 * _stride + index], _fourth[0], sum);
        }
    }
}
