//  Matrix product in single precision
//      C = A B + beta C. A panel of 32 columns of B is copied together; tiles of 8 x 32 of C stay in registers for all
//      of k. Sixteen registers of 256 bits hold 4 x 16.
//  Source:   Goto, van de Geijn, "Anatomy of high-performance matrix multiplication", ACM TOMS 2008;34(3).
//  Speed:    with TensorPrimitives, row by row, a perceptron 784-256-10 trains 4.8 times as long. A whole secure
//            round takes 1.5 times as long (784-256-1, one pass over 4,000 patients).
//  Size:     32 k + 8 k floats of scratch.
//  Error:    each element is one sum over k in order, by fused multiply-adds: off by at most k 2^-24 times sum |a||b|.
//  Repeats:  the order of that sum is fixed. It does not depend on vector width, tile or the other sizes, so both forms
//            give the same bits. Never split k, and never add a second accumulator.

using System.Numerics.Tensors;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;
using FedActors.Core.Numerics;

namespace FedActors.Learning.Numerics;

/// <summary>
/// A view of a matrix: element (i, j) is at <c>At[i * Row + j * Column]</c>. A transpose uses the same memory.
/// </summary>
internal readonly unsafe struct MatrixView(float* at, int row, int column)
{
    public float* At { get; } = at;

    public int Row { get; } = row;

    public int Column { get; } = column;

    public MatrixView Transposed => new(At, Column, Row);

    /// <summary>The rows from an index on.</summary>
    public MatrixView From(int row) => new(At + (nint)row * Row, Row, Column);
}

/// <summary>C = A B + beta C.</summary>
internal static unsafe class MatrixProduct
{
    /// <summary>Rows of C in one tile. A smaller tile at the end of C costs as much, plus a copy for each
    /// panel.</summary>
    public const int TileRows = 8;

    private const int TileColumns = 32;

    // The distance in rows of B between the copied row and the prefetched row.
    private const int Ahead = 24;

    /// <summary>The length of the scratch memory in floats.</summary>
    public static int ScratchLength(int k) => (TileRows + TileColumns) * k + TileRows * TileColumns;

    /// <param name="a">m × k.</param>
    /// <param name="b">k × n.</param>
    /// <param name="c">m × n, row-major; overwritten.</param>
    /// <param name="cRow">The distance between two rows of C.</param>
    /// <param name="beta">If 0, C is not read.</param>
    /// <param name="scratch"><see cref="ScratchLength"/> floats, at a multiple of 64 bytes.</param>
    public static void Run(
        int m, int n, int k, MatrixView a, MatrixView b, float* c, int cRow, float beta, float* scratch, SimdForm form)
    {
        if (m == 1 && b.Column == 1 && beta == 0)
        {
            MultiplyRow(k, a, b, new Span<float>(c, n));
            return;
        }
        var tile = scratch;
        var panel = tile + TileRows * TileColumns;
        var edge = panel + TileColumns * k;
        var width = WidthOf(form);
        for (var j = 0; j < n; j += width)
        {
            var columns = Math.Min(width, n - j);
            PackPanel(k, b, j, columns, panel, width);
            var height = form == SimdForm.Vector512 ? TileRows : TileRows / 2;
            for (var i = 0; i < m; i += height)
            {
                var rows = Math.Min(height, m - i);
                var from = a.At + (nint)i * a.Row;
                var row = a.Row;
                var column = a.Column;
                if (rows < height)
                {
                    PackEdge(k, from, row, column, rows, edge);
                    from = edge;
                    row = 1;
                    column = TileRows;
                }
                // A whole tile is written directly to C. A tile at an edge is computed in scratch memory and copied.
                var isWhole = rows == height && columns == width;
                var into = c + (nint)i * cRow + j;
                var target = isWhole ? new Target(into, cRow, beta) : new Target(tile, TileColumns, 0);
                if (beta != 0)
                    FetchRows(into + height * (nint)cRow, cRow, height);
                if (form == SimdForm.Vector512)
                    Tile512(k, from, row, column, panel, target);
                else
                    Tile256(k, from, row, column, panel, target);
                if (!isWhole)
                    Store(tile, into, cRow, rows, columns, beta);
            }
        }
    }

