using FedActors.Core.Steps;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.Agent;

/// <summary>
/// Makes sure that a hospital derives its question from the same state as all others: see <see cref="ModelChain"/>.
/// It computes each next state from the open sum, and lets the job accept only a state that it knows.
/// </summary>
internal sealed class ModelCheck(HospitalMachine hospital, Participation job)
{
    private MaskingTask.CheckStart? _startCheck;                                // the masker checks the first state
    private MaskingTask.ComputeNext? _computing;
    private Peer _aggregator = Peer.Nobody;                                     // waits for SumApplied

    /// <summary>Whether the masker computes the next state.</summary>
    public bool IsComputing => _computing is not null;

    /// <summary>The request whose state is not proven yet; null if there is none.</summary>
    public Request? Pending { get; private set; }

    private ModelChain Chain => hospital.Ledger.Models;

    private ModelCache Cache => hospital.Models.Find(job.Name);

    /// <summary>Whether this attempt's offer, and not only its question, is being checked.</summary>
    public bool IsChecking(RoundId id) => Pending?.Offer is { AsksOnly: false } offer && offer.Id == id;

    /// <summary>Lets the job accept or decline the request, now or later.</summary>
    public void Check(Request request)
    {
        var claim = request.Claim;
        var known = Chain.ModelOf(claim.Training, claim.Round);
        if (known == claim.Model)
            job.Accept(request);
        else if (known is not null)
            Decline(request, "This hospital knows another model for this round.");
        else if (Cache.Trusts(claim))
            Trust(request);
        else if (claim.Round > 1)
            AskOthers(request, claim);
        else
        {
            // Signatures name the job's start. They count only once the offered model is known to be that start.
            Pending = request;
            _startCheck = new MaskingTask.CheckStart(job.Name, claim, request.Round, Cache, request.Site.AllowsStart);
            hospital.Compute(_startCheck);
        }
    }

    public void Cancel()
    {
        Pending = null;
        _startCheck = null;
    }

    public void Receive(RoundProtocol.ModelProven proven)
    {
        if (Pending is not { Offer: var offer } request || _startCheck is not null || proven.Id != offer.Id)
            return;
        var start = offer.Id.Round == 1 ? request.Round.Run.NameStart() : null;
        var claim = start is null ? request.Claim : ModelClaim.OfStart(start.Value);
        var signers = claim.SignersAmong(proven.Signatures, request.Site.Security.Roster);
        var needed = request.Round.Quorum.ChooseThresholds(offer.Cohort.Length).Corrupt + 1;
        if (signers >= needed)
            Trust(request);
        else if (start is not null && request.Round.Run.Model is { Rounds: 0 })
            Decline(request, $"This hospital does not know the model in job.model.from, whose SHA-256 is {start}. "
                + "The hash covers the weights, the inputs and the target. Use an unchanged result. For a model "
                + "from elsewhere, add the hash to the policy's allowed-starts.");
        else if (start is not null)
            Decline(request, $"This hospital does not know the job's start weights, whose SHA-256 is {start}. "
                + "Name their file as start beside the trainer's command; the node needs no restart for this. "
                + "Or add the hash to the policy's allowed-starts.");
        else
            Decline(request, $"This hospital does not know the model of this round. {needed} hospitals that "
                + $"computed the model must sign it, and {signers} did.");
    }

    /// <summary>Computes the next state from the sum, so that this hospital trains on no other.</summary>
    /// <param name="request">The last one that the hospital trained for; null after a restart.</param>
    public void Follow(RoundProtocol.SumPublished published, SessionResult sum, Request? request, Peer aggregator)
    {
        if (sum.Round != published.Id.Round || sum.Attempt != published.Id.Attempt)
            return;
        if (published.Id == request?.Offer.Id && sum.Training == request.Claim.Training)
        {
            var fold = new FoldInputs(request.Claim, request.Round.Cohort, sum.Hash, sum.Hospitals.Length);
            _aggregator = aggregator;
            _computing = new MaskingTask.ComputeNext(published.Id, request.Round, fold, published.Residues, Cache)
            {
                Included = request.Permit is null ? [] : sum.Hospitals,
            };
            hospital.Compute(_computing);
        }
        // After a restart, the hospital repeats what its journal says.
        else if (Chain.ModelOf(sum.Training, sum.Round + 1) is not null)
            hospital.Effects.Send(aggregator, new RoundProtocol.SumApplied(published.Id, hospital.Id));
    }

    public bool TryTake(MaskingTask.Outcome outcome)
    {
        if (ReferenceEquals(outcome.Task, _startCheck))
            OnStartChecked(Pending!, outcome as MaskingTask.StartChecked);
        else if (ReferenceEquals(outcome.Task, _computing))
            OnComputed(_computing, outcome as MaskingTask.NextComputed);
        else
            return false;
        return true;
    }

    private void OnStartChecked(Request request, MaskingTask.StartChecked? verdict)
    {
        _startCheck = null;
        if (verdict is not { IsRight: true })
            Decline(request, "The first model is not the one that the job names.");
        else if (request.Round.Run.NameStart() is { } named && !verdict.IsAllowed
            && !Chain.Supports(ModelClaim.OfStart(named)))
            AskOthers(request, ModelClaim.OfStart(named));
        else
            Trust(request);
    }

    private void OnComputed(MaskingTask.ComputeNext task, MaskingTask.NextComputed? computed)
    {
        _computing = null;
        if (computed?.Followed is { } followed)
            job.Witness.Follow(followed);
        var training = task.Fold.Before.Training;
        var round = task.Id.Round + 1;
        if (computed?.Next is { } known)
        {
            var model = new MaskingEvent.ModelKnown(training, round, known.State, known.Parameters, IsComputed: true);
            if (task.Round.Step.Model is { } trained)
                model = model with { Trained = trained.Identify(known.Parameters) };
            hospital.Record(model);
            Cache.Trust(new ModelClaim(training, round, known.State));
        }
        hospital.Effects.Send(_aggregator, new RoundProtocol.SumApplied(task.Id, hospital.Id));
    }

    private void AskOthers(Request request, ModelClaim claim)
    {
        Pending = request;
        hospital.Effects.Send(request.Sender, new RoundProtocol.ModelUnknown(request.Offer.Id, hospital.Id, claim));
    }

    private void Trust(Request request)
    {
        var claim = request.Claim;
        Pending = null;
        hospital.Record(
            new MaskingEvent.ModelKnown(claim.Training, claim.Round, claim.Model, default, IsComputed: false));
        Cache.Trust(claim);
        job.Accept(request);
    }

    private void Decline(Request request, string why) => job.Decline(
        request, DropReason.Refused, $"{SumFaults.SecaggModelChainBroken.Code()}: {why}",
        SumFaults.SecaggModelChainBroken);
}
