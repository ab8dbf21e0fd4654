using System.Collections.Immutable;
using FedActors.Hub.Adding;
using FedActors.Hub.Faults;
using FedActors.Protocol.Exchanges;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using static FedActors.Hub.Rounds.SupervisionProtocol;
using static FedActors.Protocol.Messages.RoundProtocol;

namespace FedActors.Hub.Rounds;

/// <summary>
/// Owns one attempt at one round: its phases, its deadlines, and who is in the sum. It knows no state of the job, so it
/// learns the length of the vectors from the hospitals. Only a guarded attempt has a journal. Messages:
/// <see cref="SupervisionProtocol"/> and <see cref="RoundProtocol"/>.
/// </summary>
/// <param name="hub">Its roster must not change during the attempt.</param>
public sealed class SupervisorMachine(HubContext hub) : StateMachine
{
    private readonly Majority<Digest, Deal> _deals = new();
    private readonly Majority<UploadShape, Upload> _uploads = new();
    private readonly Dictionary<(DropReason, int Subject), int> _declines = [];
    private readonly HashSet<HospitalId> _ready = [];
    private readonly HashSet<HospitalId> _queued = [];                          // the log has named them
    private RoundEvent.DealersFixed? _dealers;
    private RoundEvent.SurvivorsFixed? _survivors;
    private BeginRound _order = null!;
    private RollCall _roll = null!;
    private Recovery? _recovery;
    private RoundClosed? _collected;                                            // waits for its vector, or for the disk
    private DateTimeOffset _openedAt;
    private bool _isConfirmed;
    private bool _isOver;

    public RoundPhase Phase => _roll?.Phase ?? RoundPhase.NotOpened;

    private Offer Offer => _order.Offered.Offer;

    private RoundId Id => Offer.Id;

    private JobTerms Terms => _order.Job.Job.Terms;

    private Quorum Quorum => field ??= _order.Job.ChooseQuorum(Offer.Participants);

    private Thresholds Thresholds => field ??= Quorum.ChooseThresholds(Offer.Participants.Length);

    private AttemptAggregator Aggregator => field ??= new(Effects);

    // The hospitals that have answered the phase's question, or are ready to.
    private IEnumerable<HospitalId> Answered => Phase switch
    {
        RoundPhase.Training => _ready.Union(_deals.Hospitals).Union(_uploads.Hospitals).Where(IsIn),
        RoundPhase.MaskedInput => _uploads.Hospitals,
        _ => _recovery!.Helpers,
    };

    public static string NameJournal(Offer offer) =>
        $"round-{offer.Id.Job}-{offer.Id.Round}-{offer.Id.Attempt}-{$"{offer.Hash}"[..8]}";

    public override void Apply(object @event)
    {
        if (@event is RoundEvent.DealersFixed dealers && _dealers is null)
            _dealers = dealers;
        else if (@event is RoundEvent.SurvivorsFixed survivors && _dealers is not null && _survivors is null)
            _survivors = survivors;
        else
            throw new InvalidOperationException($"The attempt cannot follow {@event.GetType().Name}.");
    }

    protected override void React(object input, Peer sender)
    {
        if (input is BeginRound order)
            Open(order);
        else if (input is Signal.WriteFailed failed)
            Effects.Send(Peer.Parent, new RoundFailed(
                Id, FileFaults.JournalFailed, $"The journal refused a write: {failed.Reason}", []));
        else if (_order is not null && !_isOver)
            Continue(input, sender);
    }

