using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Tools.Singleton;
using Akka.Configuration;
using Akka.Hosting;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Text;
using Member = Akka.Cluster.Member;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// A hub's Akka cluster, consisting of its nodes and any hospitals that join as members. They communicate through
/// <see cref="ClusterTransport"/>, which authenticates both ends and checks every frame.
/// </summary>
public static class HubCluster
{
    /// <summary>The name of the hub's actor system, with or without a cluster.</summary>
    public const string Name = "fedactors";

    public const string GatewayName = "hospitals";
    public const string AggregatorsName = "aggregators";
    public const string SingletonName = "turn";
    public const string MonitorName = "monitor";

    /// <summary>Begins the role that tells the other nodes a node's name.</summary>
    internal const string NameRolePrefix = "named-";

    // Begins the role that tells the other nodes where a node accepts hospitals.
    private const string HospitalsAtRolePrefix = "hospitals-at-";

    // Only seed nodes tell the cluster which members they cannot reach. Other nodes keep that to themselves.
    private const string SilentObserverConfig = "akka.cluster.unreachable-nodes-reaper-interval = 3650d";

    /// <summary>The hospital gateway of a node, for a hospital that is a member.</summary>
    public static IActorRef ResolveGateway(HostPort node, ActorSystem site) =>
        ((ExtendedActorSystem)site).Provider.ResolveActorRef($"{GetAddress(node)}/user/{GatewayName}");

    /// <summary>Akka's address of the node with this <c>cluster.self</c>.</summary>
    public static Address GetAddress(HostPort node) =>
        new($"akka.{ClusterTransport.Scheme}", Name, node.Host, node.Port);

    /// <summary>The node that leads the hub: the oldest one that is up and may lead. Null if there is none.</summary>
    public static Member? FindLeader(ClusterEvent.CurrentClusterState cluster) => cluster.Members
        .Where(member => member.Status == MemberStatus.Up && member.HasRole(ClusterRole.Coordinating))
        .Order(Member.AgeOrdering).FirstOrDefault();

    /// <summary>Where a node accepts hospitals, as host:port; empty if it does not.</summary>
    public static string GetHospitalEndpoint(Member node) => ReadRole(node, HospitalsAtRolePrefix);

    /// <summary>A node's name in the members file. All nodes of the hub share one.</summary>
    public static string GetName(Member node) => ReadRole(node, NameRolePrefix);

    /// <summary>A node's name and address, for a message.</summary>
    public static string Describe(Member node) =>
        UntrustedText.Sanitize($"{GetName(node)} at {node.Address.Host}:{node.Address.Port}");

    /// <summary>A node's roles, as its node file names them.</summary>
    public static IEnumerable<string> GetRoles(Member node) =>
        node.Roles.Where(role => role is ClusterRole.Coordinating or ClusterRole.Aggregating or ClusterRole.Hospital);

    /// <summary>FA-7046: one node gets no answer from another.</summary>
    /// <param name="self">The name and address of the node that has noticed it.</param>
    /// <param name="other">The name and address of the silent node.</param>
    public static Fault ExplainSilence(string self, string other) => new(InfrastructureFaults.ClusterLinkBroken,
        $"In the cluster, {self} is getting no response from {other}.", "",
        "If both nodes are running, check the firewall between them in both directions.");

    /// <summary>The actor on any node that says whether the node is ready.</summary>
    public static IActorRef ResolveMonitor(Address node, ActorSystem hub) =>
        ((ExtendedActorSystem)hub).Provider.ResolveActorRef($"{node}/user/{MonitorName}");

    /// <summary>The actor on a hub's node that adds sealed vectors for the leader.</summary>
    public static IActorRef ResolveAggregators(Address node, ActorSystem hub) =>
        ((ExtendedActorSystem)hub).Provider.ResolveActorRef($"{node}/user/{AggregatorsName}");

    /// <summary>The cluster of a node; null if the node is in none.</summary>
    public static Cluster? Of(ActorSystem system) =>
        ((ExtendedActorSystem)system).Provider is IClusterActorRefProvider ? Cluster.Get(system) : null;

