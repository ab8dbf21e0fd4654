using FedActors.Files;
using FedActors.Infrastructure.Storage;
using FedActors.Node.Faults;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Backups;

/// <summary>A file that marks a data folder while a restore changes it. Half a restore must never run, because it may
/// have the old approvals without the mark that ends them.</summary>
/// <param name="data">The node's data folder.</param>
internal sealed class UnfinishedRestore(string data)
{
    private readonly string _file = Path.Combine(data, "restoring");

    internal bool IsMarked => File.Exists(_file);

    /// <exception cref="FaultException">FA-8403: a restore has begun here, and has not ended.</exception>
    public void ThrowIfMarked()
    {
        if (IsMarked)
            throw new FaultException(new Fault(NodeFaults.RestoreFailed, "A restore of this node was interrupted.",
                _file, "Repeat 'fedactors restore'."));
    }

    internal void Mark()
    {
        PrivateFile.EnsureFile(_file);
        FolderFlush.FlushParent(_file);
    }

    internal void Clear()
    {
        File.Delete(_file);
        FolderFlush.FlushParent(_file);
    }
}
