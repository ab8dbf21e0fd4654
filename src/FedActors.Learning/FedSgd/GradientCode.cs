//  Gradients as small integers
//      value = floor(weight * gradient / range * Limit + u), cut to the Limit. u is uniform in [0, 1), so rounding has
//      no bias. It follows from the round's seed, so a repeated round gives the same bytes.
//  Cuts:     a value beyond its range is counted, and the result reports the share. The cut value raises the
//            optimiser's average of squares, and thereby the range of the next round.

using System.Runtime.InteropServices;
using FedActors.Core.Quantization;
using FedActors.Protocol.Randomness;

namespace FedActors.Learning.FedSgd;

/// <summary>Encodes one hospital's gradient in one round.</summary>
/// <param name="Carrier">The code of the secure sum, whose values are the packed words.</param>
internal sealed record GradientCode(FixedPointEncoding Carrier, GradientRanges Ranges, SplitMix64 Random)
    : UpdateEncoding
{
    private readonly PackedWords _words = new(Carrier.Parties);
    private double[] _block = [];
    private long _cutValues;

    public override int Values => Carrier.Values * _words.ValuesPerWord;

    public override int ValueBytes => _words.Bits / 8;

    public override int Bytes => Carrier.Bytes;

    /// <summary>Reads the weighted mean of consecutive gradients from a sum.</summary>
    /// <param name="words">As in the round's code.</param>
    public static void ReadMean(DecodedSum sum, PackedWords words, GradientRanges ranges, int index, Span<double> mean)
    {
        var units = mean.Length <= 1 << 13 ? stackalloc double[mean.Length] : new double[mean.Length];
        ranges.Read(index, units);
        words.Read(index, sum.Mean.Words, mean);
        var factor = 1.0 / words.Limit / sum.TotalWeight;
        for (var i = 0; i < mean.Length; i++)
            mean[i] *= units[i] * factor;
    }

    public override long LimitWeight(long patients) => Carrier.LimitWeight(patients);

    public override double GetRange(long weight) => Carrier.GetRange(weight);

    public override void WriteValues(int index, ReadOnlySpan<double> values, long weight, Span<byte> encoded)
    {
        if (_block.Length != values.Length)
            _block = new double[values.Length];
        var block = _block;
        Ranges.Read(index, block);
        double limit = _words.Limit;
        for (var i = 0; i < block.Length; i++)
        {
            var scaled = weight * limit * values[i] / block[i];
            if (Math.Abs(scaled) > limit + 1)
                _cutValues++;
            block[i] = Math.Clamp(Math.Floor(scaled + Random.NextUniform()), -limit, limit);
        }
        _words.Write(index, block, MemoryMarshal.Cast<byte, long>(encoded));
    }

    public override void WriteDetails(UpdateDetails details, Span<byte> encoded) =>
        Carrier.WriteDetails(details with { Counts = [_cutValues] }, encoded);
}
