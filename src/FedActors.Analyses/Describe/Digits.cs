//  Exact numbers in a sum of small numbers
//      A secure sum adds numbers below 2^20 exactly. So a hospital writes each of its numbers as digits in base 65536,
//      least first, and the sums of the digits give the sum of the numbers. Negative numbers are in two's complement.
//  Reals:    are whole multiples of 2^-100. A real of 256 bits then reaches 10^46, enough for squares of 10^15.

using System.Numerics;

namespace FedActors.Analyses.Describe;

/// <summary>Writes a hospital's numbers into its vector, and reads the sums of all hospitals.</summary>
internal static class Digits
{
    /// <summary>Digits of a count of patients.</summary>
    public const int OfCount = 2;

    /// <summary>Digits of a sum of reals.</summary>
    public const int OfReal = 16;

    private const int Bits = 16;
    private const int FractionBits = 100;

    /// <param name="into">Length <see cref="OfCount"/>; increased.</param>
    public static void AddCount(Span<double> into, long count) => Add(into[..OfCount], count);

    /// <param name="into">Length <see cref="OfReal"/>; increased.</param>
    /// <param name="value">Finite, at most 10^46.</param>
    public static void AddReal(Span<double> into, double value)
    {
        // A double is mantissa * 2^exponent.
        var bits = BitConverter.DoubleToInt64Bits(value);
        var exponent = (int)(bits >> 52 & 0x7FF);
        var mantissa = bits & 0xF_FFFF_FFFF_FFFF | (exponent == 0 ? 0 : 1L << 52);
        var shift = Math.Max(exponent, 1) - 1075 + FractionBits;
        var whole = shift >= 0 ? (BigInteger)mantissa << shift : mantissa >> Math.Min(63, -shift);
        Add(into[..OfReal], value < 0 ? -whole : whole);
    }

    /// <param name="into">Length <see cref="OfReal"/>; increased.</param>
    public static void AddReal(Span<double> into, LongSum value)
    {
        AddReal(into, value.High);
        AddReal(into, value.Low);
    }

    public static long Count(ReadOnlySpan<double> sums) => (long)Whole(sums[..OfCount], isSigned: false);

    public static double Real(ReadOnlySpan<double> sums)
    {
        var whole = Whole(sums[..OfReal], isSigned: true);
        // The conversion to a double keeps 53 bits of any whole number.
        return (double)whole / Math.ScaleB(1, FractionBits);
    }

    /// <summary>
    /// The variance of numbers from their count, their sum and the sum of their squares. It is the small difference of
    /// two large numbers, so everything before the last step is exact.
    /// </summary>
    public static double Variance(long count, ReadOnlySpan<double> sum, ReadOnlySpan<double> squares)
    {
        var total = Whole(sum[..OfReal], isSigned: true);
        var difference = count * (Whole(squares[..OfReal], isSigned: true) << FractionBits) - total * total;
        return (double)difference / count / count / Math.ScaleB(1, 2 * FractionBits);
    }

    private static void Add(Span<double> into, BigInteger value)
    {
        for (var k = 0; k < into.Length; k++, value >>= Bits)
            into[k] += (double)(value & ((1 << Bits) - 1));
    }

    private static BigInteger Whole(ReadOnlySpan<double> sums, bool isSigned)
    {
        var whole = BigInteger.Zero;
        for (var k = sums.Length - 1; k >= 0; k--)
            whole = (whole << Bits) + new BigInteger(sums[k]);
        var size = BigInteger.One << Bits * sums.Length;
        whole %= size;
        return isSigned && whole >= size >> 1 ? whole - size : whole;
    }
}

/// <summary>A sum of reals with about 30 correct digits.</summary>
internal struct LongSum
{
    public double High { get; private set; }

    public double Low { get; private set; }

    public void Add(double value)
    {
        // Keep the rounding error of the sum. Source: Knuth, The Art of Computer Programming, volume 2, 4.2.2, theorem
        // B.
        var sum = High + value;
        var part = sum - High;
        Low += High - (sum - part) + (value - part);
        High = sum;
    }

    public void AddSquare(double value)
    {
        var square = value * value;
        Add(square);
        Low += Math.FusedMultiplyAdd(value, value, -square);
    }
}
