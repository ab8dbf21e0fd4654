using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Networks;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;

namespace FedActors.Learning.DpSgd;

/// <summary>The training loop with differential privacy, for every algorithm except <c>dp-auto</c>. Hospitals answer a
/// <see cref="DpSgdStep"/>, and the algorithm's server optimiser sees only noisy aggregates.</summary>
internal sealed class DpSgdRounds(TrainingPlan plan, Func<AnalysisState, TrainingPlan> resolvePlan)
    : TrainingRounds(plan, resolvePlan)
{
    protected override long MaxUpdateLength => HasLayout ? Plan.StepLength : base.MaxUpdateLength;

    public override ServerUpdate CreateServerUpdate(TrainingPlan resolved, int round)
    {
        var optimizer = resolved.Algorithm.CreateServerOptimizer(resolved, round);
        if (resolved.Privacy.IsDistributed)
            optimizer = new NoisyGradientStep(resolved, optimizer);
        return new ServerUpdate(optimizer, resolved.Model.Layout) { NoisyLength = resolved.Noise!.Dimension };
    }

    protected override TrainingStep CreateStep(TrainingPlan resolved, AnalysisState state, int round) =>
        new DpSgdStep(resolved, round, state.Weights)
        {
            Sets = HeldOutEvaluationDecision.ChooseTraining(Plan, state),
            EarlyEnd = EarlyEnd.AfterTraining(round - 1, Plan.Rounds),
        };

    protected override double ReadLoss(AnalysisState state, DecryptedSum sum)
    {
        if (!Plan.Model.IsNetwork)
            return base.ReadLoss(state, sum);
        var total = AuxiliaryTotals.Decode(Plan.StepLength - 1, Plan.Noise!, Plan.SecureAggregation.Range, sum.Decoded);
        return GradientAndLoss.ReadLoss(Plan.Model, total / state.Find<NoisyCounts>()!.EstimatePatients(sum));
    }

    protected override IEnumerable<string> ListSums()
    {
        yield return $"changes of {DescribeWeights()}, with differential privacy";
        if (Plan.Model.IsNetwork)
            yield return GradientAndLoss.Sum;
    }
}
