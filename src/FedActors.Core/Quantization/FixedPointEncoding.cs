//  Fixed-point code for sums of updates
//      Converts numbers in [-Range, +Range], times an integer weight, to residues mod 2^w. The sum of all parties'
//      residues never wraps around. Sums are exact integers, so they have the same bytes for any order, thread, node or
//      restart.
//  Source:   Bonawitz et al., CCS 2017 (aggregation in Z_R); rounding to nearest, ties to even.
//  Layout:   d values, each weight·x·Scale. Then four integers: the weight, the constant 1, whether the party
//            shortened its update, and whether its training failed. The last two are 0 or 1, so their sums count
//            parties. The sum of the constants must equal the number of parties.
//            Then any counts that the round asks for: integers that are added without a weight. Last,
//            the loss and the running statistics of a training: UpdateTrailer.cs.
//  Scale:    suits parties of a usual weight, by default the cap. A party of more than about twice this weight gets a
//            smaller range, so that its words are no larger than those of the others.
//  Size:     Words·w/8 bytes, little-endian.
//  Error:    of the weighted mean, at most n/(2·Scale·Omega) for each coordinate, plus double rounding. Omega is the
//            total weight.

using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using FedActors.Core.Privacy.Sampling;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;

namespace FedActors.Core.Quantization;

/// <summary>Encodes one party's weighted update as integers mod 2^w, and decodes the sum of many.</summary>
public sealed record FixedPointEncoding : UpdateEncoding
{
    /// <summary>Number of integers after the values: weight, constant 1, shortened updates, failures.</summary>
    public const int HiddenCoordinates = 4;

    /// <summary>With fewer <see cref="ScaleBits"/>, rounding would be visible in a trained model.</summary>
    public const int MinScaleBits = 4;

    // A hub could name too few patients to shrink the range of large hospitals. Their weight stops growing instead.
    private const int MaxRangeDivisor = 32;

