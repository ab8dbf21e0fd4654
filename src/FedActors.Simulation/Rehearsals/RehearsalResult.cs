using System.Collections.Immutable;

namespace FedActors.Simulation.Rehearsals;

/// <summary>The document of <c>fedactors rehearse --json</c>.</summary>
/// <param name="WeightsSha256">Null for a statistics job.</param>
/// <param name="Out">The folder with the exported result.</param>
/// <param name="Node">The hub's management endpoint, for <c>--node</c>.</param>
public sealed record RehearsalResult(
    string Job,
    ImmutableArray<string> Hospitals,
    string? WeightsSha256,
    ImmutableArray<string> Warnings,
    double DurationSeconds,
    string Out,
    string Node,
    ImmutableArray<RehearsalResult.Process> Nodes)
{
    /// <summary>How the final model did in the hospitals' test, in one sentence; null if they did not test
    /// it.</summary>
    public string? Tested { get; init; }

    /// <summary>As in <c>result.json</c>; null for a statistics job.</summary>
    public string? ModelSha256 { get; init; }

    /// <summary>The committed rounds of all steps and jobs.</summary>
    public int Rounds { get; init; }

    /// <summary>From one offer to the next, as the hub has measured it.</summary>
    public double MedianRoundSeconds { get; init; }

    /// <param name="Command">Starts this node by hand.</param>
    public sealed record Process(string Name, int Pid, string Log, string Command);
}
