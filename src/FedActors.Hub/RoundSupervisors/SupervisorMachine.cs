using System.Collections.Immutable;
using FedActors.Hub.Blobs;
using FedActors.Hub.Faults;
using FedActors.Hub.SecureAggregators;
using FedActors.Hub.Services;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Exchanges;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using static FedActors.Hub.RoundSupervisors.SupervisionProtocol;
using static FedActors.Protocol.Messages.RoundProtocol;

namespace FedActors.Hub.RoundSupervisors;

/// <summary>
/// The server's side of secure aggregation (Bonawitz et al., CCS 2017), for one attempt at one round. It runs the
/// phases, enforces their deadlines and the quorum, and decides which hospitals are in the sum.
/// <para>A <i>direct</i> attempt has one phase: each hospital uploads its masked update, and one dropout fails the
/// attempt. A <i>guarded</i> attempt recovers from dropouts. The hospitals first deal secret shares, then upload, then
/// sign the list of survivors, and then release the shares that unmask the sum (<see cref="DropoutRecovery"/>). Only a
/// guarded attempt has a journal.</para>
/// The supervisor knows no model, so it learns the length of the vectors from the hospitals. Messages:
/// <see cref="SupervisionProtocol"/> and <see cref="RoundProtocol"/>.
/// </summary>
/// <param name="hub">Its roster must not change during the attempt.</param>
internal sealed class SupervisorMachine(HubContext hub) : StateMachine
{
    private readonly MajorityVote<Digest, Deal> _deals = new();
    private readonly MajorityVote<UploadShape, Upload> _uploads = new();
    private readonly Dictionary<(DropReason, int Subject), int> _votes = [];
    private readonly HashSet<HospitalId> _ready = [];
    private readonly HashSet<HospitalId> _queued = [];                          // the log has named them
    private RoundEvent.DealersFixed? _dealers;
    private RoundEvent.SurvivorsFixed? _survivors;
    private BeginRound _request = null!;
    private PendingHospitals _pending = null!;
    private DropoutRecovery? _recovery;
    private RoundClosed? _collected;                                            // waits for its vector, or for the disk
    private DateTimeOffset _openedAt;
    private bool _isConfirmed;
    private bool _isOver;

    public RoundPhase Phase => _pending?.Phase ?? RoundPhase.NotOpened;

    private RoundOffer Offer => _request.Offered.Offer;

    private RoundId Id => Offer.Id;

    private JobTerms Terms => _request.Job.Terms;

    private Quorum Quorum => field ??= _request.Job.ChooseQuorum(Offer.Participants);

    // Dropouts are tolerated only once the hospitals have been told to begin.
    private Quorum CurrentQuorum =>
        _request.AwaitsAll && AwaitsConfirmation && _ready.Count > 0 ? Quorum.NeedingAll(Offer.Participants) : Quorum;

    private Thresholds Thresholds => field ??= Quorum.ChooseThresholds(Offer.Participants.Length);

    private AttemptAggregator Aggregator => field ??= new(Effects);

    // The hospitals that have answered the phase's question, or are ready to.
    private IEnumerable<HospitalId> Answered => Phase switch
    {
        RoundPhase.Training => _ready.Union(_deals.Hospitals).Union(_uploads.Hospitals).Where(IsIn),
        RoundPhase.MaskedInput => _uploads.Hospitals,
        _ => _recovery!.Helpers,
    };

    private RoundPhase UploadPhase => Offer.IsGuarded ? RoundPhase.MaskedInput : RoundPhase.Training;

    // The hospitals may say that they are ready, but have not yet been told to begin.
    private bool AwaitsConfirmation => Phase == RoundPhase.Training && !_isConfirmed;

    public static string NameJournal(RoundOffer offer) =>
        $"round-{offer.Id.Job}-{offer.Id.Round}-{offer.Id.Attempt}-{$"{offer.Hash}"[..8]}";

