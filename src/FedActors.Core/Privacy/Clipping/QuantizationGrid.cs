//  Noisy sums on a grid
//      Converts a sum of clipped contributions to integers, in units of clip / 2^bits. Adds exact discrete
//      Gaussian noise, or this party's share of the noise. Only then converts the result back to doubles.
//  Source:   Abadi et al., CCS 2016 (clip, add, noise). Integers avoid the gaps of floating point: Mironov, CCS 2012;
//            Canonne, Kamath, Steinke, NeurIPS 2020. Shares: Kairouz, Liu, Steinke, ICML 2021.
//  Size:     one 64-bit integer for each coordinate.
//  Speed:    without the vectors in Step, a whole secure round of a perceptron 784-256-1 takes 1.2 times as long with
//            100 local steps, and 1.1 times as long with 13.
//  Error:    rounding to the grid changes a coordinate by at most half a unit. The sensitivity includes this (see L2).
//  Proof:    QuantizationGrid.md

using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using FedActors.Core.Faults;
using FedActors.Core.Numerics;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Sampling;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Randomness;

namespace FedActors.Core.Privacy.Clipping;

/// <summary>The integer grid and noise parameters for releasing noisy sums. Immutable and thread-safe.</summary>
public sealed class QuantizationGrid
{
    /// <summary>Smallest allowed share of the noise, in grid units. From this size on, a sum of shares protects as well
    /// as one draw.</summary>
    public const double MinShare = 8;

    /// <summary>The finest grid. A finer one would reduce the range without any benefit.</summary>
    public const int MaxBits = 20;

    private const int MaxSigmaBits = 34;

    private readonly Rational _variance;
    private readonly double _unitsPerOne;

    /// <param name="dimension">Number of coordinates, at least 1.</param>
    /// <param name="clip">Largest norm of one unit's contribution, above 0.</param>
    /// <param name="noiseMultiplier">z: the standard deviation of the whole noise divided by the largest change that
    /// one unit causes in the sum.</param>
    /// <param name="shares">Number of parties that each add a share. 1 if this party adds all noise.</param>
    /// <param name="bits">The clip is 2^bits grid units.</param>
    /// <param name="maxUnits">Largest number of units in a sum. This number is public.</param>
    /// <exception cref="FaultException">FA-6050: the share of the noise would be below <see cref="MinShare"/> grid
    /// units. </exception>
    /// <exception cref="ArgumentException">A number is out of range.</exception>
    public QuantizationGrid(int dimension, double clip, double noiseMultiplier, int shares, int bits, int maxUnits)
    {
        PrivacyRange.Require(PrivacyRange.CheckNoiseMultiplier(noiseMultiplier));
        ArgumentOutOfRangeException.ThrowIfLessThan(shares, 1);
        if (bits is < 0 or > MaxBits)
            throw new ArgumentOutOfRangeException(nameof(bits), bits, $"A grid must have 0 to {MaxBits} bits.");
        Dimension = dimension;
        Clip = clip;
        NoiseMultiplier = noiseMultiplier;
        Shares = shares;
        Bits = bits;
        _unitsPerOne = Math.ScaleB(1, bits) / clip;
        // An integer, so that its product with z is exact. Then sigma^2 is a fraction that was only ever rounded
        // up.
        var summed = GridSensitivity.Summed(Math.ScaleB(1, bits), maxUnits);
        L2 = Math.Ceiling(GridSensitivity.RoundedL2(summed, dimension));
        var sigma = Rational.Of(noiseMultiplier) * Rational.Of(L2);
        var variance = sigma * sigma * new Rational(1, shares);
        ShareSigma = noiseMultiplier * L2 / Math.Sqrt(shares);
        if (ShareSigma < MinShare)
            throw new FaultException(new Fault(PrivacyFaults.NoiseShareTooSmall,
                Invariant(
                    $"A share of the noise is {ShareSigma:0.##} grid units, but must be at least {MinShare}."),
                "noise-multiplier",
                "Use more noise, a smaller minimum-survivors, ring-bits = 64, or a smaller weight-cap."));
        _variance = variance.CeilingTo(1 << 20);
        DiscreteGaussian.RequireInRange(_variance);
    }

    /// <summary>Number of coordinates.</summary>
    public int Dimension { get; }

    /// <summary>Largest norm of one unit's contribution, in the contribution's units.</summary>
    public double Clip { get; }

    /// <summary>z, the standard deviation of the whole noise divided by <see cref="L2"/>.</summary>
    public double NoiseMultiplier { get; }

    /// <summary>Number of parties whose noise the privacy guarantee counts.</summary>
    public int Shares { get; }

    /// <summary>The clip is 2^Bits grid units.</summary>
    public int Bits { get; }

    /// <summary>Largest change that one unit causes in the integer sum, in grid units. The noise is scaled by
    /// it.</summary>
    public double L2 { get; }

    /// <summary>Standard deviation of this party's noise on a coordinate, in grid units.</summary>
    public double ShareSigma { get; }

    /// <summary>Describes releases on this grid for an accountant.</summary>
    /// <param name="rate">The sampling rate of the units.</param>
    /// <param name="steps">The number of releases.</param>
    public DpEvent ToDpEvent(double rate, long steps) => Shares == 1
        ? new DpEvent.SampledGaussian(rate, NoiseMultiplier, steps)
        : new DpEvent.DistributedDiscreteGaussian(
            rate, L2, GridSensitivity.L1(L2, Dimension), NoiseMultiplier * L2, Shares, Dimension, steps);

