using FedActors.Core.Faults;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Hospital.SecureAggregation;
using FedActors.Hospital.Site;
using FedActors.Hospital.Steps;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Hospital.Agent;

/// <summary>
/// A hospital's part in the rounds of one approved job. The hub offers each round, and the hospital either uploads a
/// masked update for secure aggregation, or declines with a reason. An offer passes these stages:
/// <code>
///   AggregationParty        this class               StepExecutor               AggregationParty
///   applies the last sum,   checks the policy,       charges the ledger,        encrypts and masks
///   derives the step    ──▶ reserves privacy     ──▶ computes the update,   ──▶ the update         ──▶ hub
///                           budget                   records its release
/// </code>
/// The party and the <see cref="StepExecutor"/> run on other threads. Each of their answers returns here,
/// so an approval that the data officer has just withdrawn still stops the update. The party has one task at a time,
/// and further messages wait in a queue.
/// </summary>
internal sealed class RoundParticipation(HospitalMachine hospital, JobAuthorization authorization) : IDisposable
{
    private const string UnexpectedDetail = "An unexpected error occurred at the hospital. See the hospital's log.";

    // An honest hub has a few open messages. A flood must not fill the memory.
    private const int MaxQueuedMessages = 64;

    // The hub's JobClosed message can get lost. So a silent job is freed after this time.
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromHours(1);

    private readonly JobBuffers _buffers = new();
    private readonly Queue<(object Message, Peer Sender)> _queue = new();
    private readonly HashSet<string> _logged = [];                              // later rounds do not repeat a line
    private AggregationTask? _task;
    private Turn? _turn;                                                        // of the newest offer
    private RoundId? _newest;                                                   // of an offer or a key exchange
    private RoundId? _lastUpdate;
    private RoundId? _lastOffered;
    private DateTimeOffset _offeredAt;

    private enum Phase { Checking, Ready, Training, Answered, Declined }

    public JobAuthorization Authorization => authorization;

    public string Name { get; } = authorization.Terms.FullName;

    /// <summary>Whether only the job's study is known to be approved. That is enough to release its result.</summary>
    public bool IsAfterJob { get; init; }

    public DateTimeOffset LastHeard { get; private set; } = hospital.Now;

    /// <summary>The charge that this job is about to make; null if there is none.</summary>
    public ChargeRequest? Reservation { get; private set; }

    /// <summary>Whether the hub has been silent for so long that no round can be open.</summary>
    public bool IsAbandoned
    {
        get
        {
            var silence = hospital.Now - LastHeard - IdleTimeout;
            if (ActiveTurn is null)
                return silence > TimeSpan.Zero;
            // The hub can extend an open round: to twice its deadline, plus the longest wait in a queue.
            return (silence - RoundProtocol.MaxQueueTime) / 2 > authorization.Terms.Participation.Deadline;
        }
    }

    // The attempt that the hospital still takes part in.
    private Turn? ActiveTurn => _turn?.Phase == Phase.Declined ? null : _turn;

    private ReactionBuilder Effects => hospital.Effects;

    private AggregationParty Party => field ??= new(hospital.CreateSumProtection(), _buffers);

    /// <summary>Takes a message of the hub.</summary>
    public void Receive(IRoundMessage message, Peer sender)
    {
        LastHeard = hospital.Now;
        if (message is RoundProtocol.Offered && message.Id != _lastOffered)
        {
            _lastOffered = message.Id;
            _offeredAt = hospital.Now;
        }
        if (_queue.Count < MaxQueuedMessages)
            Enqueue(message, sender);
    }

    public void OnPartyDone(AggregationTask.Outcome outcome)
    {
        if (!ReferenceEquals(outcome.Task, _task))
            return;
        _task = null;
        hospital.Record(outcome.Reaction.Events);
        foreach (var effect in outcome.Reaction.Effects)
        {
            if (effect is Effect.Send { Message: AggregationNotification notification })
                OnNotification(notification, outcome.Task.Context.Sender);
            else if (!IsWithdrawn(effect))
                Effects.Add(effect);
        }
        ProcessQueue();
    }

