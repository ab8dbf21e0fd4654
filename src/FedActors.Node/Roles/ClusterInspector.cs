using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using FedActors.Hub.Api;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Roles;

/// <summary>Lists the nodes of a hub and its member hospitals, for <c>cluster show</c> and the health checks.</summary>
/// <param name="self">This node, as it is shown without a cluster.</param>
/// <param name="options">Null if the hub has no cluster.</param>
/// <param name="monitor">This node's <see cref="NodeMonitor"/>.</param>
internal sealed class ClusterInspector(HubNode self, HubClusterOptions? options, ActorSystem system, IActorRef monitor)
{
    private const string Missing = "missing", Removed = "removed";

    /// <summary>The members of the cluster. The oldest seed node that is up leads, as in the cluster's singleton. An
    /// unreachable node may still be up and lead, but this node cannot know.</summary>
    public static ImmutableArray<HubNode> ListMembers(ClusterEvent.CurrentClusterState cluster)
    {
        var oldest = HubCluster.FindLeader(cluster);
        return [.. cluster.Members.Select(Describe)];

        HubNode Describe(Member member) => cluster.Unreachable.Contains(member)
            ? ToNode(member, "unreachable")
            : ToNode(member, member.Status.ToString().ToLowerInvariant()) with { IsLeader = member.Equals(oldest) };
    }

    /// <summary>The members of the cluster, and the seed nodes that are missing from it. It asks nobody.</summary>
    public ImmutableArray<HubNode> ListNodes()
    {
        if (options is null)
            return [self];
        var members = ListMembers(Cluster.Get(system).State);
        var absent = options.Nodes.Where(seed => !members.Any(node => Locate(node) == HubCluster.GetAddress(seed)));
        return [.. members, .. absent.Select(DescribeAbsent)];

        HubNode DescribeAbsent(HostPort seed) => seed == options.Self
            ? self with { Address = $"{seed}", Roles = options.Roles, Status = "joining", IsLeader = false }
            : CreateMissing(self.Name, $"{seed}", ClusterRole.Coordinating);
    }

    /// <summary>Adds the members that were removed or never came, and asks each node whether it is ready.</summary>
    public async Task<ImmutableArray<HubNode>> InspectAsync()
    {
        var departures = await monitor.Ask<NodeMonitor.Departures>(new NodeMonitor.DeparturesRequested());
        var nodes = ListNodes();
        nodes = nodes.AddRange(departures.Removed.Select(member => ToNode(member, Removed))
            .ExceptBy(nodes.Select(Locate), Locate));
        var listed = options?.Hospitals.Select(hospital => $"{hospital}") ?? [];
        var absent = listed.Except(nodes.Select(node => node.Name));
        nodes = nodes.AddRange(absent.Select(name => CreateMissing(name, address: "", ClusterRole.Hospital)));
        return [.. await Task.WhenAll(nodes.Select(async node => node with { Faults = await AskAsync(node) }))];

        async Task<ImmutableArray<Fault>> AskAsync(HubNode node)
        {
            if (await AskReadinessAsync(node) is { } answer)
            {
                var isOutsideCluster = node.Status is Missing or Removed;
                return isOutsideCluster && answer.Faults.IsEmpty ? [ExplainAbsence(node)] : answer.Faults;
            }
            if (Locate(node) is not { } address)
                return [ExplainAbsence(node)];
            if (departures.Reasons.TryGetValue(address, out var reasons))
                return reasons;
            return [HubCluster.ExplainSilence($"{self.Name} at {options?.Self}", $"{node.Name} at {node.Address}")];
        }
    }

    /// <summary>Whether another seed node in the cluster says that it is ready, and so could lead.</summary>
    public async Task<bool> HasReadyStandbyAsync()
    {
        var answers = await Task.WhenAll(ListOtherSeedNodes().Select(AskReadinessAsync));
        return answers.Any(answer => answer is { Faults.IsEmpty: true });
    }

    /// <summary>Tells the other seed nodes why this one leaves, so that <c>cluster show</c> can still say it.</summary>
    public void AnnounceDeparture(Fault reason)
    {
        foreach (var node in ListOtherSeedNodes())
            HubCluster.ResolveMonitor(Locate(node)!, system).Tell(new NodeProtocol.ReadinessReport([reason]), monitor);
    }

    private static HubNode ToNode(Member member, string status) =>
        new($"{member.Address.Host}:{member.Address.Port}", [.. HubCluster.GetRoles(member)], status, IsLeader: false)
        {
            Name = HubCluster.GetName(member),
            Version = $"{member.AppVersion}",
        };

    private static HubNode CreateMissing(string name, string address, string role) =>
        new(address, [role], Missing, IsLeader: false) { Name = name, Version = "" };

    private static Address? Locate(HubNode node) =>
        HostPort.TryParse(node.Address) is { } address ? HubCluster.GetAddress(address) : null;

    private static Fault ExplainAbsence(HubNode node)
    {
        if (node.Status == Removed)
            return new Fault(
                InfrastructureFaults.ClusterLinkBroken, "It is running, but has not rejoined the cluster.", "",
                "Ask again in half a minute. If a link is blocked, the node will then name it.");
        return new Fault(InfrastructureFaults.ClusterLinkBroken, "It has not joined the cluster.", "",
            "Check that the node is running, and read its log. A hospital that uses HTTPS does not need to be listed.");
    }

    private IEnumerable<HubNode> ListOtherSeedNodes() =>
        ListNodes().Where(node => node.IsRunningSeedNode && Locate(node) != Cluster.Get(system).SelfAddress);

    // Null if the node does not answer.
    private async Task<NodeProtocol.ReadinessReport?> AskReadinessAsync(HubNode node)
    {
        if (Locate(node) is not { } address)
            return null;
        var target = options is null ? monitor : HubCluster.ResolveMonitor(address, system);
        try
        {
            return await monitor.Ask<NodeProtocol.ReadinessReport>(
                new NodeMonitor.Inquire(target), NodeMonitor.AnswerTimeout);
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }
}
