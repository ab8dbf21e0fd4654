using System.Collections.Concurrent;
using Akka.Actor;
using FedActors.Protocol.Identity;

namespace FedActors.Hub.Adding;

/// <summary>
/// Sends messages to a hospital's agent by the hospital's id, in any process. So no message contains an address.
/// </summary>
public interface IHospitalDirectory : IHospitalView
{
    /// <summary>Sends the message. Returns false if the hospital is not attached.</summary>
    bool TryTell(HospitalId hospital, IWireMessage message, IActorRef sender);
}

/// <summary>The hospitals of a simulation, which all run in this process.</summary>
public sealed class LocalHospitals : IHospitalDirectory
{
    // A thousand updates of a million numbers would need 4 GB, but a few at a time keep all threads busy. Two megabytes
    // still fit in the processor's caches when the hub adds the updates. The next hospital reuses the memory.
    public long UpdateMemoryBytes => 2L << 20;

    private readonly ConcurrentDictionary<HospitalId, IActorRef> _agents = new();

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
