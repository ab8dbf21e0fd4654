using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.DpAuto;
using FedActors.Learning.FedSgd;
using FedActors.Learning.Models;
using FedActors.Learning.Newton;
using FedActors.Learning.Plans;
using FedActors.Tables.Inputs;

namespace FedActors.Learning.Training;

/// <summary>The defaults of a training that depend on its other settings, and the settings that it never reads.
/// </summary>
internal static class TrainDefaults
{
    private const int EvaluationsOfFedSgd = 20;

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
        if (settings.Training is NewtonSettings && !isGiven("evaluation.every"))
            settings = settings with { Evaluation = settings.Evaluation with { Every = 1 } };
        if (settings.Training is FedSgdSettings)
        {
            job = job with { Settings = job.Settings with { SecureAggregation = WithGradientEncoding(job, isGiven) } };
            var every = Math.Max(1, settings.Training.Rounds / EvaluationsOfFedSgd);
            if (!isGiven("evaluation.every"))
                settings = settings with { Evaluation = settings.Evaluation with { Every = every } };
        }
        if (settings.Model.Hidden is [ModelSettings.DefaultNeurons])
            settings = settings with { Model = settings.Model with { Hidden = null } };
        return job.WithOwn(settings);
    }

    /// <inheritdoc cref="AnalysisKind.ListIdleSettings"/>
    public static IEnumerable<UnusedSetting> ListIdle(TrainSettings settings, JobContext job) =>
    [
        .. ListForAlgorithm(settings.Training),
        .. ListForTrainer(settings.Model),
        .. ListForNetwork(settings, job.Privacy),
        .. ListKeysOfSteps(settings.Training),
        .. ListForModel(settings.Model),
        .. ListForPrivacy(job),
        .. ListForValidation(settings, job.Privacy),
        new("privacy.rows-per-patient", "training uses all rows of a patient", "choose another analysis"),
    ];

    private static SecureAggregationPlan WithGradientEncoding(JobContext job, Func<string, bool> isGiven)
    {
        var given = job.Settings.SecureAggregation;
        return new SecureAggregationPlan
        {
            RingBits = given.RingBits == 0 ? FedSgdSettings.Encoding.RingBits : given.RingBits,
            Range = isGiven("secure-aggregation.range") ? given.Range : FedSgdSettings.Encoding.Range,
            WeightCap = isGiven("secure-aggregation.weight-cap") ? given.WeightCap : FedSgdSettings.Encoding.WeightCap,
        };
    }

    private static IEnumerable<UnusedSetting> ListForPrivacy(JobContext job) => job.HasNoise
        ? []
        : UnusedSetting.List(
            "without differential privacy, an evaluation always follows", "set privacy.epsilon",
            "evaluation.always-hold-out");

    private static IEnumerable<UnusedSetting> ListForAlgorithm(TrainingAlgorithm algorithm)
    {
        if (algorithm is not NewtonSettings)
            return UnusedSetting.List($"the algorithm is {algorithm.Name}", "set training.algorithm = newton",
                "participation.timeout", "patients-per-coefficient");
        return UnusedSetting.List(
            "the algorithm newton finds the exact fit of all patients", "set training.algorithm = fedavg",
            "start-from", "participation.fraction", "participation.minimum-sample-share", "secure-aggregation.range",
            "secure-aggregation.weight-cap", "evaluation.keep", "evaluation.patience");
    }

    // Many algorithms have these keys. The advice names the one that suits the job's privacy.
    private static IEnumerable<UnusedSetting> ListKeysOfSteps(TrainingAlgorithm algorithm) => algorithm switch
    {
        DpAutoSettings =>
            UnusedSetting.List("the algorithm dp-auto chooses its steps itself", "set training.algorithm = dp-sgd",
            "training.local-steps", "training.learning-rate", "training.l2"),
        NewtonSettings =>
            UnusedSetting.List("the algorithm newton takes no gradient steps", "set training.algorithm = fedavg",
            "training.local-steps", "training.learning-rate", "training.batch-size"),
        FedSgdSettings => UnusedSetting.List("fedsgd takes its batch size from the epochs in each round",
            "set training.algorithm = fedavg", "training.batch-size"),
        _ => [],
    };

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
        if (settings.Training is NewtonSettings)
            return UnusedSetting.List("a linear probe is fitted exactly, with a penalty",
                "set training.l2 instead, or set training.algorithm = fedavg", [.. keys, "patients-per-coefficient"]);
        return UnusedSetting.List("a network trains in epochs", "set training.epochs or training.weight-decay instead",
            "training.local-steps", "training.l2");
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
