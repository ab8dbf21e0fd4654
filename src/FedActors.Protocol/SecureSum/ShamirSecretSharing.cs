using System.Runtime.InteropServices;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Randomness;

namespace FedActors.Protocol.SecureSum;

//  Shamir's secret sharing
//      Splits a 32-byte secret into one 32-byte share per holder. Any `threshold` shares recover the secret. Fewer
//      shares reveal nothing about it.
//  Source:   Shamir, CACM 22 (1979), over GF(2^128), two elements a secret; holder i has the point x = i, 1 to 65,535.
//  Size:     32 bytes a share; (threshold - 1) * 32 random bytes a secret.
//  Cost:     splitting n * t * 2 products with a small factor; combining t^2 once per set of holders, then 2t a secret.
//  Errors:   a wrong share gives a wrong secret. The caller checks a commitment, and `ShareDecoder` corrects shares.
//  Proof:    ShamirSecretSharing.md

/// <summary>Splits a secret into Shamir shares, from which <see cref="ShareCombiner"/> recovers it.</summary>
public static class ShamirSecretSharing
{
    /// <summary>The length of a secret and of a share in bytes.</summary>
    public const int Size = 2 * BinaryField128.Size;

    /// <summary>The largest number of holders, because positions have 16 bits.</summary>
    public const int MaxHolders = ushort.MaxValue;

    /// <summary>Splits <paramref name="secret"/>. The share at index i belongs to position i + 1.</summary>
    /// <param name="secret">32 bytes.</param>
    /// <param name="threshold">Shares that recover the secret: 1 to the number of holders.</param>
    /// <param name="random">Draws the coefficients. If they can be guessed, a single share reveals the
    /// secret.</param>
    /// <param name="shares">32 bytes for each holder; overwritten.</param>
    /// <exception cref="ArgumentException">A length does not fit, or the threshold is out of range.</exception>
    public static void Split(ReadOnlySpan<byte> secret, int threshold, IRandomSource random, Span<byte> shares)
    {
        var holders = shares.Length / Size;
        if (secret.Length != Size || shares.Length != holders * Size || holders > MaxHolders)
            throw new ArgumentException($"The secret and each share must have {Size} bytes.", nameof(shares));
        if (threshold < 1 || threshold > holders)
            throw new ArgumentOutOfRangeException(
                nameof(threshold), threshold, $"1 to the number of holders, {holders}.");

        using var drawn = new SecretBuffer((threshold - 1) * Size);
        random.Fill(drawn.Span);
        using var coefficients = new SecretBuffer(threshold * Size);
        // highest power first: of the secret's first half, then of the second
        var polynomials = MemoryMarshal.Cast<byte, UInt128>(coefficients.Span);
        var first = polynomials[..threshold];
        var second = polynomials[threshold..];
        for (var i = 0; i < threshold - 1; i++)
        {
            first[i] = BinaryField128.Read(drawn.Span[(i * Size)..]);
            second[i] = BinaryField128.Read(drawn.Span[(i * Size + BinaryField128.Size)..]);
        }
        first[^1] = BinaryField128.Read(secret);
        second[^1] = BinaryField128.Read(secret[BinaryField128.Size..]);

        for (var holder = 0; holder < holders; holder++)
        {
            var share = shares.Slice(holder * Size, Size);
            BinaryField128.Write(share, BinaryField128.Evaluate(first, (uint)holder + 1));
            BinaryField128.Write(share[BinaryField128.Size..], BinaryField128.Evaluate(second, (uint)holder + 1));
        }
    }
}

/// <summary>
/// Reconstructs secrets from the Shamir shares of one set of holders, computing the Lagrange coefficients only once.
/// </summary>
internal sealed class ShareCombiner
{
    private readonly UInt128[] _coefficients;

    /// <param name="positions">The positions of the holders, each 1 to 65,535, without duplicates. Their number is the
    /// threshold.</param>
    /// <exception cref="ArgumentException">A position is 0 or appears twice.</exception>
    public ShareCombiner(ReadOnlySpan<ushort> positions)
    {
        // lambda_i = product over j != i of x_j / (x_j + x_i): the value at 0 of the Lagrange polynomial of x_i.
        // Multiplying numerator and denominator by x_i gives all fractions the same numerator.
        _coefficients = new UInt128[positions.Length];
        UInt128 numerator = 1;
        for (var i = 0; i < positions.Length; i++)
        {
            UInt128 denominator = positions[i];
            for (var j = 0; j < positions.Length; j++)
            {
                if (j != i)
                    denominator = BinaryField128.Multiply(denominator, (UInt128)(positions[i] ^ positions[j]));
            }
            if (denominator == 0)
                throw new ArgumentException("The positions must be distinct and not 0.", nameof(positions));
            (numerator, _coefficients[i]) = (BinaryField128.Multiply(numerator, positions[i]), denominator);
        }
        BinaryField128.InvertAll(_coefficients);
        foreach (ref var coefficient in _coefficients.AsSpan())
            coefficient = BinaryField128.Multiply(numerator, coefficient);
    }

    /// <summary>The number of shares for a secret.</summary>
    public int Count => _coefficients.Length;

    /// <param name="shares">32 bytes each, in the order of the positions.</param>
    /// <param name="secret">32 bytes; overwritten. It is correct only if every share is correct.</param>
    /// <exception cref="ArgumentException">A length does not fit.</exception>
    public void Combine(ReadOnlySpan<byte> shares, Span<byte> secret)
    {
        if (shares.Length != Count * ShamirSecretSharing.Size || secret.Length != ShamirSecretSharing.Size)
            throw new ArgumentException(
                $"There must be {Count} shares and a secret of {ShamirSecretSharing.Size} bytes.", nameof(shares));
        UInt128 first = 0, second = 0;
        for (var i = 0; i < Count; i++)
        {
            var share = shares[(i * ShamirSecretSharing.Size)..];
            first ^= BinaryField128.Multiply(_coefficients[i], BinaryField128.Read(share));
            second ^= BinaryField128.Multiply(_coefficients[i], BinaryField128.Read(share[BinaryField128.Size..]));
        }
        BinaryField128.Write(secret, first);
        BinaryField128.Write(secret[BinaryField128.Size..], second);
    }
}
