using System.Collections.Immutable;

namespace FedActors.Infrastructure.Api;

/// <summary>The reply to <c>cluster show</c>.</summary>
public sealed record NodeListing(ImmutableArray<NodeListing.Node> Nodes) : HubReply
{
    /// <param name="Name">The node's name in the members file. All nodes of the hub share one.</param>
    /// <param name="Address">Empty for a listed hospital that this node has never seen in the cluster.</param>
    /// <param name="Status">Its status in the cluster: up, joining, unreachable, removed, missing, ...</param>
    /// <param name="Reason">Why the node is not ready; empty if it is.</param>
    public sealed record Node(
        string Name, string Address, ImmutableArray<string> Roles, string Status, bool Leads, string Version,
        bool Ready, string Reason);
}
