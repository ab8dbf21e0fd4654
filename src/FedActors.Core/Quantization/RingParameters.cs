using System.Numerics;

namespace FedActors.Core.Quantization;

//  Ring of a secure sum
//      Residues mod 2^w of fixed-point numbers, wide enough that a sum over all hospitals cannot wrap.
//  Bound:    n * (FullWeight * Range * 2^FractionBits + 1 + NoiseTail) < 2^(w-1), decided in exact arithmetic.

/// <summary>The word size, scale and headroom that a round's fixed-point encoding needs.</summary>
/// <param name="WordBits">w: 32 or 64.</param>
/// <param name="FractionBits">The scale is 2^FractionBits, 0 to 62.</param>
/// <param name="Range">Largest absolute value of a coordinate before weight and scale.</param>
/// <param name="FullWeight">The largest weight with the whole range. A larger weight has a smaller range.</param>
/// <param name="NoiseTail">The most noise in one coordinate of one hospital, in residues; 0 without noise.</param>
public sealed record RingParameters(int WordBits, int FractionBits, double Range, long FullWeight, double NoiseTail)
{
    /// <summary>The largest scale is 2^this.</summary>
    public const int MaxFractionBits = 62;

    /// <summary>Whether a sum of <paramref name="hospitals"/> updates could leave [-2^(w-1), 2^(w-1)).</summary>
    public bool Overflows(int hospitals)
    {
        // Every double times 2^1074 is an integer, so this calculation is exact.
        var scale = BigInteger.One << 1074;
        var each = FullWeight * Exact(Range) * (BigInteger.One << FractionBits) + scale + Exact(NoiseTail);
        return hospitals * each >= scale * (BigInteger.One << (WordBits - 1));
    }

    private static BigInteger Exact(double value)
    {
        var bits = BitConverter.DoubleToInt64Bits(value);
        var exponent = (int)(bits >> 52 & 0x7FF);
        var mantissa = bits & 0xFFFFFFFFFFFFF;
        return exponent == 0 ? mantissa : (BigInteger)(mantissa | 1L << 52) << (exponent - 1);
    }
}
