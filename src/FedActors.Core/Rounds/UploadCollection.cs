using System.Buffers;
using System.Collections.Immutable;
using FedActors.Core.Aggregation;
using FedActors.Core.Faults;
using FedActors.Core.Identity;

namespace FedActors.Core.Rounds;

/// <summary>
/// Collects the pieces of encoded updates, and adds complete updates to a running sum or passes them to a robust rule.
/// An update is complete when all bytes are there and match the announced SHA-256. Only an update of a single piece may
/// leave the SHA-256 out. Keeps only unfinished updates in memory. Not thread-safe: one actor owns it.
/// </summary>
public sealed class UploadCollection : IDisposable
{
    // A pool of its own: the shared pool would keep one buffer for every thread that returned one. For a large model,
    // this is too much memory.
    private static readonly ArrayPool<byte> Buffers = ArrayPool<byte>.Create(1 << 30, 64);

    private readonly Dictionary<HospitalId, Upload> _uploads;
    private readonly IUpdateSink _sink;
    private int _open;

    /// <param name="sink">Receives the finished updates.</param>
    /// <param name="cohort">Whose updates are expected.</param>
    public UploadCollection(IUpdateSink sink, IReadOnlyCollection<HospitalId> cohort)
    {
        _sink = sink;
        _uploads = new Dictionary<HospitalId, Upload>(cohort.Count);
        foreach (var hospital in cohort)
            _uploads.Add(hospital, new Upload());
        _open = _uploads.Count;
    }

    /// <summary>Whether every hospital of the cohort has finished or was given up.</summary>
    public bool IsSettled => _open == 0;

    /// <summary>The hospitals whose updates are in the sum, sorted.</summary>
    public IEnumerable<HospitalId> Complete =>
        _uploads.Where(pair => pair.Value.State == State.Complete).Select(pair => pair.Key).Order();

    /// <summary>Whether this hospital's update may still arrive.</summary>
    public bool Expects(HospitalId hospital) =>
        _uploads.TryGetValue(hospital, out var upload) && upload.State == State.Expected;

    /// <summary>
    /// The running sum, or the result of the robust rule. This is not a copy: it changes with the next finished update.
    /// </summary>
    public ImmutableArray<byte> Sum => _sink.Total;

    /// <summary>The length of every update in bytes.</summary>
    public int UpdateBytes => _sink.UpdateBytes;

    /// <summary>Payload bytes that were received and kept.</summary>
    public long BytesReceived { get; private set; }

    /// <summary>Takes one piece of an update.</summary>
    public UploadStep Accept(RoundProtocol.UpdateChunk chunk)
    {
        if (!_uploads.TryGetValue(chunk.Hospital, out var upload))
            return new UploadStep.Refused(
                $"{FaultNumber.SecaggNotInvited.Code()}: {chunk.Hospital} was not invited.");
        if (upload.State != State.Expected)
            return UploadStep.Ignored.Instance;
        var bytes = chunk.Bytes.Span;
        if (chunk.Total != _sink.UpdateBytes)
            return Refuse(upload, $"The update has {chunk.Total} bytes instead of {_sink.UpdateBytes}.");
        if (bytes.Length is 0 or > RoundProtocol.ChunkBytes || chunk.Offset < 0
            || chunk.Offset + bytes.Length > chunk.Total)
            return Refuse(upload, $"A piece of {bytes.Length} bytes at {chunk.Offset} does not fit.");
        if (chunk.Offset != upload.Received)
            return UploadStep.Ignored.Instance;
        if (bytes.Length == chunk.Total)
            return Finish(chunk.Hospital, upload, bytes, chunk.Content);
        upload.Append(bytes, UpdateBytes);
        return upload.Received == chunk.Total
            ? Finish(chunk.Hospital, upload, upload.Whole(), chunk.Content)
            : new UploadStep.Continues(upload.Received);
    }

    /// <summary>Keeps the further pieces of an update in a file instead of in memory. Call this once.</summary>
    /// <param name="file">Empty. The collection disposes it.</param>
    public void SpoolTo(HospitalId hospital, Stream file) => _uploads[hospital].Spool = file;

    /// <summary>Frees the unfinished updates.</summary>
    public void Dispose()
    {
        foreach (var upload in _uploads.Values)
            upload.Free();
    }

    /// <summary>Gives up on this hospital. Returns false if it had finished or was already given up.</summary>
    public bool GiveUp(HospitalId hospital)
    {
        if (!_uploads.TryGetValue(hospital, out var upload) || upload.State != State.Expected)
            return false;
        Close(upload, State.GivenUp);
        return true;
    }

    private UploadStep Finish(HospitalId hospital, Upload upload, ReadOnlySpan<byte> update, Digest announced)
    {
        var isOnePiece = upload.Received == 0;
        if ((announced != default || !isOnePiece) && Digest.Of(update) != announced)
            return Refuse(upload, "The update does not match its announced SHA-256.");
        if (_sink.Take(hospital, update) is { } fault)
            return GiveUp(upload, fault);
        BytesReceived += update.Length;
        Close(upload, State.Complete);
        return UploadStep.Completed.Instance;
    }

    private UploadStep.Refused Refuse(Upload upload, string what) =>
        GiveUp(upload, $"{FaultNumber.SecaggBadUpload.Code()}: {what}");

    private UploadStep.Refused GiveUp(Upload upload, string reason)
    {
        Close(upload, State.GivenUp);
        return new UploadStep.Refused(reason);
    }

    private void Close(Upload upload, State state)
    {
        upload.Free();
        upload.State = state;
        _open--;
    }

    private enum State { Expected, Complete, GivenUp }

    private sealed class Upload
    {
        // All hospitals send their first piece at once. Memory for the rest is needed only when the rest is requested.
        private byte[] _first = [];
        private byte[]? _buffer;

        public State State { get; set; }

        public int Received { get; private set; }

        public Stream? Spool { get; set; }

        public void Append(ReadOnlySpan<byte> piece, int total)
        {
            if (Received == 0)
                _first = piece.ToArray();
            else if (Spool is not null)
                Spool.Write(piece);
            else
                piece.CopyTo((_buffer ??= Buffers.Rent(total)).AsSpan(Received));
            Received += piece.Length;
        }

        public ReadOnlySpan<byte> Whole()
        {
            var update = (_buffer ??= Buffers.Rent(Received)).AsSpan(0, Received);
            _first.CopyTo(update);
            Spool?.Seek(0, SeekOrigin.Begin);
            Spool?.ReadExactly(update[^(int)Spool.Length..]);
            return update;
        }

        public void Free()
        {
            if (_buffer is not null)
                Buffers.Return(_buffer, clearArray: true);
            Array.Clear(_first);
            Spool?.Dispose();
            (_first, _buffer, Spool) = ([], null, null);
        }
    }
}

/// <summary>The result of adding a piece of an update.</summary>
public abstract record UploadStep
{
    private UploadStep() { }

    /// <summary>More pieces are needed, from this offset on.</summary>
    public sealed record Continues(long NextOffset) : UploadStep;

    /// <summary>The update is in the sum.</summary>
    public sealed record Completed : UploadStep
    {
        /// <summary>The shared instance.</summary>
        public static Completed Instance { get; } = new();
    }

    /// <summary>The piece was repeated, out of order or late. Nothing changed.</summary>
    public sealed record Ignored : UploadStep
    {
        /// <summary>The shared instance.</summary>
        public static Ignored Instance { get; } = new();
    }

    /// <summary>The piece violates the protocol. The hospital drops out of this attempt.</summary>
    public sealed record Refused(string Reason) : UploadStep;
}
