//  Keyed checksums of the chunks of an upload
//      key, GMAC(key, 0, chunk 0), GMAC(key, 1, chunk 1), ... The key is the SHA-256 of the first chunk. That chunk is
//      masked, so nobody can guess the key. And a repeated message has the same checksums.
//  Source:   NIST SP 800-38D. SHA-256 would take up to ten times as long, on both sides.
//  Protects: against damage, and against a third party's bytes. The checksums travel in the hospital's signed message,
//            which only the hub sees. They do not bind the hospital itself, which chooses its bytes anyway.

using System.Buffers.Binary;
using System.Security.Cryptography;
using FedActors.Protocol.Buffers;
using FedActors.Protocol.Cryptography;

namespace FedActors.Protocol.Payloads;

/// <summary>Per-chunk checksums that let the hub verify and use part of a file before the rest has arrived.</summary>
public static class ChunkChecksums
{
    /// <summary>The length of each chunk but the last.</summary>
    public const int ChunkBytes = 1 << 16;

    private const int KeyBytes = SHA256.HashSizeInBytes;
    private const int NonceBytes = 12;
    private const int ChecksumBytes = 16;

    /// <summary>The key and the checksum of each chunk, on all cores.</summary>
    public static ByteString Compute(ReadOnlyMemory<byte> file)
    {
        var checksums = new byte[GetLength(file.Length)];
        SHA256.HashData(file.Span[..Math.Min(ChunkBytes, file.Length)], checksums);
        ParallelChunks.Run(file.Length, (start, length) =>
        {
            using var gmac = new AesGcm(checksums.AsSpan(0, KeyBytes), ChecksumBytes);
            for (var index = start; index < start + length; index += ChunkBytes)
            {
                var chunk = file.Span.Slice(index, Math.Min(ChunkBytes, start + length - index));
                ComputeChecksum(gmac, index, chunk, checksums.AsSpan(GetChecksumOffset(index), ChecksumBytes));
            }
        });
        return ByteString.Wrap(checksums);
    }

    /// <summary>The number of bytes that <see cref="Compute"/> returns for a file of this length.</summary>
    public static long GetLength(long length) => KeyBytes + (length + ChunkBytes - 1) / ChunkBytes * ChecksumBytes;

    /// <summary>Whether these bytes are the chunk that begins at this offset.</summary>
    public static bool IsValidChunk(ByteString checksums, long offset, ReadOnlySpan<byte> chunk)
    {
        using var gmac = new AesGcm(checksums.Span[..KeyBytes], ChecksumBytes);
        Span<byte> checksum = stackalloc byte[ChecksumBytes];
        ComputeChecksum(gmac, offset, chunk, checksum);
        return CryptographicOperations.FixedTimeEquals(
            checksum, checksums.Span.Slice(GetChecksumOffset(offset), ChecksumBytes));
    }

    // GMAC is GCM that encrypts nothing.
    private static void ComputeChecksum(AesGcm gmac, long offset, ReadOnlySpan<byte> chunk, Span<byte> checksum)
    {
        Span<byte> nonce = stackalloc byte[NonceBytes];
        nonce.Clear();
        BinaryPrimitives.WriteInt64LittleEndian(nonce, offset / ChunkBytes);
        gmac.Encrypt(nonce, plaintext: [], ciphertext: [], checksum, associatedData: chunk);
    }

    private static int GetChecksumOffset(long offset) => KeyBytes + (int)(offset / ChunkBytes) * ChecksumBytes;
}
