using Akka.Actor;
using Akka.Event;
using FedActors.Actors.Provisioning;
using FedActors.Actors.Transport;
using Microsoft.Extensions.Hosting;

namespace FedActors.Monitoring;

/// <summary>Warns once a day before the node's certificate expires. After that, no connection can be made.</summary>
internal sealed class CertificateReminder(NodeIdentity identity, ActorSystem system, TimeProvider clock)
    : BackgroundService
{
    private readonly PeriodicTimer _days = new(TimeSpan.FromDays(1), clock);

    public override void Dispose()
    {
        _days.Dispose();
        base.Dispose();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        do
        {
            if (identity.Kit.NoticeOf(clock.GetUtcNow(), isInCluster: HubCluster.Of(system) is not null) is { } notice)
                system.Log.Warning("{Notice}", notice);
        }
        while (await _days.WaitForNextTickAsync(stoppingToken));
    }
}
