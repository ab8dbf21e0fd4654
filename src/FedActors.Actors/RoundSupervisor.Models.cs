using System.Collections.Immutable;
using FedActors.Core.Faults;
using FedActors.Core.Rounds;
using FedActors.Core.SecureAggregation;

namespace FedActors.Actors;

// A round ends only once enough hospitals know the next model: see ModelChain.
public sealed partial class RoundSupervisor
{
    // An absent hospital learns the next model from the hospitals that computed it. So the round waits until enough of
    // them have the model in their journals. Otherwise, after a crash of all, nobody might know the model.
    private void FinishIfFollowed()
    {
        if (_opened is not { } opened || _state.Phase.IsDecided())
            return;
        if (!IsSecure || _applied.Count >= ToldByHonest)
        {
            Timers.Cancel(nameof(NotApplied));
            Finish(opened);
        }
        else if (!Timers.IsTimerActive(nameof(NotApplied)))
            AwaitConfirmations();
    }

    private void AwaitConfirmations() => Timers.StartSingleTimer(
        nameof(NotApplied), new NotApplied(_hub.Hospitals.SumBytesSent), _order!.Plan.SecureAggregation.PhaseDeadline);

    // The download of a large sum may take longer than the deadline, as long as it makes progress.
    private void OnNotApplied(NotApplied waited)
    {
        if (_hub.Hospitals.SumBytesSent != waited.SumBytesSent)
            AwaitConfirmations();
        else
            Abort(FaultNumber.SecaggTooFew, $"The sum is open, but only {_applied.Count} hospitals confirmed the next "
                + $"model. {RoundWords.RaisePhaseDeadline}");
    }

    // n_c + 1: at least one of so many hospitals is honest.
    private int ToldByHonest => RoundCode.ThresholdsOf(Plan, _state.Cohort.Length).Corrupt + 1;

    // Hospitals ask about this round's model, or about the start that the plan names. One question serves all of them.
    private void OnModelUnknown(RoundProtocol.ModelUnknown unknown)
    {
        var claim = unknown.Claim;
        if (unknown.Id != _id || _hub.Identity is not { Roster: var roster }
            || claim != new ModelClaim(RoundCode.TrainingOf(_state.PlanHash), _id.Round, StateHash)
            && (_order!.Plan.Start is not { } start || claim != ModelClaim.OfStart(start)))
            return;
        var proof = _proofs.GetValueOrDefault(claim) ?? new ModelProof(claim, ToldByHonest,
        [
            .. roster.Hospitals.Where(hospital => hospital != unknown.Hospital
                && _hub.Hospitals.TryTell(hospital, new RoundProtocol.SignatureWanted(_id, claim), Self)),
        ]);
        Pass(proof with { Waiting = proof.Waiting.Add(unknown.Hospital) });
    }

    private void Pass(ModelProof proof)
    {
        if (proof.IsOver)
        {
            foreach (var hospital in proof.Waiting)
                _hub.Hospitals.TryTell(
                    hospital, new RoundProtocol.ModelProven(_id, proof.Claim, proof.Signatures), Self);
            proof = proof with { Waiting = [] };
        }
        _proofs = _proofs.SetItem(proof.Claim, proof);
    }
}
