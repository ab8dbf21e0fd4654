namespace FedActors.Infrastructure.Transport;

/// <summary>A node's role in the hub's cluster.</summary>
public static class ClusterRole
{
    /// <summary>The role of nodes that may lead.</summary>
    public const string Coordinating = "coordinator";
    /// <summary>The role of nodes that add sealed vectors for the leading node.</summary>
    public const string Aggregating = "aggregator";
    /// <summary>The role of hospitals among a hub's nodes.</summary>
    public const string Hospital = "hospital";
}
