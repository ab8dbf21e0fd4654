using FedActors.Core.Faults;
using FedActors.Core.Privacy;
using FedActors.Core.Steps;
using FedActors.Hospital.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using static FedActors.Protocol.SecureSum.SecureAggregationProtocol;

namespace FedActors.Hospital.Agent;

/// <summary>
/// A hospital's part in one job. An offer passes three gates before any patient is read: the hospital's rules
/// (<see cref="ParticipationState"/>), the chain of models (<see cref="ModelCheck"/>), and the budget of other jobs.
/// Then the job's trainer makes the update. The update leaves through a <see cref="SecureUpload"/>.
/// </summary>
internal sealed class Participation : IDisposable
{
    private const string UnexpectedDetail = "An unexpected error occurred at the hospital. See the hospital's log.";

    // The file's own fault names paths and settings. It stays in the hospital's log.
    private static readonly Fault PolicyUnusable = new(HospitalFaults.PolicyUnusable,
        "This hospital's policy file has a fault, so it releases nothing.", "", "Ask its data officer.");

    // The hub's JobClosed message can get lost. So a silent job is freed after this time.
    private static readonly TimeSpan LongestSilence = TimeSpan.FromHours(1);

    private readonly HospitalMachine _hospital;
    private readonly ModelCheck _models;
    private readonly SecureUpload _secure;
    private readonly Queue<(object Message, Peer Sender)> _deferred = new();
    private readonly HashSet<string> _logged = [];                              // later rounds do not repeat a line
    private ParticipationState _state;
    private RoundId? _newest;                                                   // also if only asked, or declined
    private RoundId? _lastUpdate;
    private Request? _request;                                                  // the newest that began training
    private Request? _question;                                                 // asks only; the trainer checks it now
    private RoundProtocol.Declined? _declined;
    private CancellationTokenSource _training = new();

    public Participation(HospitalMachine hospital, string name)
    {
        _hospital = hospital;
        Name = name;
        LastHeard = hospital.Now;
        _state = ParticipationState.Create(hospital.Id);
        _models = new ModelCheck(hospital, this);
        _secure = new SecureUpload(hospital, this);
        Witness = new ResultWitness(hospital);
    }

    public string Name { get; }

    public ResultWitness Witness { get; }

    public DateTimeOffset LastHeard { get; private set; }

    /// <summary>The charge that this job is about to make; null if there is none.</summary>
    public ChargeRequest? Reservation { get; private set; }

    /// <summary>Whether the hub has been silent for so long that no round can be open.</summary>
    public bool IsAbandoned
    {
        get
        {
            var silence = _hospital.Now - LastHeard - LongestSilence;
            if (_state.Phase is ParticipationPhase.Idle or ParticipationPhase.Declined)
                return silence > TimeSpan.Zero;
            // The hub may begin the deadline anew until it has passed once, and for the longest queue after that.
            return (silence - RoundProtocol.LongestQueue) / 2 > _request!.Offer.Job.Terms.Cohort.Deadline;
        }
    }

    private ReactionBuilder Effects => _hospital.Effects;

    /// <summary>Whether the messages of a secure session belong to this job.</summary>
    /// <param name="spec">The session's round, if the message names it.</param>
    public bool Owns(Digest session, RoundSpec? spec) => _secure.Session == session
        || _hospital.Ledger.FindJob(session) == Name
        || spec is not null && spec.Training == _request?.Claim.Training;

