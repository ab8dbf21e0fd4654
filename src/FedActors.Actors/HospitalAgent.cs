using Akka.Actor;
using Akka.Event;
using FedActors.Actors.Site;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Privacy;
using FedActors.Core.Rounds;
using FedActors.Core.SecureAggregation;
using static FedActors.Core.SecureAggregation.SecureAggregationProtocol;

namespace FedActors.Actors;

/// <summary>
/// One hospital. It decides about offers, trains behind its own firewall, and masks its update. Parent: the site.
/// Children: a TrainingWorker and a MaskingWorker. Persistence id: <c>hospital-{id}</c>. Secrets are in memory only.
/// After a restart, the hospital repeats what it stored, or drops out of the current attempt.
/// </summary>
public sealed partial class HospitalAgent : JournalingActor<MaskingEvent>
{
    private const string UnforeseenDetail = "An unexpected error occurred at the hospital. See the hospital's log.";

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private HospitalSite _site;
    private readonly ModelCache _models;
    private readonly IActorRef _trainer;
    private readonly Lazy<IActorRef> _masker;                                   // only secure sums need it
    private MaskingLedger _ledger = MaskingLedger.Empty;
    private ParticipationState _state;
    private RoundProtocol.RoundOffered? _offer;
    private RoundProtocol.Declined? _declined;
    private RoundTask? _round;                                                  // derived from the offer
    private CancellationTokenSource _training = new();
    private IActorRef _supervisor = ActorRefs.Nobody;
    private IActorRef _aggregator = ActorRefs.Nobody;
    private HospitalMasking? _masking;
    private Digest _session;
    private bool _isWorking;                                                    // the masker has session and update
    private byte[] _update = [];                                                // encoded; masked in place once sealed
    private Digest _content;
    // The log messages about the newest job. Later rounds do not repeat them.
    private (string Job, HashSet<string> Events)? _told;
    // The last open sum that the hub published.
    private (Digest Training, long Round, Digest Sum)? _lastSum;
    private int _survivors;
    private bool _isApplyingSum;
    private RoundProtocol.RoundOffered? _unchecked;                             // the masker checks the first model
    private RoundProtocol.RoundOffered? _unproven;                              // other hospitals must sign its model

    /// <param name="journalPlugin">The journal for the agent's events; empty for the configured one.</param>
    public HospitalAgent(HospitalSite site, ModelCache models, string journalPlugin)
    {
        (_site, _models) = (site, models);
        JournalPluginId = journalPlugin;
        _state = ParticipationState.Of(site.Hospital);
        _trainer = Context.ActorOf(TrainingWorker.Props(site), "trainer");
        var context = Context;
        _masker = new Lazy<IActorRef>(() => context.ActorOf(MaskingWorker.Props(), "masker"));
        Command<RoundProtocol.RoundOffered>(Answer);
        Command<TrainingWorker.Result>(OnTrained);
        Command<RoundProtocol.UploadRequested>(OnUploadRequested);
        Command<FromCoordinator>(OnSessionMessage);
        Command<MaskingWorker.Stepped>(OnStepped);
        Command<MaskingWorker.NotKept>(failed =>
        {
            _isWorking = false;
            failed.Masking.Dispose();
            OnWriteRefused(failed.Reason);
            Context.Stop(Self);
        });
        Command<MaskingWorker.Failed>(OnFailed);
        Command<RoundProtocol.SumPublished>(OnSumPublished);
        Command<MaskingWorker.NextModelComputed>(OnNextModel);
        Command<NextStateAwaited>(awaited =>
        {
            if (_isApplyingSum)
                Stash.Stash();
            else
                Sender.Tell(awaited);
        });
        Command<MaskingWorker.StartChecked>(OnStartChecked);
        Command<RoundProtocol.SignatureWanted>(SignModel);
        Command<RoundProtocol.ModelProven>(OnModelProven);
        Command<RoundProtocol.RoundClosed>(Close);
        Command<WitnessProtocol.LedgersAsked>(asked => Sender.Tell(
            new WitnessProtocol.LedgersRemembered(
                _site.Hospital, _ledger.Witness.Of(asked.Of), _site.Privacy?.Policy.NominalPatients ?? 0)));
        Command<WitnessProtocol.SurvivorsAsked>(asked =>
        {
            if (!IsClearing(asked))
                Sender.Tell(new WitnessProtocol.SurvivorsRemembered(_site.Hospital,
                    _site.Security?.Policy.WithoutNoise ?? WithoutNoise.Refuse, _ledger.LastSurvivors));
        });
    }

