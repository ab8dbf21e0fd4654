//  Sums over eight lanes
//      Term i goes to lane i mod 8 with a fused multiply-add. At the end the lanes are added in halves.
//  Repeats:  the order does not depend on the width of the machine's vectors, so every machine gives the same bits.
//            TensorPrimitives does not promise this. So these sums exist for their bits, not for their speed.
//  Error:    a dot product of n terms is off by at most about (n/8 + 4) 2^-53 times the sum of the terms' magnitudes.

using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;

namespace FedActors.Core.Numerics;

/// <summary>Computes sums that are bit-identical on every machine.</summary>
public static class DeterministicSum
{
    public const int Count = 8;

    /// <summary>Sum of the products of two vectors.</summary>
    /// <param name="right">As long as <paramref name="left"/>.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static double Dot(ReadOnlySpan<double> left, ReadOnlySpan<double> right)
    {
        if (left.Length != right.Length)
            throw new ArgumentException($"The vectors have {left.Length} and {right.Length} terms.", nameof(right));
        var sum = Vector512<double>.Zero;
        var index = 0;
        for (; index <= left.Length - Count; index += Count)
            sum =
                Vector512.FusedMultiplyAdd(Vector512.Create(left.Slice(index, Count)),
                    Vector512.Create(right.Slice(index, Count)), sum);
        if (index == left.Length)
            return HorizontalSum(sum);
        return HorizontalSum(Vector512.FusedMultiplyAdd(LoadRest(left, index), LoadRest(right, index), sum));
    }

    /// <summary>The Euclidean norm, added in double precision. The squares are exact, and can neither overflow nor
    /// become subnormal.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static double Norm(ReadOnlySpan<float> values)
    {
        var sum = Vector512<double>.Zero;
        var index = 0;
        for (; index <= values.Length - Count; index += Count)
        {
            var lanes = Widen(Vector256.Create(values.Slice(index, Count)));
            sum = Vector512.FusedMultiplyAdd(lanes, lanes, sum);
        }
        var total = HorizontalSum(sum);
        foreach (double value in values[index..])
            total += value * value;
        return Math.Sqrt(total);
    }

    /// <summary>Eight numbers in double precision.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static Vector512<double> Widen(Vector256<float> lanes)
    {
        if (Avx512F.IsSupported)
            return Avx512F.ConvertToVector512Double(lanes);
        var (low, high) = Vector256.Widen(lanes);
        return Vector512.Create(low, high);
    }

    /// <summary>Converts whole numbers from doubles to integers.</summary>
    /// <param name="lanes">Each whole, between -2^51 and 2^51.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static Vector512<long> ToInt64(Vector512<double> lanes)
    {
        if (Avx512DQ.IsSupported)
            return Avx512DQ.ConvertToVector512Int64(lanes);
        // From 2^52 to 2^53 the last bit of a double has the value 1, so adding to the double adds the same number to
        // its bits.
        var middle = Vector512.Create(1.5 * (1L << 52));
        return (lanes + middle).AsInt64() - middle.AsInt64();
    }

    /// <summary>The sum of the lanes, added in halves.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static double HorizontalSum(Vector512<double> lanes)
    {
        var four = lanes.GetLower() + lanes.GetUpper();
        var two = four.GetLower() + four.GetUpper();
        return two[0] + two[1];
    }

    // The last terms, and then zeros.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector512<double> LoadRest(ReadOnlySpan<double> terms, int index)
    {
        if (!Avx512F.IsSupported || terms.Length < Count)
            return CopyRest(terms[index..]);
        // A lane beyond the last one gives 0.
        var lanes = Vector512<long>.Indices + Vector512.Create((long)(Count - (terms.Length - index)));
        return Vector512.Shuffle(Vector512.Create(terms[^Count..]), lanes);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector512<double> CopyRest(ReadOnlySpan<double> terms) => Vector512.Create(
        ReadOrZero(terms, 0), ReadOrZero(terms, 1), ReadOrZero(terms, 2), ReadOrZero(terms, 3),
        ReadOrZero(terms, 4), ReadOrZero(terms, 5), ReadOrZero(terms, 6), 0);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static double ReadOrZero(ReadOnlySpan<double> terms, int index) => index < terms.Length ? terms[index] : 0;
}
