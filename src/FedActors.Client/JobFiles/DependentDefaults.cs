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
    private const string ForPrograms = "job.cohort.deadline = 24h";

    // Shared noise allows one step a round. The job takes as many steps in all as with the usual defaults.
    private const string ForSharedNoise = "job.training { local-steps = 1, rounds = 300 }";

    private static readonly string ForExactFit = $$"""
        job.training { algorithm = newton, rounds = {{TrainingPlan.RoundsOfExactFit}} }
        job.evaluation.every = 1
        """;

    /// <summary>The job with these defaults below it.</summary>
    public static Config AddTo(JobText job, AnalysisKind analysis)
    {
        if (Choose(job, analysis) is not { } defaults)
            return job.Given;
        return JobText.Stack(job.Given, ConfigurationFactory.ParseString(defaults));
    }

    private static string? Choose(JobText job, AnalysisKind analysis)
    {
        if (job.Given.HasPath($"job.model.{FinishedModel.Key}"))
            return ForPrograms;
        if (analysis.SettingsType != typeof(TrainSettings))
            return null;
        if (job.Peek("model.kind") == EnumText.Of(ModelKind.External))
            return ForPrograms;
        if (IsExactFit(job))
            return ForExactFit;
        return job.Peek("privacy.mode") == EnumText.Of(PrivacyMode.PatientDistributed) ? ForSharedNoise : null;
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
