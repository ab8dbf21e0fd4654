//  A small symmetric matrix
//      Jacobi's rotations find its eigenvalues. So any function of a number also applies to the matrix.
//  Source:   Golub, Van Loan, "Matrix Computations", 2013, 8.5.
//  Repeats:  every platform gives the same bits. MathNet does not promise this, and all hospitals must agree.


namespace FedActors.Core.Numerics;

/// <summary>A symmetric matrix stored as full rows, which must not be modified.</summary>
public sealed record SymmetricMatrix(double[][] Rows)
{
    private const int MaxSweeps = 50;

    // An element below this share of its two diagonal elements is a rounding error.
    private const double Negligible = 1e-17;

    public int Size => Rows.Length;

    public double Trace => Rows.Select((row, i) => row[i]).Sum();

    /// <summary>The sum of the squares of all elements.</summary>
    public double SquaredNorm => Rows.Sum(row => DeterministicSum.Dot(row, row));

    /// <param name="element">Gets a row, and a column that is not larger.</param>
    public static SymmetricMatrix Create(int size, Func<int, int, double> element)
    {
        double[][] rows = [.. Enumerable.Range(0, size).Select(_ => new double[size])];
        for (var i = 0; i < size; i++)
        {
            for (var j = 0; j <= i; j++)
                rows[i][j] = rows[j][i] = element(i, j);
        }
        return new SymmetricMatrix(rows);
    }

    public static SymmetricMatrix FromDiagonal(IReadOnlyList<double> diagonal) =>
        Create(diagonal.Count, (i, j) => i == j ? diagonal[i] : 0);

    public SymmetricMatrix Add(SymmetricMatrix other) => Create(Size, (i, j) => Rows[i][j] + other.Rows[i][j]);

    public SymmetricMatrix AddToDiagonal(double value) => Create(Size, (i, j) => Rows[i][j] + (i == j ? value : 0));

    public SymmetricMatrix Multiply(double factor) => Create(Size, (i, j) => factor * Rows[i][j]);

    public double[] Multiply(double[] vector) => Array.ConvertAll(Rows, row => DeterministicSum.Dot(row, vector));

    /// <summary>This matrix, times the middle one, times this matrix.</summary>
    public SymmetricMatrix Sandwich(SymmetricMatrix middle) => middle.Transform(Rows);

    /// <summary>The matrix with these rows, times this matrix, times the transpose of the first.</summary>
    public SymmetricMatrix Transform(double[][] rows)
    {
        var right = Array.ConvertAll(rows, Multiply);
        return Create(rows.Length, (i, j) => DeterministicSum.Dot(rows[i], right[j]));
    }

    /// <summary>This matrix plus a multiple of the outer product of a vector with itself.</summary>
    public SymmetricMatrix AddOuter(double[] vector, double factor) =>
        Create(Size, (i, j) => Rows[i][j] + factor * vector[i] * vector[j]);

    /// <summary>The left vector, times this matrix, times the right one.</summary>
    public double Multiply(double[] left, double[] right) => DeterministicSum.Dot(left, Multiply(right));

    /// <summary>The matrix with the same eigenvectors, and with this function of each eigenvalue.</summary>
    public SymmetricMatrix Apply(Func<double, double> function)
    {
        var rest = Array.ConvertAll(Rows, row => row.ToArray());
        var vectors = Create(Size, (i, j) => i == j ? 1 : 0).Rows;
        var sweeps = 0;
        while (sweeps < MaxSweeps && Sweep(rest, vectors))
            sweeps++;
        double[] values = [.. rest.Select((row, i) => function(row[i]))];
        var scaled = Array.ConvertAll(vectors, row => row.Zip(values, (part, value) => part * value).ToArray());
        return Create(Size, (i, j) => DeterministicSum.Dot(scaled[i], vectors[j]));
    }

    // Clears each element off the diagonal once. Returns whether any needed it.
    private static bool Sweep(double[][] matrix, double[][] vectors)
    {
        var hasRotated = false;
        for (var p = 0; p < matrix.Length; p++)
        {
            for (var q = p + 1; q < matrix.Length; q++)
            {
                if (Math.Abs(matrix[p][q]) <= Negligible * (Math.Abs(matrix[p][p]) + Math.Abs(matrix[q][q])))
                    continue;
                Rotate(matrix, vectors, p, q);
                hasRotated = true;
            }
        }
        return hasRotated;
    }

    private static void Rotate(double[][] matrix, double[][] vectors, int p, int q)
    {
        var ratio = (matrix[q][q] - matrix[p][p]) / (2 * matrix[p][q]);
        var tangent = Math.CopySign(1, ratio) / (Math.Abs(ratio) + Math.Sqrt(1 + ratio * ratio));
        var cosine = 1 / Math.Sqrt(1 + tangent * tangent);
        var sine = tangent * cosine;
        for (var k = 0; k < matrix.Length; k++)
        {
            Turn(ref matrix[k][p], ref matrix[k][q]);
            Turn(ref vectors[k][p], ref vectors[k][q]);
        }
        for (var k = 0; k < matrix.Length; k++)
            Turn(ref matrix[p][k], ref matrix[q][k]);
        matrix[p][q] = matrix[q][p] = 0;

        void Turn(ref double first, ref double second) =>
            (first, second) = (cosine * first - sine * second, sine * first + cosine * second);
    }
}
