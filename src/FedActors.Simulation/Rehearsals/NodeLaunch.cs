using System.Collections.Immutable;

namespace FedActors.Simulation.Rehearsals;

/// <summary>How to start one node of a <see cref="LocalFederation"/>.</summary>
/// <param name="Name">The node's name in messages. Its folder receives the files <c>log</c> and <c>pid</c>.</param>
/// <param name="NodeFile">The path of the node's HOCON file.</param>
public sealed record NodeLaunch(string Name, string NodeFile)
{
    /// <summary>The program and its first arguments. Default: the <c>fedactors-node</c> beside this program.</summary>
    public ImmutableArray<string> Command { get; init; } = DotnetRuntime.LocateNeighbour("fedactors-node");

    /// <summary>Environment variables in addition to those of this process.</summary>
    public IReadOnlyDictionary<string, string> Variables { get; init; } = ImmutableDictionary<string, string>.Empty;

    /// <summary>The values of <c>--set</c>, each as KEY=VALUE.</summary>
    public ImmutableArray<string> Overrides { get; init; } = [];

    /// <summary>The program and all its arguments.</summary>
    public string[] ListArguments() =>
        [.. Command, "--config", NodeFile, .. Overrides.SelectMany(assignment => new[] { "--set", assignment })];

    /// <summary>The command, as a person types it.</summary>
    public string WriteCommand() =>
        string.Join(' ', ListArguments().Select(word => word.Contains(' ') ? $"\"{word}\"" : word));
}
