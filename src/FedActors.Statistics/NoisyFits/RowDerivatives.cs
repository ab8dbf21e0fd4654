using System.Collections.Immutable;
using System.Numerics.Tensors;
using FedActors.Core.Numerics;
using FedActors.Tables.PrivateQueries;

namespace FedActors.Statistics.NoisyFits;

/// <summary>The score and the information of one row, in the coordinates of a <see cref="Whitening"/>.</summary>
/// <param name="scratch">Holds all its numbers.</param>
internal readonly ref struct RowDerivatives(Span<double> scratch, int size, int intercepts)
{
    private readonly Span<double> _directions = scratch[(size + intercepts)..];

    public Span<double> Score { get; } = scratch[..size];

    /// <summary>The <see cref="ScoreContribution.Variance"/> for each intercept.</summary>
    public Span<double> Variances { get; } = scratch.Slice(size, intercepts);

    /// <summary>The Euclidean length of the score.</summary>
    public double Norm { get; init; }

    /// <summary>The trace of the information. It is at least the Frobenius norm.</summary>
    public double Trace { get; init; }

    public Span<double> GetDirection(int intercept) => _directions.Slice(intercept * size, size);
}

/// <summary>Differentiates the log-likelihood of a row at the point of a <see cref="Whitening"/>.</summary>
internal sealed class ScoreFunction(INoisyFamily family, ImmutableArray<ColumnScale> scales, Whitening whitening)
{
    private readonly INoisyFamily _family = family;
    private readonly ImmutableArray<ColumnScale> _scales = scales;
    private readonly ImmutableArray<double> _point = [.. whitening.Point];
    private readonly ImmutableArray<double> _axes =
        [.. whitening.InvertSqrtInformation().Rows.SelectMany(axis => axis)];

    public int ScratchLength => (Size + 1) * (_family.Intercepts + 1);

    private int Size => _point.Length;

    public RowDerivatives Evaluate(PatientRow row, Span<double> scratch)
    {
        var intercepts = _family.Intercepts;
        var predictor = row.Offset;
        // The part of a direction that the slopes give.
        Span<double> shared = stackalloc double[Size];
        for (var k = 0; k < row.Terms.Length; k++)
        {
            var standardised = (row.Terms[k] - _scales[k].Centre) / _scales[k].Scale;
            predictor += _point[intercepts + k] * standardised;
            TensorPrimitives.MultiplyAdd(GetAxis(intercepts + k), standardised, shared, shared);
        }

        var result = new RowDerivatives(scratch, Size, intercepts);
        var trace = 0.0;
        result.Score.Clear();
        for (var k = 0; k < intercepts; k++)
        {
            var part = _family.Evaluate(row, k, _point[k] + predictor);
            var direction = result.GetDirection(k);
            TensorPrimitives.Add(GetAxis(k), shared, direction);
            TensorPrimitives.MultiplyAdd(direction, part.Residual, result.Score, result.Score);
            result.Variances[k] = part.Variance;
            trace += part.Variance * DeterministicSum.Dot(direction, direction);
        }
        return result with { Norm = Math.Sqrt(DeterministicSum.Dot(result.Score, result.Score)), Trace = trace };
    }

    private ReadOnlySpan<double> GetAxis(int parameter) => _axes.AsSpan(parameter * Size, Size);
}
