using Akka.Actor;
using FedActors.Protocol.Identity;

namespace FedActors.Infrastructure.Transport;

/// <summary>One end of a cluster connection.</summary>
/// <param name="Name">The name in the node's certificate. All nodes of the hub share one.</param>
/// <param name="Role">The role that the members file gives that name: hub or hospital.</param>
/// <param name="Address">The node's <c>cluster.self</c>, with Akka's protocol and system name.</param>
internal sealed record ClusterNode(string Name, Role Role, Address Address)
{
    /// <summary>The key of the node's certificate, as the members file writes it.</summary>
    public string Key { get; init; } = "";

    public override string ToString() => $"{Name} at {Address.Host}:{Address.Port}";
}
