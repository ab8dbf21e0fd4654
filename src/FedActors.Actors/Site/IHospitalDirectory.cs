using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using FedActors.Core.Identity;

namespace FedActors.Actors.Site;

/// <summary>
/// Sends messages to a hospital's agent by the hospital's id, in any process. So no message contains an address.
/// </summary>
public interface IHospitalDirectory
{
    /// <summary>Sends the message. Returns false if the hospital is not attached.</summary>
    bool TryTell(HospitalId hospital, IWireMessage message, IActorRef sender);

    /// <summary>The current hospitals of the federation, sorted. Default if the members never change.</summary>
    ImmutableArray<HospitalId> Members => default;

    /// <summary>Why a round cannot invite this hospital now, such as "away". Null if it can.</summary>
    string? AbsenceOf(HospitalId hospital) => null;

    /// <summary>
    /// What to do if the hospital's list of members differs from the hub's. Such a hospital cannot take part in secure
    /// sums. Null if the lists agree, or if the hospital has not reported its list yet.
    /// </summary>
    string? OtherKitOf(HospitalId hospital) => null;

    /// <summary>
    /// Whether rounds continue without this hospital, because it is suspended, no longer a member, or away for longer
    /// than the hub's patience.
    /// </summary>
    bool IsGone(HospitalId hospital) => false;

    /// <summary>How far the hospitals have downloaded the newest open sum, in bytes.</summary>
    long SumBytesSent => 0;

    /// <summary>The hospitals that an operator has left out of the rounds.</summary>
    ImmutableHashSet<HospitalId> Suspended => [];

    /// <summary>
    /// How much memory the training and updates of hospitals in this process may use at once, in bytes. Not limited if
    /// each hospital has its own process.
    /// </summary>
    long UpdateMemoryBytes => long.MaxValue;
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