    private void Continue(object input, Peer sender)
    {
        switch (input)
        {
            case IRoundAnswer answer when answer.Id == Id && HospitalSet.Holds(Offer.Invited, answer.Hospital):
                OnAnswer(answer);
                break;
            case Signal.Undelivered { Hospital: var absent } when _roll.Awaited.Contains(absent):
                _roll.DropAbsent(absent);
                Settle();
                break;
            case RollCall.Due when _roll.Awaited.Count > 0 && !_roll.TryExtend(Now):
            case RollCall.Look when _roll.Awaited.Count > 0 && CanEndWithoutGone():
                DropSilent();
                break;
            case AggregationProtocol.Added added when Aggregator.Is(sender):
                Aggregator.OnAnswered();
                OnAdded(added.Sum);
                break;
            case AggregationProtocol.SumRefused refused when Aggregator.Is(sender):
                _recovery!.NoteRefusal(refused);
                Settle();
                break;
            case AggregationProtocol.AggregatorLost lost when Aggregator.Is(sender):
                ReplaceAggregator(JobFaults.JobFailed, $"The aggregator at {lost.Node} is lost. {lost.Reason}");
                break;
            case Signal.ChildFailed failed when Aggregator.Is(sender):
                ReplaceAggregator(failed.Number, failed.Reason);
                break;
            case BlobProtocol.Stored when _collected is not null:
                FixSurvivors(_collected);
                break;
            case BlobProtocol.Found found:
                BeginRecovery(_survivors!.Sum.With(Payload.Of(ByteString.Own(found.Bytes.AsMemory()))));
                break;
            case BlobProtocol.Missing missing:
                Fail(FileFaults.BlobDamaged, $"The running sum {missing.Name} is missing or damaged.");
                break;
            case BlobProtocol.BlobFailed failed:
                Fail(FileFaults.JournalFailed, $"The running sum could not be kept: {failed.Reason}");
                break;
            case AbortRound asked:
                Fail(HubFaults.JobAborted, asked.Reason);
                break;
            case RoundStatusWanted:
                var trained = _dealers?.Deals.Select(deal => deal.Hospital)
                    ?? _deals.Hospitals.Union(_uploads.Hospitals);
                Effects.Send(sender, new RoundStatus(
                    Id, Phase, _openedAt, _roll.Deadline, Offer.Participants, [.. trained.Order()], _roll.Dropped));
                break;
        }
    }

    // After a restart, the attempt goes on from its last event. The hospitals repeat their answers.
    private void Open(BeginRound order)
    {
        _order = order;
        _openedAt = Now;
        _roll = new RollCall(Id.Job, Terms.PhaseDeadline, hub.Hospitals, Effects);
        foreach (var dropout in _survivors?.Dropped ?? _dealers?.Dropped ?? order.Absent)
            _roll.Drop(dropout);
        if (_survivors is { Sum.Vector.Words: { IsInMemory: false, File: { } name } })
        {
            _roll.Begin(RoundPhase.Consistency, [], Terms.PhaseDeadline, Now);
            Effects.Send(Peer.Blobs, new BlobProtocol.Get(name));
        }
        else if (_survivors is not null)
            BeginRecovery(_survivors.Sum);
        else if (_dealers is not null)
            SendInboxes();
        else
            MakeOffer();
    }

    private void MakeOffer()
    {
        _roll.Begin(RoundPhase.Training, Offer.Invited, Terms.Participation.Deadline, Now);
        Effects.Info("Round {RoundId} is open for {Hospitals} hospitals until {Deadline}",
            Id, Offer.Invited.Length, $"{_roll.Deadline.ToUniversalTime():u}");
        foreach (var hospital in Offer.Invited)
            Effects.Tell(hospital, _order.Offered);
    }

    private void OnAnswer(IRoundAnswer answer)
    {
        var hospital = answer.Hospital;
        var isAwaited = _roll.Awaited.Contains(hospital);
        switch (answer)
        {
            case Reported or SumsWanted or StartWanted:
                Effects.Send(Peer.Parent, answer);
                return;
            case Queued when isAwaited && Phase == RoundPhase.Training && _order.Job.Outline.MayQueue:
                Postpone(hospital);
                return;
            case Declined declined when isAwaited:
                Drop(declined);
                break;
            case Ready when isAwaited && Phase == RoundPhase.Training:
                _ready.Add(hospital);
                break;
            case Deal deal when isAwaited && Phase == RoundPhase.Training && Offer.IsGuarded:
                Take(deal);
                break;
            case Upload upload when isAwaited
                && Phase == (Offer.IsGuarded ? RoundPhase.MaskedInput : RoundPhase.Training):
                Take(upload);
                break;
            case Consistency or UnmaskResponse when isAwaited && _recovery is not null:
                _recovery.Take(answer, Now);
                break;
            default:
                return;
        }
        Settle();
    }

    // A hospital whose program waits for another job gets the whole time once the program starts.
    private void Postpone(HospitalId hospital)
    {
        if (_queued.Add(hospital))
            Effects.Info("Round {RoundId} waits for a program's turn at {Hospital}", Id, hospital);
        if (Now - _openedAt - Terms.Participation.Deadline < LongestQueue)
            _roll.Restart(Terms.Participation.Deadline, Now);
    }

    private void Take(Deal deal)
    {
        var isWhole = deal.Envelopes.Length == Offer.Invited.Length
            && deal.Dealer.Escrows.Length == Offer.Invited.Length
            && Offer.Invited.Index().All(holder => holder.Item == deal.Hospital
                || deal.Dealer.Escrows[holder.Index].Length == SecretKey.Size
                && deal.Envelopes[holder.Index].Length == GuardedAttempt.EnvelopeSize);
        if (!isWhole)
            _roll.Drop(deal.Hospital, SumFaults.SecaggMalformed, "Its shares have a wrong number or length.");
        else if (_roll.Take(deal.Hospital))
            _deals.Add(deal.View, deal.Hospital, deal);
    }

