using System.Text.Json.Nodes;
using FedActors.Analyses.Training;
using FedActors.Core.Settings;
using FedActors.Protocol.Settings;
using FedActors.Runtime.Hocon;

namespace FedActors.Client.JobFiles;

/// <summary>Knows which settings have no effect in a job. A job file that gives such a setting is refused.</summary>
public static class IdleSettings
{
    /// <summary>The keys and sections below <c>job</c> that this plan never reads.</summary>
    public static IEnumerable<IdleSetting> List(JobPlan plan) =>
        ListRules(plan).Where(rule => rule.Applies)
            .SelectMany(rule => rule.Keys.Select(key => new IdleSetting(key, rule.Reason, rule.Alternative)))
            .DistinctBy(setting => setting.Key);

    /// <summary>Removes them from the content of <c>job</c>, so that it can be written as a job file.</summary>
    public static void RemoveFrom(JsonObject job, JobPlan plan)
    {
        foreach (var path in List(plan).Select(setting => setting.Key.Split('.')))
        {
            var section = path.Length == 1 ? job : job[path[0]] as JsonObject;
            section?.Remove(path[^1]);
        }
    }

    private static IEnumerable<Rule> ListRules(JobPlan plan)
    {
        if (plan.Analysis == JobPlan.Train)
            return [.. ListForAlgorithm(plan), .. ListForModel(plan), .. ListForPrivacy(plan.Privacy)];
        var reason = $"the analysis {plan.Analysis} trains no model";
        var withoutTraining = new Rule(true, reason, "set analysis = train",
            "training", "start-from", "cohort.fraction", "cohort.minimum-sample-share", "secure-aggregation.range",
            "secure-aggregation.ring-bits", "evaluation.every", "evaluation.metric", "evaluation.by-hospitals",
            "evaluation.keep", "evaluation.patience", "evaluation.horizon", "evaluation.held-out");
        // Only the keys of a program say something that a finished model does not know.
        var modelKeys = SettingFields.Of(typeof(ModelPlan)).Select(field => $"model.{field.Key}").Append("model.start");
        var withoutModel = new Rule(true, reason, "set analysis = train",
            plan.HasOwnSettings ? [.. modelKeys.Except(["model.sha256"])] : ["model"]);
        var withoutProgram = new Rule(!plan.Model.IsProgram, reason, "set analysis = train",
            "model.sha256", "model.settings", "evaluation.minimum-patients");
        var withoutTest = new Rule(plan.Analysis != "validate", reason, "set analysis = validate",
            "evaluation.threshold", "evaluation.specificity");
        var uncapped = new Rule(plan.Privacy.Mode == PrivacyMode.Off, "exact sums cap no hospital",
            "set analysis = train", "secure-aggregation.weight-cap");
        var withoutFit = new Rule(plan.Analysis != "regression", "the job publishes no exact fit",
            "set analysis = regression", "patients-per-coefficient");
        return
        [
            withoutTraining, withoutModel, withoutProgram, withoutTest, withoutFit, uncapped,
            .. ListForPrivacy(plan.Privacy),
        ];
    }

    private static IEnumerable<Rule> ListForAlgorithm(JobPlan plan)
    {
        var algorithm = plan.Training.Algorithm;
        yield return new Rule(plan.IsExactFit,
            "the algorithm newton finds the exact fit of all patients", "set training.algorithm = fedavg",
            "training.local-steps", "training.learning-rate", "training.batch-size", "start-from", "cohort.fraction",
            "cohort.minimum-sample-share", "secure-aggregation.range", "secure-aggregation.weight-cap",
            "evaluation.keep", "evaluation.patience");
        yield return Reserve("cohort.patience", Algorithm.Newton);
        yield return Reserve("patients-per-coefficient", Algorithm.Newton);
        yield return Reserve("training.proximal-mu", Algorithm.FedProx);
        yield return Reserve("training.momentum", Algorithm.FedAvgM);
        yield return Reserve("training.beta1", Algorithm.FedAdam, Algorithm.FedYogi);
        yield return Reserve("training.beta2", Algorithm.FedAdam, Algorithm.FedYogi);
        yield return Reserve("training.tau", Algorithm.FedAdam, Algorithm.FedYogi, Algorithm.FedAdagrad);
        yield return Reserve("training.server-learning-rate",
            Algorithm.FedAvgM, Algorithm.FedAdam, Algorithm.FedYogi, Algorithm.FedAdagrad, Algorithm.Scaffold);
        yield return Reserve("training.faulty", [.. Enum.GetValues<Algorithm>().Where(Algorithms.IsRobust)]);
        yield return Reserve("training.selected", Algorithm.MultiKrum);
        yield return Reserve("training.norm-bound", Algorithm.NormBound);

        Rule Reserve(string key, params Algorithm[] readers) => new(!readers.Contains(algorithm),
            $"the algorithm is {Names.Of(algorithm)}",
            $"set training.algorithm = {string.Join(" or ", readers.Select(Names.Of))}", key);
    }

    private static IEnumerable<Rule> ListForModel(JobPlan plan)
    {
        const string OwnSteps = "the hospitals' program chooses its own steps";
        const string UseSettings = "move it into model.settings, which the script reads as task.settings";
        var model = plan.Model;
        yield return new Rule(model.IsProgram, OwnSteps, UseSettings,
            "training.learning-rate", "training.batch-size", "training.l2", "training.local-steps");
        yield return new Rule(model.Kind != ModelKind.External, "FedActors trains this model itself",
            "set model.kind = external", "data.trainer");
        yield return new Rule(model is { Kind: ModelKind.Mlp, Hidden: [] }, "the network has no hidden layer",
            "add a layer to model.hidden", "model.activation");
        yield return new Rule(model.Outcome != OutcomeKind.Binary, "the target is not yes or no",
            "choose another target", "evaluation.threshold", "evaluation.specificity");
        yield return new Rule(model.Outcome != OutcomeKind.Real && model.Kind != ModelKind.Mlp,
            "the target is not a number", "choose another model", "target.centre");
    }

    private static IEnumerable<Rule> ListForPrivacy(PrivacyPlan privacy)
    {
        var keys = SettingFields.Of(typeof(PrivacyPlan)).Select(field => $"privacy.{field.Key}").Except(["privacy.mode"]);
        yield return new Rule(privacy.Mode == PrivacyMode.Off, "mode = off adds no noise",
            "set privacy.mode, for example to patient-local", [.. keys]);
        yield return new Rule(!privacy.IsDistributed, "each hospital adds all the noise itself",
            "set privacy.mode = patient-distributed",
            "privacy.minimum-survivors", "privacy.minimum-survivor-share", "privacy.assumed-colluders");
    }

    private sealed record Rule(bool Applies, string Reason, string Alternative, params string[] Keys);
}

/// <summary>A setting without effect.</summary>
/// <param name="Key">Its path below <c>job</c>.</param>
/// <param name="Reason">Completes "It has no effect, because".</param>
/// <param name="Alternative">Completes "Remove it, or".</param>
public sealed record IdleSetting(string Key, string Reason, string Alternative);
