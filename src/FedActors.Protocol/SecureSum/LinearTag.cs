//  A linear message authentication code (MAC): the tag of a vector
//      t = sum of r_j * x_j mod 2^128. x_j is a word as a signed integer. r_j is the j-th unsigned 64-bit word of a key
//      stream. The tag of a sum is the sum of the tags, as long as no word wraps.
//  Source:   the authentication of SPDZ2k (Cramer et al., CRYPTO 2018). A tag mod 2^w would miss half of all changes
//            of a word's top bit.
//  Error:    a changed vector has the same tag with a chance of at most 2^-64.
//  Time:     does not depend on the words.
//  Proof:    SecureAggregation.md, "Integrity"

using System.Numerics;
using System.Numerics.Tensors;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using FedActors.Protocol.Buffers;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Keys;

namespace FedActors.Protocol.SecureSum;

/// <summary>
/// An additively homomorphic MAC with which a hospital verifies that the hub has not altered a sum. It also clamps a
/// vector's words so that sums cannot overflow.
/// </summary>
internal static class LinearTag
{
    private const int WordsAtOnce = 1024;

    /// <param name="words">Little-endian words of 32 or 64 bits.</param>
    public static UInt128 Compute(SecretKey key, ReadOnlySpan<byte> words, int wordBits) =>
        ComputeFrom(0, key, words, wordBits);

    /// <summary>The same tag as <see cref="Compute"/>, on all cores.</summary>
    /// <inheritdoc cref="Compute" path="/param"/>
    public static UInt128 ComputeInParallel(SecretKey key, ReadOnlyMemory<byte> words, int wordBits)
    {
        var gate = new Lock();
        UInt128 tag = 0;
        ParallelChunks.Run(words.Length, (start, length) =>
        {
            var part = ComputeFrom(start, key, words.Span.Slice(start, length), wordBits);
            lock (gate)
                tag = unchecked(tag + part);
        });
        return tag;
    }

    /// <summary>Limits each signed word to ±⌊(2^(w−1) − 1) / hospitals⌋. The fixed-point encoding leaves so much
    /// headroom that this changes no valid value.</summary>
    public static void Clamp(Span<byte> words, int wordBits, int hospitals)
    {
        if (wordBits == 32)
            Clamp(MemoryMarshal.Cast<byte, int>(words), int.MaxValue / hospitals);
        else
            Clamp(MemoryMarshal.Cast<byte, long>(words), long.MaxValue / hospitals);
    }

    private static void Clamp<T>(Span<T> words, T largest) where T : INumber<T> =>
        TensorPrimitives.Clamp(words, -largest, largest, words);

    // The words begin at this byte of their vector.
    private static UInt128 ComputeFrom(int start, SecretKey key, ReadOnlySpan<byte> words, int wordBits) =>
        wordBits == 32
            ? AddProducts(start / sizeof(int), key, MemoryMarshal.Cast<byte, int>(words))
            : AddProducts(start / sizeof(long), key, MemoryMarshal.Cast<byte, long>(words));

    private static UInt128 AddProducts<T>(int offset, SecretKey key, ReadOnlySpan<T> words) where T : IBinaryInteger<T>
    {
        Span<byte> schedule = stackalloc byte[AesCounterMode.ScheduleSize];
        Span<byte> stream = stackalloc byte[MaskStream.RoundUp(Math.Min(WordsAtOnce, words.Length) * sizeof(ulong))];
        AesCounterMode.Expand(key.Span, schedule);
        UInt128 tag = 0;
        for (var first = 0; first < words.Length; first += WordsAtOnce)
        {
            AesCounterMode.Fill(schedule, (offset + first) / (AesCounterMode.BlockSize / sizeof(ulong)), stream);
            var part = words.Slice(first, Math.Min(WordsAtOnce, words.Length - first));
            tag = unchecked(tag + Multiply(MemoryMarshal.Cast<byte, ulong>(stream), part));
        }
        CryptographicOperations.ZeroMemory(schedule);
        CryptographicOperations.ZeroMemory(stream);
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
