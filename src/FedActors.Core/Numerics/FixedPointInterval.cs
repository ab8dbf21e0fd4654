using System.Numerics;

namespace FedActors.Core.Numerics;

/// <summary>
/// Interval arithmetic for a non-negative real number in [Low, High] / 2^bits. All operations round outward, so the
/// true value always stays within the bounds.
/// </summary>
internal readonly record struct FixedPointInterval(BigInteger Low, BigInteger High)
{
    /// <summary>exp(-<paramref name="exponent"/>) for an exponent at least 0.</summary>
    public static FixedPointInterval ExpMinus(Rational exponent, int bits)
    {
        // exp(-x) = exp(-x/2^k)^(2^k) with x/2^k at most 1/2. The series of exp(+y) has only positive terms.
        var halvings = 0;
        while (2 * exponent.Numerator > exponent.Denominator << halvings)
            halvings++;
        var numerator = exponent.Numerator;
        var denominator = exponent.Denominator << halvings;
        var one = BigInteger.One << bits;
        var low = one;
        var high = one;
        var termLow = one;
        var termHigh = one;
        for (var k = 1; termLow > 0; k++)
        {
            termLow = termLow * numerator / (denominator * k);
            termHigh = termHigh * numerator / (denominator * k) + 1;
            low = low + termLow;
            high = high + termHigh;
        }
        // The first omitted term is below one unit, and each later term is at most half of the one before: two units
        // cover all.
        var result = new FixedPointInterval((one << bits) / (high + 2), (one << bits) / low + 1);
        for (; halvings > 0; halvings--)
            result = result.Times(result, bits);
        return result;
    }

    public FixedPointInterval Times(FixedPointInterval other, int bits) =>
        new(Low * other.Low >> bits, (High * other.High >> bits) + 1);

    public FixedPointInterval Plus(FixedPointInterval other) => new(Low + other.Low, High + other.High);
}
