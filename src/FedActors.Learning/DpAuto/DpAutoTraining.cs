using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Learning.Evaluation;
using FedActors.Learning.Plans;
using FedActors.Learning.Rounds;

namespace FedActors.Learning.DpAuto;

/// <summary>The last part of dp-auto. It asks nothing, and publishes the model. See DpAuto.md.</summary>
internal sealed class DpAutoTraining(TrainingPlan job, GradientDescent descent) : IAnalysis
{
    public AnalysisLimits Limits => field ??= job.Disclose(maxRounds: 0);

    public IJobModel Model => job;

    /// <summary>All parts of dp-auto after the count of the patients.</summary>
    public static IEnumerable<IAnalysis> ListParts(TrainingPlan job)
    {
        yield return new MissingValueCountStage(job);
        if (FeatureSizeStage.AppliesTo(job))
            yield return new FeatureSizeStage(job);
        if (InputScalingStage.AppliesTo(job))
            yield return new InputScalingStage(job);
        GradientDescent descent = job.Model switch
        {
            { IsLinear: true } => new NesterovDescent(job),
            { IsNetwork: true } => new NetworkAdam(job),
            _ => new PerceptronAdam(job),
        };
        yield return descent;
        yield return new DpAutoTraining(job, descent);
        if (RecalibrationStage.Suits(job.Model))
            yield return new RecalibrationStage(job);
    }

    public Step? NextStep(AnalysisState state) => null;

    public AnalysisState Update(AnalysisState state, DecryptedSum sum) => state;

    public JobResult Finish(AnalysisState state, JobResult result)
    {
        var preparation = InputScalingStage.AppliesTo(job)
            ? "Noisy sums found the centres and scales of the inputs. "
            : "";
        var completed = EstimatedFeatures.Complete(job, state);
        return result.WithModel(completed).WithWeights(completed, state.Weights)
            .Explain($"The model was trained with dp-auto. {preparation}{descent.DescribeSteps(state)}")
            .Explain("A patient with several rows has the same weight as a patient with one row. The weights serve for "
                + "predictions. They are not estimates of effects.");
    }

    public JobResult Review(AnalysisState state, JobResult result, IReadOnlyList<RoundRecord> rounds)
    {
        var counted = job with { Patients = (long)Math.Max(1, state.Find<NoisyCounts>()!.Training) };
        result = TrainingDiagnostics.AddTo(result, counted, rounds);
        var parts = rounds.Last(round => round.Iteration > 0).BudgetParts;
        var multiplier = job.Budget!.PlanNoise(parts).Multiplier;
        var ringBits = job.Noise!.ChooseRingBits(RoundSummary.CountInvited(rounds));
        return result with
        {
            Privacy = result.Privacy with { NoiseMultiplier = multiplier },
            SecureAggregation = result.SecureAggregation! with { RingBits = ringBits },
        };
    }
}