    /// <summary>Takes a message of the hub.</summary>
    public void Receive(object message, Peer sender)
    {
        LastHeard = _hospital.Now;
        if (MustWait(message))
        {
            _deferred.Enqueue((message, sender));
            return;
        }
        switch (message)
        {
            case RoundProtocol.RoundOffered offer:
                Answer(offer, sender);
                break;
            case RoundProtocol.ModelProven proven:
                _models.Receive(proven);
                break;
            case RoundProtocol.SignatureWanted wanted:
                _hospital.SignModel(wanted, sender);
                break;
            case FromCoordinator session:
                _secure.Receive(session, sender);
                break;
            case RoundProtocol.UploadRequested request:
                Upload(request, sender);
                break;
            case RoundProtocol.SumPublished published when _secure.LastSum is { } sum:
                _models.Follow(published, sum, _request, sender);
                break;
            case SigningProtocol.ResultOffered result:
                Witness.Answer(result, sender);
                break;
            case HospitalMachine.NextStateAwaited:
                Effects.Send(sender, message);
                break;
            case RoundProtocol.RoundClosed closed:
                OnRoundClosed(closed.Id);
                break;
            // Connections repeat messages. The job may have continued since.
            case RoundProtocol.JobClosed closed when IsLaterThanAllOffers(closed.Id):
                Effects.Info(
                    "Job {Job} has ended or pauses. The last round for which {Hospital} made an update: {Round}",
                    Name, _hospital.Id, _lastUpdate?.ToString() ?? "none since the job was offered");
                _hospital.Leave(this);
                break;
        }
    }

    /// <summary>Takes the masker's answer. Returns false if this job no longer waits for it.</summary>
    public bool TryTake(MaskingTask.Outcome outcome)
    {
        if (!_secure.TryTake(outcome) && !_models.TryTake(outcome) && !Witness.TryTake(outcome))
            return false;
        for (var waiting = _deferred.Count; waiting > 0 && _deferred.TryDequeue(out var next); waiting--)
            Receive(next.Message, next.Sender);
        return true;
    }

    /// <summary>Gives the offer to the trainer. Call this only after the offered state is verified.</summary>
    public void Accept(Request request)
    {
        if (request.HasNoise && !TryReserve(request))
            return;
        if (request.Offer.AsksOnly)
        {
            _question = request;
            _hospital.Trainers.Add(request.ToTask(default), request.Sender);
            return;
        }
        _secure.Prepare(request);
        _state = _state.Begin(request.Offer.Id);
        _request = request;
        _declined = null;
        _hospital.Trainers.Add(request.ToTask(_training.Token), request.Sender);
    }

    public void OnTrained(JobTrainer.Result result)
    {
        // The hub can offer the same round again with other hospitals. The noise of the first offer is then wrong.
        var isTraining = _state.Phase == ParticipationPhase.Training;
        var request = _question ?? (isTraining ? _request : null);
        if (!ReferenceEquals(result.Offer, request?.Offer))
            return;
        _question = null;
        switch (result)
        {
            case JobTrainer.Ready:
                Effects.Send(request.Sender, new RoundProtocol.Ready(request.Offer.Id, _hospital.Id));
                break;
            case JobTrainer.Trained trained:
                Send(request, trained.Update);
                break;
            case JobTrainer.Refused refused:
                Decline(request, DropReason.PrivacyRefused, $"{refused.Reason}", refused.Reason.Number);
                break;
            case JobTrainer.Unapproved unapproved:
                Decline(request.Offer, request.Sender, OfferAnswer.Decline.Unapproved(unapproved.Answer));
                break;
            case JobTrainer.Unfit unfit:
                Decline(request, DropReason.Refused, $"{unfit.Fault}", unfit.Fault.Number);
                break;
            // The fault names a path. It stays in the hospital's log.
            case JobTrainer.NotRecorded { Fault: var fault }:
                Effects.Error("{Hospital} releases nothing for {RoundId}: {Fault}",
                    _hospital.Id, request.Offer.Id, fault);
                Decline(request, DropReason.StateNotKept, $"{fault.Code}: The hospital cannot write its release "
                    + "record, so it releases nothing. Ask its data officer.", fault.Number);
                break;
            case JobTrainer.Failed failed:
                _hospital.LogUnexpected(failed.Reason);
                Decline(request, DropReason.Failed, UnexpectedDetail);
                break;
        }
    }

    /// <summary>The masker has failed. Only this attempt fails, and the hub hears of it at once.</summary>
    public void DeclineAfterError() => Decline(_request!, DropReason.Failed, UnexpectedDetail);