    public override void Apply(object @event)
    {
        switch (@event)
        {
            case RoundEvent.DealersFixed dealers when _dealers is null:
                _dealers = dealers;
                break;
            case RoundEvent.SurvivorsFixed survivors when _dealers is not null && _survivors is null:
                _survivors = survivors;
                break;
            default:
                throw new InvalidOperationException($"The attempt cannot follow {@event.GetType().Name}.");
        }
    }

    protected override void React(object input, Peer sender)
    {
        if (input is BeginRound request)
            Open(request);
        else if (input is Signal.WriteFailed failed)
            Effects.Send(Peer.Parent, new RoundFailed(
                Id, FileFaults.JournalFailed, $"Could not write to the journal: {failed.Reason}", []));
        else if (_request is not null && !_isOver)
            Continue(input, sender);
    }

    private void Continue(object input, Peer sender)
    {
        switch (input)
        {
            case IRoundAnswer answer when answer.Id == Id && HospitalSet.Contains(Offer.Invited, answer.Hospital):
                OnAnswer(answer);
                break;
            case Signal.Undelivered undelivered when _pending.Awaited.Contains(undelivered.Hospital):
                _pending.DropAbsent(undelivered.Hospital);
                AdvancePhase();
                break;
            case PendingHospitals.Due when _pending.Awaited.Count > 0:
                if (!_pending.TryExtend(Now))
                    DropSilent();
                break;
            case PendingHospitals.Tick when _pending.Awaited.Count > 0:
                if (CanEndWithoutDisconnected())
                    DropSilent();
                break;
            case AggregationProtocol.Added added when Aggregator.Is(sender):
                Aggregator.OnAnswered();
                OnAdded(added.Sum);
                break;
            case AggregationProtocol.SumRefused refused when Aggregator.Is(sender):
                _recovery!.RecordRefusal(refused);
                AdvancePhase();
                break;
            case AggregationProtocol.AggregatorLost lost when Aggregator.Is(sender):
                ReplaceAggregator(JobFaults.JobFailed, $"Lost the aggregator at {lost.Node}. {lost.Reason}");
                break;
            case Signal.ChildFailed failed when Aggregator.Is(sender):
                ReplaceAggregator(failed.Number, failed.Reason);
                break;
            case BlobProtocol.Stored when _collected is not null:
                FixSurvivors(_collected);
                break;
            case BlobProtocol.Found found:
                var words = Payload.Of(ByteString.Wrap(found.Bytes.AsMemory()));
                BeginRecovery(_survivors!.Sum.With(words));
                break;
            case BlobProtocol.Missing missing:
                Fail(FileFaults.BlobDamaged, $"The running sum {missing.Name} is missing or damaged.");
                break;
            case BlobProtocol.BlobFailed failed:
                Fail(FileFaults.JournalFailed, $"The running sum could not be saved: {failed.Reason}");
                break;
            case AbortRound asked:
                Fail(HubFaults.JobAborted, asked.Reason);
                break;
            case RoundStatusRequested:
                Effects.Send(sender, DescribeStatus());
                break;
        }
    }

    private RoundStatus DescribeStatus()
    {
        var trained = _dealers?.Deals.Select(deal => deal.Hospital) ?? _deals.Hospitals.Union(_uploads.Hospitals);
        return new RoundStatus(
            Id, Phase, _openedAt, _pending.Deadline, Offer.Participants, [.. trained.Order()], _pending.Dropped);
    }

    // After a restart, the attempt goes on from its last event. The hospitals repeat their answers.
    private void Open(BeginRound request)
    {
        _request = request;
        _openedAt = Now;
        _pending = new PendingHospitals(Id.Job, Terms.PhaseDeadline, hub.Hospitals, Effects);
        var dropped = _survivors?.Dropped ?? _dealers?.Dropped ?? request.Absent;
        foreach (var dropout in dropped)
            _pending.Drop(dropout);
        if (_survivors is not null)
            ResumeRecovery(_survivors.Sum);
        else if (_dealers is not null)
            SendInboxes();
        else
            MakeOffer();
    }

