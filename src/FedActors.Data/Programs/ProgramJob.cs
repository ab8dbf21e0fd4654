using System.Collections.Immutable;
using FedActors.Analyses.Training;
using FedActors.Core.Settings;
using FedActors.Protocol.Identity;

namespace FedActors.Data.Programs;

/// <summary>What the trainer of a program must know of a job.</summary>
/// <param name="Name">The name that the program gets.</param>
/// <param name="Hash">Identifies the job's whole plan.</param>
/// <param name="Folder">The job's lasting folder, relative to the trainer's folder.</param>
/// <param name="Metrics">The metrics that the program may report.</param>
internal sealed record ProgramJob(
    string Name, Digest Hash, string Folder, ModelPlan Model, ImmutableArray<Metric> Metrics, bool HasNoise)
{
    public static ProgramJob From(JobPlan plan) => new(
        plan.ShortName, PlanHash.Of(plan), JobFolders.Name(plan), plan.Model, plan.Evaluation.Metrics,
        HasNoise: plan.Privacy.Mode != PrivacyMode.Off);
}