    public void OnStepFinished(StepExecutor.Result result)
    {
        var turn = _turn;
        if (turn is null || !ReferenceEquals(result.Task, turn.Task))
            return;
        turn.Task = null;
        switch (result)
        {
            case StepExecutor.Prepared:
                turn.Phase = Phase.Ready;
                AnswerAgain(turn);
                break;
            case StepExecutor.Computed trained:
                Effects.Info("{Hospital} computed its update for {RoundId}", hospital.Id, turn.Offer.Id);
                turn.Phase = Phase.Answered;
                _lastUpdate = turn.Offer.Id;
                Reservation = null;
                Enqueue(new AggregationRequest.Mask(turn.Offer, turn.Round, trained.Update), turn.Sender);
                break;
            case StepExecutor.PrivacyRefused { Reason: PrivacyRefusal.GrantExhausted exhausted }:
                var reason = turn.Round.Step.EarlyEnd is null ? DropReason.ReserveSpent : DropReason.StepUnpaid;
                Decline(turn, RoundRefusal.Of(exhausted) with { Reason = reason });
                break;
            case StepExecutor.PrivacyRefused { Reason: var refusal }:
                Decline(turn, RoundRefusal.Of(refusal));
                break;
            case StepExecutor.Unapproved unapproved:
                Decline(turn, RoundRefusal.Unapproved(unapproved.Answer));
                break;
            case StepExecutor.Unfit { Fault: var fault }:
                DeclineStep(turn, RoundRefusal.Of(fault));
                break;
            // The fault names a path. It stays in the hospital's log.
            case StepExecutor.NotRecorded { Fault: var fault }:
                Effects.Error("{Hospital} released nothing for {RoundId}: {Fault}", hospital.Id, turn.Offer.Id, fault);
                Decline(turn, AggregationContext.DescribeStorage(fault.Number));
                break;
            case StepExecutor.Failed { Fault: var fault }:
                Decline(turn, RoundRefusal.Of(fault) with { Reason = DropReason.Failed });
                break;
            case StepExecutor.StepFailed failed:
                hospital.LogUnexpected(failed.Reason);
                Decline(turn, new RoundRefusal(DropReason.Failed, UnexpectedDetail));
                break;
        }
    }

    /// <summary>The policy may have changed. Leaves the open attempt unless the new rules allow it too.</summary>
    public void Reconsider()
    {
        if (ActiveTurn is not { } turn)
            return;
        if (StepRules.Check(turn.Round, hospital.Site) is { } refusal)
            DeclineStep(turn, refusal);
    }

    /// <summary>Tells the hub that the hospital answers none of its open questions.</summary>
    public void Withdraw(RoundRefusal refusal)
    {
        if (ActiveTurn is { } turn)
            Effects.Send(turn.Sender, refusal.ToMessage(turn.Offer.Id, hospital.Id));
        if (_task is { Request: IRoundMessage open })
            Effects.Send(_task.Context.Sender, refusal.ToMessage(open.Id, hospital.Id));
        Effects.Info("{Hospital} left job {Job}: {Reason}", hospital.Id, Name, refusal.Detail);
    }

    /// <summary>Ends the attempt, the executor and the party.</summary>
    public void Close()
    {
        EndTurn();
        hospital.Executors.Close(Name);
        hospital.Compute(CreateTask(new AggregationRequest.CloseParty(), Peer.Nobody));
        _task = null;
        // Requeue the hub's messages: they belong to the job's next start, or the hub waits for an answer.
        while (_queue.TryDequeue(out var next))
        {
            if (next.Message is IRoundMessage)
                Effects.Forward(Peer.Self, next.Message, next.Sender);
        }
    }

    /// <summary>The node stops. The worker may still use a busy party, so only an idle one is wiped.</summary>
    public void Dispose()
    {
        _turn?.Dispose();
        if (_task is null)
            Party.Dispose();
    }

    private void Enqueue(object request, Peer sender)
    {
        _queue.Enqueue((request, sender));
        ProcessQueue();
    }

    private void ProcessQueue()
    {
        while (_task is null && _queue.TryDequeue(out var next))
            Handle(next.Message, next.Sender);
    }

