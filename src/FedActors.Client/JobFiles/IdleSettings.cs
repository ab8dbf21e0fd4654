using FedActors.Analyses.Inputs;
using FedActors.Analyses.Models;
using FedActors.Analyses.Regression;
using FedActors.Analyses.Trainers;
using FedActors.Analyses.Training;
using FedActors.Analyses.Validation;
using FedActors.Core.Settings;
using FedActors.Protocol.Settings;
using FedActors.Runtime.Hocon;

namespace FedActors.Client.JobFiles;

/// <summary>Knows which settings have no effect in a job. A job file that gives such a setting is refused.</summary>
internal static class IdleSettings
{
    /// <summary>The keys below <c>job</c> that this job has and never reads.</summary>
    /// <param name="own">The settings of the job's analysis.</param>
    /// <param name="finished">The model that a validation tests; null if there is none.</param>
    public static IEnumerable<IdleSetting> List(JobSettings job, object own, FinishedModel? finished)
    {
        List<Rule> rules = own is TrainSettings train
            ? [.. ListForAlgorithm(train.Training.Algorithm), .. ListForModel(train.Model, job.Privacy)]
            : [.. ListWithoutTraining(job)];
        if (own is ValidateSettings)
            rules.Add(new Rule(finished?.Model?.IsProgram != true, "no program of the hospitals tests the model",
                "name a program's model in model.from",
                "model.sha256", "model.settings", "evaluation.minimum-patients"));
        rules.AddRange(ListForPrivacy(job.Privacy));
        rules.Add(new Rule(own is TrainSettings, "a training takes all rows of a patient", "choose another analysis",
            "privacy.rows-per-patient"));
        rules.Add(new Rule(own is RegressionSettings && job.Privacy.Mode != PrivacyMode.Off,
            "no count of patients ends a job with noise", "set privacy.mode = off", "patients-per-coefficient"));
        return rules.Where(rule => rule.Applies)
            .SelectMany(rule => rule.Keys.Select(key => new IdleSetting(key, rule.Reason, rule.Alternative)))
            .DistinctBy(setting => setting.Key);
    }

    private static IEnumerable<Rule> ListWithoutTraining(JobSettings job)
    {
        yield return new Rule(true, $"the analysis {job.Analysis} trains no model", "set analysis = train",
            "start-from", "participation.fraction", "participation.minimum-sample-share", "secure-aggregation.range",
            "secure-aggregation.ring-bits");
        yield return new Rule(job.Privacy.Mode == PrivacyMode.Off, "exact sums cap no hospital",
            "set analysis = train", "secure-aggregation.weight-cap");
    }

    private static IEnumerable<Rule> ListForAlgorithm(Algorithm algorithm)
    {
        yield return new Rule(algorithm == Algorithm.Newton,
            "the algorithm newton finds the exact fit of all patients", "set training.algorithm = fedavg",
            "training.local-steps", "training.learning-rate", "training.batch-size", "start-from",
                "participation.fraction",
            "participation.minimum-sample-share", "secure-aggregation.range", "secure-aggregation.weight-cap",
            "evaluation.keep", "evaluation.patience");
        yield return Reserve("participation.timeout", Algorithm.Newton);
        yield return Reserve("patients-per-coefficient", Algorithm.Newton);
        yield return Reserve("training.proximal-mu", Algorithm.FedProx);
        yield return Reserve("training.momentum", Algorithm.FedAvgM);
        yield return Reserve("training.beta1", Algorithm.FedAdam, Algorithm.FedYogi);
        yield return Reserve("training.beta2", Algorithm.FedAdam, Algorithm.FedYogi);
        yield return Reserve("training.tau", Algorithm.FedAdam, Algorithm.FedYogi, Algorithm.FedAdagrad);
        yield return Reserve("training.server-learning-rate",
            Algorithm.FedAvgM, Algorithm.FedAdam, Algorithm.FedYogi, Algorithm.FedAdagrad);

        Rule Reserve(string key, params Algorithm[] readers) => new(!readers.Contains(algorithm),
            $"the algorithm is {Names.Of(algorithm)}",
            $"set training.algorithm = {string.Join(" or ", readers.Select(Names.Of))}", key);
    }

    private static IEnumerable<Rule> ListForModel(ModelSettings model, PrivacyPlan privacy)
    {
        const string OwnSteps = "the hospitals' program chooses its own steps";
        const string UseSettings = "move it into model.settings, which the script reads as task.settings";
        var outcomes = ModelTraits.Of(model.Kind).Outcomes;
        yield return new Rule(model.Kind == ModelKind.External && !privacy.ClipsPatients, OwnSteps, UseSettings,
            "training.learning-rate", "training.batch-size", "training.l2", "training.local-steps");
        yield return new Rule(model.Kind != ModelKind.External, "FedActors trains this model itself",
            "set model.kind = external", "data.trainer");
        yield return new Rule(model is { Kind: ModelKind.Mlp, Hidden: [] }, "the network has no hidden layer",
            "add a layer to model.hidden", "model.activation");
        yield return new Rule(!outcomes.Contains(OutcomeKind.Binary), "the target is not yes or no",
            "choose another target", "evaluation.threshold", "evaluation.specificity");
        yield return new Rule(!outcomes.Contains(OutcomeKind.Real), "the target is not a number",
            "choose another model", "target.centre");
    }

    private static IEnumerable<Rule> ListForPrivacy(PrivacyPlan privacy)
    {
        var keys = SettingFields.Of(typeof(PrivacyPlan)).Select(field => $"privacy.{field.Key}");
        yield return new Rule(privacy.Mode == PrivacyMode.Off, "mode = off adds no noise",
            "set privacy.mode, for example to patient-distributed", [.. keys.Except(["privacy.mode"])]);
        yield return new Rule(!privacy.IsDistributed, "each hospital adds all the noise itself",
            "set privacy.mode = patient-distributed",
            "privacy.minimum-survivors", "privacy.minimum-survivor-share", "privacy.assumed-colluders");
        yield return new Rule(privacy.IsDistributed, "the clip bounds the sums of shared noise", "set privacy.clip",
            "secure-aggregation.range");
    }

    private sealed record Rule(bool Applies, string Reason, string Alternative, params string[] Keys);
}

/// <summary>A setting without effect.</summary>
/// <param name="Key">Its path below <c>job</c>.</param>
/// <param name="Reason">Completes "It has no effect, because".</param>
/// <param name="Alternative">Completes "Remove it, or".</param>
internal sealed record IdleSetting(string Key, string Reason, string Alternative);
