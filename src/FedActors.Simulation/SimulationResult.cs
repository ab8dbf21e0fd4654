using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Statistics.Evaluation.Measures;

namespace FedActors.Simulation;

/// <summary>What a <see cref="SimulatedFederation"/> has found.</summary>
/// <param name="Result">What real hospitals would sign: the content of <c>result.json</c>.</param>
/// <param name="Metrics">How the model did on held-out patients; null if the job has tested none.</param>
/// <param name="Rounds">All committed rounds, in their order.</param>
/// <param name="Notes">The result's warnings, and what only a simulation can notice. Read them.</param>
/// <param name="Folder">The full path of the folder with <c>result.json</c>, <c>report.html</c> and any model.</param>
public sealed record SimulationResult(
    JobResult Result, Metrics? Metrics, ImmutableArray<RoundRecord> Rounds, ImmutableArray<string> Notes,
    string Folder);
