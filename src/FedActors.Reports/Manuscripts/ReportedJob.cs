using FedActors.Core.Results;
using FedActors.Protocol.Faults;

namespace FedActors.Reports.Manuscripts;

/// <summary>One planned job of a study, and how it has ended.</summary>
/// <param name="Job">Its name in the plan.</param>
/// <param name="Result">Null if the job has failed.</param>
public sealed record ReportedJob(string Job, JobResult? Result)
{
    /// <summary>Why the job has failed; null if it has a result.</summary>
    public Fault? Fault { get; init; }

    /// <summary>The name of the reported run, as STUDY.JOB. Empty in a simulation, and if the hub has refused the job.
    /// </summary>
    public string Run { get; init; } = "";

    /// <summary>Whether the result can have figures of single hospitals.</summary>
    public bool ShowsHospitals { get; init; }
}