    public void Decline(Request request, DropReason reason, string detail, FaultNumber? number = null) =>
        Decline(request.Offer, request.Sender, new OfferAnswer.Decline(reason, detail, number));

    /// <summary>The policy has changed. Leaves the open attempt unless the new rules allow it too.</summary>
    public void Reconsider()
    {
        var open = FindOpenRequest();
        // Without its offer, the hospital cannot know whether a stored update may still leave.
        if (open is null)
        {
            Withdraw();
            _secure.ForgetAll();
        }
        else if (FindObjection(open) is { } objection)
            Leave(open, objection);
    }

    /// <summary>The job has lost its approval. Leaves the open attempt.</summary>
    public void Revoke(StudyProtocol.Answer answer)
    {
        if (FindOpenRequest() is { } open)
            Leave(open, OfferAnswer.Decline.Unapproved(answer));
        else
            Withdraw();
    }

    /// <summary>Leaves the open session, so that the hub does not wait.</summary>
    public void Withdraw()
    {
        _secure.Withdraw();
        EndAttempt();
    }

    /// <summary>Ends the attempt, the trainer and the stored sessions.</summary>
    public void Close()
    {
        EndAttempt();
        _secure.ForgetAll();
        _hospital.Trainers.Close(Name);
        while (_deferred.TryDequeue(out var next))
        {
            // These belong to the job's next start, or somebody waits for their answer.
            if (next.Message is not RoundProtocol.JobClosed)
                Effects.Forward(Peer.Self, next.Message, next.Sender);
        }
    }

    public void Dispose() => EndAttempt();

    private bool IsLaterThanAllOffers(RoundId id) => _newest is not { } newest || newest.IsBefore(id);

    private Request? FindOpenRequest()
    {
        if (_state.Phase is ParticipationPhase.Training or ParticipationPhase.Ready)
            return _request;
        return _question ?? _models.Pending;
    }

    // A session's messages wait while the masker works. Messages that need the next model wait until it is computed.
    private bool MustWait(object message) => message switch
    {
        FromCoordinator => _secure.IsBusy,
        SigningProtocol.ResultOffered => _models.IsComputing || Witness.IsBusy,
        RoundProtocol.RoundOffered or RoundProtocol.SignatureWanted or RoundProtocol.SumPublished
            or RoundProtocol.JobClosed or HospitalMachine.NextStateAwaited => _models.IsComputing,
        _ => false,
    };

    private void Answer(RoundProtocol.RoundOffered offer, Peer sender)
    {
        var site = _hospital.Site;
        var facts = GatherFacts(offer, site);
        var answer = _state.Answer(offer, facts);
        LogOffer(offer, facts.Round?.Run, answer);
        if (answer is not OfferAnswer.NotInvited && IsLaterThanAllOffers(offer.Id))
            _newest = offer.Id;
        switch (answer)
        {
            case OfferAnswer.Train when offer.AsksOnly && _models.IsChecking(offer.Id):
                Effects.Send(sender, new RoundProtocol.Ready(offer.Id, _hospital.Id));
                break;
            case OfferAnswer.Train:
                Begin(new Request(offer, facts.Round!, sender, site) { Permit = _hospital.FindPermit(Name) });
                break;
            case OfferAnswer.Decline decline:
                Decline(offer, sender, decline);
                break;
            case OfferAnswer.Known:
                AnswerAgain(offer, sender);
                break;
            case OfferAnswer.Behind behind:
                Effects.Warn("{Hospital} leaves {RoundId} out: {Reason}", _hospital.Id, offer.Id, behind.Reason);
                var ahead = new RoundProtocol.Declined(offer.Id, _hospital.Id, DropReason.Ahead, behind.Reason);
                Effects.Send(sender, ahead);
                break;
            case OfferAnswer.NotInvited other:
                Effects.Warn("{Hospital} does not answer an offer: {Reason}", _hospital.Id, other.Reason);
                break;
        }
    }

