using FedActors.Actors.Configuration;
using FedActors.Core.Faults;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FedActors.Officer;

/// <summary>Deletes the snapshots of studies that have ended: at the node's start, and then every hour.</summary>
internal sealed class SnapshotSweep(NodePlan plan, TimeProvider clock, ILogger<SnapshotSweep> log) : BackgroundService
{
    private readonly PeriodicTimer _hours = new(TimeSpan.FromHours(1), clock);

    public override void Dispose()
    {
        _hours.Dispose();
        base.Dispose();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        var node = new DataOfficer(plan, officer: "", clock);
        do
        {
            try
            {
                node.DeleteUnusedSnapshots();
            }
            catch (Exception e) when (e is FaultException or IOException or UnauthorizedAccessException)
            {
                log.LogError("The snapshots of ended studies cannot be deleted now: {Reason}", e.Message);
            }
        }
        while (await _hours.WaitForNextTickAsync(stoppingToken));
    }
}
