//  The product of two matrices
//      A tile of 4 rows and 16 columns stays in registers while its terms are added. So each number that is read from
//      memory serves several sums.
//  Repeats:  each sum gets its terms in their order, and none is fused. So a row has the same bits in any batch.

using System.Numerics.Tensors;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;

namespace FedActors.Learning.Models;

/// <summary>Multiplies matrices that are stored row after row.</summary>
internal readonly ref struct MatrixProduct
{
    private const int TileRows = 4, Lanes = 8, TileColumns = 2 * Lanes, PanelTerms = 128;

    private readonly ReadOnlySpan<double> _left, _right;
    private readonly Span<double> _sums;
    private readonly int _rows, _terms, _columns, _rowStride, _termStride;

    private MatrixProduct(
        ReadOnlySpan<double> left, bool isTransposed, ReadOnlySpan<double> right, int columns, Span<double> sums)
    {
        _left = left;
        _right = right;
        _sums = sums;
        _columns = columns;
        _rows = sums.Length / columns;
        _terms = right.Length / columns;
        ArgumentOutOfRangeException.ThrowIfNotEqual(left.Length, _rows * _terms);
        (_rowStride, _termStride) = isTransposed ? (1, _rows) : (_terms, 1);
    }

    /// <summary>Adds left × right to the sums.</summary>
    /// <param name="columns">Of the right matrix and of the sums.</param>
    public static void Add(ReadOnlySpan<double> left, ReadOnlySpan<double> right, int columns, Span<double> sums) =>
        new MatrixProduct(left, isTransposed: false, right, columns, sums).AddAll();

    /// <summary>Adds leftᵀ × right to the sums.</summary>
    /// <inheritdoc cref="Add" path="/param"/>
    public static void AddTransposed(
        ReadOnlySpan<double> left, ReadOnlySpan<double> right, int columns, Span<double> sums) =>
        new MatrixProduct(left, isTransposed: true, right, columns, sums).AddAll();

    // The constructor has checked the lengths.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ref double At(ReadOnlySpan<double> numbers, int index) =>
        ref Unsafe.Add(ref MemoryMarshal.GetReference(numbers), index);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static (Vector512<double>, Vector512<double>) Load(ReadOnlySpan<double> numbers, int index) =>
        (Vector512.LoadUnsafe(in At(numbers, index)), Vector512.LoadUnsafe(in At(numbers, index + Lanes)));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void Store((Vector512<double> Low, Vector512<double> High) numbers, Span<double> into)
    {
        numbers.Low.CopyTo(into);
        numbers.High.CopyTo(into[Lanes..]);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void AddAll()
    {
        var tiledRows = _rows - _rows % TileRows;
        var tiledColumns = _columns - _columns % TileColumns;
        if (tiledRows > 0 && tiledColumns > 0)
            AddTiles(tiledRows, tiledColumns);
        for (var column = tiledColumns; column < _columns; column++)
        {
            for (var row = 0; row < tiledRows; row += TileRows)
                AddColumn(row, column);
        }
        for (var row = tiledRows; row < _rows; row++)
            AddRow(row);
    }

    // All tiles of some columns read the same panel of the right matrix. A copy of it stays in the fastest cache.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void AddTiles(int rows, int columns)
    {
        Span<double> buffer = stackalloc double[Math.Min(_terms, PanelTerms) * TileColumns];
        for (var firstTerm = 0; firstTerm < _terms; firstTerm += PanelTerms)
        {
            var terms = Math.Min(PanelTerms, _terms - firstTerm);
            for (var column = 0; column < columns; column += TileColumns)
            {
                for (var term = 0; term < terms; term++)
                    Store(Load(_right, (firstTerm + term) * _columns + column), buffer[(term * TileColumns)..]);
                for (var row = 0; row < rows; row += TileRows)
                    AddTile(row, column, firstTerm, buffer[..(terms * TileColumns)]);
            }
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void AddTile(int row, int column, int firstTerm, scoped ReadOnlySpan<double> panel)
    {
        var first = row * _columns + column;
        var (a0, a1) = Load(_sums, first);
        var (b0, b1) = Load(_sums, first + _columns);
        var (c0, c1) = Load(_sums, first + 2 * _columns);
        var (d0, d1) = Load(_sums, first + 3 * _columns);
        for (var term = 0; term < panel.Length / TileColumns; term++)
        {
            var (low, high) = Load(panel, term * TileColumns);
            var (a, b, c, d) = ReadFactors(row, firstTerm + term);
            (a0, a1) = (low * a + a0, high * a + a1);
            (b0, b1) = (low * b + b0, high * b + b1);
            (c0, c1) = (low * c + c0, high * c + c1);
            (d0, d1) = (low * d + d0, high * d + d1);
        }
        Store((a0, a1), _sums[first..]);
        Store((b0, b1), _sums[(first + _columns)..]);
        Store((c0, c1), _sums[(first + 2 * _columns)..]);
        Store((d0, d1), _sums[(first + 3 * _columns)..]);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void AddColumn(int row, int column)
    {
        var first = row * _columns + column;
        var sums = Vector256.Create(
            _sums[first], _sums[first + _columns], _sums[first + 2 * _columns], _sums[first + 3 * _columns]);
        for (var term = 0; term < _terms; term++)
        {
            var (a, b, c, d) = ReadFactors(row, term);
            sums = Vector256.Create(a, b, c, d) * _right[term * _columns + column] + sums;
        }
        for (var k = 0; k < TileRows; k++)
            _sums[first + k * _columns] = sums[k];
    }

    private void AddRow(int row)
    {
        var sums = _sums.Slice(row * _columns, _columns);
        for (var term = 0; term < _terms; term++)
            TensorPrimitives.MultiplyAdd(
                _right.Slice(term * _columns, _columns), _left[row * _rowStride + term * _termStride], sums, sums);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private (double, double, double, double) ReadFactors(int row, int term)
    {
        var first = row * _rowStride + term * _termStride;
        return (At(_left, first), At(_left, first + _rowStride), At(_left, first + 2 * _rowStride),
            At(_left, first + 3 * _rowStride));
    }
}
