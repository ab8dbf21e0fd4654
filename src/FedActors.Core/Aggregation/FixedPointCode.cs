//  Fixed-point code for sums of updates
//      Converts numbers in [-Range, +Range], times a whole weight, to residues mod 2^w. The sum of all parties'
//      residues never wraps around. Sums are exact integers, so they have the same bytes for any order, thread, node or
//      restart.
//  Source:   Bonawitz et al., CCS 2017 (aggregation in Z_R); rounding to nearest, ties to even.
//  Layout:   d values, each weight·x·Scale. Then four whole numbers: the weight, the constant 1, whether the party
//            shortened its update, and whether its training failed. The last two are 0 or 1, so their sums count
//            parties. The sum of the constants must equal the number of parties. This checks the whole path, including
//            the masks. Last, any counts that the round asks for: whole numbers that are added without a weight.
//  Shortens: an update with a coordinate beyond Range, with one factor for all coordinates. This keeps the update's
//            direction. Otherwise, with a small Range, the sum would show the signs of single parties' coordinates.
//  Size:     (d + 4 + counts)·w/8 bytes, little-endian.
//  Error:    of the weighted mean, at most n/(2·Scale·Omega) for each coordinate, plus double rounding. Omega is the
//            total weight.

using System.Collections.Immutable;
using System.Numerics.Tensors;
using System.Runtime.InteropServices;

namespace FedActors.Core.Aggregation;

/// <summary>Encodes one party's weighted update as integers mod 2^w, and decodes the sum of many.</summary>
public sealed record FixedPointCode
{
    /// <summary>Number of whole numbers after the values: weight, constant 1, shortened updates, failures.</summary>
    public const int HiddenCoordinates = 4;

