using Akka.Actor;
using Akka.Event;
using FedActors.Hospital.Admin.Setup;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Transport;
using FedActors.Node.Configuration;
using FedActors.Protocol.Faults;
using Microsoft.Extensions.Hosting;

namespace FedActors.Node.Roles;

/// <summary>
/// A hospital compares its members file with the hub's, because a session shows only versions, and no fork. A node of a
/// hub's cluster fetches a newer file from the other nodes, because an operator gives the file to only one of them.
/// </summary>
internal sealed class MembershipSync(
    NodeOptions options, MemberIdentity identity, ActorSystem system, TimeProvider clock)
    : BackgroundService
{
    private static readonly TimeSpan ComparisonInterval = TimeSpan.FromHours(1);
    private static readonly TimeSpan FetchInterval = TimeSpan.FromSeconds(1);

    protected override Task ExecuteAsync(CancellationToken stoppingToken)
    {
        if (options.Hospital is { } hospital)
            return FollowHubAsync(hospital, stoppingToken);
        return HubCluster.Of(system) is { } cluster ? FollowNodesAsync(cluster, stoppingToken) : Task.CompletedTask;
    }

    private async Task FollowHubAsync(HospitalOptions hospital, CancellationToken cancellationToken)
    {
        using var client = new MembershipClient(identity, hospital.Proxy, clock);
        using var timer = new PeriodicTimer(ComparisonInterval, clock);
        while (await timer.WaitForNextTickAsync(cancellationToken))
            await FetchAsync(client, hospital.ChooseHubs(identity.Members.List.Hubs), cancellationToken);
    }

    private async Task FollowNodesAsync(Akka.Cluster.Cluster cluster, CancellationToken cancellationToken)
    {
        using var client = new MembershipClient(identity, ProxyOptions.OfSystem with { IsNone = true }, clock);
        using var timer = new PeriodicTimer(FetchInterval, clock);
        while (await timer.WaitForNextTickAsync(cancellationToken))
        {
            var state = cluster.State;
            var others = state.Members.Except(state.Unreachable).Where(node => node.Address != cluster.SelfAddress);
            var ports = others.Select(node => HostPort.TryParse(HubCluster.GetHospitalEndpoint(node)))
                .OfType<HostPort>();
            await Task.WhenAll(ports.Select(port => FetchAsync(client, [port], cancellationToken)));
        }
    }

    private async Task FetchAsync(
        MembershipClient client, IReadOnlyList<HostPort> nodes, CancellationToken cancellationToken)
    {
        try
        {
            await client.RefreshAsync(identity, nodes, cancellationToken);
        }
        catch (FaultException failed)
        {
            // The cluster or the session reports a node that is away.
            if (failed.ExitCode != ExitCode.CannotConnect)
                system.Log.Warning("{Fault}", failed.Faults[0]);
        }
    }
}
