using FedActors.Infrastructure.Faults;
using FedActors.Protocol.Faults;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// The version of the messages between nodes. Two nodes compare versions before starting a session, and proceed only if
/// they match. This guards against mistakes, not against dishonest peers.
/// </summary>
public static class ProtocolVersion
{
    /// <summary>Raise this number if an older node would misread a message, or compute another hash. A new optional
    /// field needs no new number, and a changed analysis has its own revision.</summary>
    public const int Current = 14;

    // The version of a peer that names none.
    private const int Unnamed = 1;

    /// <summary>FA-7042 if the peer has another version; otherwise null.</summary>
    /// <param name="peer">The peer's name, as the start of a sentence.</param>
    public static Fault? Check(string peer, int? version)
    {
        if (version == Current)
            return null;
        return new Fault(InfrastructureFaults.PeerOfAnotherVersion,
            $"{peer} is running a different version of FedActors. It uses protocol {version ?? Unnamed}, and this node "
                + $"uses protocol {Current}.",
            "", "Install the same version at the hub and at all hospitals.");
    }

    /// <summary>FA-7042 if the hub's answer to a hello shows another version; otherwise null.</summary>
    public static Fault? CheckAnswer(object answer) => answer switch
    {
        SessionProtocol.Challenge challenge => Check("The hub", challenge.Protocol),
        SessionProtocol.VersionRefused refused => Check("The hub", refused.Protocol),
        _ => null,
    };
}
