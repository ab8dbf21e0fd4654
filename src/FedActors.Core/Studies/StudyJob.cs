using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Protocol.SecureSum;

namespace FedActors.Core.Studies;

/// <summary>A job, read within its study.</summary>
/// <param name="Cost">The most that the job's noise lets it reveal; default for a job without noise.</param>
public sealed record StudyJob(AnalysisRun Run, PrivacyBudget Cost)
{
    public JobContext Job => Run.Job;

    /// <summary>The most that the job can ask.</summary>
    public Disclosure Limits => Run.Limits;

    public bool HasNoise => Job.HasNoise;
}
