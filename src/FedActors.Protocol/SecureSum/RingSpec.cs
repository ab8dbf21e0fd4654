using System.Numerics;

namespace FedActors.Protocol.SecureSum;

//  Ring of a secure sum
//      Residues mod 2^w of fixed-point numbers, wide enough that a sum over all hospitals cannot wrap.
//  Bound:    n * (FullWeight * Range * 2^FractionBits + 1 + NoiseTail) < 2^(w-1), decided in exact arithmetic.

/// <summary>The format of the vectors of a round.</summary>
/// <param name="WordBits">w: 32 or 64.</param>
/// <param name="Coordinates">Words in a vector, including the hidden ones after the parameters.</param>
/// <param name="ConstantOne">Index of the coordinate that is 1 in every update. Its sum must be the number of
/// survivors.</param>
/// <param name="FractionBits">The scale is 2^FractionBits, 0 to 62.</param>
/// <param name="Range">Largest absolute value of a coordinate before weight and scale.</param>
/// <param name="WeightCap">Largest weight, at least 1.</param>
/// <param name="NoiseTail">The most noise in one coordinate of one hospital, in residues; 0 without noise.</param>
public sealed record RingSpec(
    int WordBits, int Coordinates, int ConstantOne, int FractionBits, double Range, long WeightCap, double NoiseTail)
{
    /// <summary>The largest scale is 2^this.</summary>
    public const int MostFractionBits = 62;

    /// <summary>The largest weight with the whole range. A larger weight has a proportionally smaller range. Null if
    /// all weights have the whole range.</summary>
    public int? FullWeight { get; init; }

    /// <summary>The count of running statistics in a vector.</summary>
    public int Statistics { get; init; }

    /// <summary>The number of tensors for which a vector says whether they exceeded their range.</summary>
    public int Tensors { get; init; }

    /// <summary>The length of a vector in bytes.</summary>
    public int Bytes => checked(Coordinates * (WordBits / 8));

    /// <summary>
    /// The first fault of these numbers for <paramref name="hospitals"/> updates; null if there is none.
    /// </summary>
    public string? Fault(int hospitals)
    {
        if (WordBits is not (32 or 64))
            return $"words of {WordBits} bits: 32 or 64";
        if (Coordinates < 1 || (long)Coordinates * (WordBits / 8) > Array.MaxLength)
            return $"{Coordinates} coordinates do not fit one vector";
        if (ConstantOne < 0 || ConstantOne >= Coordinates)
            return $"no coordinate {ConstantOne} for the constant 1 among {Coordinates}";
        if (FractionBits is < 0 or > MostFractionBits || !double.IsFinite(Range) || Range <= 0 || WeightCap < 1
            || !double.IsFinite(NoiseTail) || NoiseTail < 0)
            return "fraction bits are 0 to 62, range is above 0, the weight cap at least 1, the noise tail not below 0";
        if (FullWeight < 1 || FullWeight > WeightCap || Statistics < 0 || Tensors < 0)
            return "the full weight is 1 to the weight cap, and the numbers of statistics and tensors are not below 0";
        return null;
    }

    /// <summary>Whether a sum of <paramref name="hospitals"/> updates could leave [-2^(w-1), 2^(w-1)).</summary>
    public bool Overflows(int hospitals)
    {
        // Every double times 2^1074 is an integer, so this calculation is exact.
        var scale = BigInteger.One << 1074;
        var weight = FullWeight ?? WeightCap;
        var each = weight * Exact(Range) * (BigInteger.One << FractionBits) + scale + Exact(NoiseTail);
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
