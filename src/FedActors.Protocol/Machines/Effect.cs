using System.Collections.Immutable;
using FedActors.Protocol.Identity;

namespace FedActors.Protocol.Machines;

/// <summary>
/// A side effect that a state machine asks its host to perform. Every host supports the effects declared here, and a
/// state machine may add its own.
/// </summary>
public abstract record Effect
{
    /// <param name="ReplyTo">The sender that the receiver sees.</param>
    public sealed record Send(Peer To, object Message, Peer ReplyTo) : Effect;

    /// <summary>Sends a message to a hospital. If the hospital is gone, the machine gets
    /// <see cref="Signal.Undelivered"/>.</summary>
    public sealed record TellHospital(HospitalId Hospital, IWireMessage Message) : Effect;

    /// <summary>Gives the machine this message later. It replaces a timer with an equal message.</summary>
    public sealed record StartTimer(object Message, TimeSpan After, bool IsPeriodic) : Effect;

    public sealed record CancelTimer(object Message) : Effect;

    /// <summary>Starts an actor. The machine gets <see cref="Signal.ChildStopped"/> when that actor ends.</summary>
    public abstract record StartChild(Peer.Child Child) : Effect;

    /// <summary>Stops a child or the machine itself, with all its children.</summary>
    public sealed record Stop(Peer Peer) : Effect;

    /// <param name="Template">A sentence with a named hole for each value.</param>
    public sealed record Log(Severity Severity, string Template, ImmutableArray<object?> Values) : Effect;
}

/// <summary>The severity level of a log entry.</summary>
public enum Severity
{
    Info,
    Warning,
    Error,
}
