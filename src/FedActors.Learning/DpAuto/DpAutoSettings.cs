using FedActors.Core.Noise;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.DpSgd;
using FedActors.Learning.FedAvg;
using FedActors.Learning.Models;
using FedActors.Learning.Newton;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;
using FedActors.Statistics.Fits;

namespace FedActors.Learning.DpAuto;

/// <summary>Preconditioned gradient descent with differential privacy. Noisy sums choose its clip and its steps, so it
/// needs no tuning. DpAuto.md has the proof.</summary>
[Setting("Gradient descent with differential privacy that needs no tuning: its clip and steps are chosen from noisy "
    + "sums.")]
[Caption("self-tuning gradient descent")]
internal sealed record DpAutoSettings() : TrainingAlgorithm(Rounds: 100)
{
    /// <summary>It takes at least so many steps, unless the job allows fewer rounds.</summary>
    public const int MinSteps = 20;

    private const int RoundsOfWideBaseline = 80;

    internal override bool AveragesUpdates => false;

    internal override bool FitsProbes => true;

    internal override bool EstimatesInputs => true;

    internal override int? MinRounds => Math.Min(MinSteps, Rounds);

    internal override BudgetDemand BudgetDemand =>
        new() { MinPartsPerRound = 10, PreparationShare = TrainingBudget.MaxShare };

    internal override IEnumerable<UnusedSetting> ListIdleSettings(bool trainsNetwork) =>
        base.ListIdleSettings(trainsNetwork).Concat(UnusedSetting.List(
            "the algorithm dp-auto chooses its steps itself", "set training.algorithm = dp-sgd",
            "training.local-steps", "training.learning-rate", "training.l2"));

    internal override IEnumerable<Fault> FindFaults(TrainingPlan plan) =>
        plan.HasNoise ? CheckPrivacy(plan) : [RefuseWithoutNoise()];

    internal override IAnalysis CreateTraining(TrainingPlan plan, Func<AnalysisState, TrainingPlan> resolvePlan) =>
        new AnalysisSequence(DpAutoTraining.ListParts(plan).Append(new MeanRiskCorrectionStage(plan)));

    internal override StepNoise PlanNoise(TrainingPlan plan, TrainingBudget budget) => StepNoise.ForGradients(
        plan.Context, budget.Whole, Math.Max(1, plan.StepLength), budget.PartsPerRound, plan.MinRounds);

    internal override Baseline ChooseBaseline(TrainingPlan plan)
    {
        var model = plan.Model;
        // With this strong penalty, the predictions of L-BFGS settle long before the last digits of its weights.
        var isWide = model.Layout.Length > Derivatives.MaxForHessian;
        var features = model.CountRequestedFeatures();
        if (!ModelTraits.Of(model.Kind).HasHessian)
            return new Baseline(new FedAvgSettings().WithModelDefaults(model, features), plan.Evaluation, isWide);
        // dp-auto has no penalty to share. This prior gives the linear predictor a standard deviation of 2.
        var fit = NewtonSettings.ForBaseline(penalty: features / 4.0);
        return new Baseline(isWide ? fit with { Rounds = RoundsOfWideBaseline } : fit, plan.Evaluation, isWide);
    }

    // No setting may turn the algorithm into another one.
    private static IEnumerable<Fault> CheckPrivacy(TrainingPlan plan)
    {
        const string UseDpSgd = "set training.algorithm = dp-sgd";
        var privacy = plan.Privacy;
        if (privacy.NoiseMultiplier is not null)
            yield return DescribeConflict("privacy.noise-multiplier", "dp-auto divides an epsilon among its sums.",
                $"Set privacy.epsilon instead, or {UseDpSgd}.");
        if (!privacy.DerivesClip)
            yield return DescribeConflict(
                "privacy.clip", "dp-auto chooses its own clipping norm.", $"Remove the key, or {UseDpSgd}.");
        if (privacy.SamplingRate != 1)
            yield return DescribeConflict(
                "privacy.sampling-rate", "dp-auto uses all patients in each step.", $"Remove the key, or {UseDpSgd}.");
        if (plan.SecureAggregation.RingBits == 32)
            yield return DescribeConflict("secure-aggregation.ring-bits",
                "dp-auto uses 32 bits only where they add less than 3% of noise.",
                "Remove the key, so that dp-auto can choose.");
    }
}
