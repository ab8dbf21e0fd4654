using System.Security.Cryptography;

namespace FedActors.Protocol.SecureSum;

//  Correction of wrong shares
//      The shares of one secret are a Reed-Solomon codeword. With m shares and threshold t, the decoder finds up to
//      floor((m - t) / 2) wrong shares and still recovers the secret.
//  Source:   Gao, "A new algorithm for decoding Reed-Solomon codes" (2003); same radius as Welch and Berlekamp (1986).
//  Cost:     O(m^2) products; used only after a commitment did not match.
//  Errors:   with more wrong shares there is no answer, or a wrong one, which the commitment reveals.

/// <summary>Recovers a secret from Shamir shares even if some of them are wrong.</summary>
internal static class ShareDecoder
{
    /// <summary>The most wrong shares that the decoder can correct.</summary>
    public static int GetCorrectionRadius(int shares, int threshold) => Math.Max(0, (shares - threshold) / 2);

    /// <param name="positions">The m positions of the shares, distinct and not 0. At least
    /// <paramref name="threshold"/>.</param>
    /// <param name="shares">32 bytes for each position, in the same order.</param>
    /// <param name="threshold">Shares that determine the secret.</param>
    /// <param name="secret">32 bytes; receives the secret if the result is true.</param>
    /// <param name="isWrong">Receives for each share whether it is wrong.</param>
    /// <returns>False if there are too many wrong shares.</returns>
    public static bool TryDecode(
        ReadOnlySpan<ushort> positions, ReadOnlySpan<byte> shares, int threshold, Span<byte> secret, Span<bool> isWrong)
    {
        if (positions.Length < threshold || shares.Length != positions.Length * ShamirSecretSharing.Size)
            throw new ArgumentException("There are too few shares, or not one for each position.", nameof(shares));
        isWrong.Clear();
        var values = new UInt128[positions.Length];
        for (var element = 0; element < 2; element++)
        {
            var offset = element * BinaryField128.Size;
            for (var i = 0; i < values.Length; i++)
                values[i] = BinaryField128.Read(shares[(i * ShamirSecretSharing.Size + offset)..]);
            if (Decode(positions, values, threshold) is not { } polynomial)
                return false;
            BinaryField128.Write(secret[offset..], polynomial.Length == 0 ? 0 : polynomial[0]);
            for (var i = 0; i < values.Length; i++)
                isWrong[i] |= Evaluate(polynomial, positions[i]) != values[i];
            Wipe(polynomial);
        }
        Wipe(values);
        return isWrong.Count(true) <= GetCorrectionRadius(positions.Length, threshold);
    }

    /// <summary>
    /// Gao's three steps: interpolate, a partial extended Euclid, divide. Coefficients lowest first; null if too far.
    /// </summary>
    private static UInt128[]? Decode(ReadOnlySpan<ushort> positions, UInt128[] values, int threshold)
    {
        var m = positions.Length;
        UInt128[] vanishingPolynomial = [1]; // product of (x + x_i)
        foreach (var position in positions)
            vanishingPolynomial = MultiplyByLinearFactor(vanishingPolynomial, position);
        var interpolated = Interpolate(positions, values);

        UInt128[] r0 = vanishingPolynomial, r1 = interpolated, v0 = [], v1 = [1];
        while (2 * Degree(r1) >= m + threshold)
        {
            var (quotient, remainder) = Divide(r0, r1);
            r0 = r1;
            r1 = remainder;
            (v0, v1) = (v1, Add(v0, Multiply(quotient, v1)));
        }
        var (polynomial, rest) = Divide(r1, v1);
        return Degree(rest) < 0 && Degree(polynomial) < threshold ? polynomial : null;
    }

    /// <summary>Newton's divided differences, O(m^2).</summary>
    private static UInt128[] Interpolate(ReadOnlySpan<ushort> positions, UInt128[] values)
    {
        UInt128[] result = [], basis = [1];
        for (var i = 0; i < values.Length; i++)
        {
            var scale = BinaryField128.Multiply(
                values[i] ^ Evaluate(result, positions[i]), BinaryField128.Inverse(Evaluate(basis, positions[i])));
            result = Add(result, Array.ConvertAll(basis, coefficient => BinaryField128.Multiply(coefficient, scale)));
            basis = MultiplyByLinearFactor(basis, positions[i]);
        }
        return result;
    }

    private static UInt128 Evaluate(ReadOnlySpan<UInt128> polynomial, ushort x)
    {
        UInt128 value = 0;
        for (var i = polynomial.Length - 1; i >= 0; i--)
            value = BinaryField128.Multiply(value, x) ^ polynomial[i];
        return value;
    }

    private static int Degree(UInt128[] polynomial) => Array.FindLastIndex(polynomial, coefficient => coefficient != 0);

    private static UInt128[] MultiplyByLinearFactor(UInt128[] polynomial, ushort root)
    {
        var product = new UInt128[polynomial.Length + 1];
        for (var i = 0; i < polynomial.Length; i++)
        {
            product[i + 1] ^= polynomial[i];
            product[i] ^= BinaryField128.Multiply(polynomial[i], root);
        }
        return product;
    }

    private static UInt128[] Add(UInt128[] a, UInt128[] b)
    {
        var sum = new UInt128[Math.Max(a.Length, b.Length)];
        for (var i = 0; i < sum.Length; i++)
            sum[i] = (i < a.Length ? a[i] : 0) ^ (i < b.Length ? b[i] : 0);
        return sum;
    }

    private static UInt128[] Multiply(UInt128[] a, UInt128[] b)
    {
        if (a.Length == 0 || b.Length == 0)
            return [];
        var product = new UInt128[a.Length + b.Length - 1];
        for (var i = 0; i < a.Length; i++)
            for (var j = 0; j < b.Length; j++)
                product[i + j] ^= BinaryField128.Multiply(a[i], b[j]);
        return product;
    }

    private static (UInt128[] Quotient, UInt128[] Remainder) Divide(UInt128[] a, UInt128[] b)
    {
        var degree = Degree(b);
        var remainder = (UInt128[])a.Clone();
        var quotient = new UInt128[Math.Max(0, Degree(a) - degree + 1)];
        var inverse = BinaryField128.Inverse(b[degree]);
        for (var i = quotient.Length - 1; i >= 0; i--)
        {
            quotient[i] = BinaryField128.Multiply(remainder[i + degree], inverse);
            for (var j = 0; j <= degree; j++)
                remainder[i + j] ^= BinaryField128.Multiply(quotient[i], b[j]);
        }
        return (quotient, remainder[..Math.Max(0, Degree(remainder) + 1)]);
    }

    private static void Wipe(UInt128[] elements) =>
        CryptographicOperations.ZeroMemory(System.Runtime.InteropServices.MemoryMarshal.AsBytes(elements.AsSpan()));
}