    private void Take(Upload upload)
    {
        var (vector, part) = (upload.Vector, upload.Contribution);
        var hasArrived = vector.Words is { IsInMemory: true } or Payload.Spooled or Payload.InSum;
        var isWhole = vector.IsWellFormed && hasArrived
            && part.Nonce.Length == Contribution.NonceSize && upload.Iteration >= 0 && upload.Iteration <= Id.Round
            && part.Note is null or { Scope.Length: <= SignedLedgerHead.LongestScope }
            && (part.Note is null || part.Note.Hospital == part.Hospital);
        if (!isWhole)
        {
            _roll.Drop(upload.Hospital, SumFaults.SecaggMalformed, "Its upload is not a vector.");
            return;
        }

        _roll.Take(upload.Hospital);
        var shape = new UploadShape(upload.View, vector.WordBits, vector.Words.Length, upload.Iteration);
        var group = _uploads.Add(
            shape, upload.Hospital, upload with { Vector = vector with { Words = Payload.Empty }, Pieces = default });
        Aggregator.Ask(new AggregationProtocol.AddVector(Id, group, vector));
    }

    private void Drop(Declined declined)
    {
        var dropout = _roll.Describe(declined);
        _roll.Drop(dropout);
        var isAboutJob = declined.Reason is DropReason.Done or DropReason.OtherDraw
            || declined.Reason == DropReason.Rejected && declined.Subject == Id.Round - 1
            && HospitalSet.Holds(_order.Previous, declined.Hospital);
        if (declined.Reason is not (DropReason.Done or DropReason.OtherDraw))
            Log(dropout);
        if (!isAboutJob || Phase != RoundPhase.Training)
            return;
        var word = (declined.Reason, declined.Subject);
        _declines[word] = _declines.GetValueOrDefault(word) + 1;
        if (_declines[word] >= Thresholds.Convincing)
            End(new Agreed(Id, declined.Reason, declined.Subject, _roll.Dropped), isOverFor: []);
    }

    // Skips a refusal that an earlier round has logged.
    private void Log(Dropout dropout)
    {
        var isKnown = _order.Refusals.Any(known =>
            known.Hospital == dropout.Hospital && known.Reason == dropout.Reason && known.Number == dropout.Number);
        // If too few hospitals are ready, the job's end names the refusals.
        if (isKnown || dropout.IsRefusal && _order.Offered.Stage == OfferStage.Asks && !_isConfirmed)
            return;
        if (dropout.IsLasting)
            Effects.Warn("Round {RoundId}: {Hospital} is out: {Reason}, {Detail} The job asks this hospital again only "
                + "after 'job pause' and 'job resume'", Id, dropout.Hospital, dropout.Reason, dropout.Detail);
        else
            Effects.Warn("Round {RoundId}: {Hospital} is out: {Reason}, {Detail}",
                Id, dropout.Hospital, dropout.Reason, dropout.Detail);
    }

    private bool IsIn(HospitalId hospital) => !_roll.HasDropped(hospital);

    private bool AreEnough(IEnumerable<HospitalId> hospitals) =>
        Shortage.AreEnough([.. hospitals], Quorum, Offer.Participants.Length);

    private bool CanMakeSum(IReadOnlyCollection<HospitalId> hospitals)
    {
        var needsAll = !Offer.IsGuarded && hub.HospitalsUseMasks;
        return (!needsAll || hospitals.Count == Offer.Invited.Length) && AreEnough(hospitals);
    }

    // If the others are too few, the attempt waits for a return until its deadline, unless no return can save it.
    private bool CanEndWithoutGone()
    {
        var silent = _roll.Awaited.Where(hospital => _isConfirmed || !_ready.Contains(hospital)).ToList();
        if (!silent.TrueForAll(hub.Hospitals.IsGone))
            return false;
        return _recovery is not null || AreEnough(Answered) || !AreEnough(Answered.Union(_roll.Awaited));
    }

    // A hospital that is ready has answered the only question so far.
    private void DropSilent()
    {
        if (Phase == RoundPhase.Training && !_isConfirmed)
        {
            foreach (var hospital in _ready)
                _roll.Take(hospital);
        }
        _roll.DropSilent();
        Settle();
    }

