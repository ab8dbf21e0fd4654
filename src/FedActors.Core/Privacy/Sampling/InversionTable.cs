//  Exact inversion sampling from a table
//      Draws the bits of a uniform number u until they decide between which two values of the distribution function u
//      lies. The first 13 bits decide nine draws in ten. With 64 more, all but one in 2^60 are decided. For the
//      remaining ones, the distribution function is evaluated to as many bits as needed.
//  Source:   Knuth, Yao, "The complexity of nonuniform random number generation" (1976);
//            Devroye, Non-Uniform Random Variate Generation, III.2.
//  Size:     8,192 16-bit guide entries, and two 128-bit thresholds for each value.
//  Error:    none: given independent random bits, the draw has exactly the given distribution.

using System.Numerics;
using FedActors.Core.Numerics;

namespace FedActors.Core.Privacy.Sampling;

/// <summary>
/// Samples non-negative integers by inversion, using only integer arithmetic. The running time depends on the drawn
/// value.
/// </summary>
internal sealed class InversionTable
{
    /// <summary>Number of bits for <see cref="Guess"/>.</summary>
    public const int GuideBits = 13;

    private const int Undecided = -1;

    private readonly Func<int, FixedPointInterval[]> _cumulative;
    private readonly short[] _guide = new short[1 << GuideBits];
    private readonly int[] _first = new int[1 << GuideBits];
    private readonly UInt128[] _low;
    private readonly UInt128[] _high;

    /// <param name="cumulative">For a number of bits b, returns bounds on P[X &lt;= 0], P[X &lt;= 1], ... in units of
    /// 2^-b. The list ends when the remaining probability is below 2^-b. The bounds get closer as b grows.
    /// </param>
    public InversionTable(Func<int, FixedPointInterval[]> cumulative)
    {
        _cumulative = cumulative;
        var thresholds = cumulative(128);
        if (thresholds.Length > short.MaxValue)
            throw new ArgumentException($"The table cannot have {thresholds.Length} values.", nameof(cumulative));
        (_low, _high) = ([.. thresholds.Select(t => Clamp(t.Low))], [.. thresholds.Select(t => Clamp(t.High))]);
        for (var (cell, candidate) = (0, 0); cell < _guide.Length; cell++)
        {
            var from = (UInt128)cell << 128 - GuideBits;
            var to = (UInt128)(cell + 1) << 128 - GuideBits;
            // The last cell ends at 2^128. All earlier thresholds are below that.
            while (candidate < _low.Length - 1 && _high[candidate] <= from)
                candidate++;
            _first[cell] = candidate;
            var certain = to != 0 && to <= _low[candidate] && (candidate == 0 || _high[candidate - 1] <= from);
            _guide[cell] = certain ? (short)candidate : (short)Undecided;
        }
    }

    /// <summary>The value whose first bits are <paramref name="guide"/>, or a negative number if these bits do not
    /// decide it.
    /// </summary>
    public int Guess(int guide) => _guide[guide];

    /// <summary>The value whose first bits are <paramref name="guide"/>. Draws as many more words as needed.</summary>
    public int Decide(int guide, RandomWordBuffer words)
    {
        const int Known = GuideBits + 64;
        var word = words.Next();
        var from = (UInt128)guide << 128 - GuideBits | (UInt128)word << 128 - Known;
        var last = from | ((UInt128)1 << 128 - Known) - 1;
        for (var value = _first[guide]; value < _low.Length && (value == 0 || from >= _high[value - 1]); value++)
            if (last < _low[value])
                return value;
        return Evaluate((BigInteger)guide << 64 | word, Known, words);
    }

    private int Evaluate(BigInteger uniform, int bits, RandomWordBuffer words)
    {
        while (true)
        {
            uniform = uniform << 64 | words.Next();
            bits = bits + 64;
            var thresholds = _cumulative(bits);
            var value = Array.FindIndex(thresholds, threshold => uniform < threshold.High);
            if (value >= 0 && uniform + 1 <= thresholds[value].Low)
                return value;
        }
    }

    private static UInt128 Clamp(BigInteger value) => value > UInt128.MaxValue ? UInt128.MaxValue : (UInt128)value;
}