    // The journal holds only the hash of a large sum. Its bytes come from the blob store.
    private void ResumeRecovery(SealedSum masked)
    {
        var words = masked.Vector.Words;
        if (words.IsInMemory || words.FileHash is null)
        {
            BeginRecovery(masked);
            return;
        }
        _pending.Begin(RoundPhase.Consistency, [], Terms.PhaseDeadline, Now);
        Effects.Send(Peer.Blobs, new BlobProtocol.Get(words.FileHash.Value));
    }

    private void MakeOffer()
    {
        _pending.Begin(RoundPhase.Training, Offer.Invited, Terms.Participation.Deadline, Now);
        Effects.Info("Opened aggregation {RoundId} for {Hospitals} hospitals, with a deadline of {Deadline}",
            Id, Offer.Invited.Length, Invariant($"{_pending.Deadline.ToUniversalTime():u}"));
        foreach (var hospital in Offer.Invited)
            Effects.Tell(hospital, _request.Offered);
    }

    private void OnAnswer(IRoundAnswer answer)
    {
        if (answer is Reported or SumsRequested or StartRequested)
        {
            Effects.Send(Peer.Parent, answer);
            return;
        }
        if (!_pending.Awaited.Contains(answer.Hospital))
            return;

        switch (answer)
        {
            case Queued when Phase == RoundPhase.Training && _request.Job.Outline.MayQueue:
                Postpone(answer.Hospital);
                return;
            case Declined declined:
                Drop(declined);
                break;
            case Ready when Phase == RoundPhase.Training:
                _ready.Add(answer.Hospital);
                break;
            case Deal deal when Phase == RoundPhase.Training && Offer.IsGuarded:
                Take(deal);
                break;
            case Upload upload when Phase == UploadPhase:
                Take(upload);
                break;
            case Consistency or UnmaskResponse when _recovery is not null:
                _recovery.Take(answer, Now);
                break;
            default:
                return;
        }
        AdvancePhase();
    }

    // A hospital whose program waits for another job gets the whole time once the program starts.
    private void Postpone(HospitalId hospital)
    {
        if (_queued.Add(hospital))
            Effects.Info("Aggregation {RoundId} is queued behind another program at {Hospital}", Id, hospital);
        if (Now - _openedAt - Terms.Participation.Deadline < MaxQueueTime)
            _pending.Restart(Terms.Participation.Deadline, Now);
    }

    private void Take(Deal deal)
    {
        if (!IsWellFormed(deal))
            _pending.Drop(deal.Hospital, SumFaults.SecaggMalformed, "Its shares have the wrong number or length.");
        else if (_pending.Take(deal.Hospital))
            _deals.Add(deal.View, deal.Hospital, deal);
    }

    // A deal has an envelope and an escrow for each invited hospital. The dealer's own ones are not read.
    private bool IsWellFormed(Deal deal)
    {
        var escrows = deal.Dealer.Escrows;
        if (deal.Envelopes.Length != Offer.Invited.Length || escrows.Length != Offer.Invited.Length)
            return false;
        var others = Offer.Invited.Index().Where(holder => holder.Item != deal.Hospital);
        return others.All(holder => escrows[holder.Index].Length == SecretKey.Size
            && deal.Envelopes[holder.Index].Length == GuardedAttempt.EnvelopeSize);
    }

    private void Take(Upload upload)
    {
        if (!IsWellFormed(upload))
        {
            _pending.Drop(upload.Hospital, SumFaults.SecaggMalformed, "Its upload is not a vector.");
            return;
        }

        _pending.Take(upload.Hospital);
        var vector = upload.Vector;
        var shape = new UploadShape(upload.View, vector.WordBits, vector.Words.Length, upload.Iteration);
        var header = upload with { Vector = vector with { Words = Payload.Empty }, Pieces = default };
        var group = _uploads.Add(shape, upload.Hospital, header);
        Aggregator.Ask(new AggregationProtocol.AddVector(Id, group, vector));
    }