    private void Handle(object message, Peer sender)
    {
        switch (message)
        {
            case RoundProtocol.Offered offered when _turn?.Offer.Hash == offered.Offer.Hash:
                _turn.Sender = sender;
                _turn.Stage = offered.Stage;
                AnswerAgain(_turn);
                break;
            case RoundProtocol.Offered offered when IsSuperseded(offered.Offer):
                break;
            case AggregationRequest.Mask mask when !IsAnswered(mask.Offer):
                _buffers.Return(mask.Update);
                break;
            case RoundProtocol.JobClosed closed:
                OnJobClosed(closed);
                break;
            case RoundProtocol.AttemptClosed closed:
                if (closed.Id == _turn?.Offer.Id)
                    EndTurn();
                SendToParty(closed, sender);
                break;
            default:
                SendToParty(message, sender);
                break;
        }
    }

    private bool IsSuperseded(RoundOffer offer) =>
        offer.Generation == _turn?.Offer.Generation && offer.Serial < _turn.Offer.Serial;

    private bool IsAnswered(RoundOffer offer) => _turn?.Phase == Phase.Answered && _turn.Offer == offer;

    private void OnJobClosed(RoundProtocol.JobClosed closed)
    {
        // Connections repeat messages. The job may have continued since.
        var hasContinued = _newest is not null && !_newest.IsBefore(closed.Id);
        if (hasContinued && !closed.IsFinal)
            return;
        if (!IsAfterJob)
            Effects.Info(
                "Job {Job} has ended or is paused. Last aggregation with an update from {Hospital}: {Round}",
                Name, hospital.Id, _lastUpdate?.ToString() ?? "none since the job was offered");
        if (closed.IsFinal || !closed.IsPause)
            hospital.Compute(CreateTask(closed, Peer.Nobody));
        hospital.Leave(this);
    }

    private void SendToParty(object request, Peer sender)
    {
        if (request is RoundProtocol.Offered or KeyProtocol.AnnouncementRequested)
            _newest = ((IRoundMessage)request).Id;
        _task = CreateTask(request, sender);
        hospital.Compute(_task);
    }

    private AggregationTask CreateTask(object request, Peer sender) =>
        new(Party, request,
            new AggregationContext(hospital.Site, authorization, hospital.Witness, sender, hospital.Now));

    // The policy has changed while the party was masking the vector.
    private bool IsWithdrawn(Effect effect)
    {
        if (_turn?.Phase != Phase.Declined)
            return false;
        if (effect is not Effect.Send { Message: IRoundAnswer answer })
            return false;
        var helpsSum = answer is RoundProtocol.Upload or RoundProtocol.Deal or RoundProtocol.Consistency
            or RoundProtocol.UnmaskResponse;
        return helpsSum && answer.Id == _turn.Offer.Id;
    }

    private void OnNotification(AggregationNotification notification, Peer sender)
    {
        switch (notification)
        {
            case AggregationNotification.StepDerived derived:
                BeginTurn(derived);
                break;
            case AggregationNotification.NewGeneration:
                EndTurn();
                break;
            case AggregationNotification.StorageDue:
                _queue.Enqueue((new AggregationRequest.Store(), sender));
                break;
        }
    }

    private void BeginTurn(AggregationNotification.StepDerived derived)
    {
        EndTurn();
        var turn = new Turn(derived);
        _turn = turn;
        var run = turn.Round.Run;
        if (_logged.Add("offered"))
            Effects.Info("Job {Job} was offered to {Hospital}: {Work}, noise: {Noise}",
                Name, hospital.Id, run.Limits.Method
                    ?? run.Context.Settings.Analysis, EnumText.Of(run.Context.Privacy.Mode));
        if (StepRules.Check(turn.Round, hospital.Site) is { } refusal)
            DeclineStep(turn, refusal);
        else if (!turn.Round.Charges(hospital.Id) || TryReserve(turn))
            StartExecutor(turn);
    }