    private OfferAnswer.Decline? FindObjection(Request open)
    {
        var site = _hospital.Site;
        // A session keeps the rule about its hospitals that it has begun with.
        var hasOtherRule = site.Security.Policy.WithoutNoise != open.Site.Security.Policy.WithoutNoise;
        var answer = ParticipationState.Create(_hospital.Id).Answer(open.Offer, GatherFacts(open.Offer, site));
        if (answer is not OfferAnswer.Decline && hasOtherRule && !open.HasNoise)
            return new OfferAnswer.Decline(DropReason.Withdrew, "Its policy has changed during the attempt.");
        return answer as OfferAnswer.Decline;
    }

    // If the update is on its way, withdraw from the sum. The hub then learns the reason with its next offer.
    private void Leave(Request open, OfferAnswer.Decline objection)
    {
        if (_secure.Session is null)
        {
            Decline(open.Offer, open.Sender, objection);
            return;
        }
        Effects.Info("{Hospital} leaves {RoundId}: {Reason}", _hospital.Id, open.Offer.Id, objection.Detail);
        _secure.ForgetCurrent();
        Withdraw();
    }

    private void Begin(Request request)
    {
        // No session of an earlier offer may mask the new update.
        EndAttempt();
        if (HasOtherMembers(request.Offer, request.Site))
            DeclineOtherMembers(request.Offer, request.Sender);
        else if (request.Site.Unmasked is null)
            _models.Check(request);
        else
            Accept(request);
    }

    // A restarted hub offers the same attempt again, and expects the answer at its new address.
    private void AnswerAgain(RoundProtocol.RoundOffered offer, Peer sender)
    {
        if (_state.Phase == ParticipationPhase.Declined)
        {
            Effects.Send(sender, _declined!);
            return;
        }
        if (offer.AsksOnly)
        {
            Effects.Send(sender, new RoundProtocol.Ready(offer.Id, _hospital.Id));
            return;
        }
        _request = _request! with { Sender = sender };
        if (_state.Phase == ParticipationPhase.Training)
            _hospital.Trainers.Remind(Name, sender);
        else if (HasOtherMembers(offer, _request.Site))
            DeclineOtherMembers(offer, sender);
        else
            Announce(_request);
    }

