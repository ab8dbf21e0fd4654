//  The words that describe a training in a sum
//      For each tensor, whether it exceeded its range. Whether the loss exceeded its range. The party's weight if it
//      has a loss, else 0. Then the loss and the changes of the running statistics, as wide numbers.
//  Wide:     a number x below 2^31 becomes the integer weight·trunc(x·2^40), written in digits. A digit is so small
//            that the digits of all parties add up without a carry. The last digit has the sign.
//  Error:    of a weighted mean, below 2^-39, plus double rounding.
//  Variance: every step rounds towards 0. So if no party's change takes a variance below 0, the mean change does not.

using System.Collections.Immutable;
using System.Numerics;

namespace FedActors.Core.Quantization;

/// <summary>The final section of a <see cref="FixedPointEncoding"/>, which follows the update values.</summary>
internal readonly struct UpdateTrailer(FixedPointEncoding encoding)
{
    private const int WholeBits = 31;
    private const int FractionBits = 40;

    private readonly int _digitBits = BitOperations.Log2((ulong)encoding.CountCap);

    /// <summary>The number of words.</summary>
    public int Length => encoding.DescribesTraining ? checked(StatisticsOffset + encoding.Statistics * Digits) : 0;

    private int Digits
    {
        get
        {
            var weightBits = BitOperations.Log2((uint)encoding.WeightCap) + 1;
            return (WholeBits + FractionBits + weightBits + _digitBits - 1) / _digitBits;
        }
    }

    private int LossOverflowIndex => encoding.Tensors;

    private int LossWeightOffset => encoding.Tensors + 1;

    private int LossOffset => encoding.Tensors + 2;

    private int StatisticsOffset => LossOffset + Digits;

    /// <summary>One party's words.</summary>
    public long[] Write(UpdateDetails details)
    {
        var words = new long[Length];
        if (!encoding.DescribesTraining)
            return words;
        foreach (var tensor in details.OutOfRangeTensors)
            words[tensor] = 1;
        if (details.Loss is { } loss)
        {
            words[LossWeightOffset] = details.Weight;
            if (Math.Abs(loss) <= DecodedSum.MaxLoss)
                WriteWide(loss, details.Weight, words.AsSpan(LossOffset, Digits));
            else
                words[LossOverflowIndex] = 1;
        }
        for (var i = 0; i < details.Statistics.Length; i++)
            WriteWide(details.Statistics[i], details.Weight, words.AsSpan(StatisticsOffset + i * Digits, Digits));
        return words;
    }

    /// <summary>Whether the counts among the words fit a sum of this many parties with this total weight.</summary>
    public bool Fit(ReadOnlySpan<long> words, int parties, long weight) =>
        !encoding.DescribesTraining
        || !words[..LossWeightOffset].ContainsAnyExceptInRange(0, parties)
            && words[LossWeightOffset] >= 0 && words[LossWeightOffset] <= weight;

    /// <summary>Adds the content of the summed words to a decoded sum.</summary>
    public DecodedSum Read(long[] words, DecodedSum sum)
    {
        if (!encoding.DescribesTraining)
            return sum;
        var statistics = ImmutableArray.CreateBuilder<double>(encoding.Statistics);
        for (var i = 0; i < encoding.Statistics; i++)
            statistics.Add(ReadWide(words.AsSpan(StatisticsOffset + i * Digits, Digits), sum.TotalWeight));
        return sum with
        {
            Loss = ReadLoss(words),
            Statistics = statistics.MoveToImmutable(),
            OutOfRangeTensors = [.. Enumerable.Range(0, encoding.Tensors).Where(tensor => words[tensor] > 0)],
        };
    }

    private double ReadLoss(ReadOnlySpan<long> words)
    {
        if (words[LossWeightOffset] == 0)
            return double.NaN;
        if (words[LossOverflowIndex] > 0)
            return double.PositiveInfinity;
        return ReadWide(words.Slice(LossOffset, Digits), words[LossWeightOffset]);
    }

    private void WriteWide(double number, long weight, Span<long> digits)
    {
        if (!(Math.Abs(number) < 1L << WholeBits))
            throw new ArgumentException("A number is not finite or is beyond the range.", nameof(number));
        var rest = (Int128)Math.ScaleB(number, FractionBits) * weight;
        for (var i = 0; i < digits.Length - 1; i++)
        {
            digits[i] = (long)(rest & ((1L << _digitBits) - 1));
            rest >>= _digitBits;
        }
        digits[^1] = (long)rest;
    }

    private double ReadWide(ReadOnlySpan<long> digits, long weight)
    {
        // Only a forged sum wraps around.
        Int128 total = 0;
        for (var i = digits.Length - 1; i >= 0; i--)
            total = unchecked((total << _digitBits) + digits[i]);
        return Math.ScaleB((double)(total / weight), -FractionBits);
    }
}
