using System.Collections.Concurrent;
using System.Security.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Runtime.Storage;

namespace FedActors.Hub.Gateway;

/// <summary>
/// The large payloads that travel between a hub and its hospitals. The SHA-256 of a file is its name. In each job, a
/// hospital can read the last file that the hub has sent it, and the result that it shall sign. It can upload the file
/// of its last message. The <see cref="HospitalGateway"/> says which these are. Thread-safe.
/// </summary>
/// <param name="folder">Holds uploads until they are added.</param>
public sealed class HospitalFiles(string folder)
{
    private const int PieceBytes = 1 << 16;

    private readonly ConcurrentDictionary<string, JobFiles> _jobs = new();
    private volatile bool _isOpen;

    /// <summary>Whether this node leads the hub.</summary>
    public bool IsOpen => _isOpen;

    /// <summary>How far the job's files have come, in bytes. Repeated bytes of one file do not count.</summary>
    public long CountBytesMoved(string job) => _jobs.GetValueOrDefault(job)?.BytesMoved ?? 0;

    /// <summary>This node leads the hub from now on.</summary>
    public void Open() => _isOpen = true;

    /// <summary>This node does not lead the hub. No file can be read or sent.</summary>
    public void Close()
    {
        _isOpen = false;
        foreach (var job in _jobs.Keys)
            CloseJob(job);
    }

    /// <summary>Lets the job's hospitals upload files of at most this length.</summary>
    public void Allow(string job, long mostBytes) => OpenJob(job).MostBytes = Math.Min(mostBytes, Array.MaxLength);

    /// <summary>Ends the transfers of a job that has ended or pauses.</summary>
    public void CloseJob(string job)
    {
        if (!_jobs.TryRemove(job, out var files))
            return;
        foreach (var upload in files.Uploads.Values)
            upload.End();
    }

    /// <summary>Ends all transfers of this hospital.</summary>
    public void Forget(HospitalId hospital)
    {
        foreach (var job in _jobs.Values)
        {
            job.Offered.TryRemove(hospital, out _);
            job.Results.TryRemove(hospital, out _);
            if (job.Uploads.TryRemove(hospital, out var upload))
                upload.End();
        }
    }

    /// <summary>Lets a hospital read a message's payload. Returns the name of its file.</summary>
    public Digest Offer(HospitalId hospital, ICarriesPayload message)
    {
        var payload = message.GetPayload().Name();
        var job = OpenJob(message.Id.Job);
        var offered = message is ResultProtocol.ResultOffered ? job.Results : job.Offered;
        if (offered.GetValueOrDefault(hospital)?.Payload.File != payload.File)
            offered[hospital] = new OfferedFile(payload);
        return payload.File!.Value;
    }

    /// <summary>The bytes of a file; null if this hospital may not read it.</summary>
    public ByteString? Find(HospitalId hospital, Digest name) => FindOffered(hospital, name)?.File.Payload.Bytes;

    /// <summary>Notes that a hospital got a file up to this byte.</summary>
    public void NoteSent(HospitalId hospital, Digest name, long end)
    {
        if (FindOffered(hospital, name) is not var (job, file) || end <= file.Sent)
            return;
        job.Move(end - file.Sent);
        file.Sent = end;
    }

    /// <summary>Waits for the file that a hospital's message names. A repeated message continues its upload.</summary>
    /// <param name="deliver">Gets the message with its payload, on any thread.</param>
    /// <returns>False if the job allows no such file.</returns>
    public bool Expect(HospitalId hospital, ICarriesPayload message, Action<ICarriesPayload> deliver)
    {
        var payload = message.GetPayload();
        if (!_jobs.TryGetValue(message.Id.Job, out var job) || !payload.IsLarge || payload.Length > job.MostBytes
            || payload.File is not { } name)
            return false;
        // The hospital has what it was sent, and the next sum needs the memory.
        job.Offered.TryRemove(hospital, out _);
        var known = job.Uploads.GetValueOrDefault(hospital);
        if (known?.TryRedirect(name, message, deliver) == true)
            return true;
        known?.End();
        job.Uploads[hospital] = new ExpectedFile(name, message, deliver, job, folder);
        return true;
    }

    /// <summary>Takes a hospital's bytes. The message is delivered when all are here, and have their SHA-256.</summary>
    /// <param name="from">The first byte that the hospital is about to send.</param>
    /// <param name="body">The bytes from there to the end of the file.</param>
    /// <returns>Null if the whole file has arrived, or the byte from which the hospital must send instead. −1 if the
    /// hub does not expect this file from this hospital, or if its bytes are not the named ones.</returns>
    /// <exception cref="IOException">The connection or the disk failed. The hospital can continue from the first
    /// missing byte.</exception>
    public async Task<long?> TakeAsync(
        HospitalId hospital, Digest name, long from, Stream body, CancellationToken stop)
    {
        var file = _jobs.Values.Select(job => job.Uploads.GetValueOrDefault(hospital))
            .FirstOrDefault(file => file?.Name == name);
        return file is null ? -1 : await file.TakeAsync(from, body, stop);
    }