    private bool IsWellFormed(Upload upload)
    {
        var words = upload.Vector.Words;
        var hasArrived = words.IsInMemory || words is Payload.Spooled or Payload.Accumulated;
        if (!upload.Vector.IsWellFormed || !hasArrived)
            return false;
        if (upload.Iteration < 0 || upload.Iteration > Id.Round)
            return false;
        var contribution = upload.Contribution;
        if (contribution.Nonce.Length != Contribution.NonceSize)
            return false;
        if (contribution.Note is not { } ledgerHead)
            return true;
        return ledgerHead.Scope.Length <= SignedLedgerHead.MaxScopeLength
            && ledgerHead.Hospital == contribution.Hospital;
    }

    private void Drop(Declined declined)
    {
        var dropout = _pending.Describe(declined);
        _pending.Drop(dropout);
        var wantsOtherStep = declined.Reason is DropReason.Done or DropReason.OtherDraw;
        if (!wantsOtherStep)
            Log(dropout);
        var isAboutJob = wantsOtherStep || RejectsPreviousSum(declined);
        if (isAboutJob && Phase == RoundPhase.Training)
            CountVote(declined);
    }

    private bool RejectsPreviousSum(Declined declined) => declined.Reason == DropReason.Rejected
        && declined.Subject == Id.Round - 1 && HospitalSet.Contains(_request.Previous, declined.Hospital);

    // One hospital may lie. So the hub believes a claim about the job only if enough hospitals make it.
    private void CountVote(Declined declined)
    {
        var claim = (declined.Reason, declined.Subject);
        _votes[claim] = _votes.GetValueOrDefault(claim) + 1;
        if (_votes[claim] >= Thresholds.SignatureThreshold)
            End(new Agreed(Id, declined.Reason, declined.Subject, _pending.Dropped), isOverFor: []);
    }

    // Skips a refusal that an earlier round has logged.
    private void Log(Dropout dropout)
    {
        var isKnown = _request.Refusals.Any(known =>
            known.Hospital == dropout.Hospital && known.Reason == dropout.Reason && known.Number == dropout.Number);
        // If too few hospitals are ready, the job's end names the refusals.
        var isDeferred = dropout.IsRefusal && _request.Offered.Stage == OfferStage.Asks && !_isConfirmed;
        if (isKnown || isDeferred)
            return;
        if (dropout.WasRestarted)
            Effects.Warn("Aggregation {RoundId}: {Hospital} was restarted and will rejoin in the next attempt",
                Id, dropout.Hospital);
        else if (dropout.IsLasting)
            Effects.Warn("Aggregation {RoundId}: {Hospital} dropped out: {Reason}, {Detail} "
                + "The job will invite this hospital again only after 'job pause' and 'job resume'",
                Id, dropout.Hospital, dropout.Reason, dropout.Detail);
        else
            Effects.Warn("Aggregation {RoundId}: {Hospital} dropped out: {Reason}, {Detail}",
                Id, dropout.Hospital, dropout.Reason, dropout.Detail);
    }

    private bool IsIn(HospitalId hospital) => !_pending.HasDropped(hospital);

    private bool HasQuorum(IEnumerable<HospitalId> hospitals) =>
        QuorumCheck.IsMet([.. hospitals], CurrentQuorum, Offer.Participants.Length);

    private bool CanMakeSum(IReadOnlyCollection<HospitalId> hospitals)
    {
        var needsAll = !Offer.IsGuarded && hub.HospitalsUseMasks;
        if (needsAll && hospitals.Count != Offer.Invited.Length)
            return false;
        return HasQuorum(hospitals);
    }

    // Whether the phase can end before its deadline, because it waits only for disconnected hospitals.
    private bool CanEndWithoutDisconnected()
    {
        var silent = _pending.Awaited.Where(hospital => _isConfirmed || !_ready.Contains(hospital)).ToList();
        if (!silent.TrueForAll(hub.Hospitals.IsGone))
            return false;
        if (_recovery is not null || HasQuorum(Answered))
            return true;
        // The others are too few. Wait for a reconnection, unless even that cannot reach the quorum.
        return !HasQuorum(Answered.Union(_pending.Awaited));
    }

