using Akka.Actor;
using Akka.Event;
using FedActors.Hospital.Setup;
using FedActors.Node.Configuration;
using FedActors.Protocol.Faults;
using FedActors.Runtime.Hocon;
using FedActors.Runtime.Membership;
using FedActors.Runtime.Transport;
using Microsoft.Extensions.Hosting;

namespace FedActors.Node.Roles;

/// <summary>
/// A hospital asks for a new certificate in time. A node of a hub's cluster fetches a newer members file from the other
/// nodes, because an operator gives the file to only one of them.
/// </summary>
internal sealed class MembershipChores(NodePlan plan, MemberIdentity identity, ActorSystem system, TimeProvider clock)
    : BackgroundService
{
    private static readonly TimeSpan RenewalInterval = TimeSpan.FromHours(1);
    private static readonly TimeSpan FetchInterval = TimeSpan.FromSeconds(1);

    protected override Task ExecuteAsync(CancellationToken stoppingToken)
    {
        if (plan.Hospital is { } hospital)
            return RenewAsync(hospital, stoppingToken);
        return HubCluster.Of(system) is { } cluster ? FollowNodesAsync(cluster, stoppingToken) : Task.CompletedTask;
    }

    private async Task RenewAsync(HospitalPlan hospital, CancellationToken stop)
    {
        using var client = new MembershipClient(identity, hospital.Proxy, clock);
        using var timer = new PeriodicTimer(RenewalInterval, clock);
        do
        {
            try
            {
                await client.RenewAsync(identity, hospital.ChooseHubs(identity.Members.List.Hubs), stop);
            }
            catch (FaultException failed)
            {
                system.Log.Warning("The node cannot ask for a new certificate yet. {Fault}", failed.Faults[0]);
            }
        }
        while (await timer.WaitForNextTickAsync(stop));
    }

    private async Task FollowNodesAsync(Akka.Cluster.Cluster cluster, CancellationToken stop)
    {
        using var client = new MembershipClient(identity, ProxyPlan.OfSystem with { IsNone = true }, clock);
        using var timer = new PeriodicTimer(FetchInterval, clock);
        while (await timer.WaitForNextTickAsync(stop))
        {
            var state = cluster.State;
            var others = state.Members.Except(state.Unreachable).Where(node => node.Address != cluster.SelfAddress);
            var ports = others.Select(node => HostPort.TryParse(HubCluster.HospitalsPortOf(node))).OfType<HostPort>();
            await Task.WhenAll(ports.Select(port => FetchAsync(client, port, stop)));
        }
    }

    private async Task FetchAsync(MembershipClient client, HostPort node, CancellationToken stop)
    {
        try
        {
            await client.RefreshAsync(identity, [node], stop);
        }
        catch (FaultException failed)
        {
            // The cluster itself reports a node that is away.
            if (failed.ExitCode != ExitCode.CannotConnect)
                system.Log.Warning("{Fault}", failed.Faults[0]);
        }
    }
}
