using System.Buffers.Binary;
using System.Numerics;
using System.Numerics.Tensors;
using System.Runtime.InteropServices;

namespace FedActors.Protocol.Identity;

//  Mask stream
//      Expands a 32-byte key to uniform residues mod 2^w, one for each word of a vector, after one number mod 2^128
//      for its tag. Adds them to the vector or subtracts them.
//  Source:   AES-256 (FIPS 197) in counter mode (SP 800-38A 6.5), zero IV, 128-bit big-endian counter from 0. The
//            stream is read as little-endian w-bit words. `openssl enc -aes-256-ctr` with that IV gives the same bits.
//  Size:     any number of words. Use each key for one vector only: a mask that is used twice hides nothing.
//  Speed:    all keys mask 8 KiB of the vector before the next 8 KiB, so the vector is read from memory once.
//  Proof:    MaskStream.md

/// <summary>Adds and removes masks.</summary>
public static class MaskStream
{
    /// <summary>Bytes in a key.</summary>
    public const int KeySize = AesCounterMode.KeySize;

    private const int TagSize = 16;
    private const int TileSize = 8 * 1024;
    private const int KeysAtOnce = 128;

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
        if (keys.Length != subtract.Length * KeySize)
            throw new ArgumentException($"{subtract.Length} keys need {KeySize} bytes each.", nameof(keys));
        for (var first = 0; first < subtract.Length; first += KeysAtOnce)
        {
            var count = Math.Min(KeysAtOnce, subtract.Length - first);
            using var schedules = new SecretBuffer(count * AesCounterMode.ScheduleSize);
            for (var i = 0; i < count; i++)
                AesCounterMode.Expand(keys.Slice((first + i) * KeySize, KeySize), GetSchedule(schedules, i));
            tag = Apply(tag, vector, wordBits, schedules, subtract.Slice(first, count));
        }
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
        for (var at = 0; at < vector.Length;)
        {
            var length = Math.Min(PartBytes, vector.Length - at);
            Add(vector.Slice(at, length), other.Slice(at, length), wordBits, subtract: false);
            at += length;
        }
    }

    private static UInt128 Apply(
        UInt128 tag, Span<byte> vector, int wordBits, SecretBuffer schedules, ReadOnlySpan<bool> subtract)
    {
        using var stream = new SecretBuffer(RoundUp(TagSize + Math.Min(TileSize - TagSize, vector.Length)));
        var skipped = TagSize;
        for (var block = 0; !vector.IsEmpty; block += TileSize / AesCounterMode.BlockSize)
        {
            var tile = vector[..Math.Min(TileSize - skipped, vector.Length)];
            for (var i = 0; i < subtract.Length; i++)
            {
                AesCounterMode.Fill(GetSchedule(schedules, i), block, stream.Span);
                if (block == 0)
                    tag = Add(tag, BinaryPrimitives.ReadUInt128LittleEndian(stream.Span), subtract[i]);
                Add(tile, stream.Span.Slice(skipped, tile.Length), wordBits, subtract[i]);
            }
            vector = vector[tile.Length..];
            skipped = 0;
        }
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