    /// <param name="ringBits">w: 32 or 64.</param>
    /// <param name="parties">n: the largest number of parties in one sum, at least 1.</param>
    /// <param name="weightCap">The largest weight of a party, at least 1.</param>
    /// <param name="range">The largest absolute value of a coordinate, above 0.</param>
    /// <param name="values">d: the number of values in an update, at least 1.</param>
    /// <param name="counts">The number of additional counts, at least 0.</param>
    /// <param name="maxScaleBits">Limits the grid to 2^maxScaleBits steps for each unit.</param>
    /// <param name="typicalWeight">The weight that the scale suits, 1 to the cap. Null: the cap.</param>
    /// <exception cref="ArgumentException">A parameter is out of range, or the ring is too small for a scale of at
    /// least 1. </exception>
    public FixedPointEncoding(
        int ringBits, int parties, int weightCap, double range, int values, int counts = 0,
        int maxScaleBits = int.MaxValue, int? typicalWeight = null)
    {
        if (ringBits is not (32 or 64))
            throw new ArgumentException($"The ring must have 32 or 64 bits, not {ringBits}.", nameof(ringBits));
        ArgumentOutOfRangeException.ThrowIfLessThan(parties, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(weightCap, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(values, 1);
        ArgumentOutOfRangeException.ThrowIfNegative(counts);
        if (!(range > 0) || !double.IsFinite(range))
            throw new ArgumentException(
                Invariant($"The range must be finite and above 0, not {range}."), nameof(range));
        RingBits = ringBits;
        Parties = parties;
        WeightCap = weightCap;
        Range = range;
        Values = values;
        Counts = counts;
        ScaleBits = Math.Min(maxScaleBits, ChooseScaleBits(ringBits, parties, typicalWeight ?? weightCap, range));
        if (ScaleBits < 0)
            throw new ArgumentException(
                Invariant($"{parties} parties with weight {weightCap} and range {range} do not fit in a ring with ")
                    + $"{ringBits} bits.", nameof(ringBits));
        // The margin covers the rounding of a word, and of this calculation.
        var largestWord = 1.99 * CountCap;
        FullWeight = (int)Math.Min(weightCap, largestWord / (range * Scale));
    }

    /// <summary>w: 32 or 64.</summary>
    public int RingBits { get; }

    /// <summary>n: the largest number of parties in one sum.</summary>
    public int Parties { get; }

    /// <summary>The largest weight of a party.</summary>
    public int WeightCap { get; private init; }

    /// <summary>The largest weight with the whole <see cref="Range"/>.</summary>
    public int FullWeight { get; }

    /// <summary>The largest absolute value of a coordinate.</summary>
    public double Range { get; private init; }

    /// <inheritdoc />
    public override int Values { get; }

    /// <inheritdoc />
    public override int ValueBytes => RingBits / 8;

    /// <summary>The number of additional counts.</summary>
    public int Counts { get; }

    /// <summary>The largest count of one party. The sum of all parties' counts then fits in the ring.</summary>
    public long CountCap => (1L << (RingBits - 2)) / Parties;

    /// <summary>log2 of <see cref="Scale"/>.</summary>
    public int ScaleBits { get; }

    /// <summary>Number of grid steps for each unit. Parties·(FullWeight·Range·Scale + 1) is below 2^(w-1).</summary>
    public double Scale => Math.ScaleB(1, ScaleBits);

    /// <summary>Number of words in an encoded update.</summary>
    public int Words => TrailerIndex + new UpdateTrailer(this).Length;

    /// <summary>Index of the constant 1.</summary>
    public int ConstantOneIndex => Values + 1;

    /// <inheritdoc />
    public override int Bytes => checked(Words * ValueBytes);

    private int ShortenedIndex => Values + 2;

    private int FailedIndex => Values + 3;

    private int CountsIndex => Values + HiddenCoordinates;

    private int TrailerIndex => CountsIndex + Counts;

    /// <summary>log2 of the largest power of two with parties·weight·range·scale at most 2^(w-2).</summary>
    public static int ChooseScaleBits(int ringBits, int parties, int weight, double range)
    {
        var largestSum = (double)parties * weight * range;
        var bits = Math.ILogB(largestSum) + (double.IsPow2(largestSum) ? 0 : 1);
        return ringBits - 2 - bits;
    }

    /// <inheritdoc />
    public override long LimitWeight(long patients) =>
        Math.Clamp(patients, 1, Math.Min(WeightCap, (long)MaxRangeDivisor * FullWeight));

    /// <inheritdoc />
    public override double GetRange(long weight) => weight <= FullWeight ? Range : Range * FullWeight / weight;

    /// <inheritdoc />
    public override void WriteValues(int index, ReadOnlySpan<double> values, long weight, Span<byte> encoded)
    {
        var range = GetRange(weight);
        var factor = weight * Scale;
        var vectorizedCount = RingBits == 32
            ? WriteVectors(values, range, factor, encoded[(sizeof(int) * index)..])
            : 0;
        for (var i = vectorizedCount; i < values.Length; i++)
        {
            if (!(Math.Abs(values[i]) <= range))
                throw new ArgumentException("A coordinate is not finite or is beyond the range.", nameof(values));
            WriteWord(encoded, index + i, (long)Math.Round(values[i] * factor, MidpointRounding.ToEven));
        }
    }

    /// <inheritdoc />
    public override void WriteDetails(UpdateDetails details, Span<byte> encoded)
    {
        if (details.Counts.Length != Counts)
            throw new ArgumentException($"{Counts} counts are needed, not {details.Counts.Length}.", nameof(details));
        if (details.Counts.AsSpan().ContainsAnyExceptInRange(0, CountCap))
            throw new ArgumentException($"A count must be from 0 to {CountCap}.", nameof(details));
        if (details.Weight < 1 || details.Weight > WeightCap)
            throw new ArgumentException(
                $"The weight must be from 1 to {WeightCap}, not {details.Weight}.", nameof(details));
        WriteWord(encoded, Values, details.Weight);
        WriteWord(encoded, ConstantOneIndex, 1);
        WriteWord(encoded, ShortenedIndex, details.IsShortened ? 1 : 0);
        WriteWord(encoded, FailedIndex, details.HasFailed ? 1 : 0);
        WriteWords(encoded, CountsIndex, details.Counts.AsSpan());
        WriteWords(encoded, TrailerIndex, new UpdateTrailer(this).Write(details));
    }

    /// <summary>
    /// Encodes integers that are already in grid units and include noise. Each unit adds
    /// 1/(<see cref="Scale"/>·Omega) to the mean. A number beyond the ring is clamped. This never happens to a sum with
    /// noise if <see cref="Scale"/> was chosen with enough space for the noise.
    /// </summary>
    /// <param name="index">The index of the first of these values.</param>
    /// <param name="encoded">Length <see cref="Bytes"/>. Only the bytes of these values change.</param>
    public void EncodeIntegers(int index, ReadOnlySpan<long> integers, Span<byte> encoded) =>
        WriteWords(encoded[..(ValueBytes * Values)], index, integers);

    /// <summary>Replaces counts of an encoded update by random words. They cover the whole range that the secure sum
    /// allows a party, which is far wider than any true count. So they hide the other parties' counts too.</summary>
    /// <param name="countIndexes">Among the counts, from 0.</param>
    public void RandomizeCounts(IReadOnlyList<int> countIndexes, IRandomSource random, Span<byte> encoded)
    {
        var largest = (RingBits == 32 ? int.MaxValue : long.MaxValue) / Parties;
        var choices = 2 * (UInt128)largest + 1;
        using var words = new RandomWordBuffer(random, 2L * countIndexes.Count);
        foreach (var index in countIndexes)
        {
            // With 128 bits, the remainder has no bias that anybody could measure.
            var bits = new UInt128(words.Next(), words.Next());
            var aboveSmallest = (Int128)(bits % choices);
            WriteWord(encoded, CountsIndex + index, (long)(aboveSmallest - largest));
        }
    }

    /// <summary>Decodes the sum of <paramref name="parties"/> encoded updates.</summary>
    /// <param name="sum">The result keeps these bytes. They must not change.</param>
    /// <param name="parties">The expected number of updates in the sum.</param>
    /// <returns>The weighted mean, or null if the bytes are not a sum of this many updates. The length, the constant,
    /// the total weight and the counts of parties show this.</returns>
    public DecodedSum? Decode(ReadOnlyMemory<byte> sum, int parties)
    {
        var words = sum.Span;
        if (!IsSumOf(words, parties))
            return null;
        var weight = ReadWord(words, Values);
        var mean = MeanVector.FromIntegers(sum[..(ValueBytes * Values)], RingBits, Scale * weight);
        var counts = ImmutableCollectionsMarshal.AsImmutableArray(ReadWords(words, CountsIndex, TrailerIndex));
        var decoded = new DecodedSum(
            mean, weight, parties, (int)ReadWord(words, ShortenedIndex), (int)ReadWord(words, FailedIndex), counts);
        return new UpdateTrailer(this).Read(ReadWords(words, TrailerIndex, Words), decoded);
    }

    /// <summary>The ring parameters of this encoding.</summary>
    /// <param name="noiseTail">The headroom that one party's noise needs in a word.</param>
    public RingParameters ToRing(double noiseTail) => new(RingBits, ScaleBits, Range, FullWeight, noiseTail);

    /// <summary>Writes all that decides the meaning of a word.</summary>
    public CanonicalWriter WriteTo(CanonicalWriter writer) => writer
        .Int32(RingBits).Int32(Parties).Int32(WeightCap).Int32(FullWeight).Double(Range).Int32(ScaleBits)
        .Int32(Values).Int32(Counts).Int32(Statistics).Int32(Tensors);

    /// <summary>Whether length, constant, total weight and counts of parties fit a sum of this many updates.</summary>
    public bool IsSumOf(ReadOnlySpan<byte> sum, int parties)
    {
        if (sum.Length != Bytes)
            return false;
        var weight = ReadWord(sum, Values);
        var shortened = ReadWord(sum, ShortenedIndex);
        var failed = ReadWord(sum, FailedIndex);
        return ReadWord(sum, ConstantOneIndex) == parties && weight >= parties && weight <= (long)parties * WeightCap
            && shortened >= 0 && shortened <= parties && failed >= 0 && failed <= parties
            && new UpdateTrailer(this).Fit(ReadWords(sum, TrailerIndex, Words), parties, weight);
    }

    // Writes words of 32 bits, and returns their number. It stops before a value that is beyond the range.
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static int WriteVectors(ReadOnlySpan<double> values, double range, double factor, Span<byte> encoded)
    {
        if (!(range * Math.Abs(factor) <= int.MaxValue))
            return 0;
        // The sum with 1.5 * 2^52 is rounded to an integer, ties to even. Its lowest 32 bits are that word.
        var rounder = new Vector<double>(3L << 51);
        var ranges = new Vector<double>(range);
        var words = MemoryMarshal.Cast<byte, int>(encoded);
        var i = 0;
        for (; i <= values.Length - Vector<int>.Count; i += Vector<int>.Count)
        {
            var low = new Vector<double>(values[i..]);
            var high = new Vector<double>(values[(i + Vector<double>.Count)..]);
            if (!Vector.LessThanOrEqualAll(Vector.Abs(low), ranges)
                || !Vector.LessThanOrEqualAll(Vector.Abs(high), ranges))
                break;
            var lowWords = Vector.AsVectorInt64(low * factor + rounder);
            var highWords = Vector.AsVectorInt64(high * factor + rounder);
            Vector.Narrow(lowWords, highWords).CopyTo(words[i..]);
        }
        return i;
    }

    private long[] ReadWords(ReadOnlySpan<byte> sum, int start, int end)
    {
        if (RingBits == 64)
            return MemoryMarshal.Cast<byte, long>(sum)[start..end].ToArray();
        var words = new long[end - start];
        for (var i = 0; i < words.Length; i++)
            words[i] = ReadWord(sum, start + i);
        return words;
    }

    // This method needs a little-endian machine. Of the platforms that .NET 10 supports, only s390x is not.
    private long ReadWord(ReadOnlySpan<byte> sum, int index) => RingBits == 32
        ? MemoryMarshal.Cast<byte, int>(sum)[index]
        : MemoryMarshal.Cast<byte, long>(sum)[index];

    private void WriteWord(Span<byte> residues, int index, long value)
    {
        if (RingBits == 32)
            MemoryMarshal.Cast<byte, int>(residues)[index] = int.CreateSaturating(value);
        else
            MemoryMarshal.Cast<byte, long>(residues)[index] = value;
    }

    private void WriteWords(Span<byte> residues, int start, ReadOnlySpan<long> words)
    {
        if (RingBits == 64)
        {
            words.CopyTo(MemoryMarshal.Cast<byte, long>(residues)[start..]);
            return;
        }
        for (var i = 0; i < words.Length; i++)
            WriteWord(residues, start + i, words[i]);
    }
}
