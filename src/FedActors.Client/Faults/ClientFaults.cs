using FedActors.Protocol.Faults;

namespace FedActors.Client.Faults;

/// <summary>The faults that Client finds.</summary>
public static class ClientFaults
{
    /// <summary>The job file named on the command line does not exist or cannot be opened.</summary>
    /// <remedy>Check the path. A relative path starts at the current folder.</remedy>
    public static readonly FaultNumber JobFileMissing = new(1001, ExitCode.BadInput);
}
