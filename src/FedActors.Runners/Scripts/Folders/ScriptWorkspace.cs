using FedActors.Protocol.Studies;
using FedActors.Runners.Processes;

namespace FedActors.Runners.Scripts.Folders;

/// <summary>Where a job's script works.</summary>
/// <param name="Folder">For the script, its tasks and the patients. No other trainer uses it.</param>
/// <param name="ReadFile">Gives the content of a file of the job; null if it is missing or damaged.</param>
/// <param name="Log">Receives log messages about the script. At a node, they contain no patient value.</param>
public sealed record ScriptWorkspace(
    string Folder, PythonEnvironment Environment, Func<AttachedFile, byte[]?> ReadFile, Action<string> Log)
{
    /// <summary>Whether a <see cref="DryRun"/> precedes the job's first task.</summary>
    public bool HasDryRun { get; init; }

    /// <summary>Ends an idle script, and later deletes its patients.</summary>
    internal TimeProvider Clock { get; init; } = TimeProvider.System;

    internal GpuPool Gpus { get; init; } = GpuPool.FindOnThisMachine();
}
