using FedActors.Protocol.Faults;

namespace FedActors.Cli.Faults;

/// <summary>Errors that only the command line reports.</summary>
internal static class CommandFaults
{
    /// <summary>The CSV file passed to <c>fedactors privacy --from</c> is empty, or one of its rows has a different
    /// number of fields from the header.</summary>
    /// <remedy>Fix the row identified in the message.</remedy>
    public static readonly FaultNumber RowMalformed = new(2008, ExitCode.BadInput);

    /// <summary>The command was interrupted, for example by Ctrl-C.</summary>
    /// <remedy>Run the same command again to resume after the last committed round.</remedy>
    public static readonly FaultNumber Interrupted = new(4006, ExitCode.Failed);
}
