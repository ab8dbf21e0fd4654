using System.Data.Common;
using Akka.Actor;
using Akka.Event;
using FedActors.Infrastructure.Storage;
using FedActors.Infrastructure.Transport;
using FedActors.Node.Roles;
using FedActors.Protocol.Faults;
using Microsoft.Extensions.Hosting;

namespace FedActors.Node.Monitoring;

/// <summary>
/// Makes a leader hand over if it has lost the database while another node has not. Akka lets the oldest node lead,
/// whatever it can do, so the node has to leave the cluster. If no other node is ready either, all of them wait.
/// </summary>
internal sealed class DatabaseWatcher(HubRole hub, ActorSystem system) : BackgroundService
{
    // When a database returns, the nodes do not all notice it at the same moment.
    private const int ChecksBeforeHandover = 3;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        if (hub.Database is not PostgresDatabase database || HubCluster.Of(system) is not { } cluster)
            return;
        using var timer = new PeriodicTimer(Interval);
        while (await timer.WaitForNextTickAsync(stoppingToken))
        {
            if (await ProbeAsync(database) is not { } fault)
                continue;
            system.Log.Warning("This node cannot reach the database. If it is the leader and another node is ready, it "
                + "will hand over. Otherwise it will wait for the database. {Fault}", fault);
            var checksWithStandby = 0;
            do
            {
                checksWithStandby = await hub.Nodes.HasReadyStandbyAsync() ? checksWithStandby + 1 : 0;
                var isLeader = HubCluster.FindLeader(cluster.State)?.Address == cluster.SelfAddress;
                if (isLeader && checksWithStandby >= ChecksBeforeHandover)
                {
                    HandOver(fault);
                    return;
                }
            }
            while (await timer.WaitForNextTickAsync(stoppingToken) && await ProbeAsync(database) is not null);
            StorageHealth.Of(system).RecordSuccessfulRead();
            system.Log.Info("This node can reach the database again");
        }
    }

    // Only a failed connection counts. A full disk would be just as full for the next leader.
    private async Task<Fault?> ProbeAsync(StateDatabase database)
    {
        try
        {
            await database.ProbeAsync().WaitAsync(Interval);
            return null;
        }
        catch (Exception e) when (e is DbException or TimeoutException)
        {
            StorageHealth.Of(system).RecordFailure(e);
            return StorageHealth.CreateFault(e);
        }
    }

    private void HandOver(Fault cause)
    {
        system.Log.Error("This node leads the hub but cannot reach the database, while another node can. It is leaving "
            + "the cluster so that the other node can take over, and can start again once it reaches the database");
        hub.Nodes.AnnounceDeparture(new Fault(
            cause.Number, "It led the hub, and left the cluster because only it could not reach the database.",
            cause.Where, "Repair that machine's connection to the database. The node then starts again."));
        system.Terminate();
    }
}
