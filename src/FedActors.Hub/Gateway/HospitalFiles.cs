using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using FedActors.Core.Steps;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Hub.Gateway;

/// <summary>
/// The files that travel between a hub and its hospitals. The SHA-256 of a file is its name. In each job, a hospital
/// can read the models of the last two rounds that it was offered, and the newest open sum. It can send only the update
/// that the job has requested from it. The <see cref="HospitalGateway"/> says what is offered and requested.
/// Thread-safe.
/// </summary>
public sealed class HospitalFiles
{
    private readonly ConcurrentDictionary<string, JobFiles> _jobs = new();
    private volatile ModelCaches? _models;

    // A job ends as soon as enough hospitals have its last sum. The others may still be downloading it.
    private volatile OpenSum? _lastSum;

    /// <summary>Whether this node leads the hub.</summary>
    public bool IsOpen => _models is not null;

    /// <summary>How far the hospitals have downloaded a job's open sum, in bytes. Repeated bytes do not count.
    /// </summary>
    public long CountSumBytesSent(string job) => _jobs.GetValueOrDefault(job)?.Sum?.Sent.Values.Sum() ?? 0;

    /// <summary>This node leads the hub from now on.</summary>
    public void Open(ModelCaches models) => _models = models;

    /// <summary>This node does not lead the hub. No file can be read or sent.</summary>
    public void Close()
    {
        _models = null;
        foreach (var job in _jobs.Keys)
            CloseJob(job);
        _lastSum = null;
    }

    /// <summary>Ends the transfers of a job that has ended or pauses.</summary>
    public void CloseJob(string job)
    {
        if (!_jobs.TryRemove(job, out var files))
            return;
        _lastSum = files.Sum ?? _lastSum;
        foreach (var file in files.Requested.Values)
            file.End();
    }

    /// <summary>Lets a hospital read the files of a state, and those that the job offered before.</summary>
    public void Offer(string job, HospitalId hospital, params Digest[] files) => OpenJob(job).Offered.AddOrUpdate(
        hospital, (files, files), (_, last) => last.Newest.SequenceEqual(files) ? last : (files, last.Newest));

    /// <summary>Offers an open sum to a hospital. It replaces the job's earlier sum. Only for the gateway.</summary>
    /// <returns>The message without the sum's bytes.</returns>
    public RoundProtocol.SumPublished Publish(HospitalId hospital, RoundProtocol.SumPublished sum)
    {
        var job = OpenJob(sum.Id.Job);
        // All hospitals get the same message. Its bytes are hashed once and stored once.
        if (job.Sum?.Residues != sum.Residues)
            job.Sum = new OpenSum(sum.Id, Digest.Of(sum.Residues.AsSpan()), sum.Residues);
        job.Sum.Sent.TryAdd(hospital, 0);
        return sum with { Residues = [], Fetched = job.Sum.Hash };
    }

    /// <summary>The bytes of a file; null if this hospital may not read it.</summary>
    public ImmutableArray<byte>? Find(HospitalId hospital, Digest name)
    {
        if (FindSums(hospital, name).FirstOrDefault() is { } sum)
            return sum.Residues;
        foreach (var (job, files) in _jobs)
        {
            if (_models?.Find(job) is not { } models || !files.Offered.TryGetValue(hospital, out var last))
                continue;
            // Offered findings can name the weights of an earlier round.
            var isOffered = last.Newest.Concat(last.Before)
                .Any(file => file == name || models.FindFindings(file)?.KeptModel == name);
            if (isOffered && models.FindBytes(name) is { } bytes)
                return bytes;
        }
        return null;
    }

    /// <summary>Notes that a hospital got a file up to this byte.</summary>
    public void NoteSent(HospitalId hospital, Digest name, long end)
    {
        foreach (var sum in FindSums(hospital, name))
            sum.Sent.AddOrUpdate(hospital, end, (_, farthest) => Math.Max(farthest, end));
    }

    /// <summary>An aggregator requests the next bytes of a hospital's update.</summary>
    /// <returns>Whether the hospital must be told. False if it is already sending these bytes.</returns>
    public bool Request(HospitalId hospital, RoundProtocol.UploadRequested request, IActorRef aggregator)
    {
        var job = OpenJob(request.Id.Job);
        // The next sum is being collected, and needs the memory of the last one.
        if (job.Sum is { Residues.Length: > RoundProtocol.LargeBytes } sum && sum.Id != request.Id)
            job.Sum = null;
        if (request.Total > RoundProtocol.LargeBytes)
            _lastSum = null;
        if (job.Requested.TryGetValue(hospital, out var known) && known.TryContinue(request, aggregator))
            return false;
        known?.End();
        job.Requested[hospital] = new RequestedFile(hospital, request, aggregator);
        return true;
    }

