using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Settings;
using FedActors.Protocol.Text;
using FedActors.Tables.Faults;

namespace FedActors.Learning.Newton;

/// <summary>The exact fit of a regression: maximum likelihood by Newton's method, as with pooled data.</summary>
[Setting("The exact fit of a regression, as with pooled data.")]
[Caption("an exact fit by Newton's method")]
internal sealed record NewtonSettings() : TrainingAlgorithm(DefaultRounds)
{
    /// <summary>Newton's method needs about 7 rounds. L-BFGS, which fits wide models, can need hundreds.</summary>
    public const int DefaultRounds = 500;

    [Setting($"{MeaningOfL2} For a linear probe, the default is a quarter of the number of features.", Maximum = 1e12)]
    [Caption("Ridge penalty")]
    public double L2 { get; init; } = 1;

    public override double Penalty => L2;

    internal override bool IsExact => true;

    internal override bool AveragesUpdates => false;

    internal override bool FitsProbes => true;

    internal override int? EvaluationInterval => 1;

    internal override string OpenEnd => "until convergence";

    /// <summary>A fit for a simulation's comparison, which may take longer to converge.</summary>
    public static NewtonSettings ForBaseline(double penalty) => new() { L2 = penalty, Rounds = 10 * DefaultRounds };

    public override TrainingAlgorithm WithDefaults(ModelSettings model, PrivacyPlan privacy) =>
        model.Network?.Probe is { } probe ? this with { L2 = probe.ChoosePenalty() } : this;

    internal override IEnumerable<UnusedSetting> ListIdleSettings(bool trainsNetwork)
    {
        const string UseFedAvg = "set training.algorithm = fedavg";
        var ofProbe = UnusedSetting.List(
            "a linear probe is fitted exactly, with a penalty", $"set training.l2 instead, or {UseFedAvg}",
            "training.optimizer", "training.schedule", "training.epochs", "training.weight-decay",
            "patients-per-coefficient");
        return
        [
            .. UnusedSetting.List("the algorithm newton finds the exact fit of all patients", UseFedAvg,
                "start-from", "participation.fraction", "participation.minimum-sample-share",
                "secure-aggregation.range", "secure-aggregation.weight-cap", "evaluation.keep", "evaluation.patience"),
            .. trainsNetwork ? ofProbe : [],
            .. UnusedSetting.List("the algorithm newton takes no gradient steps", UseFedAvg,
                "training.local-steps", "training.learning-rate", "training.batch-size"),
        ];
    }

    internal override IEnumerable<Fault> FindFaults(TrainingPlan plan)
    {
        if (!plan.Model.IsProbe && !ModelTraits.Of(plan.Model.Kind).HasHessian)
            yield return DescribeConflict(Key,
                $"newton needs second derivatives, which {EnumText.Of(plan.Model.Kind)} does not support.",
                "Use fedavg, or choose another model.");
        // A network's file always has weights.
        var hasStartWeights = plan.Context.Terms.Weights is not null && !plan.Model.IsNetwork;
        if (plan.Context.Terms.StartFrom is not null || hasStartWeights)
            yield return DescribeConflict(
                "start-from", "newton finds the exact fit and cannot start from an earlier model.",
                "Remove it, or set training.algorithm = fedavg.");
        if (plan.SecureAggregation.RingBits == 32)
            yield return DescribeConflict("secure-aggregation.ring-bits", "newton needs more precision than 32 bits.",
                "Set ring-bits = 64, or remove the key.");
        if (plan.HasNoise)
            yield return SettingFault.Describe(TrainingFaults.PrivacyNotTrained, "privacy.mode",
                "Newton sends second derivatives, and nothing clips what one patient adds to them.",
                "Remove job.training.algorithm, or remove the privacy settings.");
    }

    /// <inheritdoc/>
    /// <remarks>A regression is fitted by the <see cref="TrainedRegression"/> that follows every training.</remarks>
    internal override IAnalysis CreateTraining(TrainingPlan plan, Func<AnalysisState, TrainingPlan> resolvePlan) =>
        plan.Model.IsProbe ? new ProbeFitStage(plan, resolvePlan) : new AnalysisSequence();
}