    // One row uses each element of B once, so a copy of B would take longer than the product.
    private static void MultiplyRow(int k, MatrixView a, MatrixView b, Span<float> c)
    {
        c.Clear();
        for (var p = 0; p < k; p++)
            TensorPrimitives.FusedMultiplyAdd(new Span<float>(b.From(p).At, c.Length), a.At[(nint)p * a.Column], c, c);
    }

    private static int WidthOf(SimdForm form) => form == SimdForm.Vector256 ? TileColumns / 2 : TileColumns;

    private static void PackPanel(int k, MatrixView b, int first, int columns, float* panel, int width)
    {
        var from = b.At + (nint)first * b.Column;
        if (b.Column == 1 && columns == width)
        {
            for (var p = 0; p < k; p++, from += b.Row, panel += width)
            {
                FetchRows(from + Ahead * (nint)b.Row, b.Row, 1);
                for (var j = 0; j < width; j += 16)
                    Vector512.Load(from + j).StoreAligned(panel + j);
            }
            return;
        }
        for (var p = 0; p < k; p++, from += b.Row, panel += width)
        {
            new Span<float>(panel, width).Clear();
            for (var j = 0; j < columns; j++)
                panel[j] = from[(nint)j * b.Column];
        }
    }

    // Prefetching saves 3 to 10 % of a step: between two products, the weights of a real layer leave the second-level
    // cache, and the CPU does not prefetch distant rows. A hint never changes a result and may point to any address.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static void FetchRows(float* at, nint row, int rows)
    {
        if (!Sse.IsSupported)
            return;
        for (var i = 0; i < rows; i++, at += row)
        {
            Sse.Prefetch0(at);
            Sse.Prefetch0(at + 16);
        }
    }

