using Akka.Actor;
using FedActors.Protocol.Identity;

namespace FedActors.Hub.Services;

/// <summary>Services that the hub's actors share.</summary>
/// <param name="Hospitals">Sends messages to hospitals by id.</param>
/// <param name="Blobs">Stores large payloads.</param>
/// <param name="Clock">The clock for events.</param>
/// <param name="Context">The part that machines may read.</param>
public sealed record HubServices(IHospitalDirectory Hospitals, IActorRef Blobs, TimeProvider Clock, HubContext Context)
{
    /// <summary>Plugin id of the journal that the hub's actors write to; empty for the configured one.</summary>
    public string Journal { get; init; } = "";

    /// <summary>Returns the node that currently adds vectors for this node. Null if this node adds them itself.
    /// </summary>
    public Func<RemoteNode?> Aggregator { get; init; } = () => null;
}

/// <summary>Another node of the hub.</summary>
/// <param name="Host">The actor that accepts work on that node.</param>
/// <param name="IsThere">Returns whether the cluster can still reach the node. Safe to call from any thread.</param>
public abstract record RemoteNode(IActorRef Host, Func<bool> IsThere)
{
    /// <summary>The actor that stands in for an aggregator there.</summary>
    public abstract Props CreateProxy(SigningKey hubKey);
}
