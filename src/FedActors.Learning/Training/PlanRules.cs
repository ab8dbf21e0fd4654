using FedActors.Core.Faults;
using FedActors.Learning.DpAuto;
using FedActors.Learning.DpSgd;
using FedActors.Learning.FedAvg;
using FedActors.Learning.FedSgd;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Tables.Faults;

namespace FedActors.Learning.Training;

/// <summary>
/// The rules that every training must keep. Each hospital applies them itself, before its trainer sees the job. A
/// hand-written job could otherwise fail for one chosen patient. The failure would reveal this patient, and no noise
/// would hide it.
/// </summary>
internal static class PlanRules
{
    /// <summary>The settings that do not fit together. The answer depends on the job alone.</summary>
    public static IEnumerable<Fault> FindFaults(TrainingPlan plan)
    {
        // The other rules need a sound model.
        if (ModelRules.FindFaults(plan).ToList() is [_, ..] modelFaults)
            return modelFaults;
        var noiseFaults = plan.HasNoise ? CheckNoise(plan) : [];
        var selectionFaults = plan.Evaluation.Selects ? CheckSelection(plan) : [];
        var dpAutoFaults = plan.IsDpAuto && plan.HasNoise ? CheckDpAuto(plan) : [];
        return CheckAlgorithm(plan).Concat(selectionFaults).Concat(noiseFaults).Concat(dpAutoFaults);
    }

    private static IEnumerable<Fault> CheckAlgorithm(TrainingPlan plan)
    {
        const string Key = "training.algorithm";
        if (plan.IsExactFit && !plan.Model.IsProbe && !ModelTraits.Of(plan.Model.Kind).HasHessian)
            yield return CreateConflictFault(Key,
                $"newton needs second derivatives, which {EnumText.Of(plan.Model.Kind)} does not support.",
                "Use fedavg, or choose another model.");
        if (plan is { Model.Kind: ModelKind.Cox, IsExactFit: false, HasNoise: false })
            yield return CreateConflictFault(
                Key, $"A Cox model is always fitted exactly, and {plan.Algorithm.Name} cannot do that.",
                "Set training.algorithm = newton, and remove the keys of gradient steps.");
        // A network's file always has weights.
        var hasStartWeights = plan.Context.Terms.Weights is not null && !plan.Model.IsNetwork;
        if (plan.IsExactFit && (plan.Context.Terms.StartFrom is not null || hasStartWeights))
            yield return CreateConflictFault(
                "start-from", "newton finds the exact fit and cannot start from an earlier model.",
                "Remove it, or set training.algorithm = fedavg.");
        if (plan.IsExactFit && plan.SecureAggregation.RingBits == 32)
            yield return CreateConflictFault(
                "secure-aggregation.ring-bits", "newton needs more precision than 32 bits.",
                "Set ring-bits = 64, or remove the key.");
        if (plan.Model.IsScript && plan.Algorithm is FedProxSettings)
            yield return CreateConflictFault(
                Key, "fedprox changes the training steps, but a script takes its own steps.",
                "Use fedavg, fedavgm, fedadam, fedyogi or fedadagrad, or add the proximal term in the script.");
        if (plan.Algorithm is FedSgdSettings && (!plan.Model.IsNetwork || plan.HasNoise))
            yield return CreateConflictFault(
                Key, "fedsgd trains only PyTorch networks, and only without differential privacy.",
                "Remove the key. With differential privacy, the default also sends one gradient in each round.");
        if (plan.Algorithm is FedSgdSettings && plan.SecureAggregation.RingBits != FedSgdSettings.Encoding.RingBits)
            yield return CreateConflictFault("secure-aggregation.ring-bits", "The gradients of fedsgd need 64 bits.",
                "Remove the key, or set training.algorithm = fedavg.");
        if (plan.Algorithm is DpAutoSettings or DpSgdSettings && !plan.HasNoise)
            yield return CreateConflictFault(
                Key, $"{plan.Algorithm.Name} adds differential privacy, which this job does not ask for.",
                "Set privacy.epsilon. To train without differential privacy, set training.algorithm = fedavg.");
    }

