using System.Collections.Concurrent;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;

namespace FedActors.Hub.Gateway;

/// <summary>
/// The large payloads that travel between a hub and its hospitals. The SHA-256 of a file is its name. In each job, a
/// hospital can read the last file that the hub has sent it, and the result that it shall sign. It can upload the file
/// of its last message. The <see cref="HospitalGateway"/> says which these are. Thread-safe.
/// </summary>
/// <param name="folder">Holds each incoming file that is not added as it arrives.</param>
public sealed class HospitalFiles(string folder)
{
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
    public void Allow(string job, long maxBytes) => OpenJob(job).MaxBytes = Math.Min(maxBytes, Array.MaxLength);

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

    /// <summary>Opens a file; null if this hospital may not read it.</summary>
    public OutgoingFile? Find(HospitalId hospital, Digest name)
    {
        if (FindOffered(hospital, name)?.File.Payload is not { } payload)
            return null;
        if (payload is Payload.InSum inSum && !inSum.Sum.TryBeginDownload())
            return null;
        return new OutgoingFile(payload);
    }

    /// <summary>Notes that a hospital got a file up to this byte.</summary>
    public void NoteSent(HospitalId hospital, Digest name, long end)
    {
        if (FindOffered(hospital, name) is not var (job, file) || end <= file.Sent)
            return;
        job.Move(end - file.Sent);
        file.Sent = end;
    }

    /// <summary>Waits for the file that a hospital's message names. A repeated message continues its upload. Only the
    /// gateway's thread calls this.</summary>
    /// <param name="deliver">Gets the message with its payload, on any thread.</param>
    /// <param name="direct">For a message of a direct attempt: the number of the attempt's conversation. Such an upload
    /// is added as it arrives. Any other file waits on the disk until it is whole.</param>
    /// <returns>False if the job allows no such file.</returns>
    public bool Expect(
        HospitalId hospital, ICarriesPayload message, Action<ICarriesPayload> deliver, long? direct = null)
    {
        var payload = message.GetPayload();
        if (!_jobs.TryGetValue(message.Id.Job, out var job) || !payload.IsLarge || payload.Length > job.MaxBytes
            || payload.File is null || !HasPieces(message, areNeeded: direct is not null))
            return false;
        // The hospital has what it was sent, and the next sum needs the memory.
        job.Offered.TryRemove(hospital, out _);
        RunningSum? sum = null;
        if (direct is { } conversation && message is RoundProtocol.Upload upload)
            sum = job.Sums.Find(conversation, upload, job.IsOffered);
        else
            job.Sums.DropEarlier();
        var known = job.Uploads.GetValueOrDefault(hospital);
        if (known?.TryRedirect(message, sum, deliver) == true)
            return true;
        known?.End();
        job.Uploads[hospital] = new IncomingFile(hospital, message, sum, deliver, job.Move, folder);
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
        HospitalId hospital, Digest name, long from, Stream body, CancellationToken cancellationToken)
    {
        var file = _jobs.Values.Select(job => job.Uploads.GetValueOrDefault(hospital))
            .FirstOrDefault(file => file?.Name == name);
        return file is null ? -1 : await file.TakeAsync(from, body, cancellationToken);
    }

    private static bool HasPieces(ICarriesPayload message, bool areNeeded)
    {
        if (message is not RoundProtocol.Upload upload || upload.Pieces.Length == 0 && !areNeeded)
            return true;
        return upload.Vector.IsWellFormed && upload.Pieces.Length == PieceChecksums.Measure(upload.Vector.Words.Length);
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

        public ConcurrentDictionary<HospitalId, IncomingFile> Uploads { get; } = new();

        public DirectSumBuffers Sums { get; } = new();

        public long MaxBytes { get; set; }

        public long BytesMoved => Interlocked.Read(ref _bytesMoved);

        public void Move(long bytes) => Interlocked.Add(ref _bytesMoved, bytes);

        public bool IsOffered(RunningSum sum) =>
            Offered.Values.Any(file => file.Payload is Payload.InSum inSum && inSum.Sum == sum);
    }

    private sealed record OfferedFile(Payload Payload)
    {
        /// <summary>The farthest byte that the hospital got.</summary>
        public long Sent { get; set; }
    }
}
