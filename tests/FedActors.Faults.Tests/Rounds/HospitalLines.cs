using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using FedActors.Hub.Services;
using FedActors.Protocol.Identity;

namespace FedActors.Faults.Tests.Rounds;

/// <summary>The connections from the hub to the hospitals.</summary>
public sealed class HospitalLines : IHospitalDirectory
{
    private readonly ConcurrentDictionary<HospitalId, IActorRef> _agents = new();

    /// <summary>Sees each message before it is sent.</summary>
    public Action<HospitalId, IWireMessage>? Before { get; set; }

    public ImmutableArray<HospitalId> Members => [.. _agents.Keys.Order()];

    public void Attach(HospitalId hospital, IActorRef agent) => _agents[hospital] = agent;

    public bool TryTell(HospitalId hospital, IWireMessage message, IActorRef sender)
    {
        Before?.Invoke(hospital, message);
        _agents[hospital].Tell(message, sender);
        return true;
    }
}
