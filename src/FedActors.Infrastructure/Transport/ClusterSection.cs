using System.Collections.Immutable;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Infrastructure.Transport;

/// <summary>Reads the <c>cluster</c> section of a hub's or hospital's configuration.</summary>
public static class ClusterSection
{
    /// <summary>Null if the node is in no cluster.</summary>
    public static HubClusterOptions? Read(HoconReader reader, bool isHub)
    {
        var nodes = reader.Texts("nodes").Select(text => HostPort.Read(reader, "nodes", text))
            .OfType<HostPort>().Distinct().ToImmutableArray();
        var self = reader.Text("self", "") is { Length: > 0 } text ? HostPort.Read(reader, "self", text) : null;
        var options = new HubClusterOptions(
            nodes, self ?? new HostPort("", 0), ReadListen(reader),
            reader.Duration("stable-after", TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1)),
            isHub ? ReadRoles(reader) : [ClusterRole.Hospital], isHub ? reader.Hospitals("hospitals") : []);
        foreach (var member in options.Hospitals.Where(member => !HospitalId.IsPlain(member.ToString())))
            reader.Report(InputFaults.ValueOutOfRange, $"'{member}' is not a valid name for a site.",
                "hospitals", "Write the name in the members file: 1 to 64 letters, digits, '-', '_' or '.'.");
        reader.ReportUnknownKeys();
        if (nodes.IsEmpty && self is null)
            return null;
        CheckNodeCount(reader, nodes);
        CheckSelf(reader, self, options);
        return options;
    }

    private static void CheckNodeCount(HoconReader reader, ImmutableArray<HostPort> nodes)
    {
        if (nodes.Length is 0 or 2)
            reader.Report(InfrastructureFaults.HubOfTwoNodes,
                nodes.IsEmpty
                    ? "The list of nodes that may lead the hub is empty."
                    : "A hub of 2 nodes is less reliable than a single node: if one node fails, the other has "
                        + "no majority and stops.",
                "nodes", "List one node, or at least three.");
    }

    // A node's address must be in the list of nodes if, and only if, the node may lead the hub.
    private static void CheckSelf(HoconReader reader, HostPort? self, HubClusterOptions options)
    {
        var nodes = options.Nodes;
        var mayLead = options.Roles.Contains(ClusterRole.Coordinating);
        if (mayLead && (self is null || !nodes.Contains(self)))
            reader.Report(InfrastructureFaults.NodeNotOfHub, $"'{self}' is not in the list of nodes.",
                "self", "Write this node's own address, exactly as in nodes.");
        else if (!mayLead && (self is null || nodes.Contains(self)))
            reader.Report(InfrastructureFaults.NodeOfItsOwn,
                self is null
                    ? "This node has no address in the cluster."
                    : $"'{self}' is the address of a node that may lead the hub, but this node may not.",
                "self", "Write the host:port where the other nodes can reach this node.");
    }

    /// <summary>Reads the key <c>listen</c>; empty if it is not set.</summary>
    public static string ReadListen(HoconReader reader)
    {
        var listen = reader.Text("listen", "");
        if (listen.Any(c => char.IsWhiteSpace(c) || c is '"' or '/' or ':'))
            reader.Report(InfrastructureFaults.AddressMalformed, $"'{listen}' is not a valid address.",
                "listen", "Write a host name or an IPv4 address, without a port.");
        return listen;
    }

    private static ImmutableArray<string> ReadRoles(HoconReader reader)
    {
        string[] knownRoles = [ClusterRole.Coordinating, ClusterRole.Aggregating];
        var roles = reader.Texts("roles").Distinct().ToImmutableArray();
        foreach (var unknown in roles.Except(knownRoles))
            reader.Report(InputFaults.UnknownName, $"'{unknown}' is not a role of a hub node.",
                "roles", $"Accepted roles: {string.Join(", ", knownRoles)}.");
        if (roles.IsEmpty && !reader.IsFaulty("roles"))
            reader.Report(InputFaults.MissingKey, "The list of roles is empty.",
                "roles", $"Write one or both of {string.Join(", ", knownRoles)}.");
        return roles;
    }
}
