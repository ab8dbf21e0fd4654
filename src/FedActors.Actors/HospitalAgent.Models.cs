using Akka.Actor;
using FedActors.Core.Faults;
using FedActors.Core.Rounds;
using FedActors.Core.SecureAggregation;

namespace FedActors.Actors;

// All hospitals derive their question from the same state: see ModelChain.
public sealed partial class HospitalAgent
{
    // Computes the next model from the sum, so that this hospital trains on no other.
    private void OnSumPublished(RoundProtocol.SumPublished published)
    {
        if (_lastSum is not { } last || last.Round != published.Id.Round)
            return;
        _aggregator = Sender;
        if (published.Id == _offer?.Id && last.Training == RoundCode.TrainingOf(_offer.PlanHash))
        {
            _isApplyingSum = true;
            _masker.Value.Tell(new MaskingWorker.ComputeNextModel(
                _offer, _round!, published.Residues, last.Sum, _survivors, _models));
        }
        // After a restart, the hospital repeats what its journal says.
        else if (_ledger.Models.ModelOf(last.Training, last.Round + 1) is not null)
            Sender.Tell(new RoundProtocol.SumApplied(published.Id, _site.Hospital));
    }

    private void OnNextModel(MaskingWorker.NextModelComputed applied)
    {
        var training = _lastSum!.Value.Training;
        var round = applied.Id.Round + 1;
        Record(applied.Next is { } next
            ? [new MaskingEvent.ModelKnown(training, round, next.State, next.Parameters, IsComputed: true)]
            : [], () =>
        {
            if (applied.Next is { } known)
                _models.Trust(new ModelClaim(training, round, known.State));
            _isApplyingSum = false;
            _aggregator.Tell(new RoundProtocol.SumApplied(applied.Id, _site.Hospital));
            Stash.UnstashAll();
        });
    }

    private void TrainIfKnown(RoundProtocol.RoundOffered offer, RoundTask round)
    {
        var claim = MaskingWorker.ClaimOf(offer);
        if (_ledger.Models.ModelOf(claim.Training, claim.Round) is { } known)
        {
            if (known == claim.Model)
                Train(offer, round);
            else
                DeclineModel(offer, "This hospital knows another model for this round.");
        }
        else if (_models.Trusts(claim))
            TrainFromNowOn(offer, round);
        else if (offer.Id.Round == 1)
        {
            // Signatures name the plan's start. They count only once the offered model is known to be that start.
            (_unchecked, _unproven) = (offer, null);
            _masker.Value.Tell(new MaskingWorker.CheckStart(offer, round, _models, _site.AllowsStart));
        }
        else
            AskOthers(offer, claim);
    }

    private void AskOthers(RoundProtocol.RoundOffered offer, ModelClaim claim)
    {
        _unproven = offer;
        _supervisor.Tell(new RoundProtocol.ModelUnknown(offer.Id, _site.Hospital, claim));
    }

    private void OnStartChecked(MaskingWorker.StartChecked start)
    {
        var offer = start.Offer;
        if (!ReferenceEquals(offer, _unchecked))
            return;
        _unchecked = null;
        if (!start.IsRight)
            DeclineModel(offer, "The first model is not the one that the plan names.");
        else if (offer.Plan.Start is { } named && !start.IsAllowed
            && !_ledger.Models.Supports(ModelClaim.OfStart(named)))
            AskOthers(offer, ModelClaim.OfStart(named));
        else
            TrainFromNowOn(offer, start.Round);
    }

    private void SignModel(RoundProtocol.SignatureWanted wanted)
    {
        if (_isApplyingSum)
            Stash.Stash();
        else if (_site.Security is { Key: var key })
            Sender.Tell(new RoundProtocol.ModelSigned(wanted.Id, _site.Hospital, wanted.Claim,
                _ledger.Models.Supports(wanted.Claim) ? key.Sign(wanted.Claim.Statement()) : default));
    }

    private void OnModelProven(RoundProtocol.ModelProven proven)
    {
        if (_unproven is not { } offer || proven.Id != offer.Id || Derive(offer).Round is not { } round)
            return;
        var claim = offer is { Id.Round: 1, Plan.Start: { } start }
            ? ModelClaim.OfStart(start)
            : MaskingWorker.ClaimOf(offer);
        var (signers, needed) = (
            claim.SignersAmong(proven.Signatures, _site.Security!.Roster),
            RoundCode.ThresholdsOf(offer.Plan, offer.Cohort.Length).Corrupt + 1);
        if (signers >= needed)
            TrainFromNowOn(offer, round);
        else if (offer is { Id.Round: 1, Plan.Start: { } weights })
            DeclineModel(offer, $"This hospital does not know the job's start weights, whose SHA-256 is {weights}. "
                + "Name their file as start beside the trainer's command; the node needs no restart for this. "
                + "Or add the hash to the policy's allowed-starts, and restart the node.");
        else
            DeclineModel(offer, $"This hospital does not know the model of this round. {needed} hospitals that "
                + $"computed the model must sign it, and {signers} did.");
    }

    private void TrainFromNowOn(RoundProtocol.RoundOffered offer, RoundTask round)
    {
        var claim = MaskingWorker.ClaimOf(offer);
        _unproven = null;
        var known = new MaskingEvent.ModelKnown(claim.Training, claim.Round, claim.Model, default, IsComputed: false);
        Record([known], () =>
        {
            _models.Trust(claim);
            Train(offer, round);
        });
    }

    private void DeclineModel(RoundProtocol.RoundOffered offer, string why)
    {
        _unproven = null;
        Decline(offer.Id, DropReason.Refused, $"{FaultNumber.SecaggModelChainBroken.Code()}: {why}");
    }
}
