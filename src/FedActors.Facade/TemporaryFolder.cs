using FedActors.Runners.Processes;

namespace FedActors;

/// <summary>A folder that only this user can read, and that is deleted on disposal.</summary>
internal sealed class TemporaryFolder : IDisposable
{
    public string Path { get; } = Directory.CreateTempSubdirectory("fedactors-").FullName;

    // A simulated training script may have written to the folder.
    public void Dispose() => UntrustedFiles.DeleteFolder(Path);
}
