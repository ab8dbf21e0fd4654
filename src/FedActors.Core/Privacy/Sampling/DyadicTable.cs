//  Table of 16-bit probabilities with an exact rest
//      Draws a value from a 16-bit random word with two look-ups of one byte. Each value has floor(2^16 p) of the
//      words. The few remaining words stand for the rest of the distribution, which is drawn by inversion.
//  Source:   Walker, "An efficient method for generating discrete random variables", ACM TOMS 1977, in whole numbers,
//            so that no probability is rounded. The split into a table and a rest: Marsaglia, CACM 1963.
//  Size:     512 bytes, and an InversionTable for the rest.
//  Error:    none: floor(2^16 p)/2^16 + (rest/2^16) (2^16 p - floor(2^16 p))/rest = p.

using System.Numerics;
using FedActors.Core.Numerics;

namespace FedActors.Core.Privacy.Sampling;

/// <summary>Draws non-negative integers exactly, with Walker's alias method and integer arithmetic only.</summary>
internal sealed class DyadicTable
{
    /// <summary>The result of <see cref="LookUp"/> if the value must be drawn from the rest.</summary>
    public const int Rest = 255;

    private const int Bits = 16;
    private const int Columns = 256;
    private const int Height = 256;

    private readonly Func<int, FixedPointInterval[]> _cumulative;
    private readonly int _stride;
    private readonly int[] _counts = new int[Columns];
    private readonly byte[] _thresholds = new byte[Columns];
    private readonly byte[] _aliases = new byte[Columns];
    private readonly InversionTable _rest;

    /// <param name="cumulative">The distribution, as for <see cref="InversionTable"/>.</param>
    /// <param name="stride">The table contains only the multiples of this number, as value / stride, and at most the
    /// first 255 of them.</param>
    public DyadicTable(Func<int, FixedPointInterval[]> cumulative, int stride = 1)
    {
        _cumulative = cumulative;
        _stride = stride;
        var sums = cumulative(128);
        for (var value = 0; value < sums.Length && value / stride < Rest; value += stride)
        {
            var min = sums[value].Low - (value == 0 ? 0 : sums[value - 1].High);
            _counts[value / stride] = (int)(BigInteger.Max(min, 0) >> 128 - Bits);
        }
        _counts[Rest] = (1 << Bits) - _counts.Sum();
        BuildAliasTable();
        _rest = new InversionTable(ComputeResidualCdf);
    }

    /// <summary>For each column, the number of words that stand for the column's own value.</summary>
    public ReadOnlySpan<byte> Thresholds => _thresholds;

    /// <summary>For each column, the value of its other words.</summary>
    public ReadOnlySpan<byte> Aliases => _aliases;

    /// <summary>The number of words out of 65,536 for each value and for the rest.</summary>
    public ReadOnlySpan<int> Counts => _counts;

    /// <summary>The value divided by the stride, or <see cref="Rest"/>.</summary>
    /// <param name="word">16 random bits: a column and a position in it.</param>
    public int LookUp(int word)
    {
        // Calculated without a branch, because the processor cannot predict a random choice.
        int column = word >> 8, other = _aliases[column];
        var primaryMask = (word & Height - 1) - _thresholds[column] >> 31;
        return other ^ (other ^ column) & primaryMask;
    }

    /// <summary>Draws a value from the rest.</summary>
    /// <param name="word">Only its upper 13 bits are used.</param>
    public int DrawRest(ulong word, RandomWordBuffer words)
    {
        var guide = (int)(word >> 64 - InversionTable.GuideBits);
        var value = _rest.Guess(guide);
        return value >= 0 ? value : _rest.Decide(guide, words);
    }

    // 256 columns of 256 words with at most two values each. A value with too few words for its column shares the
    // column with a value that has too many.
    private void BuildAliasTable()
    {
        var remainingCounts = _counts.ToArray();
        var underfull = new Stack<int>();
        var overfull = new Stack<int>();
        for (var value = 0; value < Columns; value++)
            (remainingCounts[value] < Height ? underfull : overfull).Push(value);
        while (underfull.TryPop(out var column))
        {
            var donor = overfull.Pop();
            (_thresholds[column], _aliases[column]) = ((byte)remainingCounts[column], (byte)donor);
            remainingCounts[donor] -= Height - remainingCounts[column];
            (remainingCounts[donor] < Height ? underfull : overfull).Push(donor);
        }
        foreach (var column in overfull)
            _aliases[column] = (byte)column;
    }

    private FixedPointInterval[] ComputeResidualCdf(int bits)
    {
        var sums = _cumulative(bits);
        var rest = new FixedPointInterval[sums.Length];
        var taken = BigInteger.Zero;
        for (var value = 0; value < sums.Length; value++)
        {
            if (value % _stride == 0 && value / _stride < Rest)
                taken += _counts[value / _stride];
            var low = BigInteger.Max((sums[value].Low << Bits) - (taken << bits), 0);
            var high = (sums[value].High << Bits) - (taken << bits);
            rest[value] = new FixedPointInterval(low / _counts[Rest], high / _counts[Rest] + 1);
        }
        return rest;
    }
}
