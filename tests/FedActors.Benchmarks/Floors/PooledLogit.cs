using System.Numerics.Tensors;
using System.Runtime.CompilerServices;
using DuckDB.NET.Data;
using MathNet.Numerics.LinearAlgebra;

namespace FedActors.Benchmarks.Floors;

/// <summary>DuckDB reads a file on one thread. Newton's method then fits the column y on the columns x*.</summary>
internal static class PooledLogit
{
    // The rows of one block stay in the processor's cache.
    private const int Block = 256;

    /// <returns>The coefficients, the intercept first.</returns>
    public static double[] Fit(string file)
    {
        var columns = Read(file);
        var outcome = columns[0];
        columns[0] = [.. Enumerable.Repeat(1.0, outcome.Length)];
        var coefficients = Vector<double>.Build.Dense(columns.Length);
        for (var change = 1.0; change > 1e-8;)
        {
            var step = FindStep(columns, outcome, coefficients.AsArray());
            change = step.AbsoluteMaximum();
            coefficients += step;
        }
        return coefficients.AsArray();
    }

    private static double[][] Read(string file)
    {
        using var database = new DuckDBConnection("DataSource=:memory:");
        database.Open();
        using var command = database.CreateCommand();
        command.CommandText =
            $"SET threads = 1; CREATE TABLE t AS SELECT y::DOUBLE, COLUMNS('^x')::DOUBLE FROM '{file}'";
        command.ExecuteNonQuery();
        command.CommandText = "FROM t";
        using var rows = command.ExecuteReader();
        var columns = Enumerable.Range(0, rows.FieldCount).Select(_ => new List<double>()).ToArray();
        while (rows.Read())
        {
            for (var k = 0; k < columns.Length; k++)
                columns[k].Add(rows.GetDouble(k));
        }
        return Array.ConvertAll(columns, column => column.ToArray());
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static Vector<double> FindStep(double[][] columns, double[] outcome, double[] coefficients)
    {
        var gradient = new double[columns.Length];
        var hessian = new double[columns.Length, columns.Length];
        var buffer = new double[3 * Block];
        for (var first = 0; first < outcome.Length; first += Block)
        {
            var rows = Math.Min(Block, outcome.Length - first);
            var residuals = buffer.AsSpan(0, rows);
            var weights = buffer.AsSpan(Block, rows);
            var weighted = buffer.AsSpan(2 * Block, rows);
            residuals.Clear();
            for (var k = 0; k < columns.Length; k++)
                TensorPrimitives.MultiplyAdd(columns[k].AsSpan(first, rows), coefficients[k], residuals, residuals);
            for (var i = 0; i < rows; i++)
            {
                var mean = 1 / (1 + Math.Exp(-residuals[i]));
                residuals[i] = outcome[first + i] - mean;
                weights[i] = mean * (1 - mean);
            }
            for (var k = 0; k < columns.Length; k++)
            {
                gradient[k] += TensorPrimitives.Dot<double>(columns[k].AsSpan(first, rows), residuals);
                TensorPrimitives.Multiply<double>(columns[k].AsSpan(first, rows), weights, weighted);
                for (var j = k; j < columns.Length; j++)
                {
                    hessian[k, j] += TensorPrimitives.Dot<double>(columns[j].AsSpan(first, rows), weighted);
                    hessian[j, k] = hessian[k, j];
                }
            }
        }
        return Matrix<double>.Build.DenseOfArray(hessian).Solve(Vector<double>.Build.Dense(gradient));
    }
}
