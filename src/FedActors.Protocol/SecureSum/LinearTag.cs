//  The tag of a vector
//      t = sum of r_j * x_j mod 2^128. x_j is a word as a signed integer. r_j is the j-th unsigned 64-bit word of a key
//      stream. The tag of a sum is the sum of the tags, as long as no word wraps.
//  Source:   the authentication of SPDZ2k (Cramer et al., CRYPTO 2018). A tag mod 2^w would miss half of all changes
//            of a word's top bit.
//  Error:    a changed vector has the same tag with a chance of at most 2^-64.
//  Time:     does not depend on the words.
//  Proof:    BlindSums.md, "Integrity"

using System.Numerics;
using System.Numerics.Tensors;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;

namespace FedActors.Protocol.SecureSum;

/// <summary>Computes tags, and keeps words so small that their sum cannot wrap.</summary>
public static class LinearTag
{
    private const int WordsAtOnce = 1024;

    /// <param name="words">Little-endian words of 32 or 64 bits.</param>
    public static UInt128 Compute(SecretKey key, ReadOnlySpan<byte> words, int wordBits) => wordBits == 32
        ? Compute(key, MemoryMarshal.Cast<byte, int>(words))
        : Compute(key, MemoryMarshal.Cast<byte, long>(words));

    /// <summary>Limits each signed word to ±⌊(2^(w−1) − 1) / hospitals⌋. A code leaves so much room that this changes
    /// no true value.</summary>
    public static void Clamp(Span<byte> words, int wordBits, int hospitals)
    {
        if (wordBits == 32)
            Clamp(MemoryMarshal.Cast<byte, int>(words), int.MaxValue / hospitals);
        else
            Clamp(MemoryMarshal.Cast<byte, long>(words), long.MaxValue / hospitals);
    }

    private static void Clamp<T>(Span<T> words, T largest) where T : INumber<T> =>
        TensorPrimitives.Clamp(words, -largest, largest, words);

    private static UInt128 Compute<T>(SecretKey key, ReadOnlySpan<T> words) where T : IBinaryInteger<T>
    {
        using var schedule = new SecretBuffer(AesCounterMode.ScheduleSize);
        using var stream = new SecretBuffer(MaskStream.RoundUp(Math.Min(WordsAtOnce, words.Length) * sizeof(ulong)));
        AesCounterMode.Expand(key.Span, schedule.Span);
        UInt128 tag = 0;
        for (var first = 0; first < words.Length; first += WordsAtOnce)
        {
            AesCounterMode.Fill(schedule.Span, first / (AesCounterMode.BlockSize / sizeof(ulong)), stream.Span);
            var part = words.Slice(first, Math.Min(WordsAtOnce, words.Length - first));
            tag = unchecked(tag + Multiply(MemoryMarshal.Cast<byte, ulong>(stream.Span), part));
        }
        return tag;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static UInt128 Multiply<T>(ReadOnlySpan<ulong> factors, ReadOnlySpan<T> words) where T : IBinaryInteger<T>
    {
        UInt128 sum = 0;
        for (var i = 0; i < words.Length; i++)
        {
            unchecked
            {
                // As an unsigned number, a negative word is 2^64 too large.
                var word = long.CreateTruncating(words[i]);
                var high = Math.BigMul(factors[i], (ulong)word, out var low);
                sum += new UInt128(high - (factors[i] & (ulong)(word >> 63)), low);
            }
        }
        return sum;
    }
}
