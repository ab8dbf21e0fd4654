//  Real numbers in a sum of whole numbers
//      A number has seven digits in base 2^36, each from -2^35 to 2^35. A hospital adds 2^35 to each digit, so that
//      none is negative. Digits are added without a carry, so the sum over the hospitals cannot overflow.
//  Size:     up to 2^131, about 2.7e39.
//  Error:    none from 2^-68 on. A smaller number is rounded to a multiple of 2^-120. Read rounds to a double.

using System.Numerics;
using System.Runtime.CompilerServices;

namespace FedActors.Core.Quantization;

/// <summary>Encodes a hospital's real numbers as integer words for a secure sum, and decodes the totals.</summary>
public static class MultiWordEncoding
{
    /// <summary>The largest size of a number, rounded down.</summary>
    public const double MaxMagnitude = 2.7e39;

    /// <summary>Each number is a whole multiple of 2 to the power of minus this.</summary>
    public const int FractionBits = 120;

    /// <summary>Stands in an answer for a number that the hospital withholds. The hospital sends a random word there.
    /// With a zero, a partner could make all hospitals but one withhold, and read the numbers of that one.</summary>
    public const double Withheld = double.NegativeInfinity;

    /// <summary>A number travels as digits to this base.</summary>
    internal const long DigitBase = 1L << 36;

    private const int Digits = 7;
    private const double Offset = DigitBase / 2;

    // An answer begins with two counts: all hospitals, and those whose numbers do not fit.
    private const int HospitalsIndex = 0, OverflowsIndex = 1, NumbersOffset = 2;

    private static readonly double FirstUnit = Math.ScaleB(1, 96);
    private static readonly double LastUnit = Math.ScaleB(1, -FractionBits);

    /// <summary>A smaller number loses digits.</summary>
    public static double MinExact { get; } = Math.ScaleB(1, -68);

    /// <summary>The length of an answer with this many real numbers.</summary>
    public static int GetLength(int numbers) => checked((int)GetLongLength(numbers));

    /// <summary>As <see cref="GetLength"/>, for a limit that no real answer need reach.</summary>
    public static long GetLongLength(long numbers) => NumbersOffset + Digits * numbers;

    /// <summary>Writes the numbers. If one is too large or not finite, the answer says only this.</summary>
    /// <param name="answer">All zeros, or the sum of other answers. It is increased.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static void Write(double[] numbers, Span<double> answer)
    {
        if (!Array.TrueForAll(numbers, number => Math.Abs(number) <= MaxMagnitude))
        {
            foreach (var (index, word) in FlagTooLarge(numbers.Length).Index())
                answer[index] += word;
            return;
        }
        answer[HospitalsIndex]++;
        var position = NumbersOffset;
        foreach (var number in numbers)
        {
            var rest = number / FirstUnit;
            for (var k = 0; k < Digits; k++)
            {
                var digit = Math.Round(rest);
                answer[position++] += digit + Offset;
                rest = (rest - digit) * DigitBase;
            }
        }
    }

    /// <summary>An answer with the flag "too large". All its digits are <see cref="Withheld"/>.</summary>
    public static double[] FlagTooLarge(int numbers)
    {
        var answer = new double[GetLength(numbers)];
        answer[HospitalsIndex] = 1;
        answer[OverflowsIndex] = 1;
        answer.AsSpan(NumbersOffset).Fill(Withheld);
        return answer;
    }

    /// <summary>The sums of the hospitals' numbers; null if a hospital's numbers did not fit.</summary>
    public static double[]? Read(ReadOnlySpan<double> totals)
    {
        if (totals[OverflowsIndex] > 0)
            return null;
        var offsets = totals[HospitalsIndex] * Offset;
        var sums = new double[(totals.Length - NumbersOffset) / Digits];
        for (var i = 0; i < sums.Length; i++)
        {
            foreach (var digit in totals.Slice(NumbersOffset + i * Digits, Digits))
                sums[i] = sums[i] * DigitBase + (digit - offsets);
            sums[i] *= LastUnit;
        }
        return sums;
    }

    /// <summary>As <see cref="Read"/>, without any rounding. See <see cref="FractionBits"/> for the unit.</summary>
    public static BigInteger[]? ReadExactly(ReadOnlySpan<double> totals)
    {
        if (totals[OverflowsIndex] > 0)
            return null;
        var offsets = totals[HospitalsIndex] * Offset;
        var sums = new BigInteger[(totals.Length - NumbersOffset) / Digits];
        for (var i = 0; i < sums.Length; i++)
        {
            foreach (var digit in totals.Slice(NumbersOffset + i * Digits, Digits))
                sums[i] = sums[i] * DigitBase + (long)(digit - offsets);
        }
        return sums;
    }
}