    private static void PackEdge(int k, float* from, int row, int column, int rows, float* edge)
    {
        for (var p = 0; p < k; p++, from += column, edge += TileRows)
        {
            Vector256<float>.Zero.Store(edge);
            for (var i = 0; i < rows; i++)
                edge[i] = from[(nint)i * row];
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void Tile512(int k, float* a, nint row, nint column, float* panel, Target target)
    {
        var c00 = Vector512<float>.Zero;
        var c01 = Vector512<float>.Zero;
        var c10 = Vector512<float>.Zero;
        var c11 = Vector512<float>.Zero;
        var c20 = Vector512<float>.Zero;
        var c21 = Vector512<float>.Zero;
        var c30 = Vector512<float>.Zero;
        var c31 = Vector512<float>.Zero;
        var c40 = Vector512<float>.Zero;
        var c41 = Vector512<float>.Zero;
        var c50 = Vector512<float>.Zero;
        var c51 = Vector512<float>.Zero;
        var c60 = Vector512<float>.Zero;
        var c61 = Vector512<float>.Zero;
        var c70 = Vector512<float>.Zero;
        var c71 = Vector512<float>.Zero;
        var row3 = 3 * row;
        for (var p = 0; p < k; p++, a += column, panel += TileColumns)
        {
            var q = a + 4 * row;
            var b0 = Vector512.LoadAligned(panel);
            var b1 = Vector512.LoadAligned(panel + 16);
            Vector512<float> x;
            x = Vector512.Create(*a);
            c00 = Vector512.FusedMultiplyAdd(x, b0, c00);
            c01 = Vector512.FusedMultiplyAdd(x, b1, c01);
            x = Vector512.Create(a[row]);
            c10 = Vector512.FusedMultiplyAdd(x, b0, c10);
            c11 = Vector512.FusedMultiplyAdd(x, b1, c11);
            x = Vector512.Create(a[2 * row]);
            c20 = Vector512.FusedMultiplyAdd(x, b0, c20);
            c21 = Vector512.FusedMultiplyAdd(x, b1, c21);
            x = Vector512.Create(a[row3]);
            c30 = Vector512.FusedMultiplyAdd(x, b0, c30);
            c31 = Vector512.FusedMultiplyAdd(x, b1, c31);
            x = Vector512.Create(*q);
            c40 = Vector512.FusedMultiplyAdd(x, b0, c40);
            c41 = Vector512.FusedMultiplyAdd(x, b1, c41);
            x = Vector512.Create(q[row]);
            c50 = Vector512.FusedMultiplyAdd(x, b0, c50);
            c51 = Vector512.FusedMultiplyAdd(x, b1, c51);
            x = Vector512.Create(q[2 * row]);
            c60 = Vector512.FusedMultiplyAdd(x, b0, c60);
            c61 = Vector512.FusedMultiplyAdd(x, b1, c61);
            x = Vector512.Create(q[row3]);
            c70 = Vector512.FusedMultiplyAdd(x, b0, c70);
            c71 = Vector512.FusedMultiplyAdd(x, b1, c71);
        }
        target.Put(0, c00, c01);
        target.Put(1, c10, c11);
        target.Put(2, c20, c21);
        target.Put(3, c30, c31);
        target.Put(4, c40, c41);
        target.Put(5, c50, c51);
        target.Put(6, c60, c61);
        target.Put(7, c70, c71);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void Tile256(int k, float* a, nint row, nint column, float* panel, Target target)
    {
        var c00 = Vector256<float>.Zero;
        var c01 = Vector256<float>.Zero;
        var c10 = Vector256<float>.Zero;
        var c11 = Vector256<float>.Zero;
        var c20 = Vector256<float>.Zero;
        var c21 = Vector256<float>.Zero;
        var c30 = Vector256<float>.Zero;
        var c31 = Vector256<float>.Zero;
        for (var p = 0; p < k; p++, a += column, panel += TileColumns / 2)
        {
            var b0 = Vector256.LoadAligned(panel);
            var b1 = Vector256.LoadAligned(panel + 8);
            Vector256<float> x;
            x = Vector256.Create(*a);
            c00 = Vector256.FusedMultiplyAdd(x, b0, c00);
            c01 = Vector256.FusedMultiplyAdd(x, b1, c01);
            x = Vector256.Create(a[row]);
            c10 = Vector256.FusedMultiplyAdd(x, b0, c10);
            c11 = Vector256.FusedMultiplyAdd(x, b1, c11);
            x = Vector256.Create(a[2 * row]);
            c20 = Vector256.FusedMultiplyAdd(x, b0, c20);
            c21 = Vector256.FusedMultiplyAdd(x, b1, c21);
            x = Vector256.Create(a[3 * row]);
            c30 = Vector256.FusedMultiplyAdd(x, b0, c30);
            c31 = Vector256.FusedMultiplyAdd(x, b1, c31);
        }
        target.Put(0, c00, c01);
        target.Put(1, c10, c11);
        target.Put(2, c20, c21);
        target.Put(3, c30, c31);
    }

    private static void Store(float* tile, float* c, int cRow, int rows, int columns, float beta)
    {
        for (var i = 0; i < rows; i++, tile += TileColumns, c += cRow)
        {
            var j = 0;
            for (; j <= columns - 4; j += 4)
            {
                var sums = Vector128.LoadAligned(tile + j);
                if (beta != 0)
                    sums = Vector128.FusedMultiplyAdd(Vector128.Load(c + j), Vector128.Create(beta), sums);
                sums.Store(c + j);
            }
            for (; j < columns; j++)
                c[j] = beta == 0 ? tile[j] : MathF.FusedMultiplyAdd(c[j], beta, tile[j]);
        }
    }

    /// <summary>Writes a tile: C = sums + beta C.</summary>
    private readonly struct Target(float* c, nint row, float beta)
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void Put(int i, Vector512<float> left, Vector512<float> right)
        {
            var into = c + i * row;
            if (beta != 0)
            {
                left = Vector512.FusedMultiplyAdd(Vector512.Load(into), Vector512.Create(beta), left);
                right = Vector512.FusedMultiplyAdd(Vector512.Load(into + 16), Vector512.Create(beta), right);
            }
            left.Store(into);
            right.Store(into + 16);
        }

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void Put(int i, Vector256<float> left, Vector256<float> right)
        {
            var into = c + i * row;
            if (beta != 0)
            {
                left = Vector256.FusedMultiplyAdd(Vector256.Load(into), Vector256.Create(beta), left);
                right = Vector256.FusedMultiplyAdd(Vector256.Load(into + 8), Vector256.Create(beta), right);
            }
            left.Store(into);
            right.Store(into + 8);
        }
    }
}
