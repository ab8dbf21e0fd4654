using System.Collections.Immutable;
using System.Runtime.InteropServices;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Hub.Adding;

/// <summary>
/// Runs the secure session of one attempt: keys, shares, masked vectors, survivors and unmasking. Its parent, the
/// supervisor, journals the session's events. Keeps one accumulator in memory. Large vectors wait in files until they
/// are complete. This machine sees only masked vectors and, at the end, their sum.
/// </summary>
public sealed class SecureSumMachine(HubContext hub) : StateMachine
{
    private const int CreditChunks = 16;                                        // per request to a hospital
    // Vectors of up to SmallBytes wait in memory until they are complete, because writing a file would take longer than
    // adding the vector. They may use WindowBytesEach bytes for each hospital of the cohort. Larger vectors wait in
    // files, at most LargeAtOnce at a time.
    private const int SmallBytes = 16 << 20;
    private const long WindowBytesEach = 1 << 20;
    private const int LargeAtOnce = 16;

    // A slow hospital must not keep the others waiting for its memory. After this time, small vectors use files too.
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(1);

    private sealed record WaitedTooLong;

    private sealed record PhaseOver;

    private readonly Dictionary<HospitalId, (MaskedUpload Masked, int GrantedUntil)> _uploads = [];
    private readonly Queue<MaskedUpload> _announced = new();                    // signed, but not requested yet
    private readonly SortedSet<HospitalId> _differing = [];                     // in only one of the two sets
    private readonly HashSet<HospitalId> _gotInbox = [];
    private readonly HashSet<(AbortCode, HospitalId)> _logged = [];             // a flood must not fill the log
    private AggregationSession _session = null!;
    private SupervisionProtocol.BeginSession _task = null!;
    private ImmutableHashSet<HospitalId> _absent = [];
    private SignedLedgerHead? _ahead;
    private bool _isWaitingForJournal;
    private bool _isWaitTimed;
    private bool _hasWaitedTooLong;
    private bool _hasDeadlinePassed;
    private int _dropoutsTold;
    private long _bytesReceived;

    public override void Dispose()
    {
        foreach (var upload in _uploads.Values.Select(upload => upload.Masked).Concat(_announced))
            upload.Dispose();
        base.Dispose();
    }

    protected override void React(object input, Peer sender)
    {
        if (input is SupervisionProtocol.BeginSession task)
            Begin(task);
        else if (_session is not null)
            Continue(input);
    }

    private void Continue(object input)
    {
        switch (input)
        {
            case SupervisionProtocol.SessionDurable or SupervisionProtocol.OpenSum:
                Announce();
                break;
            case SupervisionProtocol.GiveUp giveUp:
                GiveUp(giveUp.Hospital);
                break;
            case Signal.Undelivered { Message: FromCoordinator } undelivered:
                GiveUp(undelivered.Hospital);
                break;
            case RoundProtocol.SumApplied:
                Effects.Send(Peer.Parent, input);
                break;
            case Masked masked:
                OnMasked(masked);
                break;
            case MaskedChunk chunk:
                OnChunk(chunk);
                break;
            case FromHospital answer:
                OnAnswer(answer);
                break;
            case WaitedTooLong:
                _hasWaitedTooLong = true;
                BeginUploads();
                break;
            case PhaseOver when !_isWaitingForJournal && !_session.IsOver:
                _hasDeadlinePassed = true;
                Follow(_session.DeadlinePassed());
                break;
        }
    }

    private void GiveUp(HospitalId hospital)
    {
        _absent = _absent.Add(hospital);
        Step();
    }

