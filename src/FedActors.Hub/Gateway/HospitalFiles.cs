using System.Collections.Concurrent;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;

namespace FedActors.Hub.Gateway;

/// <summary>
/// Tracks the large payloads that a hub and its hospitals transfer as files, each named by its SHA-256. For each job, a
/// hospital may download the last file that the hub offered it and the result that it must sign, and may upload the
/// file from its last message. The <see cref="HospitalGateway"/> registers these files. Thread-safe.
/// </summary>
/// <remarks>
/// In a <i>direct attempt</i> of a round, the hub adds each masked update to a <see cref="RunningSum"/> while the
/// update arrives, one chunk at a time. The hospital's message carries a checksum for each chunk
/// (<see cref="ChunkChecksums"/>), so the hub can verify a chunk before adding it. Any other upload is buffered on
/// disk until it is complete.
/// </remarks>
/// <param name="folder">The folder for uploads that are buffered on disk.</param>
public sealed class HospitalFiles(string folder)
{
    /// <summary>The result of <see cref="ReceiveUploadAsync"/> for an upload that the hub rejects.</summary>
    public const long UploadRejected = -1;

    private readonly ConcurrentDictionary<string, JobFiles> _jobs = new();
    private volatile bool _isOpen;

    /// <summary>Whether this node leads the hub.</summary>
    public bool IsOpen => _isOpen;

    /// <summary>The bytes transferred for a job, in both directions. Retransmitted bytes count once.</summary>
    public long CountTransferredBytes(string job) => _jobs.GetValueOrDefault(job)?.TransferredBytes ?? 0;

    /// <summary>Enables transfers, because this node has become the leader.</summary>
    public void Open() => _isOpen = true;

    /// <summary>Ends all transfers, because this node is no longer the leader.</summary>
    public void Close()
    {
        _isOpen = false;
        foreach (var job in _jobs.Keys)
            CloseJob(job);
    }

    /// <summary>Lets the job's hospitals upload files of at most this length.</summary>
    public void AllowUploads(string job, long maxBytes) =>
        GetOrAddJob(job).MaxBytes = Math.Min(maxBytes, Array.MaxLength);

    /// <summary>Ends the transfers of a job that has ended or pauses.</summary>
    public void CloseJob(string job)
    {
        if (!_jobs.TryRemove(job, out var files))
            return;
        foreach (var upload in files.Uploads.Values)
            upload.End();
    }

