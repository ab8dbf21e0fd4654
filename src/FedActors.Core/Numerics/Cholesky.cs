//  Cholesky's factorisation that skips dependent columns
//      Columns enter in a given order. A column is skipped if the earlier ones explain nearly all of its diagonal
//      element. R drops aliased terms in the same order. The scale of a column does not matter.
//  Source:   Golub, Van Loan, "Matrix Computations", 2013, 4.2.
//  Repeats:  every platform gives the same bits. MathNet does not promise this, and all hospitals must agree.

namespace FedActors.Core.Numerics;

/// <summary>Solves linear systems with a symmetric positive semidefinite matrix by Cholesky decomposition.</summary>
public sealed class Cholesky
{
    private readonly List<int> _kept = [];
    private readonly List<double[]> _lower = [];

    /// <param name="matrix">Gives the element of a row and a column.</param>
    /// <param name="columns">The columns to use, in order.</param>
    /// <param name="tolerance">The share of its diagonal element that must remain of a column.</param>
    public Cholesky(Func<int, int, double> matrix, IEnumerable<int> columns, double tolerance)
    {
        foreach (var column in columns)
        {
            var row = SolveLower([.. _kept.Select(earlier => matrix(earlier, column))]);
            var diagonal = matrix(column, column);
            var pivot = diagonal - DeterministicSum.Dot(row, row);
            if (pivot > tolerance * Math.Abs(diagonal))
            {
                _kept.Add(column);
                _lower.Add([.. row, Math.Sqrt(pivot)]);
            }
        }
    }

    /// <summary>The columns that were not skipped.</summary>
    public IReadOnlyList<int> Kept => _kept;

    /// <summary>The logarithm of the determinant of the kept columns.</summary>
    public double LogDeterminant => 2 * _lower.Sum(row => PortableMath.Log(row[^1]));

    /// <summary>Solves the equations of the kept columns. All other unknowns are 0.</summary>
    public double[] Solve(double[] right) =>
        SolveUpper(SolveLower([.. _kept.Select(column => right[column])]), right.Length);

    /// <summary>Turns independent standard normal numbers into ones whose covariance is the inverse of the matrix.
    /// </summary>
    public double[] Scatter(double[] normals) => SolveUpper(normals[.._kept.Count], normals.Length);

    private double[] SolveUpper(double[] rest, int length)
    {
        var solution = new double[length];
        for (var i = rest.Length - 1; i >= 0; i--)
        {
            var row = _lower[i];
            var unknown = rest[i] / row[i];
            solution[_kept[i]] = unknown;
            ShortVector.AddMultiple(row.AsSpan(0, i), -unknown, rest);
        }
        return solution;
    }

    private double[] SolveLower(double[] values)
    {
        for (var i = 0; i < values.Length; i++)
            values[i] = (values[i] - DeterministicSum.Dot(_lower[i].AsSpan(0, i), values.AsSpan(0, i))) / _lower[i][i];
        return values;
    }
}
