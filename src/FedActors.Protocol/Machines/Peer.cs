namespace FedActors.Protocol.Machines;

/// <summary>
/// A state machine's handle for the sender or receiver of a message. Hosts add their own kind of peer for senders that
/// are not named here, which a state machine can only compare and reply to.
/// </summary>
public abstract record Peer
{
    /// <summary>Messages to this peer are dropped.</summary>
    public static Peer Nobody { get; } = new Role(nameof(Nobody));

    public static Peer Self { get; } = new Role(nameof(Self));

    public static Peer Parent { get; } = new Role(nameof(Parent));

    /// <summary>The hub's store of jobs' files, encrypted results and sealed sums.</summary>
    public static Peer Blobs { get; } = new Role(nameof(Blobs));

    /// <summary>An actor that this machine has started.</summary>
    /// <param name="Name">A valid name of an actor. No two living children have the same name.</param>
    public sealed record Child(string Name) : Peer;

    private sealed record Role(string Name) : Peer;
}
