using Akka.Configuration;
using FedActors.Analyses.Models;
using FedActors.Analyses.Trainers;
using FedActors.Analyses.Training;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Faults;

namespace FedActors.Client.JobFiles;

/// <summary>The defaults that depend on other keys of a job. The records of settings declare all others.</summary>
internal static class DependentDefaults
{
    // A program may train for hours, and so may the test of a finished model.
    private const string ForPrograms = "job.participation.deadline = 24h";

    // A job that tunes shared noise itself. It takes one step a round, and as many in all as with the usual defaults.
    private const string ForSharedNoise = "job.training { local-steps = 1, rounds = 300 }";

    // A paper wants all invited hospitals in every sum. Each one then needs the smallest share of the noise.
    private const string ForPapers = "job.privacy.minimum-survivor-share = 1";

    private static readonly string[] OfDropouts = ["participation.minimum", "privacy.minimum-survivors"];

    private const string ForNoisyTest = "job.privacy.evaluation-share = 0.1";

    private static readonly string ForRecipe =
        $"job.training {{ local-steps = 1, l2 = 0, rounds = {TrainingPlan.RoundsOfRecipe} }}";

    // With any other value of such a key, a job tunes its training with noise itself.
    private static readonly (string Key, string Value)[] OfRecipe =
    [
        ("training.algorithm", "fedavg"), ("training.learning-rate", "auto"), ("training.local-steps", "1"),
        ("training.l2", "0"), ("privacy.clip", "auto"), ("privacy.sampling-rate", "1"),
        ("privacy.noise-multiplier", ""),
    ];

    private static readonly string ForExactFit = $$"""
        job.training { algorithm = newton, rounds = {{TrainingPlan.RoundsOfExactFit}} }
        job.evaluation.every = 1
        """;

    /// <summary>The job with these defaults below it.</summary>
    public static Config AddTo(JobText job, AnalysisKind analysis) =>
        List(job, analysis).Select(ConfigurationFactory.ParseString).Aggregate(job.Given, JobText.Stack);

    private static IEnumerable<string> List(JobText job, AnalysisKind analysis)
    {
        if (job.Given.HasPath($"job.model.{FinishedModel.Key}") || IsOfKind(job, ModelKind.External))
            yield return ForPrograms;
        if (analysis.SettingsType != typeof(TrainSettings))
        {
            if (HasMode(job, PrivacyMode.PatientDistributed) && OfDropouts.All(key => job.Peek(key) is "" or "auto"))
                yield return ForPapers;
            yield break;
        }
        if (IsExactFit(job))
            yield return ForExactFit;

        var isShared = HasMode(job, PrivacyMode.PatientDistributed);
        if (!isShared && !HasMode(job, PrivacyMode.PatientLocal))
            yield break;
        if (job.Peek("privacy.noise-multiplier") == "")
            yield return ForNoisyTest;
        if (!IsOfKind(job, ModelKind.Mlp) && OfRecipe.All(setting => HasOnly(job, setting.Key, setting.Value)))
            yield return ForRecipe;
        else if (isShared)
            yield return ForSharedNoise;
    }

    private static bool HasMode(JobText job, PrivacyMode mode) => job.Peek("privacy.mode") == EnumText.Of(mode);

    private static bool IsOfKind(JobText job, ModelKind kind) => job.Peek("model.kind") == EnumText.Of(kind);

    private static bool HasOnly(JobText job, string key, string value)
    {
        var given = job.Peek(key);
        return given == "" || given == value || given == $"{value}.0";
    }

    // A regression without noise gets its exact fit, unless the job names another algorithm.
    private static bool IsExactFit(JobText job)
    {
        var regressions = Enum.GetValues<ModelKind>().Where(kind => ModelTraits.Of(kind).HasHessian);
        return regressions.Select(kind => EnumText.Of(kind)).Append("").Contains(job.Peek("model.kind"))
            && job.Peek("privacy.mode") is "" or "off"
            && job.Peek("training.algorithm") is "" or "newton";
    }
}
