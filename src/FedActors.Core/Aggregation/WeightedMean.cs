//  Weighted sum of updates
//      The sum over u of weight(u) · update(u). It is calculated in blocks whose sums stay in the second-level cache.
//  Repeats:  every processor gives the same bits. The products of each coordinate are added in the order of the
//            updates, in binary64 with fused multiply-adds.
//  Error:    at most n · 2^-53 times the sum of the absolute products.

using System.Numerics.Tensors;

namespace FedActors.Core.Aggregation;

/// <summary>Weighted means of single updates.</summary>
public static class WeightedMean
{
    private const int Block = 4096;

    /// <summary>The weighted sum of all updates.</summary>
    /// <param name="weights">One for each update. For a mean, their sum is 1. An update with weight 0 is not
    /// read.</param>
    /// <param name="sum">The same length as an update. Overwritten.</param>
    /// <exception cref="ArgumentException">A length is wrong.</exception>
    public static void Of(SingleUpdates updates, ReadOnlySpan<double> weights, Span<double> sum)
    {
        if (weights.Length != updates.Count || sum.Length != updates.Length)
            throw new ArgumentException(
                $"Needs {updates.Count} weights and {updates.Length} sums, not {weights.Length} and {sum.Length}.");
        Span<double> wide = new double[Block];
        sum.Clear();
        foreach (var (at, size) in updates.Blocks(Block))
        {
            var into = sum.Slice(at, size);
            for (var update = 0; update < weights.Length; update++)
            {
                if (weights[update] == 0)
                    continue;
                TensorPrimitives.ConvertTruncating(updates.Row(update), wide);
                TensorPrimitives.FusedMultiplyAdd(wide[..into.Length], weights[update], into, into);
            }
        }
    }
}
