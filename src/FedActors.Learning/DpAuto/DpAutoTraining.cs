using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;

namespace FedActors.Learning.DpAuto;

/// <summary>The last part of dp-auto. It asks nothing, and publishes the model. See DpAuto.md.</summary>
internal sealed class DpAutoTraining(TrainingPlan plan, GradientDescent descent) : IAnalysis
{
    public AnalysisLimits Limits => field ??= plan.DescribeLimits(maxRounds: 0);

    public IJobModel Model => plan;

    /// <summary>All parts of dp-auto after the count of the patients.</summary>
    public static IEnumerable<IAnalysis> ListParts(TrainingPlan plan)
    {
        yield return new MissingValueCountStage(plan);
        if (FeatureSizeStage.AppliesTo(plan))
            yield return new FeatureSizeStage(plan);
        if (InputScalingStage.AppliesTo(plan))
        {
            yield return new RangeNarrowingStage(plan);
            yield return new InputScalingStage(plan);
        }
        GradientDescent descent = plan.Model switch
        {
            { IsLinear: true } => new NesterovDescent(plan),
            { IsNetwork: true } => new NetworkAdam(plan),
            _ => new PerceptronAdam(plan),
        };
        yield return descent;
        yield return new DpAutoTraining(plan, descent);
        if (RecalibrationStage.AppliesTo(plan.Model))
            yield return new RecalibrationStage(plan);
    }

    public AnalysisState Start(AnalysisState before) =>
        before with { Weights = new UnusedIndicators(plan, before).CompleteWeights() };

    public Step? NextStep(AnalysisState state) => null;

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) => state;

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var preparation = InputScalingStage.AppliesTo(plan)
            ? "The inputs' centres and scales were estimated from noisy sums. "
            : "";
        var completed = EstimatedFeatures.Complete(plan, state);
        return result.WithModel(completed).WithWeights(completed, state.Weights)
            .Explain($"The model was trained with dp-auto. {preparation}{descent.DescribeSteps(state)}")
            .Explain("A patient with several rows has the same weight as a patient with one row. The model's weights "
                + "are meant for prediction and are not effect estimates.");
    }

    public JobResult Review(AnalysisState state, JobResult result, IReadOnlyList<RoundRecord> rounds)
    {
        var counted = plan with { Patients = (long)Math.Max(1, state.Find<NoisyCounts>()!.Training) };
        result = TrainingDiagnostics.AddTo(result, counted, rounds);
        var parts = rounds.Last(round => round.Iteration > 0).BudgetParts;
        var multiplier = plan.Budget!.PlanNoise(parts).Multiplier;
        var ringBits = plan.Noise!.ChooseRingBits(RoundSummary.CountInvited(rounds));
        return result with
        {
            Privacy = result.Privacy with { NoiseMultiplier = multiplier },
            SecureAggregation = result.SecureAggregation! with { RingBits = ringBits },
        };
    }
}
