using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;

namespace FedActors.Benchmarks.Floors;

/// <summary>The floor of a training: fused multiplications and additions in float32, which read no memory.</summary>
internal static class BareProducts
{
    // A processor runs two of them at once, and each takes four cycles.
    private const int Chains = 8;

    /// <returns>A number that depends on all products, so that the compiler keeps them.</returns>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static float Run(long products)
    {
        var half = Vector512.Create(0.5f);
        var (a, b, c, d) = (half * 1, half * 2, half * 3, half * 4);
        var (e, f, g, h) = (half * 5, half * 6, half * 7, half * 8);
        for (var left = products; left > 0; left -= Chains * Vector512<float>.Count)
        {
            (a, b, c, d) = (Next(a, half), Next(b, half), Next(c, half), Next(d, half));
            (e, f, g, h) = (Next(e, half), Next(f, half), Next(g, half), Next(h, half));
        }
        return Vector512.Sum(a + b + c + d + e + f + g + h);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector512<float> Next(Vector512<float> value, Vector512<float> factor) =>
        Vector512.MultiplyAddEstimate(value, factor, factor);
}
