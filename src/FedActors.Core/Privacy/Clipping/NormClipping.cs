//  Clipping to a Euclidean norm
//      Scales down one unit's contribution until its norm is at most the clip. A contribution that is not finite is
//      left out.
//  Source:   Abadi et al., "Deep learning with differential privacy", CCS 2016, Algorithm 1.
//  Size:     in place. Coordinates in float32 are only read.
//  Error:    the exact norm of the result is at most the clip, even with rounding errors in the computed norm. A scaled
//            contribution ends at most a relative (d + 17) 2^-51 below the clip.

using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using FedActors.Core.Numerics;

namespace FedActors.Core.Privacy.Clipping;

/// <summary>Clips a vector's L2 norm, bounding what one unit can contribute to a sum whatever its data.</summary>
internal static class NormClipping
{
    private const double MinNormal = 2.2250738585072014e-308;

    // A smaller scale counts as 0, so that the bound of the lent coordinates cannot become subnormal.
    private const double MinScale = 1e-200;

    /// <summary>
    /// The factor in (0, 1] that scales a contribution with this norm down to the clip. 0 if the norm is not a finite
    /// number.
    /// </summary>
    /// <param name="norm">Computed from <paramref name="dimension"/> squares. The factor allows for its rounding
    /// error.</param>
    /// <param name="clip">Above 0, finite, in the contribution's units.</param>
    /// <param name="dimension">Number of terms in the norm, at least 1.</param>
    /// <exception cref="ArgumentOutOfRangeException">The clip or the dimension is out of range.</exception>
    public static double ComputeFactor(double norm, double clip, int dimension)
    {
        var safe = SafeNorm(clip, dimension);
        if (!double.IsFinite(norm) || norm < 0)
            return 0;
        return norm <= safe ? 1 : safe / norm;
    }

    // The root of a sum of d squares has an error of at most (d + 2)/2 units in the last place. Each product adds one
    // more.
    private static double SafeNorm(double clip, int dimension)
    {
        RequireClip(clip);
        ArgumentOutOfRangeException.ThrowIfLessThan(dimension, 1);
        return clip * (1 - GetMargin(dimension));
    }

    private static double GetMargin(int dimension) => (dimension + 8.0) * 2.2204460492503131e-16;

    /// <summary>Clips a contribution, and adds it to a sum.</summary>
    /// <param name="borrowed">The contribution's first coordinates; may be empty.</param>
    /// <param name="others">Its other coordinates, and then one spare number. All are unspecified afterwards.</param>
    /// <param name="sum">As long as the contribution.</param>
    /// <param name="isUsed">False does the same work, but adds zeros.</param>
    /// <returns>False if a coordinate is not finite. In that case only zeros are added.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The clip is not a finite number above 0.</exception>
    public static bool AddClipped(
        BorrowedCoordinates borrowed, Span<double> others, double clip, Span<double> sum, bool isUsed = true)
    {
        // The lent coordinates are clipped as one number, which is an upper bound of their norm.
        var scale = Math.Abs(borrowed.Scale) < MinScale ? 0 : borrowed.Scale;
        var bound =
            Math.Abs(scale) * DeterministicSum.Norm(borrowed.Values.Span) * (1 + GetMargin(borrowed.Values.Length));
        others[^1] = bound;
        var factor = FindOrdinaryFactor(others, clip);
        var isFinite = factor is not null || ClipExtreme(others, clip);
        var weight = isUsed && isFinite ? factor ?? 1 : 0;
        TensorPrimitives.MultiplyAdd(
            others[..^1], weight, sum[borrowed.Values.Length..], sum[borrowed.Values.Length..]);
        if (borrowed.Values.IsEmpty)
            return isFinite;

        // A subnormal factor has a large relative error, so it counts as 0.
        var lentFactor = weight * (others[^1] / bound);
        var lentWeight = double.IsNormal(lentFactor) ? scale * lentFactor : 0;
        AddWeighted(borrowed.Values.Span, lentWeight, sum);
        return isFinite;
    }

    // Zero times NaN is NaN, so with the weight 0 the bits are cleared. Each tile stays in the first-level cache.
    private static void AddWeighted(ReadOnlySpan<float> values, double weight, Span<double> sum)
    {
        const int TileLength = 1024;
        Span<double> buffer = stackalloc double[Math.Min(TileLength, values.Length)];
        var keptBits = weight == 0 ? 0L : -1L;
        for (var start = 0; start < values.Length; start += TileLength)
        {
            var tile = buffer[..Math.Min(TileLength, values.Length - start)];
            var bits = MemoryMarshal.Cast<double, long>(tile);
            var into = sum.Slice(start, tile.Length);
            TensorPrimitives.ConvertTruncating(values.Slice(start, tile.Length), tile);
            TensorPrimitives.BitwiseAnd(bits, keptBits, bits);
            TensorPrimitives.MultiplyAdd(tile, weight, into, into);
        }
    }

    // Null if a square may have overflowed. Squares that become 0 do not matter, unless the clip is as small.
    private static double? FindOrdinaryFactor(ReadOnlySpan<double> contribution, double clip)
    {
        RequireClip(clip);
        var square = DeterministicSum.Dot(contribution, contribution);
        var isOrdinary = square < 1e200 && clip > 1e-100;
        return isOrdinary ? ComputeFactor(Math.Sqrt(square), clip, contribution.Length) : null;
    }

    private static bool ClipExtreme(Span<double> contribution, double clip)
    {
        // The squares of coordinates beyond 1e154 or below 1e-154 do not fit in a double. So the largest coordinate is
        // the unit.
        var largest = TensorPrimitives.MaxMagnitude<double>(contribution);
        if (!double.IsFinite(largest))
        {
            contribution.Clear();
            return false;
        }
        largest = Math.Abs(largest);
        if (largest == 0)
            return true;
        var unit = Math.ScaleB(1, Math.Clamp(Math.ILogB(largest), -1000, 1000));
        if (clip / unit < MinNormal)
        {
            // The norm exceeds the clip by 300 digits, so the scaled contribution is 0.
            contribution.Clear();
            return true;
        }
        TensorPrimitives.Divide(contribution, unit, contribution);
        var norm = Math.Sqrt(DeterministicSum.Dot(contribution, contribution));
        var factor = ComputeFactor(norm, Math.Min(clip / unit, double.MaxValue), contribution.Length);
        // The product factor * unit can overflow if the norm is far beyond the clip. So the two are applied separately.
        TensorPrimitives.Multiply(contribution, factor, contribution);
        TensorPrimitives.Multiply(contribution, unit, contribution);
        return true;
    }

    private static void RequireClip(double clip)
    {
        if (!(clip > 0) || !double.IsFinite(clip))
            throw new ArgumentOutOfRangeException(nameof(clip), clip, "The clip must be a finite number above 0.");
    }
}