    private void Begin(SupervisionProtocol.BeginSession task)
    {
        _task = task;
        _absent = [.. task.Spec.Cohort.Except(task.Trained)];
        var key = hub.Identity.Key;
        var roster = hub.Identity.Roster;
        try
        {
            using var accumulator =
                new MemoryStream(ImmutableCollectionsMarshal.AsArray(task.Accumulator) ?? [], writable: false);
            _session = AggregationSession.Resume(task.Spec, roster, key, task.Journal, accumulator, task.Ledgers);
        }
        catch (InvalidOperationException)
        {
            // The session in the journal used other keys. The hub lost those keys when it restarted.
            Effects.Send(Peer.Parent, new SupervisionProtocol.SumRefused(_task.Id, SumFaults.SecaggSecretsLost,
                "The session's keys were lost when the hub restarted."));
            return;
        }
        Announce();
    }

    // Sends this phase's messages to each hospital that still has to answer, and starts the phase's timer.
    private void Announce()
    {
        _isWaitingForJournal = false;
        foreach (var hospital in Awaited.ToArray())
            Tell(hospital, _session.MessagesFor(hospital));
        StartDeadline();
        Step();
    }

    private void StartDeadline()
    {
        var deadlines = _task.Spec.Deadlines;
        var time = _session.Phase switch
        {
            AggregationPhase.Advertising => deadlines.Keys,
            AggregationPhase.Sharing => deadlines.Shares,
            AggregationPhase.Masking => deadlines.Masked,
            AggregationPhase.Agreeing or AggregationPhase.Unmasking
                or AggregationPhase.Opened or AggregationPhase.Aborted => deadlines.Unmask,
            _ => throw new InvalidOperationException($"Unknown phase: {_session.Phase}."),
        };
        Effects.StartTimer(new PhaseOver(), time);
    }

    private void Tell(HospitalId hospital, ImmutableArray<FromCoordinator> messages)
    {
        foreach (var message in messages)
            Effects.Tell(hospital, message);
    }

    private void OnAnswer(FromHospital message)
    {
        var decision = _session.Receive(message);
        LogRefusal(decision);
        if (decision is SessionDecision.Accepted)
        {
            if (message is Withdrawal withdrawal)
                Remember(withdrawal);
            OnAccepted(message);
        }
        Step();
    }

    private void Remember(Withdrawal withdrawal)
    {
        if (withdrawal.Code == AbortCode.LedgerConflict && _task.Spec.Noise.Kind == NoiseKind.None)
            _differing.Add(withdrawal.Culprit);
        if (_session.ProofIn(withdrawal) is { } ahead)
        {
            _ahead = ahead;
            Effects.Send(Peer.Parent, new SupervisionProtocol.LedgersShown(_task.Id, [ahead]));
        }
    }

    // Some requests cannot be sent when the phase begins, because an answer is still missing: a signature that arrives
    // after the quorum, or shares that a restarted hub must request again. This method sends them.
    private void OnAccepted(FromHospital message)
    {
        switch (_session.Phase, message)
        {
            case (AggregationPhase.Unmasking, Consistency):
                Tell(message.Hospital, _session.MessagesFor(message.Hospital));
                break;
            case (AggregationPhase.Masking, Shares):
                foreach (var hospital in Awaited.Where(hospital => !_gotInbox.Contains(hospital)).ToArray())
                {
                    if (_session.MessagesFor(hospital) is [Inbox] inbox)
                    {
                        _gotInbox.Add(hospital);
                        Tell(hospital, inbox);
                    }
                }
                break;
        }
    }

    private IEnumerable<HospitalId> Awaited =>
        _session.Members.Where(hospital => _session.Awaits(hospital) && !_absent.Contains(hospital));

    // Ends the phase when enough hospitals have answered, or when no other hospital can answer.
    private void Step()
    {
        if (_isWaitingForJournal || _session.IsOver)
            return;
        if (_session.IsReady)
            Follow(_session.Advance());
        else if (!Awaited.Any())
            Follow(_session.DeadlinePassed());
    }

