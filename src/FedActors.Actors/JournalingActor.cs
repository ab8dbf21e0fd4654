using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using FedActors.Actors.Storage;
using FedActors.Core.Faults;

namespace FedActors.Actors;

/// <summary>
/// A persistent actor that works in three steps: ask the pure state, journal its events, then send messages. If the
/// write fails, no message is sent.
/// </summary>
public abstract class JournalingActor<TEvent> : ReceivePersistentActor where TEvent : class
{
    /// <summary>A child threw this exception and was stopped. See <see cref="StopAndTell"/>.</summary>
    protected sealed record ChildFailed(Exception Cause) : INoSerializationVerificationNeeded;

    private readonly StorageTrouble _storage = StorageTrouble.Of(Context.System);
    private bool _refused;

    protected JournalingActor() => Recover<TEvent>(Apply);

    /// <summary>Updates the state with an event that the journal holds.</summary>
    protected abstract void Apply(TEvent @event);

    /// <summary>The journal refused a write, and the actor stops. Reply now to everyone who waits for it.</summary>
    protected abstract void OnWriteRefused(string reason);

    /// <summary>
    /// Stops a child that throws, and sends <see cref="ChildFailed"/> to this actor. For children that have one task: a
    /// restarted child would not know its task and would never answer.
    /// </summary>
    protected SupervisorStrategy StopAndTell() => new OneForOneStrategy(cause =>
    {
        Self.Tell(new ChildFailed(cause), Sender);
        return Directive.Stop;
    });

    /// <summary>Journals and applies the events, then calls <paramref name="then"/>.</summary>
    protected void Record(ImmutableArray<TEvent> events, Action then)
    {
        if (events.IsEmpty)
        {
            then();
            return;
        }
        PersistAll(events, Apply);
        DeferAsync(events, _ =>
        {
            if (_refused)
                return;
            _storage.EndWithWrite();
            then();
        });
    }

    // Akka stops the actor after this call.
    protected override void OnRecoveryFailure(Exception reason, object? message = null)
    {
        _storage.Begin(reason);
        // A journal whose server is away is not damaged.
        if (_storage.Now is { Number: FaultNumber.DatabaseUnreachable } away)
            Log.Error("{Number}: the journal of {Id} cannot be read now: {Reason}",
                away.Code, PersistenceId, reason.Message);
        else
            Log.Error("{Number}: the journal of {Id} cannot be read from event {Event} on: {Reason}",
                FaultNumber.JournalFailed.Code(), PersistenceId, FailedAt(message), reason.Message);
    }

    protected override void OnReplaySuccess() => _storage.EndWithRead();

    /// <summary>The sequence number of the event at which the recovery failed. Akka has already counted an event that
    /// could be read but not applied. It has not counted an event that could not be read.</summary>
    /// <param name="message">The message that <see cref="OnRecoveryFailure"/> received.</param>
    protected long FailedAt(object? message) => message is null ? LastSequenceNr + 1 : LastSequenceNr;

    // Akka stops the actor after this call.
    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr)
    {
        _storage.Begin(cause);
        OnWriteRefused(cause.Message);
        FormerLeader.EndsAt(cause, Context.System);
        base.OnPersistFailure(cause, @event, sequenceNr);
    }

    // Akka does not stop the actor after this call. Stop it here, because its state lacks the event.
    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
    {
        _refused = true;
        _storage.Begin(cause);
        OnWriteRefused(cause.Message);
        FormerLeader.EndsAt(cause, Context.System);
        base.OnPersistRejected(cause, @event, sequenceNr);
        Context.Stop(Self);
    }
}
