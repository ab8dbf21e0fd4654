namespace FedActors.Protocol.Faults;

/// <summary>Faults in FedActors itself.</summary>
public static class InternalFaults
{
    /// <summary>An unexpected error occurred in FedActors. If it happened at a node during a round, only that attempt
    /// fails, or only that hospital leaves the attempt. The message contains the error type and the place, but no
    /// patient data.</summary>
    /// <remedy>Set the environment variable <c>FEDACTORS_TRACE=1</c>, run the command again, and report the output.
    /// Check the output first, because it may contain data. For a node, report the message and the nearby log
    /// lines.</remedy>
    public static readonly FaultNumber Unexpected = new(9001, ExitCode.Failed);
}
