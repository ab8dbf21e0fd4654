using FedActors.Protocol.Faults;

namespace FedActors.CommandLine.Faults;

/// <summary>The faults that CommandLine finds.</summary>
public static class CommandLineFaults
{
    /// <summary>The command was stopped from outside, for example with Ctrl-C.</summary>
    /// <remedy>Run the same command again. It continues after the last committed round.</remedy>
    public static readonly FaultNumber Interrupted = new(4006, ExitCode.Failed);
}
