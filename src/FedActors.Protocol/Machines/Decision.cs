using System.Collections.Immutable;

namespace FedActors.Protocol.Machines;

/// <summary>
/// A pure state's response to a command: either the events to journal (possibly none), or a refusal, which changes
/// nothing.
/// </summary>
public abstract record Decision<TEvent>
{
    private Decision() { }

    public sealed record Accepted(ImmutableArray<TEvent> Events) : Decision<TEvent>;

    public sealed record Rejected(string Reason) : Decision<TEvent>;

    public static Decision<TEvent> Accept(params ImmutableArray<TEvent> events) => new Accepted(events);

    public static Decision<TEvent> Reject(string reason) => new Rejected(reason);
}
