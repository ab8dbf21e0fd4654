using FedActors.Core.Results;
using FedActors.Protocol.Faults;

namespace FedActors.Reports.Studies;

/// <summary>How a planned job ended: with either a result or an error.</summary>
/// <param name="Job">The job's name within the study.</param>
/// <param name="Folder">The folder that holds the job's result and report.</param>
public sealed record PlannedOutcome(string Job, string Folder, JobResult? Result, Fault? Fault);
