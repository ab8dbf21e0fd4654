//  Poisson sampling
//      Each unit takes part in a step independently of all others, with the same probability.
//  Source:   Abadi et al., CCS 2016. The accountants assume this method. Batches of fixed size and shuffled batches are
//            other mechanisms with weaker bounds (Chua et al., ICML 2024).
//  How:      q = floor(rate 2^64)/2^64. After a selected unit, the next g units are skipped with probability q (1 -
//            q)^g. An exact table (DyadicTable) gives g, or says that the next 254 units are all skipped. A geometric
//            variable has no memory, so the units are independent.
//  Size:     16 random bits for each selected unit, and for each 254 skipped ones.
//  Error:    the probability is below the rate by less than 2^-64, and never above it.
//  Proof:    PoissonSampling.md

using System.Numerics;
using FedActors.Core.Numerics;
using FedActors.Protocol.Randomness;

namespace FedActors.Core.Privacy.Sampling;

/// <summary>
/// Selects the units for a step by Poisson sampling, where a unit is a patient rather than a row. Immutable and
/// thread-safe.
/// </summary>
public sealed class PoissonSampling
{
    /// <summary>Largest number of units that one word of the table skips.</summary>
    private const int Stretch = 254;

    private readonly DyadicTable? _gaps;

    /// <param name="rate">In (0, 1]. With 1, all units take part and no random numbers are used.</param>
    /// <exception cref="ArgumentOutOfRangeException">The rate is not in (0, 1].</exception>
    public PoissonSampling(double rate)
    {
        if (rate is not (> 0 and <= 1))
            throw new ArgumentOutOfRangeException(nameof(rate), rate, "The rate must be above 0 and at most 1.");
        // Scaling by a power of two is exact. A rate below 1 is at most 1 - 2^-53, so the product fits.
        if (rate < 1)
            _gaps = new DyadicTable(bits => Gaps((ulong)Math.ScaleB(rate, 64), bits));
    }

    /// <summary>The table for the gap between two selected units. Null for a rate of 1.</summary>
    internal DyadicTable? Table => _gaps;

    /// <summary>Writes the selected units to the start of <paramref name="drawn"/>, in ascending order.</summary>
    /// <param name="units">The number of units, at least 0.</param>
    /// <param name="drawn">Must have space for all units.</param>
    /// <returns>The number of selected units. It is random and must not leave the hospital.</returns>
    /// <exception cref="ArgumentException">There is not enough space for all units.</exception>
    public int Draw(IRandomSource random, int units, Span<int> drawn)
    {
        using var words = new RandomWordBuffer(random, units / 64L);
        return Draw(words, units, drawn);
    }

    internal int Draw(RandomWordBuffer words, int units, Span<int> drawn)
    {
        if (units < 0 || drawn.Length < units)
            throw new ArgumentException(
                $"The result needs space for {units} units, not {drawn.Length}.", nameof(drawn));
        if (_gaps is not { } gaps)
        {
            for (var unit = 0; unit < units; unit++)
                drawn[unit] = unit;
            return units;
        }
        var taken = 0;
        var next = 0L;
        var word = 0UL;
        var left = 0;
        while (true)
        {
            if (left == 0)
                (word, left) = (words.Next(), 4);
            var gap = gaps.LookUp((int)(word & 0xffff));
            word = word >> 16;
            left = left - 1;
            if (gap == DyadicTable.Rest)
                gap = gaps.DrawRest(words.Next(), words);
            next += gap;
            if (next >= units)
                return taken;
            // If all 254 units are skipped, no unit is selected. The next draw then overwrites this one.
            drawn[taken] = (int)next;
            var isTaken = gap < Stretch ? 1 : 0;
            taken = taken + isTaken;
            next = next + isTaken;
        }
    }

    /// <summary>P[gap &lt;= g] for g = 0, 1, ... The last value stands for all longer gaps.</summary>
    private static FixedPointInterval[] Gaps(ulong threshold, int bits)
    {
        var one = BigInteger.One << bits;
        var gaps = new FixedPointInterval[Stretch + 1];
        // The extra bits cover the roundings. A factor is exact in 64 bits.
        var precision = bits + 96;
        var factor = (BigInteger.One << precision) - ((BigInteger)threshold << precision - 64);
        var passed = new FixedPointInterval(factor, factor);
        for (var gap = 0; gap < Stretch; gap++)
        {
            gaps[gap] = new FixedPointInterval(
                one - (passed.High >> precision - bits) - 1, one - (passed.Low >> precision - bits));
            passed = passed.Times(new FixedPointInterval(factor, factor), precision);
        }
        gaps[Stretch] = new FixedPointInterval(one, one);
        return gaps;
    }
}