    public override string PersistenceId => $"hospital-{_site.Hospital.FileName}";

    public static Props Props(HospitalSite site, ModelCache models, string journalPlugin = "") =>
        Akka.Actor.Props.Create<HospitalAgent>(site, models, journalPlugin);

    protected override void Apply(MaskingEvent @event) => _ledger = _ledger.Apply(@event);

    protected override void OnWriteRefused(string reason)
    {
        // The event was not written, so its message was never sent. Leave the round, or the hub waits for the message.
        _log.Error("The journal of {Hospital} refused a write: {Reason}", _site.Hospital, reason);
        if (_masking is { Phase: not MaskingPhase.Ended } masking)
            _aggregator.Tell(masking.Withdraw(AbortCode.SecretsLost));
        EndSession();
    }

    protected override void PostStop()
    {
        EndSession();
        base.PostStop();
    }

    private void Answer(RoundProtocol.RoundOffered offer)
    {
        if (_isApplyingSum)
        {
            Stash.Stash();
            return;
        }
        if (IsClearing(offer))
            return;
        var (round, misfit) = Derive(offer);
        var answer = _state.Answer(offer, FactsFor(offer, round, misfit));
        if (answer is not (OfferAnswer.Behind or OfferAnswer.NotInvited))
            _supervisor = Sender;
        if (!offer.Plan.SecureAggregation.Enabled)
            _aggregator = _supervisor;
        LogOffer(offer, answer);
        switch (answer)
        {
            case OfferAnswer.Train:
                EndSession();
                if (HasOtherMembers(offer))
                    DeclineOtherMembers(offer.Id);
                else if (offer.Plan.SecureAggregation.Enabled)
                    TrainIfKnown(offer, round!);
                else
                    Train(offer, round!);
                break;
            case OfferAnswer.Decline decline:
                if (PrivacyRefusal.NumberIn(decline.Detail) == FaultNumber.JobNotAllowed)
                    _trainer.Tell(new TrainingWorker.KeepForApproval(offer));
                Decline(offer.Id, decline.Reason, decline.Detail);
                break;
            case OfferAnswer.Known { Phase: ParticipationPhase.Declined } when _declined is not null:
                Sender.Tell(_declined);
                break;
            case OfferAnswer.Known { Phase: ParticipationPhase.Ready } when HasOtherMembers(offer):
                DeclineOtherMembers(offer.Id);
                break;
            case OfferAnswer.Known { Phase: ParticipationPhase.Ready } when IsSecure:
                Sender.Tell(new RoundProtocol.UpdateReady(offer.Id, _site.Hospital));
                break;
            case OfferAnswer.Known { Phase: ParticipationPhase.Ready }:
                UploadPlain(_aggregator, fromOffset: 0, credit: 1);
                break;
            case OfferAnswer.Behind behind:
                _log.Warning("{Hospital} leaves {RoundId} out: {Reason}", _site.Hospital, offer.Id, behind.Reason);
                Sender.Tell(
                    new RoundProtocol.Declined(offer.Id, _site.Hospital, DropReason.Ahead, behind.Reason));
                break;
            case OfferAnswer.NotInvited other:
                _log.Warning("{Hospital} does not answer an offer: {Reason}", _site.Hospital, other.Reason);
                break;
        }
    }

