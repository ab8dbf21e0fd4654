using FedActors.Hospital.Faults;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Storage;
using FedActors.Node.Backups;
using FedActors.Node.Configuration;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Roles;

/// <summary>Keeps other nodes out of this node's data folder.</summary>
internal sealed class DataFolder(NodeOptions options, MemberIdentity identity) : IDisposable
{
    private FileStream? _lock;

    /// <summary>Creates and locks the folder, and records the version of the members file in it.</summary>
    /// <exception cref="FaultException">The folder is in use, half restored, or cannot be written.</exception>
    public void Claim()
    {
        _lock = HoldFolder();
        new UnfinishedRestore(options.Data).ThrowIfMarked();
        identity.KeepCopyIn(options.Data);
    }

    public void Dispose() => _lock?.Dispose();

    private FileStream HoldFolder()
    {
        var folder = options.Data;
        try
        {
            PrivateFile.EnsureFolder(folder);
            var held = FolderLock.TryAcquire(folder) ?? throw new FaultException(new Fault(
                HospitalFaults.NodeFolderInUse, "Another node is using this folder.",
                folder, "Give each node its own data folder, or stop the other node."));
            StartupSettings.Remember(options);
            return held;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FaultException(new Fault(FileFaults.OutputUnwritable,
                    $"The node's folder cannot be written: {e.Message.TrimEnd('.')}.",
                    folder, "Set node.data to a folder that this user can write to."));
        }
    }
}
