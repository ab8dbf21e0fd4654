using FedActors.Infrastructure.Faults;
using FedActors.Node.Configuration;
using FedActors.Node.Diagnostics;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Monitoring;

/// <summary>Checks the free space for the data folder.</summary>
internal sealed class DiskHealthCheck(NodeOptions options) : FaultHealthCheck
{
    protected override Task FindFaultsAsync(List<Fault> faults, CancellationToken cancellationToken)
    {
        var free = new DriveInfo(options.Data).AvailableFreeSpace;
        if (free < StorageDiagnostics.MinFreeBytes)
            faults.Add(new Fault(
                InfrastructureFaults.DiskLow, $"Only {free >> 20} MiB are free for the data folder.", options.Data,
                "Free up disk space, and the node will continue automatically."));
        return Task.CompletedTask;
    }
}