    // No setting may turn the algorithm into another one.
    private static IEnumerable<Fault> CheckDpAuto(TrainingPlan plan)
    {
        const string UseDpSgd = "set training.algorithm = dp-sgd";
        var privacy = plan.Privacy;
        if (privacy.NoiseMultiplier is not null)
            yield return CreateConflictFault("privacy.noise-multiplier", "dp-auto divides an epsilon among its sums.",
                $"Set privacy.epsilon instead, or {UseDpSgd}.");
        if (!privacy.DerivesClip)
            yield return CreateConflictFault(
                "privacy.clip", "dp-auto chooses its own clipping norm.", $"Remove the key, or {UseDpSgd}.");
        if (privacy.SamplingRate != 1)
            yield return CreateConflictFault(
                "privacy.sampling-rate", "dp-auto uses all patients in each step.", $"Remove the key, or {UseDpSgd}.");
        if (plan.SecureAggregation.RingBits == 32)
            yield return CreateConflictFault("secure-aggregation.ring-bits",
                "dp-auto uses 32 bits only where they add less than 3% of noise.",
                "Remove the key, so that dp-auto can choose.");
    }

    private static IEnumerable<Fault> CheckSelection(TrainingPlan plan)
    {
        const string Purpose = "To keep the best model or to stop early, a job";
        var key = plan.Evaluation.Keep == ModelChoice.Best ? "evaluation.keep" : "evaluation.patience";
        if (!plan.HospitalsEvaluate)
            yield return CreateConflictFault(
                key, $"{Purpose} needs evaluations by the hospitals, which are off in this job.",
                "Set evaluation.by-hospitals = on and remove any privacy settings, or set keep = last and "
                    + "patience = off.");
        if (plan.Evaluation.Validation == 0)
            yield return CreateConflictFault("evaluation.validation", $"{Purpose} needs validation patients.",
                "Remove the key, or set evaluation.keep = last and patience = off.");
        if (plan.Context.Participation.Fraction < 1)
            yield return CreateConflictFault("participation.fraction",
                $"{Purpose} must evaluate each model on the same patients, but this job invites different hospitals to "
                    + "each round.",
                "Set it to 1, or set evaluation.keep = last and patience = off.");
        if (plan.ListMetrics().IsEmpty)
            yield return CreateConflictFault("evaluation.metrics", $"{Purpose} needs a metric.",
                "Declare a metric that the script sends, or specify a target.");
    }

    // Settings for which there is no proof of privacy.
    private static IEnumerable<Fault> CheckNoise(TrainingPlan plan)
    {
        foreach (var fault in CheckClipping(plan))
            yield return fault;
        if (plan.Privacy is { EvaluationShare: > 0, Epsilon: null })
            yield return CreateModeFault(
                "evaluation-share", plan.FindObstacleToNoisyEvaluation()!, "Remove evaluation-share.");
        if (plan.IsExactFit)
            yield return RefuseMode("Newton sends second derivatives, and nothing clips what one patient adds to them.",
                "Remove job.training.algorithm, or remove the privacy settings.");
        if (plan.Algorithm is FedAvgSettings { BatchSize: { } size })
            yield return CreateModeFault("sampling-rate",
                $"Differential privacy does not support batches of a fixed size ({size} patients): it needs Poisson "
                    + "samples.",
                "Set job.training.batch-size = full, and set job.privacy.sampling-rate to the share of patients in a "
                    + "step.");
    }

    private static IEnumerable<Fault> CheckClipping(TrainingPlan plan)
    {
        var model = plan.Model;
        if (model.IsScript)
            yield return RefuseMode("Nothing bounds what one patient adds to the update of a script.",
                "Train the model as a PyTorch network (docs/research/pytorch.md), or remove the privacy settings.");
        if (!ModelTraits.Of(model.Kind).IsAdditive)
            yield return RefuseMode(
                $"The loss of {model.Kind} is not a sum over patients, so the contribution of one patient cannot be "
                    + "clipped.",
                "Train a model such as logistic-regression, or remove the privacy settings.");
    }

    private static Fault CreateConflictFault(string key, string what, string fix) =>
        SettingFault.Describe(InputFaults.NotAllowedTogether, key, what, fix);

    private static Fault CreateModeFault(string key, string what, string fix) =>
        SettingFault.Describe(PrivacyFaults.ModeNeedsOtherSettings, $"privacy.{key}", what, fix);

    private static Fault RefuseMode(string what, string fix) =>
        SettingFault.Describe(TrainingFaults.PrivacyNotTrained, "privacy.mode", what, fix);
}
