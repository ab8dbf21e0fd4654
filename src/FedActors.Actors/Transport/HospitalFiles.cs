using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using FedActors.Actors.Site;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;
using static FedActors.Core.SecureAggregation.SecureAggregationProtocol;

namespace FedActors.Actors.Transport;

/// <summary>
/// The files that travel between a hub and its hospitals. The SHA-256 of a file is its name. A hospital can read the
/// models of the last two rounds that it was offered, and the newest open sum. It can send only the update that the hub
/// has requested from it. The <see cref="HospitalGateway"/> says what is offered and requested. Thread-safe.
/// </summary>
public sealed class HospitalFiles
{
    private readonly ConcurrentDictionary<HospitalId, (Digest[] Newest, Digest[] Before)> _offered = new();
    private readonly ConcurrentDictionary<HospitalId, RequestedFile> _requested = new();
    private readonly ConcurrentDictionary<HospitalId, long> _sumSent = new();   // the farthest byte of the open sum
    private volatile ModelCache? _models;
    private volatile OpenSum? _sum;

    /// <summary>Whether this node leads the hub.</summary>
    public bool IsOpen => _models is not null;

    /// <summary>How far the hospitals have downloaded the open sum, in bytes. Repeated bytes do not count.</summary>
    public long SumBytesSent => _sumSent.Values.Sum();

    /// <summary>This node leads the hub from now on.</summary>
    public void Open(ModelCache models) => _models = models;

    /// <summary>This node does not lead the hub. No file can be read or sent.</summary>
    public void Close()
    {
        (_models, _sum) = (null, null);
        _offered.Clear();
        foreach (var hospital in _requested.Keys)
            Forget(hospital);
    }

    /// <summary>Lets a hospital read the files of a state, and those that it was offered before.</summary>
    public void Offer(HospitalId hospital, params Digest[] files) => _offered.AddOrUpdate(
        hospital, (files, files), (_, last) => last.Newest.SequenceEqual(files) ? last : (files, last.Newest));

    /// <summary>
    /// Offers an open sum to a hospital. It replaces the sum of any other round. Only for the gateway.
    /// </summary>
    /// <returns>The message without the sum's bytes.</returns>
    public RoundProtocol.SumPublished Publish(HospitalId hospital, RoundProtocol.SumPublished sum)
    {
        // All hospitals get the same message. Its bytes are hashed once and stored once.
        var known = _sum is { } last && last.Residues == sum.Residues
            ? last
            : new OpenSum(sum.Id, Digest.Of(sum.Residues.AsSpan()), sum.Residues, []);
        if (known.Hospitals.IsEmpty)
            _sumSent.Clear();
        _sum = known with { Hospitals = known.Hospitals.Add(hospital) };
        return sum with { Residues = [], Fetched = known.Hash };
    }

    /// <summary>The bytes of a file; null if this hospital may not read it.</summary>
    public ImmutableArray<byte>? Find(HospitalId hospital, Digest name)
    {
        if (_sum is { } sum && sum.Hash == name && sum.Hospitals.Contains(hospital))
            return sum.Residues;
        if (_models is not { } models || !_offered.TryGetValue(hospital, out var last))
            return null;
        // Offered findings can name the weights of an earlier round.
        var isOffered = last.Newest.Concat(last.Before)
            .Any(file => file == name || models.FindFindings(file)?.KeptModel == name);
        return isOffered ? models.FindBytes(name) : null;
    }

    /// <summary>Notes that a hospital got a file up to this byte.</summary>
    public void NoteSent(HospitalId hospital, Digest name, long end)
    {
        if (_sum?.Hash == name)
            _sumSent.AddOrUpdate(hospital, end, (_, farthest) => Math.Max(farthest, end));
    }

    /// <summary>An aggregator requests the next bytes of a hospital's update.</summary>
    /// <returns>Whether the hospital must be told. False if it is already sending these bytes.</returns>
    public bool Request(HospitalId hospital, RoundProtocol.UploadRequested request, IActorRef aggregator)
    {
        // The next sum is being collected, and needs the memory of the last one.
        if (_sum is { Residues.Length: > RoundProtocol.LargeBytes } sum && sum.Id != request.Id)
            _sum = null;
        if (_requested.TryGetValue(hospital, out var known) && known.TryContinue(request, aggregator))
            return false;
        known?.End();
        _requested[hospital] = new RequestedFile(hospital, request, aggregator);
        return true;
    }

    /// <summary>Ends a transfer from this hospital, if there is one.</summary>
    public void Forget(HospitalId hospital)
    {
        if (_requested.TryRemove(hospital, out var file))
            file.End();
    }

    /// <summary>
    /// Passes a hospital's bytes on to the aggregator that requested them, as fast as the aggregator takes them.
    /// </summary>
    /// <param name="from">The first byte that the hospital is about to send.</param>
    /// <param name="body">The bytes from there to the end of the file.</param>
    /// <returns>Null if the whole file has arrived, or the byte from which the hospital must send instead. −1 if the
    /// hub did not request this file from this hospital.</returns>
    /// <exception cref="IOException">The connection failed. The hospital can continue from the first missing
    /// byte.</exception>
    public async Task<long?> TakeAsync(
        HospitalId hospital, Digest name, long from, Stream body, CancellationToken stop) =>
        _requested.TryGetValue(hospital, out var file) && file.Name == name
            ? await file.TakeAsync(from, body, stop)
            : -1;

    private sealed record OpenSum(
        RoundId Id, Digest Hash, ImmutableArray<byte> Residues, ImmutableHashSet<HospitalId> Hospitals);

    /// <summary>An update that an aggregator has requested, and how much of it has arrived.</summary>
    private sealed class RequestedFile(HospitalId hospital, RoundProtocol.UploadRequested first, IActorRef aggregator)
    {
        private readonly Lock _lock = new();
        private long _received = first.FromOffset;
        private long _granted = EndOf(first);
        // Pending while all granted bytes have arrived and the aggregator has not requested more.
        private TaskCompletionSource? _more;
        private CancellationTokenSource? _transfer;

        public Digest Name => first.File!.Value;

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
            var (transfer, total) = (new CancellationTokenSource(), first.Total!.Value);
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
                    aggregator.Tell(first.Session is { } session
                        ? new MaskedChunk(session, hospital, (int)(offset / ChunkSize), bytes)
                        : new RoundProtocol.UpdateChunk(first.Id, hospital, offset, total, Name, bytes));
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
