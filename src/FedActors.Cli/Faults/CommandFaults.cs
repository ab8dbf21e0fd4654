using FedActors.Protocol.Faults;

namespace FedActors.Cli.Faults;

/// <summary>The faults of files that only a command reads.</summary>
internal static class CommandFaults
{
    /// <summary>A CSV file for <c>fedactors privacy --from</c> is empty, or a row has more or fewer fields than the
    /// header.</summary>
    /// <remedy>Correct the row that the message names.</remedy>
    public static readonly FaultNumber RowMalformed = new(2008, ExitCode.BadInput);
}
