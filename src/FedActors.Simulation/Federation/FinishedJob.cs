using System.Collections.Immutable;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Core.Steps;

namespace FedActors.Simulation.Federation;

/// <summary>A simulated job that is done.</summary>
/// <param name="Weights">As the last state holds them; no model if the job has none.</param>
/// <param name="Rounds">All committed rounds, also those of an earlier run.</param>
internal sealed record FinishedJob(JobResult Result, GlobalModel Weights, ImmutableArray<RoundRecord> Rounds)
{
    /// <summary>The job's last state; null if an earlier run has finished the job.</summary>
    public AnalysisState? State { get; init; }
}
