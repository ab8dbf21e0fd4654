using System.Security.Cryptography;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Buffers;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;

namespace FedActors.Hub.Gateway;

/// <summary>
/// A file being uploaded by a hospital, and how much of it has arrived. An upload lists a checksum for each chunk, and
/// only matching chunks are used; any other file is verified once it is complete. Thread-safe.
/// </summary>
/// <param name="sum">Gets the pieces. If it is null, they go to a spool in the folder.</param>
/// <param name="moved">Hears the length of each new piece.</param>
internal sealed class IncomingFile(
    HospitalId hospital, ICarriesPayload message, RunningSum? sum, Action<ICarriesPayload> deliver, Action<long> moved,
    string folder)
{
    private readonly Lock _lock = new();
    private readonly long _length = message.GetPayload().Length;
    private readonly ByteString _checksums = GetChecksums(message);
    private Receiver _receiver = new(message, deliver);
    private IncrementalHash? _hash;                                             // if there are no checksums
    private FileStream? _spool;
    private CancellationTokenSource? _transfer;
    private long _received = sum?.Resume(hospital, message.GetPayload().FileHash!.Value) ?? 0;
    private long? _damagedAt;
    private bool _hasEnded;

    public Digest Name { get; } = message.GetPayload().FileHash!.Value;

    /// <summary>Takes a repeated message. False if it names another file or sum, or if the spool is gone.</summary>
    public bool TryRedirect(ICarriesPayload again, RunningSum? into, Action<ICarriesPayload> to)
    {
        lock (_lock)
        {
            var payload = again.GetPayload();
            var isSame = payload.FileHash == Name && payload.Length == _length && GetChecksums(again) == _checksums;
            if (_hasEnded || !isSame || into != sum)
                return false;
            _receiver = new Receiver(again, to);
            return true;
        }
    }

    /// <summary>Runs a transfer. It replaces an older one, whose connection may have failed unnoticed.</summary>
    /// <inheritdoc cref="HospitalFiles.ReceiveUploadAsync" path="/returns"/>
    public async Task<long?> ReceiveAsync(long offset, Stream body, CancellationToken cancellationToken)
    {
        using var transfer = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        if (Begin(offset, transfer) is { } other)
            return other;
        try
        {
            var buffer = new byte[ChunkChecksums.ChunkBytes];
            while (offset < _length)
            {
                var chunk = buffer.AsMemory(0, (int)Math.Min(buffer.Length, _length - offset));
                await body.ReadExactlyAsync(chunk, transfer.Token);
                if (_checksums.Length > 0 && !ChunkChecksums.IsValidChunk(_checksums, offset, chunk.Span))
                    return RequestRetransmission(offset);
                if (!TryWrite(chunk.Span, transfer))
                    return HospitalFiles.UploadRejected;
                offset += chunk.Length;
            }
            return TryDeliver() ? null : HospitalFiles.UploadRejected;
        }
        finally
        {
            lock (_lock)
                _transfer = _transfer == transfer ? null : _transfer;
        }
    }

    public void End()
    {
        lock (_lock)
        {
            _hasEnded = true;
            _transfer?.Cancel();
            _spool?.Dispose();
            _hash?.Dispose();
        }
    }

    private static ByteString GetChecksums(ICarriesPayload of) => (of as RoundProtocol.Upload)?.Pieces ?? default;

    private long? Begin(long offset, CancellationTokenSource transfer)
    {
        lock (_lock)
        {
            if (_hasEnded)
                return HospitalFiles.UploadRejected;
            if (offset != _received)
                return _received;
            _transfer?.Cancel();
            _transfer = transfer;
            return null;
        }
    }

    // If the same piece is damaged again, the fault is at the hospital. It would send the piece forever.
    private long RequestRetransmission(long offset)
    {
        lock (_lock)
        {
            if (_damagedAt == offset)
                return HospitalFiles.UploadRejected;
            _damagedAt = offset;
            return _received;
        }
    }

    private bool TryWrite(ReadOnlySpan<byte> chunk, CancellationTokenSource transfer)
    {
        lock (_lock)
        {
            if (_hasEnded || _transfer != transfer)
                return false;
            if (sum is null)
                WriteSpool(chunk);
            else if (!sum.TryAdd(hospital, (int)_received, chunk))
                return false;
            _received += chunk.Length;
            moved(chunk.Length);
            return true;
        }
    }

    private void WriteSpool(ReadOnlySpan<byte> chunk)
    {
        _spool ??= AnonymousTempFile.Create(folder);
        _spool.Position = _received;
        _spool.Write(chunk);
        if (_checksums.Length > 0)
            return;
        _hash ??= IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        _hash.AppendData(chunk);
    }

    // An upload in a sum stays known, so that a repeated message is delivered without its bytes.
    private bool TryDeliver()
    {
        lock (_lock)
        {
            if (_hasEnded)
                return false;
            _hasEnded = sum is null;
            if (_hash is not null && new Digest(_hash.GetHashAndReset()) != Name)
                return false;
            _receiver.Deliver(_receiver.Message.With(TakePayload()));
            return true;
        }
    }

    // Only a vector stays in its file. Many of them arrive at once, and each is read once.
    private Payload TakePayload()
    {
        if (sum is not null)
            return new Payload.Accumulated(sum, Bytes: default, Name);
        if (_receiver.Message is not RoundProtocol.Upload)
            return ReadSpool();
        var payload = new Payload.Spooled(_spool!, Name);
        _spool = null;
        return payload;
    }

    private Payload.Plain ReadSpool()
    {
        using var spool = _spool!;
        var bytes = LargeObjectCollector.Allocate((int)_length);
        spool.Position = 0;
        spool.ReadExactly(bytes);
        return new Payload.Plain(_length, ByteString.Wrap(bytes), Name);
    }

    private sealed record Receiver(ICarriesPayload Message, Action<ICarriesPayload> Deliver);
}