    private JobFiles OpenJob(string job) => _jobs.GetOrAdd(job, _ => new JobFiles());

    private (JobFiles Job, OfferedFile File)? FindOffered(HospitalId hospital, Digest name)
    {
        foreach (var job in _jobs.Values)
        {
            OfferedFile?[] files = [job.Offered.GetValueOrDefault(hospital), job.Results.GetValueOrDefault(hospital)];
            if (Array.Find(files, one => one?.Payload.File == name) is { } file)
                return (job, file);
        }
        return null;
    }

    private sealed class JobFiles
    {
        private long _bytesMoved;

        public ConcurrentDictionary<HospitalId, OfferedFile> Offered { get; } = new();

        /// <summary>A hospital that is behind fetches the missing sums first. They must not replace the result that
        /// waits for its signature.</summary>
        public ConcurrentDictionary<HospitalId, OfferedFile> Results { get; } = new();

        public ConcurrentDictionary<HospitalId, ExpectedFile> Uploads { get; } = new();

        public long MostBytes { get; set; }

        public long BytesMoved => Interlocked.Read(ref _bytesMoved);

        public void Move(long bytes) => Interlocked.Add(ref _bytesMoved, bytes);
    }

    private sealed record OfferedFile(Payload Payload)
    {
        /// <summary>The farthest byte that the hospital got.</summary>
        public long Sent { get; set; }
    }

    /// <summary>An upload, and how much of it has arrived.</summary>
    private sealed class ExpectedFile(
        Digest name, ICarriesPayload message, Action<ICarriesPayload> deliver, JobFiles job, string folder)
    {
        private readonly Lock _lock = new();
        private readonly long _length = message.GetPayload().Length;
        private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        private (ICarriesPayload Message, Action<ICarriesPayload> Deliver) _receiver = (message, deliver);
        private Stream? _spool;
        private CancellationTokenSource? _transfer;
        private long _received;
        private bool _isOver;

        public Digest Name => name;

        /// <summary>False if this is another file, or if it was delivered.</summary>
        public bool TryRedirect(Digest file, ICarriesPayload again, Action<ICarriesPayload> to)
        {
            lock (_lock)
            {
                if (_isOver || file != name || again.GetPayload().Length != _length)
                    return false;
                _receiver = (again, to);
                return true;
            }
        }

        /// <summary>Runs a transfer. It replaces an older one, whose connection may have failed unnoticed.</summary>
        public async Task<long?> TakeAsync(long offset, Stream body, CancellationToken stop)
        {
            using var transfer = CancellationTokenSource.CreateLinkedTokenSource(stop);
            if (Begin(offset, transfer) is { } other)
                return other;
            try
            {
                var buffer = new byte[PieceBytes];
                while (offset < _length)
                {
                    var piece = buffer.AsMemory(0, (int)Math.Min(PieceBytes, _length - offset));
                    await body.ReadExactlyAsync(piece, transfer.Token);
                    if (!TryWrite(piece.Span, transfer))
                        return -1;
                    offset += piece.Length;
                }
                return TryDeliver() ? null : -1;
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
                _isOver = true;
                _transfer?.Cancel();
                _spool?.Dispose();
                _hash.Dispose();
            }
        }

        private long? Begin(long offset, CancellationTokenSource transfer)
        {
            lock (_lock)
            {
                if (_isOver)
                    return -1;
                if (offset != _received)
                    return _received;
                _transfer?.Cancel();
                _transfer = transfer;
                return null;
            }
        }

        private bool TryWrite(ReadOnlySpan<byte> piece, CancellationTokenSource transfer)
        {
            lock (_lock)
            {
                if (_isOver || _transfer != transfer)
                    return false;
                _spool ??= NamelessFile.Create(folder);
                _spool.Position = _received;
                _spool.Write(piece);
                _hash.AppendData(piece);
                _received += piece.Length;
                job.Move(piece.Length);
                return true;
            }
        }

        // Only a vector stays in its file. Many of them arrive at once, and each is read once.
        private bool TryDeliver()
        {
            lock (_lock)
            {
                if (_isOver)
                    return false;
                _isOver = true;
                if (new Digest(_hash.GetHashAndReset()) != name)
                    return false;
                var (whole, to) = _receiver;
                to(whole.With(whole is RoundProtocol.Upload ? TakeSpool() : ReadSpool()));
                return true;
            }
        }

        private Payload TakeSpool()
        {
            var payload = Payload.Spooled(_spool!, name);
            _spool = null;
            return payload;
        }

        private Payload ReadSpool()
        {
            using var spool = _spool!;
            var bytes = new byte[_length];
            spool.Position = 0;
            spool.ReadExactly(bytes);
            return new Payload(_length, ByteString.Own(bytes), name);
        }
    }
}