    private void Follow(SessionDecision decision)
    {
        Effects.CancelTimer(new PhaseOver());
        TellDropouts();
        LogRefusal(decision);
        switch (_session.Phase)
        {
            case AggregationPhase.Opened:
                Broadcast();
                if (!_session.Suspects.IsEmpty)
                    Effects.Warn("Round {RoundId}: the sum is correct, but {Shares}", _task.Id, WrongShares);
                var sum = _session.Sum!;
                var published = new RoundProtocol.SumPublished(_task.Id, sum.Residues);
                foreach (var hospital in sum.Survivors)
                    Effects.Tell(hospital, published);
                Effects.Send(
                    Peer.Parent, new SupervisionProtocol.SumOpened(_task.Id, sum.Residues, sum.Hash, sum.Survivors));
                return;
            case AggregationPhase.Aborted:
                Broadcast();
                Effects.Send(Peer.Parent, Refused(_session.Aborted!));
                return;
        }
        var journal = decision is SessionDecision.Accepted accepted ? accepted.Journal : [];
        if (journal.IsEmpty)
        {
            if (_session.Phase == AggregationPhase.Unmasking)
                Effects.Send(Peer.Parent, new SupervisionProtocol.SharesWanted(_task.Id));
            Announce();
            return;
        }
        _isWaitingForJournal = true;
        foreach (var @event in journal)
        {
            Effects.Send(Peer.Parent, @event is AggregationEvent.SurvivorSetFixed survivors
                ? new SupervisionProtocol.CollectionEnded(_task.Id, survivors.Survivors,
                    [.. _session.Accumulator.Span], survivors.Accumulator, _bytesReceived)
                : new SupervisionProtocol.SessionAdvanced(_task.Id, @event));
        }
    }

    private void OnMasked(Masked message)
    {
        if (_uploads.ContainsKey(message.Hospital) || _announced.Any(other => other.Hospital == message.Hospital))
            return;
        // Verify the signature now, not later between the vectors. The vectors displace all other data from the
        // processor's caches, and then a verification takes more than twice as long.
        LogRefusal(_session.Begin(message, out var upload));
        if (upload is null)
        {
            Step();
            return;
        }
        _announced.Enqueue(upload);
        BeginUploads();
    }

    private void BeginUploads()
    {
        var isSmall = _task.Spec.Ring.Bytes <= SmallBytes;
        var inMemory = isSmall
            ? Math.Max(1, WindowBytesEach * _task.Spec.Cohort.Length / _task.Spec.Ring.Bytes)
            : 0;
        var inFiles = isSmall && !_hasWaitedTooLong ? 0 : LargeAtOnce;
        while (_uploads.Count < inMemory + inFiles && _announced.TryDequeue(out var upload))
        {
            if (!_session.Awaits(upload.Hospital))                              // it left, or the phase ended
            {
                upload.Dispose();
                continue;
            }
            if (_uploads.Count >= inMemory)
                upload.SpoolTo(hub.CreateScratch());
            Grant(upload);
        }
        if (_announced.Count == 0 || inFiles > 0 || _isWaitTimed)
            return;
        _isWaitTimed = true;
        Effects.StartTimer(new WaitedTooLong(), LongestWait);
    }

    private void OnChunk(MaskedChunk chunk)
    {
        // Ignore chunks of an old session. After a reconnect, a hospital may send them again.
        if (!_uploads.TryGetValue(chunk.Hospital, out var upload) || chunk.Session != _session.Session)
            return;
        var decision = upload.Masked.Append(chunk);
        _bytesReceived += chunk.Bytes.Length;
        if (decision is SessionDecision.Rejected || upload.Masked.IsWhole)
        {
            // Single chunks are not signed. But the hub accepts a chunk only over the connection of the hospital that
            // the chunk names. So this hospital sent the bad chunk.
            if (decision is SessionDecision.Rejected bad)
                _session.PutOut(chunk.Hospital, bad.Why);
            LogRefusal(upload.Masked.IsWhole ? _session.Add(upload.Masked) : decision);
            _uploads.Remove(chunk.Hospital);
            upload.Masked.Dispose();
            UpdateBuffers.Settle(upload.Masked.Length);
            BeginUploads();
            Step();
        }
        else if (upload.Masked.NextChunk >= upload.GrantedUntil)
        {
            // A large vector may take longer than the deadline, as long as it keeps arriving.
            if (_session.Phase == AggregationPhase.Masking && !_isWaitingForJournal)
                StartDeadline();
            Grant(upload.Masked);
        }
    }