    // Ends the phase if no further answer can come, or if none is needed.
    private void Settle()
    {
        if (_isOver || _collected is not null && _recovery is null)
            return;
        if (_recovery is not null)
            SettleRecovery(_recovery);
        else if (Phase == RoundPhase.Training && _ready.Count > 0 && !_isConfirmed)
            SettleReadiness();
        else if (_roll.Awaited.Count > 0)
            return;
        else if (Phase == RoundPhase.Training && Offer.IsGuarded)
            FixDealers();
        else
            EndUploads();
    }

    private void SettleReadiness()
    {
        var willing = Answered.ToList();
        if (CanMakeSum(willing))
            Confirm(willing);
        else if (_roll.Awaited.All(_ready.Contains))
            FailWith(willing);
    }

    // Hospitals that have not answered yet get the confirmed offer too.
    private void Confirm(List<HospitalId> willing)
    {
        _isConfirmed = true;
        foreach (var dropout in _roll.Dropped.Where(dropout => dropout.IsRefusal))
            Log(dropout);
        var done = _deals.Hospitals.Union(_uploads.Hospitals);
        _roll.Begin(
            RoundPhase.Training, _roll.Awaited.Union(willing).Except(done).ToList(), Terms.Participation.Deadline, Now);
        var confirmed = _order.Offered with { Stage = OfferStage.Confirmed };
        foreach (var hospital in Offer.Invited.Where(_roll.Awaited.Contains))
            Effects.Tell(hospital, confirmed);
        Settle();
    }

    private Majority<TKey, TAnswer>.Group? ChooseGroup<TKey, TAnswer>(Majority<TKey, TAnswer> answers)
        where TKey : notnull
    {
        var group = answers.FindLargest();
        var hospitals = group?.Hospitals ?? [];
        foreach (var other in answers.Hospitals.Except(hospitals))
            _roll.Drop(other, SumFaults.SecaggViewMismatch, "It has another state or plan than most other hospitals.");
        if (CanMakeSum(hospitals))
            return group;
        FailWith(hospitals);
        return null;
    }

    private void FixDealers()
    {
        if (ChooseGroup(_deals) is not { } group)
            return;
        Record(new RoundEvent.DealersFixed(Now, group.Answers, _roll.Dropped));
        SendInboxes();
    }

    private void SendInboxes()
    {
        var deals = _dealers!.Deals;
        ImmutableArray<HospitalId> dealers = [.. deals.Select(deal => deal.Hospital)];
        _roll.Begin(RoundPhase.MaskedInput, dealers, Terms.PhaseDeadline, Now);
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
        _collected = new RoundClosed(sum, group.Key.Iteration, [.. stored], _roll.Dropped);
        Aggregator.Ask(new AggregationProtocol.SumWanted(Id, group.Number));
    }

    private void OnAdded(SealedVector vector)
    {
        if (_survivors is { } fixedSet)
        {
            var unmasked = fixedSet.Sum with { Vector = vector };
            Finish(new RoundClosed(unmasked, fixedSet.Iteration, fixedSet.Stored, fixedSet.Dropped));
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
        _recovery = new Recovery(masked, _dealers!.Deals, Thresholds.Quorum, hub.Identity.Roster, _roll, Effects);
        _recovery.Begin(Terms.PhaseDeadline, Now);
    }

    private void SettleRecovery(Recovery recovery)
    {
        if (recovery.TakeRequest() is { } request)
            Aggregator.Ask(request);
        else if (recovery.FindFailure() is { } fault)
            Fail(fault.Number, Shortage.AddReasons(fault.What, _roll.Dropped));
    }

    // One failure may be chance. After a second failure, the attempt ends.
    private void ReplaceAggregator(FaultNumber number, string reason)
    {
        if (Aggregator.TryReplace())
            Effects.Warn("Round {RoundId}: its vectors are added here now: {Reason}", Id, reason);
        else
            Fail(number, reason);
    }

    private void Finish(RoundClosed ended) =>
        End(ended, isOverFor: Offer.Invited.Where(hospital => ended.Dropped.Any(drop => drop.Hospital == hospital)));

    private void FailWith(IReadOnlyCollection<HospitalId> present) =>
        End(Shortage.Explain(Id, present, Quorum, Offer.Participants.Length, _roll.Dropped), Offer.Invited);

    private void Fail(FaultNumber number, string reason) =>
        End(new RoundFailed(Id, number, reason, _roll.Dropped), Offer.Invited);

    /// <param name="isOverFor">The hospitals that may stop their work. The others go on with the next offer.</param>
    private void End(ISupervisionMessage outcome, IEnumerable<HospitalId> isOverFor)
    {
        _isOver = true;
        // If only the database has failed, the attempt continues from the journal.
        if (outcome is not RoundFailed failed || failed.Number != FileFaults.JournalFailed)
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
