//  The range of each gradient in a sum
//      A hospital sends its weight times its mean gradient. The range of that number is 32 times the root mean square
//      of the earlier global gradients, which the optimiser keeps, times the weight of all invited hospitals.
//  Floor:    a weight that has had little gradient so far gets an eighth of its tensor's root mean square.
//  Round 1:  there is no earlier gradient, so GradientSizeStage has measured each tensor.
//  Every hospital derives the same bits from the shared state.

using System.Runtime.InteropServices;
using FedActors.Core.Quantization;
using FedActors.Learning.Models;

namespace FedActors.Learning.FedSgd;

/// <summary>The largest absolute value that a hospital can send for each weight in one round.</summary>
internal sealed class GradientRanges
{
    private const double Headroom = 32, FloorShare = 0.125;

    private readonly ModelLayout _layout;
    private readonly GlobalModel _model;
    private readonly double[] _floors;
    private readonly double _factor;

    /// <param name="model">The round's model, with the state of a <see cref="TorchOptimizer"/>.</param>
    /// <param name="round">From 1.</param>
    public GradientRanges(ModelLayout layout, GlobalModel model, int round, GradientSizes sizes)
    {
        _layout = layout;
        _model = model;
        var smallest = Headroom * sizes.Weight * TorchOptimizer.Epsilon;
        _factor = round == 1 ? 0 : Headroom * sizes.Weight / Math.Sqrt(TorchOptimizer.GetBiasOfSquares(round - 1));
        var floors = round == 1 ? sizes.Largest : layout.Tensors.Select(ComputeFloor);
        _floors = [.. floors.Select(floor => Math.Max(floor, smallest))];
    }

    private ReadOnlySpan<float> Squares =>
        MemoryMarshal.Cast<byte, float>(_model.ToBytes().AsSpan())[(2 * _layout.Length)..];

    /// <summary>The ranges of consecutive weights.</summary>
    public void Read(int index, Span<double> ranges)
    {
        var squares = Squares;
        for (var k = 0; k < _floors.Length; k++)
        {
            var tensor = _layout.Tensors[k];
            var end = Math.Min(tensor.Offset + tensor.Length, index + ranges.Length);
            for (var i = Math.Max(tensor.Offset, index); i < end; i++)
                ranges[i - index] = double.MaxNative(_factor * MathF.Sqrt(squares[i]), _floors[k]);
        }
    }

    // A vectorised sum would add in an order that depends on the processor.
    private double ComputeFloor(ModelTensor tensor)
    {
        var total = 0.0;
        foreach (var square in Squares.Slice(tensor.Offset, tensor.Length))
            total += square;
        return FloorShare * _factor * Math.Sqrt(total / Math.Max(1, tensor.Length));
    }
}
