using System.Collections.Immutable;

namespace FedActors.Protocol.Machines;

/// <summary>
/// The pure decision logic of one actor. A state machine has no clock, thread, disk or network, so the same inputs
/// always produce the same reactions. Its host persists a reaction's events before performing the effects. On a node
/// the host is an actor, and in tests it is the fault simulator. Not thread-safe.
/// </summary>
/// <remarks>A machine applies its events before they are written. So a host that cannot write them must throw the
/// machine away, and recover a new one from the journal.</remarks>
public abstract class StateMachine : IDisposable
{
    /// <summary>The time of the input that is being handled.</summary>
    public DateTimeOffset Now { get; private set; }

    /// <summary>The reaction so far to the input that is being handled.</summary>
    public ReactionBuilder Effects { get; } = new();

    /// <summary>Decides what follows from one input.</summary>
    /// <param name="input">A message, the message of a timer, or one of the <see cref="Signal"/>s.</param>
    public Reaction Handle(object input, Peer sender, DateTimeOffset now)
    {
        Now = now;
        Effects.Clear();
        React(input, sender);
        return Effects.Build();
    }

    /// <summary>Follows an event of the journal, or a snapshot.</summary>
    /// <exception cref="InvalidOperationException">The state cannot follow this event.</exception>
    public virtual void Apply(object @event) => throw new InvalidOperationException("This machine has no journal.");

    /// <summary>One event that replaces all events so far. Null if the machine's journal stays short.</summary>
    public virtual object? TakeSnapshot() => null;

    /// <summary>Wipes secrets, frees buffers and cancels work.</summary>
    public virtual void Dispose() => GC.SuppressFinalize(this);

    /// <summary>Changes the state now. The host writes the events before any effect of this input.</summary>
    public void Record(params IEnumerable<object> events)
    {
        foreach (var @event in events)
        {
            Apply(@event);
            Effects.Write(@event);
        }
    }

    /// <summary>Handles one input. Inputs of an unknown type are ignored.</summary>
    protected abstract void React(object input, Peer sender);
}

/// <summary>A state machine's response to one input: what its host must persist and do.</summary>
/// <param name="Events">Written first, all or none.</param>
/// <param name="Effects">Carried out in this order, once the events are durable.</param>
public readonly record struct Reaction(ImmutableArray<object> Events, ImmutableArray<Effect> Effects);
