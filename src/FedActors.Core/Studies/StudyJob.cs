using System.Collections.Immutable;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Core.Studies;

/// <summary>A job, read within its study.</summary>
/// <param name="Cost">The most that the job's noise lets it reveal; default for a job without noise.</param>
public sealed record StudyJob(AnalysisRun Run, PrivacyBudget Cost)
{
    /// <summary>As <see cref="SignedJob.NeedsAll"/>. For a planned job: as a researcher's program will sign it.
    /// </summary>
    public bool NeedsAll { get; init; }

    /// <summary>Whether the job has begun as one of its study's exploring jobs.</summary>
    public bool HasExplored { get; init; }

    public JobContext Job => Run.Job;

    /// <summary>The most that the job can ask.</summary>
    public Disclosure Limits => Run.Limits;

    public bool HasNoise => Job.HasNoise;

    /// <summary>A job of a study with these hospitals.</summary>
    /// <param name="hospitals">Sorted.</param>
    public static StudyJob Of(AnalysisRun run, ImmutableArray<HospitalId> hospitals) =>
        new(run, run.Price()) { NeedsAll = run.NeedsAll(hospitals) };
}
