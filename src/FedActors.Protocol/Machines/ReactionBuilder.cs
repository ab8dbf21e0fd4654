using System.Collections.Immutable;
using FedActors.Protocol.Identity;

namespace FedActors.Protocol.Machines;

/// <summary>Collects the events and effects that a state machine produces for one input.</summary>
public sealed class ReactionBuilder
{
    private readonly List<object> _events = [];
    private readonly List<Effect> _effects = [];

    public void Write(object @event) => _events.Add(@event);

    public void Add(Effect effect) => _effects.Add(effect);

    public void Send(Peer to, object message) => Forward(to, message, Peer.Self);

    /// <summary>Sends a question whose answer goes to <paramref name="replyTo"/>.</summary>
    public void Forward(Peer to, object message, Peer replyTo)
    {
        if (to != Peer.Nobody)
            Add(new Effect.Send(to, message, replyTo));
    }

    public void Tell(HospitalId hospital, IWireMessage message) => Add(new Effect.TellHospital(hospital, message));

    public void StartTimer(object message, TimeSpan after) =>
        Add(new Effect.StartTimer(message, after, IsPeriodic: false));

    public void Repeat(object message, TimeSpan interval) =>
        Add(new Effect.StartTimer(message, interval, IsPeriodic: true));

    public void CancelTimer(object message) => Add(new Effect.CancelTimer(message));

    public void Stop(Peer peer) => Add(new Effect.Stop(peer));

    public void Info(string template, params ImmutableArray<object?> values) =>
        Add(new Effect.Log(Severity.Info, template, values));

    public void Warn(string template, params ImmutableArray<object?> values) =>
        Add(new Effect.Log(Severity.Warning, template, values));

    public void Error(string template, params ImmutableArray<object?> values) =>
        Add(new Effect.Log(Severity.Error, template, values));

    public Reaction Build()
    {
        var reaction = new Reaction([.. _events], [.. _effects]);
        Clear();
        return reaction;
    }

    public void Clear()
    {
        _events.Clear();
        _effects.Clear();
    }
}
