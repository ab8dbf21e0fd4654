using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;
using System.Security.Cryptography;
using X86Aes = System.Runtime.Intrinsics.X86.Aes;

namespace FedActors.Protocol.Cryptography;

//  AES-256 in counter mode
//      Key stream of a 32-byte key: the AES encryption of the block numbers 0, 1, 2, ... as 128-bit big-endian
//      counters.
//  Source:   FIPS 197; SP 800-38A 6.5; Gueron, "Intel AES New Instructions" (2010), for the key schedule.
//  Speed:    a whole secure round (50 hospitals, 1,000,000 weights) takes at least 1.5 times as long with FillPortable.
//            Only processors without the x86 AES instructions use that method.
//  Secrets:  AES instructions take constant time. The caller wipes the schedule and the stream.

/// <summary>The key stream of AES-256 in counter mode with a zero IV.</summary>
public static class AesCounterMode
{
    /// <summary>Bytes in a key.</summary>
    public const int KeySize = 32;

    /// <summary>Bytes in all round keys. The first two round keys are the key itself.</summary>
    public const int ScheduleSize = (Rounds + 1) * BlockSize;

    /// <summary>Bytes in a block.</summary>
    public const int BlockSize = 16;

    /// <summary>The length of a stream must be a multiple of this number of bytes.</summary>
    public const int Step = Lanes * BlockSize;

    private const int Rounds = 14;
    private const int Lanes = 8;

    /// <summary>Computes the round keys.</summary>
    /// <param name="schedule"><see cref="ScheduleSize"/> bytes; overwritten.</param>
    public static void Expand(ReadOnlySpan<byte> key, Span<byte> schedule)
    {
        key.CopyTo(schedule);
        if (!X86Aes.IsSupported)
            return;
        var keys = MemoryMarshal.Cast<byte, Vector128<byte>>(schedule);
        for (var (round, constant) = (2, 1u); round <= Rounds; round++)
        {
            var assist = X86Aes.KeygenAssist(keys[round - 1], 0).AsUInt32();
            var word = round % 2 == 0 ? assist[3] ^ constant : assist[2];
            constant <<= 1 - round % 2;
            var words = keys[round - 2];
            words ^= Sse2.ShiftLeftLogical128BitLane(words, 4);
            words ^= Sse2.ShiftLeftLogical128BitLane(words, 8);
            keys[round] = words ^ Vector128.Create(word).AsByte();
        }
    }

    /// <summary>Writes the key stream, starting at a given block.</summary>
    /// <param name="schedule">The result of <see cref="Expand"/>.</param>
    /// <param name="block">Number of the first block, a multiple of 8.</param>
    /// <param name="stream">A multiple of <see cref="Step"/> bytes; overwritten.</param>
    public static void Fill(ReadOnlySpan<byte> schedule, int block, Span<byte> stream)
    {
        if (X86Aes.IsSupported)
            FillAccelerated(MemoryMarshal.Cast<byte, Vector128<byte>>(schedule), block,
                MemoryMarshal.Cast<byte, Vector128<byte>>(stream));
        else
            FillPortable(schedule[..KeySize], block, stream);
    }

    /// <summary>Does the same with the platform's AES.</summary>
    internal static void FillPortable(ReadOnlySpan<byte> key, int block, Span<byte> stream)
    {
        stream.Clear();
        for (var index = 0; index < stream.Length; index += BlockSize)
            BinaryPrimitives.WriteInt32BigEndian(stream[(index + 12)..], block++);
        using var cipher = System.Security.Cryptography.Aes.Create();
        cipher.SetKey(key);
        cipher.EncryptEcb(stream, stream, PaddingMode.None);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void FillAccelerated(
        ReadOnlySpan<Vector128<byte>> keys, int block, Span<Vector128<byte>> stream)
    {
        for (; stream.Length >= Lanes; stream = stream[Lanes..], block += Lanes)
        {
            var s0 = Counter(block) ^ keys[0];
            var s1 = s0 ^ Counter(1);
            var s2 = s0 ^ Counter(2);
            var s3 = s0 ^ Counter(3);
            var s4 = s0 ^ Counter(4);
            var s5 = s0 ^ Counter(5);
            var s6 = s0 ^ Counter(6);
            var s7 = s0 ^ Counter(7);
            for (var round = 1; round < Rounds; round++)
            {
                var key = keys[round];
                s0 = X86Aes.Encrypt(s0, key);
                s1 = X86Aes.Encrypt(s1, key);
                s2 = X86Aes.Encrypt(s2, key);
                s3 = X86Aes.Encrypt(s3, key);
                s4 = X86Aes.Encrypt(s4, key);
                s5 = X86Aes.Encrypt(s5, key);
                s6 = X86Aes.Encrypt(s6, key);
                s7 = X86Aes.Encrypt(s7, key);
            }
            stream[0] = X86Aes.EncryptLast(s0, keys[Rounds]);
            stream[1] = X86Aes.EncryptLast(s1, keys[Rounds]);
            stream[2] = X86Aes.EncryptLast(s2, keys[Rounds]);
            stream[3] = X86Aes.EncryptLast(s3, keys[Rounds]);
            stream[4] = X86Aes.EncryptLast(s4, keys[Rounds]);
            stream[5] = X86Aes.EncryptLast(s5, keys[Rounds]);
            stream[6] = X86Aes.EncryptLast(s6, keys[Rounds]);
            stream[7] = X86Aes.EncryptLast(s7, keys[Rounds]);
        }
    }

    private static Vector128<byte> Counter(int block) =>
        Vector128.Create(0, 0, 0, BinaryPrimitives.ReverseEndianness(block)).AsByte();
}