    /// <param name="ringBits">w: 32 or 64.</param>
    /// <param name="parties">n: the largest number of parties in one sum, at least 1.</param>
    /// <param name="weightCap">The largest weight of a party, at least 1.</param>
    /// <param name="range">The largest absolute value of a coordinate, above 0.</param>
    /// <param name="values">d: the number of values in an update, at least 1.</param>
    /// <param name="counts">The number of additional counts, at least 0.</param>
    /// <param name="mostScaleBits">Limits the grid to 2^mostScaleBits steps for each unit.</param>
    /// <exception cref="ArgumentException">A parameter is out of range, or the ring is too small for a scale of at
    /// least 1. </exception>
    public FixedPointCode(
        int ringBits, int parties, int weightCap, double range, int values, int counts = 0,
        int mostScaleBits = int.MaxValue)
    {
        if (ringBits is not (32 or 64))
            throw new ArgumentException($"The ring must have 32 or 64 bits, not {ringBits}.", nameof(ringBits));
        ArgumentOutOfRangeException.ThrowIfLessThan(parties, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(weightCap, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(values, 1);
        ArgumentOutOfRangeException.ThrowIfNegative(counts);
        if (!(range > 0) || !double.IsFinite(range))
            throw new ArgumentException($"The range must be finite and above 0, not {range}.", nameof(range));
        (RingBits, Parties, WeightCap, Range, Values, Counts) = (ringBits, parties, weightCap, range, values, counts);
        ScaleBits =
            Math.Min(mostScaleBits, (int)Math.Floor(ringBits - 2 - Math.Log2((double)parties * weightCap * range)));
        if (ScaleBits < 0)
            throw new ArgumentException(
                $"{parties} parties with weight {weightCap} and range {range} do not fit in a ring with "
                    + $"{ringBits} bits.", nameof(ringBits));
    }

    /// <summary>w: 32 or 64.</summary>
    public int RingBits { get; }

    /// <summary>n: the largest number of parties in one sum.</summary>
    public int Parties { get; }

    /// <summary>The largest weight of a party.</summary>
    public int WeightCap { get; private init; }

    /// <summary>The largest absolute value of a coordinate.</summary>
    public double Range { get; private init; }

    /// <summary>d: the number of values in an update.</summary>
    public int Values { get; }

    /// <summary>The number of additional counts.</summary>
    public int Counts { get; }

    /// <summary>The largest count of one party. The sum of all parties' counts then fits in the ring.</summary>
    public long CountCap => (1L << (RingBits - 2)) / Parties;

    /// <summary>log2 of <see cref="Scale"/>.</summary>
    public int ScaleBits { get; }

    /// <summary>
    /// Number of grid steps for each unit: the largest power of two for which Parties·(WeightCap·Range·Scale + 1) is
    /// below 2^(w-1).
    /// </summary>
    public double Scale => Math.ScaleB(1, ScaleBits);

    /// <summary>Number of words in an encoded update.</summary>
    public int Words => Values + HiddenCoordinates + Counts;

    /// <summary>Index of the constant 1.</summary>
    public int ConstantOneAt => Values + 1;

    /// <summary>Number of bytes in an encoded update.</summary>
    public int Bytes => checked(Words * (RingBits / 8));

    /// <summary>
    /// Moves a party's values into ±<see cref="Range"/>. The whole update is multiplied by one factor, so that its
    /// direction stays the same. The training loss is limited separately.
    /// </summary>
    /// <param name="values">All finite: the update, then the training loss as the last value.</param>
    /// <returns>Whether the update was shortened.</returns>
    public bool Shorten(Span<double> values)
    {
        ref var loss = ref values[^1];
        loss = Math.Clamp(loss, -Range, Range);
        var update = values[..^1];
        var largest = update.IsEmpty ? 0 : Math.Abs(TensorPrimitives.MaxMagnitude<double>(update));
        if (largest <= Range)
            return false;
        // The next smaller number covers the rounding error of the division, so that no product is beyond the range.
        TensorPrimitives.Multiply(update, Math.BitDecrement(Range / largest), update);
        return true;
    }

    /// <summary>Encodes one party's values: scales and rounds them.</summary>
    /// <param name="values">Length <see cref="Values"/>, each within ±<see cref="Range"/>: see <see cref="Shorten"/>.
    /// </param>
    /// <param name="weight">1 to <see cref="WeightCap"/>.</param>
    /// <param name="residues">Length <see cref="Bytes"/>; overwritten with little-endian words.</param>
    /// <param name="counts">Length <see cref="Counts"/>, each 0 to <see cref="CountCap"/>.</param>
    /// <param name="isShortened">Whether the sum counts this update as shortened.</param>
    /// <param name="hasFailed">Whether the sum counts this party's training as failed.</param>
    /// <exception cref="ArgumentException">A length, the weight or a count is out of range, or a coordinate is not
    /// finite or is beyond the range.</exception>
    public void Encode(
        ReadOnlySpan<double> values, long weight, Span<byte> residues, ReadOnlySpan<long> counts = default,
        bool isShortened = false, bool hasFailed = false)
    {
        if (counts.Length != Counts)
            throw new ArgumentException($"{Counts} counts are needed, not {counts.Length}.", nameof(counts));
        foreach (var count in counts)
        {
            if (count < 0 || count > CountCap)
                throw new ArgumentException($"A count must be from 0 to {CountCap}.", nameof(counts));
        }
        if (values.Length != Values || residues.Length != Bytes)
            throw new ArgumentException(
                $"{Values} values and {Bytes} bytes are needed, not {values.Length} and {residues.Length}.");
        if (weight < 1 || weight > WeightCap)
            throw new ArgumentException($"The weight must be from 1 to {WeightCap}, not {weight}.", nameof(weight));
        Quantise(values, weight * Scale, residues);
        Put(residues, Values, weight);
        Put(residues, ConstantOneAt, 1);
        Put(residues, Values + 2, isShortened ? 1 : 0);
        Put(residues, Values + 3, hasFailed ? 1 : 0);
        for (var i = 0; i < counts.Length; i++)
            Put(residues, Values + HiddenCoordinates + i, counts[i]);
    }

    /// <summary>
    /// Encodes whole numbers that are already in grid units and include noise. Each unit adds
    /// 1/(<see cref="Scale"/>·Omega) to the mean. Numbers beyond the ring wrap around. This never happens to a sum with
    /// noise if <see cref="Scale"/> was chosen with enough space for the noise.
    /// </summary>
    /// <param name="whole">At most <see cref="Values"/> numbers. The remaining values are 0.</param>
    /// <param name="weight">1 to <see cref="WeightCap"/>.</param>
    /// <param name="residues">Length <see cref="Bytes"/>; overwritten with little-endian words.</param>
    /// <exception cref="ArgumentException">A length or the weight is out of range.</exception>
    public void EncodeWhole(ReadOnlySpan<long> whole, long weight, Span<byte> residues)
    {
        if (whole.Length > Values || residues.Length != Bytes)
            throw new ArgumentException(
                $"{Values} values and {Bytes} bytes are needed, not {whole.Length} and {residues.Length}.");
        if (weight < 1 || weight > WeightCap)
            throw new ArgumentException($"The weight must be from 1 to {WeightCap}, not {weight}.", nameof(weight));
        residues.Clear();
        for (var i = 0; i < whole.Length; i++)
            Put(residues, i, whole[i]);
        Put(residues, Values, weight);
        Put(residues, ConstantOneAt, 1);
    }

    /// <summary>Decodes the sum of <paramref name="parties"/> encoded updates.</summary>
    /// <param name="parties">The expected number of updates in the sum.</param>
    /// <returns>The weighted mean, or null if the bytes are not a sum of this many updates. The length, the constant,
    /// the total weight and the counts of parties show this.</returns>
    public DecodedSum? Decode(ReadOnlySpan<byte> sum, int parties)
    {
        if (!IsSumOf(sum, parties))
            return null;
        var (weight, shortened, failed) = (Word(sum, Values), Word(sum, Values + 2), Word(sum, Values + 3));
        var mean = new double[Values];
        var unit = Scale * weight;
        if (RingBits == 32)
        {
            var words = MemoryMarshal.Cast<byte, int>(sum);
            for (var i = 0; i < mean.Length; i++)
                mean[i] = words[i] / unit;
        }
        else
        {
            var words = MemoryMarshal.Cast<byte, long>(sum);
            for (var i = 0; i < mean.Length; i++)
                mean[i] = words[i] / unit;
        }
        var counts = new long[Counts];
        for (var i = 0; i < counts.Length; i++)
            counts[i] = Word(sum, Values + HiddenCoordinates + i);
        return new DecodedSum(ImmutableCollectionsMarshal.AsImmutableArray(mean), weight, parties, (int)shortened,
            (int)failed, [.. counts]);
    }

    /// <summary>Whether length, constant, total weight and counts of parties fit a sum of this many updates.</summary>
    public bool IsSumOf(ReadOnlySpan<byte> sum, int parties)
    {
        if (sum.Length != Bytes)
            return false;
        var (weight, shortened, failed) = (Word(sum, Values), Word(sum, Values + 2), Word(sum, Values + 3));
        return Word(sum, ConstantOneAt) == parties && weight >= parties && weight <= (long)parties * WeightCap
            && shortened >= 0 && shortened <= parties && failed >= 0 && failed <= parties;
    }

    // Word() needs a little-endian machine. Of the platforms that .NET 10 supports, only s390x is not.
    private long Word(ReadOnlySpan<byte> sum, int index) => RingBits == 32
        ? MemoryMarshal.Cast<byte, int>(sum)[index]
        : MemoryMarshal.Cast<byte, long>(sum)[index];

    private void Put(Span<byte> residues, int index, long value)
    {
        if (RingBits == 32)
            MemoryMarshal.Cast<byte, int>(residues)[index] = unchecked((int)value);
        else
            MemoryMarshal.Cast<byte, long>(residues)[index] = value;
    }

    private void Quantise(ReadOnlySpan<double> update, double factor, Span<byte> residues)
    {
        for (var i = 0; i < update.Length; i++)
        {
            if (!(Math.Abs(update[i]) <= Range))
                throw new ArgumentException("A coordinate is not finite or is beyond the range.", nameof(update));
            Put(residues, i, (long)Math.Round(update[i] * factor, MidpointRounding.ToEven));
        }
    }
}

/// <summary>The content of a sum of encoded updates.</summary>
/// <param name="Mean">The weighted mean of the parties' values, length d.</param>
/// <param name="TotalWeight">Omega: the sum of the parties' weights.</param>
/// <param name="Parties">Number of parties in the sum.</param>
/// <param name="Shortened">Number of parties that shortened their update because it was beyond the range.</param>
/// <param name="Failed">Number of parties whose training failed. The sum contains their last finite update, or zeros.
/// </param>
/// <param name="Counts">The sums of the parties' counts. They are not checked.</param>
public sealed record DecodedSum(
    ImmutableArray<double> Mean, long TotalWeight, int Parties, int Shortened = 0, int Failed = 0,
    ImmutableArray<long> Counts = default);
