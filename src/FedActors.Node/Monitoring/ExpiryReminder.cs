using Akka.Actor;
using Akka.Event;
using FedActors.Infrastructure.Membership;
using Microsoft.Extensions.Hosting;

namespace FedActors.Node.Monitoring;

/// <summary>Warns once a day before the node's members file expires.</summary>
internal sealed class ExpiryReminder(MemberIdentity identity, ActorSystem system, TimeProvider clock)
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
            foreach (var notice in identity.ListNotices(clock.GetUtcNow()))
                system.Log.Warning("{Notice}", notice);
        }
        while (await _days.WaitForNextTickAsync(stoppingToken));
    }
}
