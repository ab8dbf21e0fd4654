using FedActors.Protocol.Faults;

namespace FedActors.Cli.Faults;

/// <summary>The faults that Cli finds.</summary>
public static class CommandFaults
{
    /// <summary>A CSV file for <c>fedactors privacy --from</c> is empty, or a row has more or fewer fields than the
    /// header.</summary>
    /// <remedy>Correct the row that the message names.</remedy>
    public static readonly FaultNumber RowMalformed = new(2008, ExitCode.BadInput);

    /// <summary>A hospital of the result has not signed it. It may have been away when the job ended. It may also have
    /// computed another result, and somebody has deleted that answer from <c>signatures.json</c>.</summary>
    /// <remedy>Ask that hospital, or export the job yourself. To rely on the other hospitals alone, add
    /// <c>--accept-missing-signers</c>.</remedy>
    public static readonly FaultNumber SignerMissing = new(8215, ExitCode.VerificationFailed);
}
