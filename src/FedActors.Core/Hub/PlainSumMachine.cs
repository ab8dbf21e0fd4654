using FedActors.Core.Aggregation;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Machines;
using FedActors.Core.Privacy;
using FedActors.Core.Rounds;

namespace FedActors.Core.Hub;

/// <summary>
/// Adds the plain updates of one attempt to a running sum, for jobs without secure sums. Its parent is the supervisor.
/// Keeps in memory the sum, one piece of each unfinished upload, and the uploads of a small window.
/// Only a robust rule needs all single updates, to compare them. They are kept in memory or, if they are too large, in
/// a temporary file that is deleted with the machine.
/// </summary>
public sealed class PlainSumMachine(HubContext hub) : StateMachine
{
    // Total size of the uploads that are requested at the same time. It limits the memory for unfinished uploads.
    private const long WindowBytes = 32L << 20;
    private const int CreditChunks = 16;
    private const int MostInFiles = 16;

    // One hospital trains on each processor. No further hospitals are needed, because adding an update takes much less
    // time than training. They would only use memory while they wait.
    internal static readonly int LeastAtOnce = Math.Max(2, Environment.ProcessorCount);

    // The memory for one hospital's training, as a multiple of the update's size: its weights and its update in
    // binary64, the encoded update, and the pieces that have arrived here.
    private const int MemoryOfOne = 6;

    // If the single updates of a round may take more than this, they are kept in a file.
    private const long RobustMemoryBytes = 512L << 20;

    // Slow hospitals must not keep the others waiting for the window. After this time, further uploads use files.
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(1);

    private sealed record WaitedTooLong;

    private readonly Queue<(HospitalId Hospital, Digest Update)> _waiting = new();
    private readonly Dictionary<HospitalId, long> _granted = [];
    private readonly HashSet<HospitalId> _inFiles = [];
    private readonly HashSet<HospitalId> _begun = [];

    // Simulated hospitals share the memory of one process. So the next hospital gets its offer only when another
    // hospital's update is complete.
    private readonly Queue<HospitalId> _notOffered = new();
    private bool _isWindowed;
    private bool _isWaitTimed;
    private bool _hasWaitedTooLong;
    private RoundProtocol.RoundClosed? _receipt;
    private SupervisionProtocol.BeginCollecting? _task;
    private UploadCollection? _uploads;
    private RobustCollection? _robust;

    public override void Dispose()
    {
        Free();
        base.Dispose();
    }

    private protected override void React(object input, Peer sender)
    {
        switch (input)
        {
            case SupervisionProtocol.BeginCollecting task:
                Begin(task);
                break;
            case RoundProtocol.UpdateChunk chunk:
                Take(chunk);
                break;
            case RoundProtocol.Declined or RoundProtocol.Queued:
                Effects.Send(Peer.Parent, input);
                break;
            case SupervisionProtocol.GiveUp giveUp:
                GiveUp(giveUp.Hospital);
                break;
            case Signal.Undelivered { Message: RoundProtocol.RoundOffered, Hospital: var absent }:
                var why = hub.Hospitals.ExplainAbsence(absent);
                Effects.Send(Peer.Parent, SupervisionProtocol.HospitalOut.NotThere(_task!.Id, absent, why));
                GiveUp(absent);
                break;
            case SupervisionProtocol.EndCollecting:
                End();
                break;
            case SupervisionProtocol.OpenSum open:
                Open(open);
                break;
            case WaitedTooLong:
                _hasWaitedTooLong = true;
                GrantWaiting();
                break;
        }
    }

    private void GiveUp(HospitalId hospital)
    {
        if (_uploads?.GiveUp(hospital) == true)
            Release(hospital);
        EndIfSettled();
    }

    private void Begin(SupervisionProtocol.BeginCollecting task)
    {
        _task = task;
        var cohort = task.Offer.Cohort;
        IUpdateSink sink = task.Robust is { } plan
            ? _robust = new RobustCollection(plan, RoundCode.ForSingleUpdates(task.Code), SpoolFor(task))
            : new ModularSum(task.Code.RingBits, task.Code.Bytes) { Code = task.Code };
        _uploads = new UploadCollection(sink, cohort);
        var atOnce = Math.Max(LeastAtOnce, hub.Hospitals.UpdateMemoryBytes / (MemoryOfOne * sink.UpdateBytes));
        _isWindowed = atOnce < cohort.Length;
        foreach (var hospital in task.Skipped)
            _uploads.GiveUp(hospital);
        foreach (var hospital in cohort)
            _notOffered.Enqueue(hospital);
        for (var offered = 0; offered < atOnce && _notOffered.Count > 0; offered++)
            OfferNext();
        EndIfSettled();
    }

    private void OfferNext()
    {
        while (_notOffered.TryDequeue(out var hospital))
        {
            if (!_uploads!.Expects(hospital))
                continue;
            Effects.Tell(hospital, _task!.Offer.To(hospital, _task.LastIncluded));
            return;
        }
    }

    private Stream? SpoolFor(SupervisionProtocol.BeginCollecting task) =>
        (long)RoundCode.ForSingleUpdates(task.Code).Bytes * task.Offer.Cohort.Length > RobustMemoryBytes
            ? hub.CreateScratch()
            : null;

