using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.Models;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Training;

/// <summary>The defaults of a training that depend on its other settings, and the settings that it never reads.
/// </summary>
internal static class TrainDefaults
{
    // Shared noise is sized for the fewest hospitals that a sum may have. This share still tolerates some dropouts.
    private const double SurvivorShare = 0.8;

    /// <inheritdoc cref="AnalysisKind.AddDefaults"/>
    public static JobContext Add(TrainSettings settings, JobContext job, Func<string, bool> isGiven)
    {
        if (settings.Model.Kind is ModelKind.Script or ModelKind.Torch)
            job = job.AllowLongRounds(isGiven);
        if (job.Privacy is { HasNoise: true, NoiseMultiplier: null } && !isGiven("privacy.evaluation-share"))
            job = job.With(job.Privacy with { EvaluationShare = 1 });
        var setsParticipation = job.Participation.Minimum is not null || isGiven("privacy.minimum-survivor-share");
        if (job.Privacy.IsDistributed && !setsParticipation)
            job = job.With(job.Privacy with { MinimumSurvivorShare = SurvivorShare });
        var encoding = settings.Training.WithEncodingDefaults(job.Settings.SecureAggregation, isGiven);
        job = job with { Settings = job.Settings with { SecureAggregation = encoding } };
        if (settings.Training.EvaluationInterval is { } every && !isGiven("evaluation.every"))
            settings = settings with { Evaluation = settings.Evaluation with { Every = every } };
        if (settings.Model.Hidden is [ModelSettings.DefaultNeurons])
            settings = settings with { Model = settings.Model with { Hidden = null } };
        return job.WithOwn(settings);
    }

    /// <inheritdoc cref="AnalysisKind.ListIdleSettings"/>
    public static IEnumerable<UnusedSetting> ListIdle(TrainSettings settings, JobContext job) =>
    [
        .. ListForTrainer(settings.Model),
        .. ListForNetwork(settings, job.Privacy),
        .. settings.Training.ListIdleSettings(trainsNetwork: settings.Model.Kind == ModelKind.Torch && !job.HasNoise),
        .. ListForModel(settings.Model),
        .. ListForPrivacy(job),
        .. ListForValidation(settings, job.Privacy),
        new("privacy.rows-per-patient", "training uses all rows of a patient", "choose another analysis"),
    ];

    private static IEnumerable<UnusedSetting> ListForPrivacy(JobContext job) => job.HasNoise
        ? []
        : UnusedSetting.List(
            "without differential privacy, an evaluation always follows", "set privacy.epsilon",
            "evaluation.always-hold-out");

    private static IEnumerable<UnusedSetting> ListForTrainer(ModelSettings model)
    {
        if (model.Kind != ModelKind.Script)
            return [];
        return UnusedSetting.List("the script chooses its own steps",
            "move it into model.settings, which the script reads as task.settings",
            "training.learning-rate", "training.batch-size", "training.l2", "training.local-steps");
    }

    private static IEnumerable<UnusedSetting> ListForNetwork(TrainSettings settings, PrivacyPlan privacy)
    {
        string[] keys = ["training.optimizer", "training.schedule", "training.epochs", "training.weight-decay"];
        if (settings.Model.Kind != ModelKind.Torch)
            return UnusedSetting.List("the model is not a PyTorch network", "set model.kind = torch", keys);
        if (privacy.HasNoise)
            return UnusedSetting.List(
                "each step is a sum with noise", "remove the privacy settings", [.. keys, "training.l2"]);
        return [];
    }

    private static IEnumerable<UnusedSetting> ListForValidation(TrainSettings settings, PrivacyPlan privacy)
    {
        const string Key = "evaluation.validation";
        if (privacy.HasNoise)
            yield return new(
                Key, "a job with differential privacy has no validation patients", "remove the privacy settings");
        else if (settings.Model.Kind != ModelKind.Script && !settings.Evaluation.Selects)
            yield return new(Key, "nothing in this job uses validation patients", "set evaluation.keep = best");
    }

    private static IEnumerable<UnusedSetting> ListForModel(ModelSettings model)
    {
        const string NoRisk = "the target is not yes or no";
        var outcomes = ModelTraits.Of(model.Kind).Outcomes;
        if (model is { Kind: ModelKind.Mlp, Hidden: [] })
            yield return new("model.activation", "the network has no hidden layer", "add a layer to model.hidden");
        if (!outcomes.Contains(OutcomeKind.Real))
            yield return new("target.centre", "the target is not a number", "choose another model");
        if (outcomes.Contains(OutcomeKind.Binary))
            yield break;
        yield return new("evaluation.threshold", NoRisk, "choose another target");
        yield return new("evaluation.specificity", NoRisk, "choose another target");
    }
}