    // An offer contains no question. The hospital asks its own copy of the analysis.
    private (RoundTask? Round, Fault? Misfit) Derive(RoundProtocol.RoundOffered offer)
    {
        try
        {
            return (_models.Derive(offer, _site.Analyses), null);
        }
        catch (FaultException e)
        {
            return (null, e.Faults[0]);
        }
        // Plan and state come from the hub and are not proven yet. They can cause any exception.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return (null, PlanRules.FaultOf(offer.Plan) ?? new Fault(FaultNumber.SecaggPlanMismatch,
                "The offered state does not fit the job.", Unforeseen.PlaceOf(e),
                "Use the same version of FedActors at the hub and at the hospital."));
        }
    }

    // The worker sees a job only once the hospital's rules allow it, and the state is known to be the job's.
    private void Train(RoundProtocol.RoundOffered offer, RoundTask round)
    {
        // No session of an earlier offer may mask the new update.
        EndSession();
        // The hub's receipt for the last attempt may arrive later, or never.
        if (offer.Plan.SecureAggregation.Enabled)
        {
            var task = PlanHash.Of(round.Step.Plan);
            foreach (var session in _ledger.SessionsBefore(offer.Id, task).ToArray())
                Forget(session);
        }
        _state = _state.Begin(offer.Id);
        (_offer, _declined, _unchecked, _unproven) = (offer, null, null, null);
        _round = round;
        _trainer.Tell(new TrainingWorker.Train(offer, round, _training.Token));
    }

    // 'fedactors policy clear-hospitals' writes a marker file, so the command also works while the node is stopped. If
    // the file exists, the agent forgets the hospitals of its last sum. Then it handles the message again.
    private bool IsClearing(object message)
    {
        if (_site.ClearMark is not { } mark || !File.Exists(mark))
            return false;
        var sender = Sender;
        Record([new MaskingEvent.SurvivorsCleared()], () =>
        {
            File.Delete(mark);
            _log.Warning("{Hospital}: the data officer cleared the hospitals of the last sum", _site.Hospital);
            Self.Tell(message, sender);
        });
        return true;
    }

    // A new kit takes effect with the next attempt. A secure sum keeps its list of members.
    private bool HasOtherMembers(RoundProtocol.RoundOffered offer)
    {
        if (_masking is null)
            _site = _site.Renewed();
        return offer.Roster is { } roster && _site.Security is { } security && security.Roster.Hash != roster;
    }

    private void DeclineOtherMembers(RoundId id) => Decline(id, DropReason.OtherMembers,
        $"{FaultNumber.KitsDiffer.Code()}: This hospital has the kit of version {_site.Security!.Roster.Version}, and "
            + "the hub opened the round with another list of members.");

    private HospitalFacts FactsFor(RoundProtocol.RoundOffered offer, RoundTask? round, Fault? misfit)
    {
        return new HospitalFacts(
            round, _site.Security is not null, _site.Security is { RequiresSecureSums: true }, _site.Privacy?.Policy,
            CanKeep: _site.Own is not null, Misfit: misfit, PatientId: _site.Privacy?.PatientId,
            Masked: offer.Plan.SecureAggregation.Enabled
                ? _ledger.LastOf(RoundCode.TrainingOf(offer.PlanHash))
                : default)
        {
            WithoutNoise = _site.Security?.Policy.WithoutNoise ?? WithoutNoise.AnyHospitals,
            Updates = _site.Updates,
            Masking = _site.Security?.Policy,
            LastSurvivors = _ledger.LastSurvivors,
        };
    }

    private void OnTrained(TrainingWorker.Result result)
    {
        var id = result.Offer.Id;
        // The hub can offer the same round again with other hospitals. The noise of the first offer is then wrong.
        if (!ReferenceEquals(result.Offer, _offer) || _state.Phase != ParticipationPhase.Training)
            return;
        switch (result)
        {
            case TrainingWorker.Trained trained:
                Send(trained);
                break;
            case TrainingWorker.Refused refused:
                Decline(id, DropReason.PrivacyRefused, refused.Reason.ToString());
                break;
            case TrainingWorker.Unfit unfit:
                Decline(id, DropReason.Refused, unfit.Fault.ToString());
                break;
            case TrainingWorker.StateNotKept failed:
                _log.Error("{Hospital} cannot keep its state of {RoundId}: {Reason}",
                    _site.Hospital, id, failed.Reason);
                Decline(id, DropReason.StateNotKept, "The hospital's own state of the round cannot be written.");
                break;
            case TrainingWorker.Failed failed:
                LogUnforeseen(failed.Reason);
                Decline(id, DropReason.Failed, UnforeseenDetail);
                break;
        }
    }

    private void Send(TrainingWorker.Trained trained)
    {
        if (_log.IsInfoEnabled)
            _log.Info("{Hospital} trained {RoundId}", _site.Hospital, trained.Offer.Id);
        _state = _state.Ready();
        _update = trained.Update;
        if (IsSecure)
        {
            _supervisor.Tell(new RoundProtocol.UpdateReady(trained.Offer.Id, _site.Hospital));
            return;
        }
        _content = _update.Length > RoundProtocol.ChunkBytes ? Digest.Of(_update) : default;
        UploadPlain(_aggregator, fromOffset: 0, credit: 1);
    }

    private void OnUploadRequested(RoundProtocol.UploadRequested request)
    {
        // A repeated message of an attempt that is over. Nobody waits for an answer.
        if (_offer is not null && request.Id != _offer.Id)
            return;
        if (IsSecure || _offer is null)
            UploadMasked(request);
        else if (_state.Phase == ParticipationPhase.Ready)
            UploadPlain(Sender, request.FromOffset, request.Credit);
    }

    // For jobs with plain sums only.
    private void UploadPlain(IActorRef aggregator, long fromOffset, int credit)
    {
        var offset = (int)Math.Clamp(fromOffset, 0, _update.Length);
        for (var sent = 0; sent < credit && offset < _update.Length; sent++)
        {
            var piece = _update.AsMemory(offset, Math.Min(RoundProtocol.ChunkBytes, _update.Length - offset));
            // Connections repeat messages. A hospital with secure sums may reuse this memory for its next update: the
            // message gets a copy. If all sums are plain, the message borrows the memory.
            var bytes = _site.Security is null ? ByteString.Own(piece) : new ByteString(piece.Span);
            aggregator.Tell(new RoundProtocol.UpdateChunk(
                _offer!.Id, _site.Hospital, offset, _update.Length, _content, bytes,
                offset == 0 ? LedgerHead() : null));
            offset += piece.Length;
        }
    }

    // Hub and other hospitals remember this state of the ledger. So nobody can put back an older ledger unnoticed.
    private SignedLedgerHead? LedgerHead() =>
        _offer is { Plan.Privacy.Mode: not PrivacyMode.Off }
        && (_site.Privacy?.Ledger, _site.Security) is ({ } file, { } security)
            ? SignedLedgerHead.By(security.Key, _site.Hospital, file.Ledger.Scope, file.Ledger.Head)
            : null;

    private void LogUnforeseen(string reason) => _log.Error(
        "{Number}: an unexpected error stopped a step at {Hospital}: {Reason}",
        FaultNumber.Unexpected.Code(), _site.Hospital, reason);

    // Decline logs a refusal.
    private void LogOffer(RoundProtocol.RoundOffered offer, OfferAnswer answer)
    {
        if (IsNews(offer.Id.Job, "offered"))
            _log.Info("Job {Job} is offered to {Hospital}: {Model} by {Algorithm}, {Rounds} rounds, noise: {Noise}",
                offer.Id.Job, _site.Hospital, EnumText.Of(offer.Plan.Model.Kind),
                EnumText.Of(offer.Plan.Training.Algorithm), offer.Plan.Training.Rounds,
                EnumText.Of(offer.Plan.Privacy.Mode));
        if (answer is OfferAnswer.Train && IsNews(offer.Id.Job, "accepted"))
            _log.Info("{Hospital} takes part in job {Job}", _site.Hospital, offer.Id.Job);
    }

    private bool IsNews(string job, string what)
    {
        if (!_log.IsInfoEnabled)
            return false;
        if (_told?.Job != job)
            _told = (job, []);
        return _told.Value.Events.Add(what);
    }

    private void Decline(RoundId id, DropReason reason, string detail)
    {
        // Reasons differ by their number. The text after the number may change with every attempt.
        if (IsNews(id.Job, $"{reason} {PrivacyRefusal.NumberIn(detail)}"))
            _log.Info("{Hospital} declines job {Job}, from {RoundId} on: {Reason}", _site.Hospital, id.Job, id, detail);
        EndSession();
        _state = _state.Decline(id);
        _declined = new RoundProtocol.Declined(id, _site.Hospital, reason, detail);
        _supervisor.Tell(_declined);
    }

    private void Close(RoundProtocol.RoundClosed closed)
    {
        if (_site.Security is { Roster: var roster }
            && _ledger.Witness.NewsIn(closed.Ledgers, roster) is { IsEmpty: false } news)
            Record([new MaskingEvent.LedgersWitnessed(news)], () => { });
        if (closed.Id != _state.Round)
            return;
        if (_masking is not null)
            Forget(_session);
        EndSession();
        _declined = null;
    }

    private bool IsSecure => _offer is { Plan.SecureAggregation.Enabled: true };
}
