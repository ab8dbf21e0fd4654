using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Admin.Setup;

/// <summary>Follows a running node's list of opt-outs. Each call costs a few system calls, unless a file has changed.
/// Thread-safe.</summary>
/// <param name="started">The node file as it was at the start.</param>
public sealed class OptOutFile(HospitalNode started)
{
    // No snapshot follows this list, so no job begins.
    private static readonly Digest Unreadable = Digest.Of("\nunreadable"u8);

    private readonly Lock _lock = new();
    private HospitalNode _node = started;
    private string? _nodeStamp;
    private string? _stamp;
    private Digest _hash;

    /// <summary>The node file can name another list while the node runs. If it has a fault, the last sound one counts.
    /// </summary>
    /// <returns>Null if the node has no list.</returns>
    public string? Locate()
    {
        using var turn = _lock.EnterScope();
        var stamp = FileStamp.Of(_node.File);
        try
        {
            if (stamp != _nodeStamp)
                _node = _node.ReadAgain();
        }
        catch (FaultException)
        {
            // The node reports this fault when it lists its datasets.
        }
        _nodeStamp = stamp;
        return _node.Settings.OptedOut;
    }

    /// <summary>The <see cref="OptOutList.Hash"/> of today's list.</summary>
    public Digest ReadHash()
    {
        using var turn = _lock.EnterScope();
        var stamp = FileStamp.Of(Locate());
        if (stamp == _stamp)
            return _hash;
        try
        {
            _hash = OptOutList.Read(_node).Hash;
            _stamp = stamp;
            return _hash;
        }
        catch (FaultException)
        {
            return Unreadable;
        }
    }
}
