using System.Buffers.Binary;
using System.Numerics;
using System.Numerics.Tensors;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using FedActors.Protocol.Buffers;

namespace FedActors.Protocol.Cryptography;

//  Mask stream
//      Expands a 32-byte key to uniform residues mod 2^w, one for each word of a vector, after one number mod 2^128
//      for its tag. Adds them to the vector or subtracts them.
//  Source:   AES-256 (FIPS 197) in counter mode (SP 800-38A 6.5), zero IV, 128-bit big-endian counter from 0. The
//            stream is read as little-endian w-bit words. `openssl enc -aes-256-ctr` with that IV gives the same bits.
//  Size:     any number of words. Use each key for one vector only: a mask that is used twice hides nothing.
//  Speed:    all keys mask 8 KiB of the vector before the next 8 KiB, so the vector is read from memory once.
//            Counter mode can begin at any block, so each core masks its own tiles.
//  Proof:    MaskStream.md

/// <summary>Adds pseudorandom masks to a vector for secure aggregation, or removes them.</summary>
public static class MaskStream
{
    /// <summary>Bytes in a key.</summary>
    public const int KeySize = AesCounterMode.KeySize;

    private const int TagSize = 16;
    private const int StripSize = 8 * 1024;

    /// <summary>(tag, vector) ± stream(key) for every key. The first 16 bytes of a stream cover the tag, mod 2^128. The
    /// rest covers the words, mod 2^<paramref name="wordBits"/>.</summary>
    /// <param name="vector">Little-endian words; changed in place.</param>
    /// <param name="wordBits">32 or 64.</param>
    /// <param name="keys">32 bytes each, one after the other.</param>
    /// <param name="subtract">For each key, whether its stream is subtracted.</param>
    /// <returns>The changed tag.</returns>
    /// <exception cref="ArgumentException">A length is wrong, or the word size is not 32 or 64.</exception>
    public static UInt128 Apply(
        UInt128 tag, Span<byte> vector, int wordBits, ReadOnlySpan<byte> keys, ReadOnlySpan<bool> subtract)
    {
        CheckWords(vector, wordBits);
        using var schedules = Expand(keys, subtract.Length);
        return unchecked(tag + ApplyFrom(0, vector, wordBits, schedules, subtract));
    }

    /// <summary>The same bits as <see cref="Apply"/>, on all cores.</summary>
    /// <inheritdoc cref="Apply"/>
    public static UInt128 ApplyInParallel(
        UInt128 tag, Memory<byte> vector, int wordBits, ReadOnlySpan<byte> keys, ReadOnlyMemory<bool> subtract)
    {
        CheckWords(vector.Span, wordBits);
        using var schedules = Expand(keys, subtract.Length);
        ParallelChunks.Run(vector.Length, (start, length) =>
        {
            var ofTag = ApplyFrom(start, vector.Span.Slice(start, length), wordBits, schedules, subtract.Span);
            if (start == 0)
                tag = unchecked(tag + ofTag);
        });
        return tag;
    }

    /// <summary>The shortest stream of at least this many bytes that <see cref="AesCounterMode"/> can write.</summary>
    internal static int RoundUp(int bytes) =>
        (bytes + AesCounterMode.Step - 1) / AesCounterMode.Step * AesCounterMode.Step;

    /// <summary>vector += other, mod 2^<paramref name="wordBits"/>. The hub sums uploads with it.</summary>
    /// <param name="vector">Little-endian words; changed in place.</param>
    /// <param name="other">As long as <paramref name="vector"/>.</param>
    /// <exception cref="ArgumentException">The lengths differ, or are not whole words.</exception>
    public static void Add(Span<byte> vector, ReadOnlySpan<byte> other, int wordBits)
    {
        CheckWords(vector, wordBits);
        if (vector.Length != other.Length)
            throw new ArgumentException($"Cannot add {other.Length} bytes to {vector.Length}.", nameof(other));
        // TensorPrimitives writes long results past the cache. The next update would have to load them again.
        const int PartBytes = 1 << 16;
        for (var index = 0; index < vector.Length;)
        {
            var length = Math.Min(PartBytes, vector.Length - index);
            Add(vector.Slice(index, length), other.Slice(index, length), wordBits, subtract: false);
            index += length;
        }
    }

    private static SecretBuffer Expand(ReadOnlySpan<byte> keys, int count)
    {
        if (keys.Length != count * KeySize)
            throw new ArgumentException($"{count} keys need {KeySize} bytes each.", nameof(keys));
        var schedules = new SecretBuffer(count * AesCounterMode.ScheduleSize);
        for (var i = 0; i < count; i++)
            AesCounterMode.Expand(keys.Slice(i * KeySize, KeySize), GetSchedule(schedules, i));
        return schedules;
    }

    // Masks a part of a vector, whose start is a multiple of StripSize. Returns the mask of the tag if the start is 0.
    private static UInt128 ApplyFrom(
        int start, Span<byte> part, int wordBits, SecretBuffer schedules, ReadOnlySpan<bool> subtract)
    {
        Span<byte> stream = stackalloc byte[RoundUp(TagSize + Math.Min(StripSize - TagSize, part.Length))];
        UInt128 tag = 0;
        var skipped = TagSize;
        var block = start / AesCounterMode.BlockSize;
        for (; !part.IsEmpty; block += StripSize / AesCounterMode.BlockSize)
        {
            var strip = part[..Math.Min(StripSize - skipped, part.Length)];
            for (var i = 0; i < subtract.Length; i++)
            {
                AesCounterMode.Fill(GetSchedule(schedules, i), block, stream);
                if (block == 0)
                    tag = Add(tag, BinaryPrimitives.ReadUInt128LittleEndian(stream), subtract[i]);
                Add(strip, stream.Slice(skipped, strip.Length), wordBits, subtract[i]);
            }
            part = part[strip.Length..];
            skipped = 0;
        }
        CryptographicOperations.ZeroMemory(stream);
        return tag;
    }

    private static Span<byte> GetSchedule(SecretBuffer schedules, int key) =>
        schedules.Span.Slice(key * AesCounterMode.ScheduleSize, AesCounterMode.ScheduleSize);

    private static UInt128 Add(UInt128 tag, UInt128 mask, bool subtract) =>
        unchecked(subtract ? tag - mask : tag + mask);

    private static void Add(Span<byte> vector, ReadOnlySpan<byte> other, int wordBits, bool subtract)
    {
        if (wordBits == 32)
            Add<uint>(vector, other, subtract);
        else
            Add<ulong>(vector, other, subtract);
    }

    private static void Add<T>(Span<byte> vector, ReadOnlySpan<byte> other, bool subtract)
        where T : unmanaged, IBinaryInteger<T>
    {
        var words = MemoryMarshal.Cast<byte, T>(vector);
        var others = MemoryMarshal.Cast<byte, T>(other);
        // TensorPrimitives ignores integer overflow, as addition mod 2^w requires.
        if (subtract)
            TensorPrimitives.Subtract(words, others, words);
        else
            TensorPrimitives.Add(words, others, words);
    }

    private static void CheckWords(ReadOnlySpan<byte> vector, int wordBits)
    {
        if (wordBits is not (32 or 64) || vector.Length % (wordBits / 8) != 0)
            throw new ArgumentException($"{vector.Length} bytes are not words of {wordBits} bits, 32 or 64.",
                nameof(wordBits));
    }
}
