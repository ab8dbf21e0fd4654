using System.Security.Cryptography;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Identity;
using FedActors.Runtime.Transport;

namespace FedActors.Hospital.Connection;

/// <summary>
/// A file that a hospital is receiving, such as start weights or a sealed sum. The bytes go straight to their final
/// place in memory, and never to the disk. Not thread-safe.
/// </summary>
/// <param name="name">The SHA-256 that the bytes must have.</param>
/// <param name="length">As the hospital expects it. No further byte is read, whatever the hub sends.</param>
public sealed class Download(Digest name, int length)
{
    private const int PieceBytes = 1 << 18;

    // On a slow line, a whole piece can take longer than the caller waits.
    private const int LeastBytes = 1 << 14;

    private byte[]? _bytes;
    private bool _isIntact;

    public Digest Name => name;

    /// <summary>Hears of each piece; null if nobody watches.</summary>
    public TransferProgress? Progress { get; init; }

    /// <inheritdoc cref="Sessions.ExpectedFile.Buffers"/>
    public JobBuffers? Buffers { get; init; }

    /// <summary>The number of bytes that are here. The download continues with the next one.</summary>
    public int Received { get; private set; }

    /// <summary>All bytes. Null if some are missing, or if their SHA-256 is not <see cref="Name"/>.</summary>
    public byte[]? Bytes => _isIntact ? _bytes : null;

    /// <summary>Reads the missing bytes.</summary>
    /// <param name="rest">Starts at the byte <see cref="Received"/>.</param>
    /// <param name="progressed">Called before each read of 16 to 256 KB.</param>
    /// <exception cref="IOException">The stream ended early. Call again with the new rest.</exception>
    public async Task ReadAsync(Stream rest, Action progressed, CancellationToken stop)
    {
        // The array is not zeroed first, because this would write all of the memory twice.
        var bytes = _bytes ??= Buffers?.Rent(length) ?? GC.AllocateUninitializedArray<byte>(length);
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        // Another thread hashes the pieces that are here while the next ones arrive.
        var hashing = Task.CompletedTask;
        var hashed = 0;
        try
        {
            while (Received < length)
            {
                progressed();
                var piece = bytes.AsMemory(Received, Math.Min(PieceBytes, length - Received));
                var count = await rest.ReadAtLeastAsync(
                    piece, Math.Min(piece.Length, LeastBytes), throwOnEndOfStream: false, stop);
                Received += count > 0 ? count : throw new EndOfStreamException("The connection ended early.");
                Progress?.Report(Received, length);
                if (hashing.IsCompleted && Received - hashed >= PieceBytes)
                {
                    var from = hashed;
                    var to = hashed = Received;
                    hashing = Task.Run(() => hash.AppendData(bytes, from, to - from), CancellationToken.None);
                }
            }
        }
        finally
        {
            await hashing;
        }
        hash.AppendData(bytes.AsSpan(hashed));
        _isIntact = new Digest(hash.GetHashAndReset()) == name;
    }
}
