using FedActors.Analyses.Training;
using FedActors.Core.Privacy;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Core.VectorCodes;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Analyses.Tests.Training;

/// <summary>Round 1 at one hospital, from a model of zeros.</summary>
internal static class TestRound
{
    /// <summary>The weight of an update if training fails.</summary>
    public const int UsualPatients = 12;

    public static HospitalRound Of(JobPlan plan, ITrainer trainer, int hospitals = 5, double epsilon = 1e18)
    {
        var model = GlobalModel.Of(new double[plan.Model.Layout.Length], element: plan.Model.Element);
        var offer = new RoundProtocol.RoundOffered(new RoundId(plan.Name, 1, 1), plan, default, model.Hash,
            [.. Enumerable.Range(0, hospitals).Select(i => new HospitalId($"h{i}"))]);
        var privacy = new RoundPrivacy(new EmptyLedger(), new PrivacyBudget(epsilon, 0.5), NominalPatients: 100,
            new SeededSource(7), new FakeTimeProvider(), OwnKey: null);
        var code = RoundCode.Choose(plan, round: 1, hospitals, plan.UpdateLength);
        return new HospitalRound(offer.Cohort[0], trainer, offer, model, code, UsualPatients, privacy, []);
    }

    /// <summary>The hospital's answer to an offer of training.</summary>
    /// <param name="weight">Each weight of the offered model.</param>
    public static OfferAnswer AnswerTraining(
        this ParticipationState state, RoundProtocol.RoundOffered offer, HospitalFacts facts, double weight = 0)
    {
        var run = new AnalysisRun(offer.Plan, TrainingRounds.Alone(offer.Plan));
        var round = new RoundTask(run, State.Empty, new TrainingStep(offer.Plan, offer.Id.Round), offer.Cohort)
        {
            Model = GlobalModel.Of([weight, weight]),
        };
        return state.Answer(offer, facts with { Round = round });
    }

    /// <returns>The outcome, and the decoded update. There is no update after a refusal.</returns>
    public static async Task<(StepOutcome Outcome, DecodedSum Sum)> RunAsync(
        this HospitalRound round, CancellationToken stop = default)
    {
        var encoded = new byte[HospitalRound.BytesOf(round.Offer.Plan, round.Code)];
        return (await round.MakeUpdateAsync(encoded, stop), round.Code.Decode(encoded, parties: 1)!);
    }

    private sealed class EmptyLedger : IStoredLedger
    {
        public PrivacyLedger Ledger => throw new NotSupportedException();

        public PrivacyRefusal? Refusal => null;

        public void Dispose() { }

        public LedgerDecision Charge(ChargeRequest request, PrivacyBudget limit, DateTimeOffset now) =>
            PrivacyLedger.From(PrivacyLedger.Open("patients", default, limit, now)).Charge(request, limit, now);

        public LedgerDecision Witness(SignedLedgerHead held, SitePublicKey own, DateTimeOffset now) =>
            throw new NotSupportedException();
    }
}