    // A hospital that is ready has answered the only question so far.
    private void DropSilent()
    {
        if (AwaitsConfirmation)
        {
            foreach (var hospital in _ready)
                _pending.Take(hospital);
        }
        _pending.DropSilent();
        AdvancePhase();
    }

    // Ends the phase if no further answer can come, or if none is needed.
    private void AdvancePhase()
    {
        var awaitsSum = _collected is not null && _recovery is null;
        if (_isOver || awaitsSum)
            return;
        if (_recovery is not null)
            AdvanceRecovery(_recovery);
        else if (AwaitsConfirmation && _ready.Count > 0)
            CheckReadiness();
        else if (_pending.Awaited.Count > 0)
            return;
        else if (Phase == RoundPhase.Training && Offer.IsGuarded)
            FixDealers();
        else
            EndUploads();
    }

    private void CheckReadiness()
    {
        // Listing the answers after each of them would take quadratic time.
        var answers = _ready.Count + _deals.Count + _uploads.Count;
        if (answers < CurrentQuorum.CountNeeded(Offer.Participants.Length) && _pending.Awaited.Count > _ready.Count)
            return;
        var willing = Answered.ToList();
        if (CanMakeSum(willing))
            Confirm(willing);
        else if (_pending.Awaited.All(_ready.Contains))
            FailBelowQuorum(willing);
    }

    // Hospitals that have not answered yet get the confirmed offer too.
    private void Confirm(List<HospitalId> willing)
    {
        _isConfirmed = true;
        foreach (var dropout in _pending.Dropped.Where(dropout => dropout.IsRefusal))
            Log(dropout);
        var done = _deals.Hospitals.Union(_uploads.Hospitals);
        var awaited = _pending.Awaited.Union(willing).Except(done).ToList();
        _pending.Begin(RoundPhase.Training, awaited, Terms.Participation.Deadline, Now);
        var confirmed = _request.Offered with { Stage = OfferStage.Confirmed };
        foreach (var hospital in Offer.Invited.Where(_pending.Awaited.Contains))
            Effects.Tell(hospital, confirmed);
        AdvancePhase();
    }

    // Keeps the largest group of hospitals with the same view, and drops the others. If that group is too small, it
    // fails the attempt, and returns null.
    private MajorityVote<TKey, TAnswer>.Group? ChooseGroup<TKey, TAnswer>(MajorityVote<TKey, TAnswer> answers)
        where TKey : notnull
    {
        var group = answers.FindLargest();
        var hospitals = group?.Hospitals ?? [];
        foreach (var other in answers.Hospitals.Except(hospitals))
            _pending.Drop(
                other, SumFaults.SecaggViewMismatch, "Its state or plan differs from that of most other hospitals.");
        if (CanMakeSum(hospitals))
            return group;
        FailBelowQuorum(hospitals);
        return null;
    }

    private void FixDealers()
    {
        if (ChooseGroup(_deals) is not { } group)
            return;
        Record(new RoundEvent.DealersFixed(Now, group.Answers, _pending.Dropped));
        SendInboxes();
    }

    private void SendInboxes()
    {
        var deals = _dealers!.Deals;
        ImmutableArray<HospitalId> dealers = [.. deals.Select(deal => deal.Hospital)];
        _pending.Begin(RoundPhase.MaskedInput, dealers, Terms.PhaseDeadline, Now);
        foreach (var holder in dealers)
        {
            var position = Offer.Invited.BinarySearch(holder);
            var envelopes = deals.Where(deal => deal.Hospital != holder).Select(deal => deal.Envelopes[position]);
            Effects.Tell(holder, new Inbox(Id, dealers, [.. envelopes]));
        }
    }

