using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;

namespace FedActors.Core.Numerics;

/// <summary>Arithmetic on the few numbers of one row. It gives the same bits as <c>TensorPrimitives</c>, whose checks
/// take longer than such a row.</summary>
public static class ShortVector
{
    /// <summary>Adds factor × x to the start of the sums. It rounds the product and the sum.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void AddMultiple(ReadOnlySpan<double> x, double factor, Span<double> sums)
    {
        sums = sums[..x.Length];
        var k = 0;
        for (; k + Vector256<double>.Count <= x.Length; k += Vector256<double>.Count)
            (Load(x, k) * factor + Load(sums, k)).StoreUnsafe(ref sums[k]);
        for (; k < x.Length; k++)
            sums[k] += x[k] * factor;
    }

    /// <summary>As <see cref="AddMultiple"/>, but it rounds only once.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void AddFusedMultiple(ReadOnlySpan<double> x, double factor, Span<double> sums)
    {
        sums = sums[..x.Length];
        var factors = Vector256.Create(factor);
        var k = 0;
        for (; k + Vector256<double>.Count <= x.Length; k += Vector256<double>.Count)
            Vector256.FusedMultiplyAdd(Load(x, k), factors, Load(sums, k)).StoreUnsafe(ref sums[k]);
        for (; k < x.Length; k++)
            sums[k] = Math.FusedMultiplyAdd(x[k], factor, sums[k]);
    }

    /// <summary>Four numbers from an index on. The caller has checked that they exist.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal static Vector256<double> Load(ReadOnlySpan<double> numbers, int index) =>
        Vector256.LoadUnsafe(in MemoryMarshal.GetReference(numbers), (nuint)index);
}
