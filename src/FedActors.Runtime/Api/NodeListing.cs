using System.Collections.Immutable;

namespace FedActors.Runtime.Api;

/// <summary>The reply to <c>cluster show</c>.</summary>
public sealed record NodeListing(ImmutableArray<NodeListing.Node> Nodes) : HubReply
{
    /// <param name="Status">The node's status in the cluster: up, joining, unreachable, missing, ...</param>
    public sealed record Node(string Address, ImmutableArray<string> Roles, string Status, bool Leads, string Version);
}
