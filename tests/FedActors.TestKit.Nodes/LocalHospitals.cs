using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using FedActors.Hub.Services;
using FedActors.Protocol.Identity;

namespace FedActors.TestKit;

/// <summary>Hospitals whose agents run in the hub's actor system.</summary>
public sealed class LocalHospitals : IHospitalDirectory
{
    private readonly ConcurrentDictionary<HospitalId, IActorRef> _agents = new();

    public ImmutableArray<HospitalId> Members => [.. _agents.Keys.Order()];

    public void Attach(HospitalId hospital, IActorRef agent) => _agents[hospital] = agent;

    public void Detach(HospitalId hospital) => _agents.TryRemove(hospital, out _);

    public bool TryTell(HospitalId hospital, IWireMessage message, IActorRef sender)
    {
        if (!_agents.TryGetValue(hospital, out var agent))
            return false;
        agent.Tell(message, sender);
        return true;
    }
}