    private void Take(RoundProtocol.UpdateChunk chunk)
    {
        if (_uploads is null || chunk.Id != _task!.Id || !_uploads.Expects(chunk.Hospital))
            return;
        // A hospital sends its first piece once. It sends further pieces only on request.
        var isDue = chunk.Offset <= 0 ? _begun.Add(chunk.Hospital) : _granted.ContainsKey(chunk.Hospital);
        if (!isDue || IsBehind(chunk))
            return;
        switch (_uploads.Accept(chunk))
        {
            case UploadStep.Continues step when _granted.TryGetValue(chunk.Hospital, out var until):
                if (step.NextOffset >= until)
                    Grant(chunk.Hospital, chunk.Content, step.NextOffset);
                break;
            case UploadStep.Continues:
                _waiting.Enqueue((chunk.Hospital, chunk.Content));
                GrantWaiting();
                break;
            case UploadStep.Completed:
                Effects.Send(Peer.Parent, new RoundProtocol.UpdateReady(chunk.Id, chunk.Hospital));
                Release(chunk.Hospital);
                EndIfSettled();
                break;
            case UploadStep.Refused refused:
                Effects.Warn("Round {RoundId}: the update of {Hospital} is refused: {Reason}",
                    chunk.Id, chunk.Hospital, refused.Reason);
                Effects.Send(Peer.Parent, new SupervisionProtocol.HospitalOut(
                    chunk.Id, chunk.Hospital, DropReason.Malformed, refused.Reason));
                Release(chunk.Hospital);
                EndIfSettled();
                break;
        }
    }

    // Refuses an update whose noise was charged to an old or empty ledger. Otherwise remembers the ledger's head.
    private bool IsBehind(RoundProtocol.UpdateChunk chunk)
    {
        var (offer, hospital) = (_task!.Offer, chunk.Hospital);
        if (offer.Plan.Privacy.Mode == PrivacyMode.Off || chunk.Offset > 0)
            return false;
        if (LedgerWitness.Empty.Remember(offer.Ledgers).Against(hospital, chunk.Ledger) is { } ahead)
        {
            _uploads!.GiveUp(hospital);
            Effects.Send(Peer.Parent, new SupervisionProtocol.HospitalOut(chunk.Id, hospital, DropReason.PrivacyRefused,
                new PrivacyRefusal.LedgerRollback(chunk.Ledger?.Head, ahead.Head).ToString()));
            Release(hospital);
            EndIfSettled();
            return true;
        }
        if (chunk.Ledger is { } head)
            Effects.Send(Peer.Parent, new SupervisionProtocol.LedgersShown(chunk.Id, [head]));
        return false;
    }

    private void Release(HospitalId hospital)
    {
        _inFiles.Remove(hospital);
        if (_granted.Remove(hospital))
            GrantWaiting();
        if (!_isWindowed)
            return;
        // Keep this order. Then the next hospital can use the memory that the receipt frees, whether the dispatcher's
        // threads run the newest or the oldest task first.
        OfferNext();
        Effects.Tell(hospital, _receipt ??= new RoundProtocol.RoundClosed(_task!.Id, null));
    }

    private void GrantWaiting()
    {
        var window = Math.Max(2, WindowBytes / _task!.Code.Bytes);
        var inFiles = _hasWaitedTooLong ? MostInFiles : 0;
        while (_granted.Count < window + inFiles && _waiting.TryDequeue(out var next))
        {
            if (!_uploads!.Expects(next.Hospital) || _granted.ContainsKey(next.Hospital))
                continue;
            if (_granted.Count - _inFiles.Count >= window && _inFiles.Add(next.Hospital))
                _uploads.SpoolTo(next.Hospital, hub.CreateScratch());
            Grant(next.Hospital, next.Update, RoundProtocol.ChunkBytes);
        }
        if (_waiting.Count == 0 || _isWaitTimed)
            return;
        _isWaitTimed = true;
        Effects.StartTimer(new WaitedTooLong(), LongestWait);
    }

    private void Grant(HospitalId hospital, Digest update, long from)
    {
        _granted[hospital] = from + (long)CreditChunks * RoundProtocol.ChunkBytes;
        var request = new RoundProtocol.UploadRequested(_task!.Id, from, CreditChunks)
        {
            Total = _uploads!.UpdateBytes,
            File = update,
        };
        Effects.Tell(hospital, request);
    }

    private void EndIfSettled()
    {
        if (_uploads is { IsSettled: true })
            End();
    }

    private void End()
    {
        if (_uploads is not { } uploads)
            return;
        var sum = uploads.Sum;
        Effects.Send(Peer.Parent, new SupervisionProtocol.CollectionEnded(
            _task!.Id, [.. uploads.Complete], sum, Digest.Of(sum.AsSpan()), uploads.BytesReceived));
        // The sum is complete. Free the collected updates before the next model needs memory.
        Free();
    }

    private void Free()
    {
        _uploads?.Dispose();
        _robust?.Dispose();
        _waiting.Clear();
        (_uploads, _robust) = (null, null);
    }

    private void Open(SupervisionProtocol.OpenSum message)
    {
        var bytes = message.Accumulator.AsMemory();
        var parties = message.Survivors.Length;
        var sum = message.IsRobust
            ? RoundCode.ForSingleUpdates(message.Code).Read(bytes, parties)
            : message.Code.Decode(bytes, parties);
        Effects.Send(Peer.Parent, sum is not null
            ? new SupervisionProtocol.SumOpened(message.Id, sum, Digest.Of(bytes.Span))
            : new SupervisionProtocol.SumRefused(message.Id, FaultNumber.SumContradicts,
                $"The sum does not match the number of updates, {parties}."));
    }
}
