namespace FedActors.Protocol.Faults;

/// <summary>Bugs in FedActors itself.</summary>
public static class InternalFaults
{
    /// <summary>An unexpected error occurred in FedActors. If it happened on a node during a round, the effect is
    /// limited to that attempt: either it fails or that hospital leaves it. The message gives the error type and
    /// location but contains no patient data.</summary>
    /// <remedy>Run the command again with the environment variable <c>FEDACTORS_TRACE=1</c> and report the output,
    /// after checking it for any data it may contain. For a node, report the message and the surrounding log
    /// lines.</remedy>
    public static readonly FaultNumber Unexpected = new(9001, ExitCode.Failed);
}