    // An offer contains no question. The hospital asks its own copy of the analysis.
    private HospitalFacts GatherFacts(RoundProtocol.RoundOffered offer, HospitalSite site)
    {
        var facts = new HospitalFacts(Round: null, site.Privacy?.Policy, PatientId: site.Privacy?.PatientId)
        {
            WithoutNoise = site.Security.Policy.WithoutNoise,
            Updates = site.Updates,
            IsUnmasked = site.Unmasked is not null,
            Masked = _hospital.Ledger.LastOf(offer.Job.Hash),
        };
        if (site.Privacy?.PolicyFault is not null)
            return facts with { Misfit = PolicyUnusable };
        try
        {
            if (_hospital.CreateJudge()?.Judge(offer) is { Verdict: not Verdict.Approved } unapproved)
                return facts with { Unapproved = unapproved };
            return facts with { Round = _hospital.Models.Find(Name).Derive(offer, site.Analyses) };
        }
        catch (FaultException e)
        {
            return facts with { Misfit = e.Faults[0] };
        }
        // Job and state come from the hub and are not proven yet. They can cause any exception.
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            var misfit = new Fault(SumFaults.SecaggPlanMismatch, "The offered state does not fit the job.",
                UnexpectedError.Locate(e), "Use the same version of FedActors at the hub and at the hospital.");
            return facts with { Misfit = misfit };
        }
    }

    // A new members file takes effect with the next attempt. A secure sum keeps the keys that it began with.
    private static bool HasOtherMembers(RoundProtocol.RoundOffered offer, HospitalSite site) =>
        site.Unmasked is null && site.Security.Roster.HashKeys(offer.Cohort) != offer.Roster;

    private void DeclineOtherMembers(RoundProtocol.RoundOffered offer, Peer sender)
    {
        var detail = $"{HospitalFaults.MembersDiffer.Code()}: This hospital has the members file of version "
            + $"{_hospital.Site.Security.Roster.Version}, and the hub opened the round with other keys.";
        Decline(offer, sender, new OfferAnswer.Decline(DropReason.OtherMembers, detail, HospitalFaults.MembersDiffer));
    }

    // Reserves the budget before the hospital says "ready". Otherwise two jobs could each get the last budget of some
    // hospitals, and neither could run.
    private bool TryReserve(Request request)
    {
        var charge = request.Round.Price(request.Offer.Id);
        if (_hospital.IsReservedForOthers(charge))
        {
            Decline(request, DropReason.BudgetReserved, $"{PrivacyFaults.BudgetExhausted.Code()}: The rest of the "
                + "privacy budget is kept for another job that is about to begin.", PrivacyFaults.BudgetExhausted);
            return false;
        }
        Reservation = charge;
        return true;
    }

    private void Send(Request request, byte[] update)
    {
        Effects.Info("{Hospital} trained {RoundId}", _hospital.Id, request.Offer.Id);
        _state = _state.Ready();
        _lastUpdate = request.Offer.Id;
        Reservation = null;
        if (request.Site.Unmasked is null)
        {
            Witness.RememberRelease(request);
            _secure.Hold(update);
        }
        Announce(request);
    }

    private void Announce(Request request) =>
        Effects.Send(request.Sender, new RoundProtocol.UpdateReady(request.Offer.Id, _hospital.Id));

    private void Upload(RoundProtocol.UploadRequested request, Peer aggregator)
    {
        // A repeated message of an attempt that is over. Nobody waits for an answer.
        if (_request is not null && request.Id != _request.Offer.Id)
            return;
        _secure.Upload(request, aggregator);
    }

    private void LogOffer(RoundProtocol.RoundOffered offer, AnalysisRun? run, OfferAnswer answer)
    {
        if (run is not null && _logged.Add("offered"))
            Effects.Info("Job {Job} is offered to {Hospital}: {Work}, noise: {Noise}",
                Name, _hospital.Id, run.Limits.Method ?? run.Job.Settings.Analysis, EnumText.Of(run.Job.Privacy.Mode));
        if (answer is OfferAnswer.Train && !offer.AsksOnly && _logged.Add("accepted"))
            Effects.Info("{Hospital} takes part in job {Job}", _hospital.Id, Name);
    }

    private void Decline(RoundProtocol.RoundOffered offer, Peer sender, OfferAnswer.Decline answer)
    {
        // Reasons differ by their number. The text after the number may change with every attempt.
        if (_logged.Add($"{answer.Reason} {answer.Number}"))
            Effects.Info("{Hospital} declines job {Job}, from {RoundId} on: {Reason}",
                _hospital.Id, Name, offer.Id, answer.Detail);
        EndAttempt();
        _state = _state.Decline(offer.Id);
        _declined = new RoundProtocol.Declined(offer.Id, _hospital.Id, answer.Reason, answer.Detail)
        {
            Number = answer.Number,
        };
        Effects.Send(sender, _declined);
    }

    private void OnRoundClosed(RoundId id)
    {
        if (id == _state.Round)
            _secure.ForgetCurrent();
        // A late receipt must not end a later attempt.
        if (id == _newest || id == _state.Round && _state.Phase != ParticipationPhase.Idle)
            EndAttempt();
    }

    // Ends the attempt: its checks, training, update and session. The hospital joins no session until it trains again.
    private void EndAttempt()
    {
        _hospital.Trainers.Cancel(Name);
        if (_state.Phase == ParticipationPhase.Training)
        {
            _training.Cancel();
            _training = new CancellationTokenSource();
        }
        _models.Cancel();
        _secure.End();
        _question = null;
        Reservation = null;
        _state = _state.Close();
    }
}
