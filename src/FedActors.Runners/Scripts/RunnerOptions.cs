using System.Collections.Immutable;
using FedActors.Protocol.Studies;
using FedActors.Runners.Processes;

namespace FedActors.Runners.Scripts;

/// <summary>What a hospital's node needs to run scripts and networks.</summary>
/// <param name="Environments">The section <c>node.hospital.environments</c>.</param>
/// <param name="Folder">Where the scripts work, below the node's data folder.</param>
/// <param name="Log">Receives log messages about the processes.</param>
public sealed record RunnerOptions(ImmutableArray<PythonEnvironment> Environments, string Folder, Action<string> Log)
{
    /// <summary>How many scripts may live at the same time. The caller must not let more jobs compute at once.
    /// </summary>
    public int ProgramsAtOnce { get; init; } = 1;

    /// <summary>Turns a reading of the clock into a time that has certainly come. Lasting folders are deleted by that
    /// time.</summary>
    public Func<DateTimeOffset, DateTimeOffset> ConfirmTime { get; init; } = now => now;

    /// <summary>The full names of the jobs whose studies have not ended by this time. Their folders stay.</summary>
    public Func<DateTimeOffset, IEnumerable<string>> ListOngoingJobs { get; init; } = _ => [];

    /// <summary>The path of a file that has travelled with a job of a study.</summary>
    public Func<string, AttachedFile, string> LocateFile { get; init; } = (_, _) => "";

    /// <summary>The content of such a file; null if it is missing, or lacks the job's hash.</summary>
    public Func<string, AttachedFile, byte[]?> ReadFile { get; init; } = (_, _) => null;
}