    /// <summary>The finest grid on which the sampler can draw noise with this multiplier.</summary>
    public static int GetMaxBits(double noiseMultiplier)
    {
        // The binary logarithm, rounded up. Math.Log2 depends on the platform.
        var noiseBits = Math.ILogB(Math.BitDecrement(Math.Max(1, noiseMultiplier))) + 1;
        return Math.Clamp(MaxSigmaBits - noiseBits, 0, MaxBits);
    }

    /// <summary>Rounds a sum to the grid and adds this party's noise.</summary>
    /// <param name="sum">With a bound of at most <see cref="Clip"/>, and the length <see cref="Dimension"/>.
    /// Coordinates beyond <paramref name="maxUnits"/> clips are moved into that range. This never increases the
    /// difference between two neighbouring data sets.</param>
    /// <param name="maxUnits">Largest absolute value of a coordinate, in clips. At least 1.</param>
    /// <param name="random">Independent random bits from the operating system.</param>
    /// <param name="released">Length <see cref="Dimension"/>. Overwritten with integers that include the
    /// noise.</param>
    public void Release(ClippedSum sum, int maxUnits, IRandomSource random, Span<long> released)
    {
        using var noise = OpenNoiseStream(random);
        Release(sum, first: 0, maxUnits, noise, released);
    }

    /// <summary>The random numbers for all releases of one charge.</summary>
    public NoiseStream OpenNoiseStream(IRandomSource random) =>
        new(DiscreteGaussian.GetShared(_variance), random, Dimension);

    // Releases the coordinates from the first one on. The caller must release each coordinate only once.
    internal void Release(ClippedSum clipped, int first, int maxUnits, NoiseStream noise, Span<long> released)
    {
        var all = GetCheckedValues(clipped);
        if (all.Length != Dimension)
            throw new ArgumentException($"The grid needs {Dimension} coordinates, not {all.Length}.", nameof(clipped));
        var sum = all.Slice(first, released.Length);
        var max = (double)maxUnits * (1L << Bits);
        for (var index = 0; index < sum.Length;)
        {
            foreach (var drawn in noise.Next(sum.Length - index))
            {
                released[index] = (long)Whole(sum[index], max) + drawn;
                index++;
            }
        }
    }

    private ReadOnlySpan<double> GetCheckedValues(ClippedSum sum)
    {
        if (sum.Bound > Clip)
            throw new ArgumentException(
                Invariant($"The noise covers a bound of {Clip}, not {sum.Bound}."), nameof(sum));
        return sum.Values;
    }

    // Converts to grid units. Limits the range, so that a sum with any noise fits easily in 64 bits.
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private Vector512<double> ToGridUnits(Vector512<double> sum, Vector512<double> min, Vector512<double> max)
    {
        var units = Vector512.Round(sum * _unitsPerOne);
        return Vector512.MinNative(Vector512.MaxNative(units, min), max) & Vector512.Equals(units, units);
    }

    private double Whole(double sum, double max)
    {
        var units = Math.Round(sum * _unitsPerOne, MidpointRounding.ToEven);
        return double.IsNaN(units) ? 0 : Math.Clamp(units, -max, max);
    }

    /// <summary>
    /// Takes one noisy gradient step. Rounds a part of a sum to the grid, adds this party's noise, and converts
    /// the result back to the contribution's units. Then sets weights = keep * weights - rate * result. One pass does
    /// all of this, which halves the time of a network's private step.
    /// </summary>
    /// <param name="first">The first coordinate of the part.</param>
    /// <param name="maxUnits">The same as for a release, so that the same sum gives the same result.</param>
    /// <param name="weights">As long as the part.</param>
    public void ApplyNoisyStep(
        ClippedSum sum, int first, int maxUnits, NoiseStream noise, Span<double> weights, double keep, double rate)
    {
        const int Lanes = DeterministicSum.Count;
        var sums = GetCheckedValues(sum).Slice(first, weights.Length);
        var max = (double)maxUnits * (1L << Bits);
        var perUnit = -rate / _unitsPerOne;
        var minVector = Vector512.Create(-max);
        var maxVector = Vector512.Create(max);
        var keepVector = Vector512.Create(keep);
        var stepVector = Vector512.Create(perUnit);
        while (!sums.IsEmpty)
        {
            var noiseDraws = noise.Next(sums.Length);
            var i = 0;
            for (; i + Lanes <= noiseDraws.Length; i += Lanes)
            {
                var integers =
                    DeterministicSum.ToInt64(ToGridUnits(Vector512.Create(sums.Slice(i, Lanes)), minVector, maxVector));
                var released = Vector512.ConvertToDouble(integers + Vector512.Create(noiseDraws.Slice(i, Lanes)));
                var weight = Vector512.Create((ReadOnlySpan<double>)weights.Slice(i, Lanes));
                Vector512.FusedMultiplyAdd(released, stepVector, weight * keepVector).CopyTo(weights[i..]);
            }
            for (; i < noiseDraws.Length; i++)
                weights[i] = Math.FusedMultiplyAdd(Whole(sums[i], max) + noiseDraws[i], perUnit, weights[i] * keep);
            sums = sums[noiseDraws.Length..];
            weights = weights[noiseDraws.Length..];
        }
    }

    /// <summary>Converts a release back to the contribution's units.</summary>
    /// <param name="values">The same length as <paramref name="released"/>. Overwritten.</param>
    public void ToReals(ReadOnlySpan<long> released, Span<double> values)
    {
        for (var i = 0; i < released.Length; i++)
            values[i] = released[i] / _unitsPerOne;
    }
}