    private void EndUploads()
    {
        if (ChooseGroup(_uploads) is not { } group)
            return;
        var uploads = group.Answers;
        var sum = new SealedSum(Offer, [.. uploads.Select(upload => upload.Contribution)], uploads[0].Vector);
        var stored = uploads.Select(upload => Math.Clamp(upload.Stored, 0, Id.Round - 1));
        _collected = new RoundClosed(sum, group.Key.Iteration, [.. stored], _pending.Dropped);
        Aggregator.Ask(new AggregationProtocol.SumRequested(Id, group.Number));
    }

    private void OnAdded(SealedVector vector)
    {
        if (_survivors is not null)
        {
            var unmasked = _survivors.Sum with { Vector = vector };
            Finish(new RoundClosed(unmasked, _survivors.Iteration, _survivors.Stored, _survivors.Dropped));
            return;
        }

        _collected = _collected! with { Sum = _collected.Sum with { Vector = vector } };
        if (!Offer.IsGuarded)
            Finish(_collected);
        else if (vector.Words.IsLarge)
            Effects.Send(Peer.Blobs, BlobProtocol.Put.Of(vector.Words, BlobProtocol.OwnedBlobs.RunningSums(Id.Job)));
        else
            FixSurvivors(_collected);
    }

    private void FixSurvivors(RoundClosed collected)
    {
        var sum = collected.Sum;
        var journaled = sum.With(BlobProtocol.Strip(sum.Vector.Words));
        _collected = null;
        Record(new RoundEvent.SurvivorsFixed(Now, journaled, collected.Iteration, collected.Stored, collected.Dropped));
        BeginRecovery(sum);
    }

    private void BeginRecovery(SealedSum masked)
    {
        _recovery =
            new DropoutRecovery(masked, _dealers!.Deals, Thresholds.Quorum, hub.Identity.Roster, _pending, Effects);
        _recovery.Begin(Terms.PhaseDeadline, Now);
    }

    private void AdvanceRecovery(DropoutRecovery recovery)
    {
        if (recovery.TakeRequest() is { } request)
            Aggregator.Ask(request);
        else if (recovery.FindFailure() is { } fault)
            Fail(fault.Number, QuorumCheck.AddReasons(fault.What, _pending.Dropped));
    }

    // One failure may be chance. After a second failure, the attempt ends.
    private void ReplaceAggregator(FaultNumber number, string reason)
    {
        if (Aggregator.TryReplace())
            Effects.Warn("Aggregation {RoundId}: falling back to summing the vectors on this node: {Reason}",
                Id, reason);
        else
            Fail(number, reason);
    }

    private void Finish(RoundClosed ended)
    {
        var dropped = Offer.Invited.Where(hospital => ended.Dropped.Any(drop => drop.Hospital == hospital));
        End(ended, isOverFor: dropped);
    }

    private void FailBelowQuorum(IReadOnlyCollection<HospitalId> present) => End(
        QuorumCheck.Explain(Id, present, CurrentQuorum, Offer.Participants.Length, _pending.Dropped), Offer.Invited);

    private void Fail(FaultNumber number, string reason) =>
        End(new RoundFailed(Id, number, reason, _pending.Dropped), Offer.Invited);

    /// <param name="isOverFor">The hospitals that may stop their work. The others go on with the next offer.</param>
    private void End(ISupervisionMessage outcome, IEnumerable<HospitalId> isOverFor)
    {
        _isOver = true;
        // If only the database has failed, the attempt continues from the journal.
        var willResume = outcome is RoundFailed failed && failed.Number == FileFaults.JournalFailed;
        if (!willResume)
        {
            foreach (var hospital in isOverFor)
                Effects.Tell(hospital, new AttemptClosed(Id));
        }
        Effects.Send(Peer.Parent, outcome);
        Effects.Stop(Peer.Self);
    }

    /// <summary>What uploads must have in common to be added.</summary>
    private readonly record struct UploadShape(Digest View, int WordBits, long Bytes, int Iteration);
}
