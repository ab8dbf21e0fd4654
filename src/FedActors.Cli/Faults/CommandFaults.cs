using FedActors.Protocol.Faults;

namespace FedActors.Cli.Faults;

/// <summary>The errors that only the command line reports.</summary>
internal static class CommandFaults
{
    /// <summary>A CSV file for <c>fedactors privacy --from</c> is empty, or a row has more or fewer fields than the
    /// header.</summary>
    /// <remedy>Correct the row that the message names.</remedy>
    public static readonly FaultNumber RowMalformed = new(2008, ExitCode.BadInput);

    /// <summary>The command was stopped from outside, for example with Ctrl-C.</summary>
    /// <remedy>Run the same command again. It continues after the last committed round.</remedy>
    public static readonly FaultNumber Interrupted = new(4006, ExitCode.Failed);
}
