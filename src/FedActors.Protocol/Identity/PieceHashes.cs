using System.Security.Cryptography;

namespace FedActors.Protocol.Identity;

/// <summary>The SHA-256 of each piece of a file, one after the other. The receiver can check and use a piece before the
/// rest has arrived.</summary>
public static class PieceHashes
{
    /// <summary>The length of each piece but the last.</summary>
    public const int PieceBytes = 1 << 16;

    /// <summary>Hashes the pieces on all cores.</summary>
    public static ByteString Compute(ReadOnlyMemory<byte> file)
    {
        var hashes = new byte[Measure(file.Length)];
        Tiles.Run(file.Length, (start, length) =>
        {
            for (var at = 0; at < length; at += PieceBytes)
            {
                var piece = file.Span.Slice(start + at, Math.Min(PieceBytes, length - at));
                SHA256.HashData(piece, hashes.AsSpan(Locate(start + at), Digest.Size));
            }
        });
        return ByteString.Own(hashes);
    }

    /// <summary>The bytes of all hashes of a file with this length.</summary>
    public static long Measure(long length) => (length + PieceBytes - 1) / PieceBytes * Digest.Size;

    /// <summary>Whether these bytes are the piece that begins at this offset.</summary>
    public static bool Match(ByteString hashes, long offset, ReadOnlySpan<byte> piece) =>
        Digest.Of(piece) == new Digest(hashes.Span.Slice(Locate(offset), Digest.Size));

    private static int Locate(long offset) => (int)(offset / PieceBytes) * Digest.Size;
}
