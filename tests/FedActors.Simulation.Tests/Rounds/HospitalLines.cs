using Akka.Actor;
using System.Collections.Concurrent;
using System.Collections.Immutable;
using FedActors.Hub.Adding;
using FedActors.Protocol.Identity;

namespace FedActors.Simulation.Tests.Rounds;

/// <summary>The connections from the hub to the hospitals.</summary>
public sealed class HospitalLines : IHospitalDirectory
{
    private readonly ConcurrentDictionary<HospitalId, IActorRef> _agents = new();

    /// <summary>Selects messages that are not delivered. The hub learns of the failure.</summary>
    public Func<HospitalId, IWireMessage, bool>? Cut { get; set; }

    /// <summary>Selects messages that are lost silently.</summary>
    public Func<HospitalId, IWireMessage, bool>? Swallow { get; set; }

    public Action<HospitalId, IWireMessage>? Before { get; set; }

    /// <summary>Maps a hospital's message to the messages that the hub receives.</summary>
    public Func<IWireMessage, IEnumerable<IWireMessage>>? Say { get; set; }

    public ConcurrentQueue<(HospitalId Hospital, IWireMessage Message)> Sent { get; } = new();

    public ConcurrentQueue<object> Said { get; } = new();

    public long SumBytesSent { get; set; }

    public ImmutableArray<HospitalId> Members => [.. _agents.Keys.Order()];

    public long CountSumBytesSent(string job) => SumBytesSent;

    /// <summary>The hub has given up on this hospital.</summary>
    public HospitalId? Gone { get; set; }

    public bool IsGone(HospitalId hospital) => hospital == Gone;

    public void Attach(HospitalId hospital, IActorRef agent) => _agents[hospital] = agent;

    public bool TryTell(HospitalId hospital, IWireMessage message, IActorRef sender)
    {
        Before?.Invoke(hospital, message);
        if (Cut?.Invoke(hospital, message) == true)
            return false;
        Sent.Enqueue((hospital, message));
        if (Swallow?.Invoke(hospital, message) != true)
            _agents[hospital].Tell(message, sender);
        return true;
    }
}