    /// <summary>Ends all transfers of this hospital.</summary>
    public void CloseHospital(HospitalId hospital)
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
        var payload = message.GetPayload().WithHash();
        var job = GetOrAddJob(message.Id.Job);
        var offered = message is ResultProtocol.ResultOffered ? job.Results : job.Offered;
        if (offered.GetValueOrDefault(hospital)?.Payload.FileHash != payload.FileHash)
            offered[hospital] = new OfferedFile(payload);
        return payload.FileHash!.Value;
    }

    /// <summary>Opens a file for download; null if this hospital may not read it.</summary>
    public OutgoingFile? OpenDownload(HospitalId hospital, Digest name)
    {
        if (FindOffered(hospital, name)?.File.Payload is not { } payload)
            return null;
        if (payload is Payload.Accumulated inSum && !inSum.Sum.TryBeginDownload())
            return null;
        return new OutgoingFile(payload);
    }

    /// <summary>Records that a hospital has downloaded a file up to this offset.</summary>
    public void RecordDownloadProgress(HospitalId hospital, Digest name, long end)
    {
        if (FindOffered(hospital, name) is not { } offered)
            return;
        var (job, file) = offered;
        if (end <= file.Sent)
            return;
        job.AddTransferredBytes(end - file.Sent);
        file.Sent = end;
    }

    /// <summary>Registers the upload that a hospital's message announces. A repeated message resumes the upload. Only
    /// the gateway's thread calls this method.</summary>
    /// <param name="deliver">Gets the message with its payload, on any thread.</param>
    /// <param name="directAttemptId">The number by which the gateway identifies a direct attempt, and which selects the
    /// running sum. Null if the upload belongs to no direct attempt.</param>
    /// <returns>False if the job allows no such file.</returns>
    public bool TryExpectUpload(
        HospitalId hospital, ICarriesPayload message, Action<ICarriesPayload> deliver, long? directAttemptId = null)
    {
        var payload = message.GetPayload();
        if (!_jobs.TryGetValue(message.Id.Job, out var job))
            return false;
        var isAllowedFile = payload.IsLarge && payload.Length <= job.MaxBytes && payload.FileHash is not null;
        if (!isAllowedFile)
            return false;
        if (!HasWellFormedChecksums(message, areRequired: directAttemptId is not null))
            return false;

        // An upload shows that the hospital has finished its download. Free that memory for the next sum.
        job.Offered.TryRemove(hospital, out _);
        RunningSum? sum = null;
        if (directAttemptId is { } attemptId && message is RoundProtocol.Upload upload)
            sum = job.Sums.Find(attemptId, upload, job.IsOffered);
        else
            job.Sums.DropEarlier();
        var previousUpload = job.Uploads.GetValueOrDefault(hospital);
        if (previousUpload?.TryRedirect(message, sum, deliver) == true)
            return true;
        previousUpload?.End();
        job.Uploads[hospital] = new IncomingFile(hospital, message, sum, deliver, job.AddTransferredBytes, folder);
        return true;
    }

    /// <summary>Receives an upload. Its message is delivered once the file is complete and verified.</summary>
    /// <param name="from">The offset of the first byte that the hospital sends.</param>
    /// <param name="body">The bytes from that offset to the end of the file.</param>
    /// <returns>
    /// <list type="bullet">
    /// <item>Null: the file is complete.</item>
    /// <item>Zero or more: the hospital must send again from this offset.</item>
    /// <item><see cref="UploadRejected"/>: the hub does not expect this file from this hospital, or the bytes do not
    /// match the file's hash.</item>
    /// </list>
    /// </returns>
    /// <exception cref="IOException">The connection or the disk failed. The hospital can continue from the first
    /// missing byte.</exception>
    public async Task<long?> ReceiveUploadAsync(
        HospitalId hospital, Digest name, long from, Stream body, CancellationToken cancellationToken)
    {
        var file = _jobs.Values.Select(job => job.Uploads.GetValueOrDefault(hospital))
            .FirstOrDefault(file => file?.Name == name);
        return file is null ? UploadRejected : await file.ReceiveAsync(from, body, cancellationToken);
    }

    // Only a masked update has chunk checksums. They are optional outside a direct attempt.
    private static bool HasWellFormedChecksums(ICarriesPayload message, bool areRequired)
    {
        if (message is not RoundProtocol.Upload upload)
            return true;
        if (upload.Pieces.Length == 0 && !areRequired)
            return true;
        return upload.Vector.IsWellFormed
            && upload.Pieces.Length == ChunkChecksums.GetLength(upload.Vector.Words.Length);
    }

    private JobFiles GetOrAddJob(string job) => _jobs.GetOrAdd(job, _ => new JobFiles());

    private (JobFiles Job, OfferedFile File)? FindOffered(HospitalId hospital, Digest name)
    {
        foreach (var job in _jobs.Values)
        {
            OfferedFile?[] files = [job.Offered.GetValueOrDefault(hospital), job.Results.GetValueOrDefault(hospital)];
            if (Array.Find(files, offeredFile => offeredFile?.Payload.FileHash == name) is { } file)
                return (job, file);
        }
        return null;
    }

    private sealed class JobFiles
    {
        private long _transferredBytes;

        public ConcurrentDictionary<HospitalId, OfferedFile> Offered { get; } = new();

        /// <summary>
        /// The results that wait for a signature. They are separate from <see cref="Offered"/>, because a hospital that
        /// is behind first downloads the sums that it has missed.
        /// </summary>
        public ConcurrentDictionary<HospitalId, OfferedFile> Results { get; } = new();

        public ConcurrentDictionary<HospitalId, IncomingFile> Uploads { get; } = new();

        public DirectSumBuffers Sums { get; } = new();

        public long MaxBytes { get; set; }

        public long TransferredBytes => Interlocked.Read(ref _transferredBytes);

        public void AddTransferredBytes(long bytes) => Interlocked.Add(ref _transferredBytes, bytes);

        public bool IsOffered(RunningSum sum) =>
            Offered.Values.Any(file => file.Payload is Payload.Accumulated inSum && inSum.Sum == sum);
    }

    private sealed record OfferedFile(Payload Payload)
    {
        /// <summary>The highest offset that the hospital has downloaded.</summary>
        public long Sent { get; set; }
    }
}
