namespace FedActors.Core.Numerics;

/// <summary>Stores a symmetric matrix as its upper triangle, row by row: (0,0), (0,1), ..., (0,n-1), (1,1),
/// ...</summary>
public static class PackedSymmetricMatrix
{
    /// <summary>Numbers stored for a matrix with <paramref name="order"/> rows: n(n+1)/2.</summary>
    /// <exception cref="OverflowException">The matrix is too large.</exception>
    public static int Length(int order) => checked((int)(order * (order + 1L) / 2));

    /// <summary>Index of the first stored number of row <paramref name="row"/>, its diagonal element.</summary>
    public static int RowStart(int order, int row) => row * order - row * (row - 1) / 2;

    /// <summary>Index of an element on either side of the diagonal.</summary>
    public static int Locate(int order, int row, int column) =>
        RowStart(order, Math.Min(row, column)) + Math.Abs(row - column);
}