    /// <summary>Removes the nodes of revoked hospitals from the cluster. Akka does not say with which certificate a
    /// node joined. So a hospital's node stays only if a current member has used it.</summary>
    /// <param name="memberAddresses">The addresses from which current members have sent signed questions.</param>
    public static void DownRevokedHospitals(IEnumerable<Address> memberAddresses, ActorSystem system)
    {
        if (Of(system) is not { } cluster)
            return;
        foreach (var address in cluster.State.Members.Where(node => node.HasRole(ClusterRole.Hospital))
            .Select(node => node.Address).Except(memberAddresses))
            cluster.Down(address);
    }

    /// <summary>
    /// Joins the cluster. Nodes with the hub's key can join, and so can the hospitals that the hub lists.
    /// </summary>
    /// <param name="hospitalsAt">Where this node accepts hospitals; null if it does not.</param>
    public static void Join(
        AkkaConfigurationBuilder akka, HubClusterOptions options, MemberIdentity identity, HostPort? hospitalsAt,
        TimeProvider clock)
    {
        // A hospital joins later, when the leader has said that it may.
        var seedNodes = identity.Role == Role.Hub ? options.Nodes : [];
        var seeds = string.Join(", ", seedNodes.Select(node => $"\"{GetAddress(node)}\""));
        var roles = string.Join(", ", options.Roles.Append($"{NameRolePrefix}{identity.Name}")
            .Concat(hospitalsAt is null ? [] : [$"{HospitalsAtRolePrefix}{hospitalsAt}"])
            .Select(role => $"\"{role}\""));
        var config = ConfigurationFactory.ParseString($$"""
            fedactors.cluster-transport {
              transport-class = "{{typeof(ClusterTransport).FullName}}, FedActors.Infrastructure"
              applied-adapters = []
            }
            akka {
              actor.provider = cluster
              remote {
                log-remote-lifecycle-events = off
                enabled-transports = ["fedactors.cluster-transport"]
                handshake-timeout = 5s
                # A caller only claims its address. So send each message over a connection that this node has made.
                use-passive-connections = off
              }
              cluster {
                # List all nodes. Otherwise the first node would start a second cluster after a restart.
                seed-nodes = [{{seeds}}]
                roles = [{{roles}}]
                app-version = "{{SoftwareVersion.Text}}"
                # A planned hand-over mostly waits for these two intervals. Akka's defaults suit hundreds of nodes.
                gossip-interval = 200ms
                leader-actions-interval = 200ms
                # Gossip lists each removed node for this long. A node that keeps restarting must not make it overflow.
                prune-gossip-tombstones-after = 1h
                # An interrupted handshake can leave a half-open connection that prevents the join. The node then
                # stops, and its next start opens new connections.
                shutdown-after-unsuccessful-join-seed-nodes = 60s
                # Hospitals and aggregators do not lead and do not count for the majority.
                role.{{ClusterRole.Coordinating}}.min-nr-of-members = {{options.Nodes.Length / 2 + 1}}
                # Each node runs our SplitBrainResolver instead, which needs heartbeats between all members.
                downing-provider-class = ""
                failure-detector.monitored-by-nr-of-members = 1000
                # The term in the database fences a former leader. So its successor need not wait until it has stopped.
                down-removal-margin = 500ms
              }
            }
            """)
            .WithFallback(ClusterSingleton.DefaultConfig());
        akka.AddHocon(config, HoconAddMode.Prepend);
        if (!options.Roles.Contains(ClusterRole.Coordinating))
            akka.AddHocon(SilentObserverConfig, HoconAddMode.Prepend);
        akka.AddSetup(new ClusterAdmission(options, identity, clock));
    }

    private static string ReadRole(Member node, string prefix) =>
        node.Roles.FirstOrDefault(role => role.StartsWith(prefix, StringComparison.Ordinal))?[prefix.Length..] ?? "";
}
