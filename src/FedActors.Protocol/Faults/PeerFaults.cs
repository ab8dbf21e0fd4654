namespace FedActors.Protocol.Faults;

/// <summary>Faults between the members of a federation.</summary>
public static class PeerFaults
{
    /// <summary>The node could not connect to its database. At startup the node then exits with code 5. While a hub is
    /// running, <c>job list</c> and <c>rounds explain</c> show this number. The jobs wait and continue when the
    /// database answers again.</summary>
    /// <remedy>Check that the database server is running, that it listens at this address, and that no firewall blocks
    /// the connection.</remedy>
    public static readonly FaultNumber DatabaseUnreachable = new(7130, ExitCode.CannotConnect);
}
