namespace FedActors.Protocol.Faults;

/// <summary>Errors in communication between federation members.</summary>
public static class PeerFaults
{
    /// <summary>The node could not connect to its database. If this happens at startup, it exits with code 5. On a
    /// running hub, the error appears in <c>job list</c> and <c>rounds explain</c>, and jobs wait until the database
    /// responds again.</summary>
    /// <remedy>Check that the database server is running and listening at this address, and that no firewall is
    /// blocking the connection.</remedy>
    public static readonly FaultNumber DatabaseUnreachable = new(7130, ExitCode.CannotConnect);
}