    private void Grant(MaskedUpload upload)
    {
        _uploads[upload.Hospital] = (upload, upload.NextChunk + CreditChunks);
        var request = new RoundProtocol.UploadRequested(_task.Id, upload.Received, CreditChunks)
        {
            Session = _session.Session,
            Total = upload.Length,
            File = upload.Vector,
        };
        Effects.Tell(upload.Hospital, request);
    }

    private void Broadcast()
    {
        foreach (var hospital in _task.Spec.Cohort)
            Tell(hospital, _session.MessagesFor(hospital));
    }

    private void TellDropouts()
    {
        var dropouts = _session.Dropouts;
        foreach (var dropout in dropouts.Skip(_dropoutsTold))
        {
            var (reason, detail) = dropout switch
            {
                { Refused: { } why } => (DropReason.Malformed, $"{why.Code.ToFaultNumber().Code()}: {why.Sentence}."),
                { Reason: AbortCode.DeadlinePassed } => (DropReason.Silent, $"No answer during {dropout.Phase}."),
                { Blamed: { } other } =>
                    (DropReason.Withdrew, $"It left during {dropout.Phase}: {dropout.Reason}. It blames {other}."),
                _ => (DropReason.Withdrew, $"It left during {dropout.Phase}: {dropout.Reason}."),
            };
            Effects.Send(Peer.Parent, new SupervisionProtocol.HospitalOut(_task.Id, dropout.Hospital, reason, detail));
        }
        _dropoutsTold = dropouts.Length;
    }

    private void LogRefusal(SessionDecision decision)
    {
        if (decision is not SessionDecision.Rejected { Why: var why })
            return;
        // Late answers are normal. Hospitals send more signatures and shares than the quorum needs.
        if (why.Code is AbortCode.WrongPhase or AbortCode.DeadlinePassed)
            Effects.Debug("Round {RoundId}: {Refusal}", _task.Id, why);
        else if (_logged.Add((why.Code, why.Culprits.FirstOrDefault())))
            Effects.Warn("Refused: {Fault}", why.ToFault($"{_task.Id}"));
        TellDropouts();
    }

    // If hospitals refused the survivor set, the operator must learn this, and in which hospitals the sets differ. Each
    // refusal names only the first such hospital.
    private SupervisionProtocol.SumRefused Refused(Refusal why)
    {
        var conflict = _differing.Count > 0;
        if (_ahead is { } ahead && !conflict)
            return new SupervisionProtocol.SumRefused(_task.Id, SumFaults.SecaggLedgerBehind,
                $"The privacy ledger of {ahead.Hospital} lacks record {ahead.Head.Sequence}, which this hospital "
                + "signed. The ledger was restored, replaced or lost. The other hospitals mask no updates with this "
                + "hospital until its operator runs 'fedactors privacy reconcile'.");
        var sentence = conflict
            ? "Without noise, some hospitals take part only with the hospitals of their last sum. The "
                + $"sets differ at least in {string.Join(", ", _differing.Select(InOrOut))}."
            : $"{char.ToUpperInvariant(why.Sentence[0])}{why.Sentence[1..]}"
                + (_session.Suspects.IsEmpty ? "." : $"; {WrongShares}.");
        if (!conflict && _hasDeadlinePassed)
            sentence += $" {RoundWords.RaisePhaseDeadline}";
        return new SupervisionProtocol.SumRefused(
            _task.Id, (conflict ? AbortCode.LedgerConflict : why.Code).ToFaultNumber(), sentence);
    }

    private string InOrOut(HospitalId hospital) =>
        $"{hospital} ({(HospitalSet.Holds(_session.Members, hospital) ? "new" : "missing")} this time)";

    private string WrongShares => $"shares of {string.Join(", ", _session.Suspects)} were wrong";
}
