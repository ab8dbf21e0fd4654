using FedActors.Core.Faults;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Protocol.Faults;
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
        return [.. CheckCox(plan), .. plan.Algorithm.FindFaults(plan), .. selectionFaults, .. noiseFaults];
    }

    private static IEnumerable<Fault> CheckCox(TrainingPlan plan)
    {
        if (plan is { Model.Kind: ModelKind.Cox, Algorithm.IsExact: false, HasNoise: false })
            yield return CreateConflictFault("training.algorithm",
                $"A Cox model is always fitted exactly, and {plan.Algorithm.Name} cannot do that.",
                "Set training.algorithm = newton, and remove the keys of gradient steps.");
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
