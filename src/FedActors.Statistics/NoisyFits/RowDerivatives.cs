using System.Numerics.Tensors;
using FedActors.Core.Numerics;

namespace FedActors.Statistics.NoisyFits;

/// <summary>The score and the information of one row, in the coordinates of a <see cref="Frame"/>. Each call of
/// <see cref="Evaluate"/> overwrites them all, so nothing passes from one row to the next.</summary>
internal sealed class RowDerivatives(NoisyModel model, ColumnScale[] scales, Frame frame)
{
    private readonly double[][] _axes = frame.FindAxes().Rows;

    // The part of a direction that the slopes give.
    private readonly double[] _shared = new double[model.Size];

    /// <summary>One for each intercept. They give the information.</summary>
    public RowPart[] Parts { get; } =
        [.. Enumerable.Range(0, model.Family.Intercepts).Select(_ => new RowPart(model.Size))];

    public double[] Score { get; } = new double[model.Size];

    /// <summary>The Euclidean length of the score.</summary>
    public double Length { get; private set; }

    /// <summary>The trace of the information. It is at least the Frobenius norm.</summary>
    public double Trace { get; private set; }

    public void Evaluate(ModelRow row)
    {
        var intercepts = Parts.Length;
        var predictor = row.Offset;
        Array.Clear(_shared);
        for (var k = 0; k < row.Columns.Length; k++)
        {
            var standardised = (row.Columns[k] - scales[k].Centre) / scales[k].Scale;
            predictor += frame.Point[intercepts + k] * standardised;
            TensorPrimitives.MultiplyAdd(_axes[intercepts + k], standardised, _shared, _shared);
        }
        model.Family.Evaluate(row, predictor, frame.Point.AsSpan(0, intercepts), Parts);

        Array.Clear(Score);
        Trace = 0;
        for (var k = 0; k < intercepts; k++)
        {
            var part = Parts[k];
            TensorPrimitives.Add<double>(_axes[k], _shared, part.Direction);
            TensorPrimitives.MultiplyAdd(part.Direction, part.Residual, Score, Score);
            Trace += part.Variance * EightLanes.Dot(part.Direction, part.Direction);
        }
        Length = Math.Sqrt(EightLanes.Dot(Score, Score));
    }
}
