namespace FedActors.Statistics.Numerics;

/// <summary>Writes a large whole number in base 2^12. Digits are added without a carry, so they fit the counts of a
/// ring of 32 bits with up to 2^18 hospitals.</summary>
public static class SmallDigits
{
    public const long Largest = (1 << Bits) - 1;

    private const int Bits = 12;

    /// <param name="number">At least 0.</param>
    /// <param name="digits">Overwritten, the lowest first.</param>
    public static void Write(Int128 number, Span<long> digits)
    {
        for (var place = 0; place < digits.Length; place++)
            digits[place] = (long)(number >> Bits * place & Largest);
    }

    /// <summary>Reads <see cref="Write"/>, or a sum of such digits.</summary>
    public static Int128 Read(ReadOnlySpan<long> digits)
    {
        var number = Int128.Zero;
        for (var place = 0; place < digits.Length; place++)
            number += (Int128)digits[place] << Bits * place;
        return number;
    }
}