    private void StartExecutor(Turn turn)
    {
        turn.Phase = turn.MustAsk ? Phase.Checking : Phase.Training;
        if (!turn.MustAsk && _logged.Add("accepted"))
            Effects.Info("{Hospital} is taking part in job {Job}", hospital.Id, Name);
        turn.Task = new StepExecutor.RunStep(turn.Offer, turn.Round, authorization, turn.CancellationToken)
        {
            IsDryRun = turn.MustAsk,
            HasVector = turn.HasVector,
            Buffers = _buffers,
            // The hub's deadline began before the offer arrived. The margin is wide, because a job chooses it.
            LateFrom = _offeredAt + turn.Round.Run.Context.Participation.Deadline / 2,
        };
        hospital.Executors.Add(turn.Task, turn.Sender);
    }

    // A restarted hub offers the same attempt again, and expects the answer at its new address.
    private void AnswerAgain(Turn turn)
    {
        switch (turn.Phase)
        {
            case Phase.Ready when !turn.MustAsk:
                StartExecutor(turn);
                break;
            case Phase.Ready:
            case Phase.Training when turn.Stage == OfferStage.Asks:
                Effects.Send(turn.Sender, new RoundProtocol.Ready(turn.Offer.Id, hospital.Id));
                break;
            case Phase.Training:
                hospital.Executors.Remind(Name, turn.Sender);
                break;
            case Phase.Answered:
                Enqueue(new AggregationRequest.Repeat(turn.Offer), turn.Sender);
                break;
            case Phase.Declined:
                Enqueue(turn.Refusal!, turn.Sender);
                break;
        }
    }

    // Reserves the budget before the hospital says "ready". Otherwise two jobs could each get the last budget of some
    // hospitals, and neither could run.
    private bool TryReserve(Turn turn)
    {
        var charge = turn.Round.CreateChargeRequest(turn.Offer.Id);
        if (!hospital.IsReservedForOthers(charge))
        {
            Reservation = charge;
            return true;
        }

        Decline(turn, RoundRefusal.Of(DropReason.BudgetReserved, PrivacyFaults.BudgetExhausted,
            "The rest of the privacy budget is reserved for another job that is about to begin."));
        return false;
    }

    // The refusal describes the step. Every step but the first can depend on aggregates that the hub must not learn,
    // so the refusal is then encrypted for the researchers.
    private void DeclineStep(Turn turn, RoundRefusal refusal) =>
        Decline(turn, refusal, isSealed: turn.Offer.Id.Round > 1);

    private void Decline(Turn turn, RoundRefusal refusal, bool isSealed = false)
    {
        // Reasons differ by their number. The text after the number may change with every attempt.
        if (_logged.Add($"{refusal.Reason} {refusal.Number}"))
            Effects.Info("{Hospital} declined job {Job} from {RoundId} onwards: {Reason}",
                hospital.Id, Name, turn.Offer.Id, refusal.Detail);
        StopWork(turn);
        turn.Phase = Phase.Declined;
        turn.Refusal = new AggregationRequest.Decline(turn.Offer.Id, refusal, isSealed);
        Enqueue(turn.Refusal, turn.Sender);
    }

    private void EndTurn()
    {
        if (_turn is not null)
            StopWork(_turn);
        _turn = null;
    }

    private void StopWork(Turn turn)
    {
        hospital.Executors.Cancel(Name);
        turn.Dispose();
        turn.Task = null;
        Reservation = null;
    }

    /// <summary>The hospital's state in one attempt at a round, from the offer to the answer.</summary>
    private sealed class Turn(AggregationNotification.StepDerived derived) : IDisposable
    {
        private readonly CancellationTokenSource _stop = new();

        public RoundOffer Offer => derived.Offered.Offer;

        public RoundTask Round => derived.Round;

        public bool HasVector => derived.HasVector;

        public CancellationToken CancellationToken => _stop.Token;

        public Peer Sender { get; set; } = derived.Sender;

        public OfferStage Stage { get; set; } = derived.Offered.Stage;

        public Phase Phase { get; set; }

        /// <summary>What the executor works on; null if it has answered.</summary>
        public StepExecutor.RunStep? Task { get; set; }

        public AggregationRequest.Decline? Refusal { get; set; }

        /// <summary>Whether the hospital must say that it is ready before it computes or pays anything.</summary>
        public bool MustAsk => Stage == OfferStage.Asks || (Stage == OfferStage.Usual && Round.BeginsGrant);

        // The executor may still read the token, so its source is only cancelled.
        public void Dispose() => _stop.Cancel();
    }
}
