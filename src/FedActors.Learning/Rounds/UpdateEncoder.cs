//  From a trainer's update to its bytes
//      take out the running statistics -> shorten the rest -> encode, block by block.
//  Statistics: travel among the details, with the range of a model's numbers. Their places among the values hold 0. So
//            a large variance shortens no update, and no optimiser sees it. With differential privacy, they are not
//            sent.
//  Shortens: an update with a coordinate beyond the range, with one factor for all coordinates. This keeps the update's
//            direction. Otherwise, with a small range, the sum would show the signs of single parties' coordinates.
//  Memory:   one block. The update may lie in the buffer that receives its encoding: UpdateBuffer.cs.

using System.Collections.Immutable;
using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using FedActors.Core.Quantization;
using FedActors.Learning.Models;

namespace FedActors.Learning.Rounds;

/// <summary>Brings one hospital's update into the range of a code, and encodes it.</summary>
/// <param name="layout">The tensors of the update.</param>
/// <param name="encoding">The round's code.</param>
/// <param name="model">The round's model.</param>
internal sealed class UpdateEncoder(ModelLayout layout, UpdateEncoding encoding, GlobalModel model)
{
    private const int Block = 1 << 13;

    /// <summary>Encodes an update.</summary>
    /// <param name="element">The type of the update's numbers.</param>
    /// <param name="update">All finite. Its content is destroyed.</param>
    /// <param name="details">The weight, and what the training says about itself.</param>
    /// <param name="encoded">Length <see cref="UpdateEncoding.Bytes"/>; overwritten.</param>
    /// <returns>The tensors that exceeded their range, as indexes in <see cref="ModelLayout.Tensors"/>.</returns>
    public ImmutableArray<int> Encode(ElementType element, Span<byte> update, UpdateDetails details, Span<byte> encoded)
    {
        var range = encoding.GetRange(details.Weight);
        var statistics = new List<double>();
        var beyond = ImmutableArray.CreateBuilder<int>();
        var largest = 0.0;
        for (var index = 0; index < layout.Tensors.Length; index++)
        {
            var tensor = layout.Tensors[index];
            var numbers = update[element.Locate(tensor.Offset, tensor.Length)];
            if (tensor.IsStatistic)
            {
                if (encoding.DescribesTraining && !CollectStatistics(tensor, element, numbers, statistics))
                    beyond.Add(index);
                numbers.Clear();
                continue;
            }
            var magnitude = FindLargest(element, numbers);
            if (magnitude > range)
                beyond.Add(index);
            largest = Math.Max(largest, magnitude);
        }
        var isShortened = largest > range;
        // The next smaller number covers the rounding error of the division, so that no product is beyond the range.
        var factor = isShortened ? Math.BitDecrement(range / largest) : 1;
        WriteValues(element, update, factor, details.Weight, encoded);
        var tensors = beyond.ToImmutable();
        if (encoding.DescribesTraining)
            details =
                details with { IsShortened = isShortened, Statistics = [.. statistics], OutOfRangeTensors = tensors };
        encoding.WriteDetails(details, encoded);
        return tensors;
    }

    private static double FindLargest(ElementType element, ReadOnlySpan<byte> numbers)
    {
        if (numbers.IsEmpty)
            return 0;
        if (element == ElementType.Float64)
            return Math.Abs(TensorPrimitives.MaxMagnitude(MemoryMarshal.Cast<byte, double>(numbers)));
        return Math.Abs(TensorPrimitives.MaxMagnitude(MemoryMarshal.Cast<byte, float>(numbers)));
    }

    // Returns false if a statistic had to be cut to the range.
    private bool CollectStatistics(
        ModelTensor tensor, ElementType element, ReadOnlySpan<byte> numbers, List<double> statistics)
    {
        var changes = new double[tensor.Length];
        var before = new double[tensor.Length];
        element.Read(numbers, changes);
        model.Element.Read(model.ParameterBytes().Span[model.Element.Locate(tensor.Offset, tensor.Length)], before);
        var fits = true;
        for (var i = 0; i < changes.Length; i++)
        {
            var limited = Math.Clamp(changes[i], -ModelBound.Weight - before[i], ModelBound.Weight - before[i]);
            fits &= limited == changes[i];
            statistics.Add(limited);
        }
        return fits;
    }

    private void WriteValues(
        ElementType element, ReadOnlySpan<byte> update, double factor, long weight, Span<byte> encoded)
    {
        var block = new double[Math.Min(Block, layout.Length)];
        for (var index = 0; index < layout.Length; index += Block)
        {
            var values = block.AsSpan(0, Math.Min(Block, layout.Length - index));
            element.Read(update[element.Locate(index, values.Length)], values);
            TensorPrimitives.Multiply(values, factor, values);
            encoding.WriteValues(index, values, weight, encoded);
        }
    }
}