    /// <summary>Ends all transfers from this hospital.</summary>
    public void Forget(HospitalId hospital)
    {
        foreach (var job in _jobs.Values)
        {
            if (job.Requested.TryRemove(hospital, out var file))
                file.End();
        }
    }

    /// <summary>
    /// Passes a hospital's bytes on to the aggregator that requested them, as fast as the aggregator takes them.
    /// </summary>
    /// <param name="name">As <see cref="RoundProtocol.UploadRequested.File"/>.</param>
    /// <param name="from">The first byte that the hospital is about to send.</param>
    /// <param name="body">The bytes from there to the end of the file.</param>
    /// <returns>Null if the whole file has arrived, or the byte from which the hospital must send instead. −1 if the
    /// hub did not request this file from this hospital.</returns>
    /// <exception cref="IOException">The connection failed. The hospital can continue from the first missing
    /// byte.</exception>
    public async Task<long?> TakeAsync(
        HospitalId hospital, Digest name, long from, Stream body, CancellationToken stop)
    {
        var file = _jobs.Values.Select(job => job.Requested.GetValueOrDefault(hospital))
            .FirstOrDefault(file => file?.Name == name);
        return file is null ? -1 : await file.TakeAsync(from, body, stop);
    }

    private JobFiles OpenJob(string job) => _jobs.GetOrAdd(job, _ => new JobFiles());

    private IEnumerable<OpenSum> FindSums(HospitalId hospital, Digest name) =>
        _jobs.Select(job => job.Value.Sum).Append(_lastSum).OfType<OpenSum>()
            .Where(sum => sum.Hash == name && sum.Sent.ContainsKey(hospital));

    private sealed class JobFiles
    {
        public ConcurrentDictionary<HospitalId, (Digest[] Newest, Digest[] Before)> Offered { get; } = new();

        public ConcurrentDictionary<HospitalId, RequestedFile> Requested { get; } = new();

        public OpenSum? Sum { get; set; }
    }

    private sealed record OpenSum(RoundId Id, Digest Hash, ImmutableArray<byte> Residues)
    {
        /// <summary>For each hospital that may read the sum: the farthest byte that it got.</summary>
        public ConcurrentDictionary<HospitalId, long> Sent { get; } = new();
    }

    /// <summary>An update that an aggregator has requested, and how much of it has arrived.</summary>
    private sealed class RequestedFile(HospitalId hospital, RoundProtocol.UploadRequested first, IActorRef aggregator)
    {
        private readonly Lock _lock = new();
        private long _received = first.FromOffset;
        private long _granted = EndOf(first);
        // Pending while all granted bytes have arrived and the aggregator has not requested more.
        private TaskCompletionSource? _more;
        private CancellationTokenSource? _transfer;

        public Digest Name { get; } = first.File!.Value;

        /// <summary>Grants more bytes. False if the request is not the continuation of this transfer.</summary>
        public bool TryContinue(RoundProtocol.UploadRequested next, IActorRef requester)
        {
            lock (_lock)
            {
                if (_transfer is null || !requester.Equals(aggregator) || next.File != first.File
                    || next.Id != first.Id || next.FromOffset != _received)
                    return false;
                _granted = EndOf(next);
                _more?.TrySetResult();
                return true;
            }
        }

        /// <summary>Runs a transfer. It replaces an older one, whose connection may have failed unnoticed.</summary>
        public async Task<long?> TakeAsync(long offset, Stream body, CancellationToken stop)
        {
            var transfer = new CancellationTokenSource();
            var total = first.Total!.Value;
            using var link = stop.Register(transfer.Cancel);
            lock (_lock)
            {
                if (offset != _received)
                    return _received;
                _transfer?.Cancel();
                _transfer = transfer;
            }
            while (offset < total)
            {
                if (_more is { } more)
                    await more.Task.WaitAsync(transfer.Token);
                var length = (int)Math.Min(RoundProtocol.ChunkBytes, total - offset);
                var piece = GC.AllocateUninitializedArray<byte>(length);
                await body.ReadExactlyAsync(piece, transfer.Token);
                var bytes = ByteString.Own(piece);
                lock (_lock)
                {
                    if (_transfer != transfer)
                        return -1;
                    // Count the piece before the aggregator gets it and requests the next one.
                    _received += length;
                    if (_received >= _granted)
                        _more = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                    aggregator.Tell(new MaskedChunk(first.Session!.Value, hospital, (int)(offset / ChunkSize), bytes));
                }
                offset += length;
            }
            return null;
        }

        public void End()
        {
            lock (_lock)
                _transfer?.Cancel();
        }

        private static long EndOf(RoundProtocol.UploadRequested request) =>
            request.FromOffset + (long)request.Credit * RoundProtocol.ChunkBytes;
    }
}
