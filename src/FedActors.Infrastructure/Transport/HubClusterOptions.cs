using System.Collections.Immutable;
using FedActors.Infrastructure.Hocon;
using FedActors.Protocol.Identity;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// A node's settings for the hub's cluster. The hub is run by one of the nodes that are eligible to lead.
/// </summary>
/// <param name="Nodes">The addresses of the nodes that may lead: one, or at least three.</param>
/// <param name="Self">This node's address. It is in <paramref name="Nodes"/> if this node may lead.</param>
/// <param name="Listen">The address to listen on. Empty for the host of <paramref name="Self"/>.</param>
/// <param name="StableAfter">How long nodes must be unreachable before the majority continues without them.</param>
/// <param name="Roles">This node's roles: coordinator, aggregator, hospital.</param>
/// <param name="Hospitals">At a hub: the hospitals that may join the cluster.</param>
public sealed record HubClusterOptions(
    ImmutableArray<HostPort> Nodes, HostPort Self, string Listen, TimeSpan StableAfter, ImmutableArray<string> Roles,
    ImmutableArray<HospitalId> Hospitals);
