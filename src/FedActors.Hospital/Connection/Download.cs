using FedActors.Core.Quantization;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;

namespace FedActors.Hospital.Connection;

/// <summary>
/// A file that a hospital is downloading, such as initial weights or a sealed sum. The bytes go straight to their final
/// place in memory and never touch the disk. Not thread-safe.
/// </summary>
/// <param name="name">The SHA-256 by which the hub knows the file. The receiver checks the bytes.</param>
/// <param name="length">As the hospital expects it. No further byte is read, whatever the hub sends.</param>
public sealed class Download(Digest name, int length)
{
    private const int PieceBytes = 1 << 18;

    // On a slow line, a whole piece can take longer than the caller waits.
    private const int MinBytes = 1 << 14;

    private byte[]? _bytes;

    public Digest Name => name;

    /// <summary>Hears of each piece; null if nobody watches.</summary>
    public TransferProgress? Progress { get; init; }

    /// <inheritdoc cref="Site.ExpectedFile.Buffers"/>
    public JobBuffers? Buffers { get; init; }

    /// <summary>The number of bytes that are here. The download continues with the next one.</summary>
    public int Received { get; private set; }

    /// <summary>All bytes. Null if some are missing.</summary>
    public byte[]? Bytes => Received == length ? _bytes : null;

    /// <summary>Reads the missing bytes.</summary>
    /// <param name="rest">Starts at the byte <see cref="Received"/>.</param>
    /// <param name="progressed">Called before each read of 16 to 256 KB.</param>
    /// <exception cref="IOException">The stream ended early. Call again with the new rest.</exception>
    public async Task ReadAsync(Stream rest, Action progressed, CancellationToken cancellationToken)
    {
        // The array is not zeroed first, because this would write all of the memory twice.
        var bytes = _bytes ??= Buffers?.Rent(length) ?? GC.AllocateUninitializedArray<byte>(length);
        while (Received < length)
        {
            progressed();
            var piece = bytes.AsMemory(Received, Math.Min(PieceBytes, length - Received));
            var count = await rest.ReadAtLeastAsync(
                piece, Math.Min(piece.Length, MinBytes), throwOnEndOfStream: false, cancellationToken);
            Received += count > 0 ? count : throw new EndOfStreamException("The connection ended early.");
            Progress?.Report(Received, length);
        }
    }
}
