using System.Collections.Immutable;
using System.Data.Common;
using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Machines;

namespace FedActors.Infrastructure.Actors;

/// <summary>
/// Hosts a <see cref="StateMachine"/> in a persistent actor. For each message, it consults the state machine, persists
/// the events and then performs the effects. If the write fails, the actor stops without performing any.
/// </summary>
public abstract class JournalingActor : UntypedPersistentActor, IWithTimers
{
    /// <summary>A recovery reads about this many events at most, if the actor takes snapshots.</summary>
    public const int EventsPerSnapshot = 256;

    // A write that took longer may have given up waiting for a standby.
    private static readonly TimeSpan MaxPromptWrite = TimeSpan.FromSeconds(1);

    private readonly StorageHealth _storage = StorageHealth.Of(Context.System);
    private readonly PostgresDatabase? _server = StateDatabase.FindServer(Context.System);
    private readonly StateMachine _machine;
    private readonly TimeProvider _clock;
    private long _snapshotSequenceNr;
    private bool _hasWriteFailed;

    protected JournalingActor(StateMachine machine, TimeProvider clock, MachineHost host)
    {
        _machine = machine;
        _clock = clock;
        Host = host;
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected MachineHost Host { get; }

    /// <summary>Carries out one effect. Override this for the machine's own effects.</summary>
    protected virtual void CarryOut(Effect effect) => Host.CarryOut(effect, Timers);

    /// <summary>Override this if the machine must hear of something outside before it handles the input.</summary>
    protected virtual object EnrichInput(object input) => input;

    protected override void OnRecover(object message)
    {
        switch (message)
        {
            case SnapshotOffer offer:
                _machine.Apply(offer.Snapshot);
                _snapshotSequenceNr = offer.Metadata.SequenceNr;
                break;
            case RecoveryCompleted:
                OnRecovered();
                break;
            default:
                _machine.Apply(message);
                break;
        }
    }

    protected override void OnCommand(object message)
    {
        if (message is SaveSnapshotFailure failure)
            Log.Warning("Could not save a snapshot of {Id}, but the journal is complete: {Reason}",
                PersistenceId, failure.Cause.Message);
        if (_hasWriteFailed || message is SaveSnapshotSuccess or SaveSnapshotFailure)
            return;
        var (events, effects) = HandleInMachine(message);
        if (events.IsEmpty)
        {
            CarryOut(effects);
            return;
        }
        // Akka holds back all other messages until the last event is written.
        var unwrittenEvents = events.Length;
        var began = _clock.GetTimestamp();
        PersistAll(events, _ =>
        {
            if (--unwrittenEvents == 0)
                OnWritten(effects, _clock.GetElapsedTime(began));
        });
    }

    // Akka stops the actor after this call.
    protected override void OnRecoveryFailure(Exception reason, object? message = null)
    {
        _storage.RecordFailure(reason);
        // A journal whose server is away is not damaged.
        if (_storage.CurrentFault is { } storageFault && storageFault.Number == PeerFaults.DatabaseUnreachable)
            Log.Error("{Number}: could not read the journal of {Id}: {Reason}",
                storageFault.Code, PersistenceId, reason.Message);
        else
            Log.Error("{Number}: could not read the journal of {Id} from event {Event} onwards: {Reason}",
                FileFaults.JournalFailed.Code(), PersistenceId, FindFailedEvent(LastSequenceNr, message),
                reason.Message);
    }

    /// <summary>The sequence number of the event at which a recovery failed. Akka has already counted an event that
    /// could be read but not applied. It has not counted an event that could not be read.</summary>
    /// <param name="message">The message that <see cref="OnRecoveryFailure"/> received.</param>
    public static long FindFailedEvent(long counted, object? message) => message is null ? counted + 1 : counted;

    // Akka stops the actor after this call.
    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr)
    {
        OnWriteFailed(cause);
        base.OnPersistFailure(cause, @event, sequenceNr);
    }

    // Akka does not stop the actor after this call. Stop it here, because the journal lacks an event of its state.
    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
    {
        OnWriteFailed(cause);
        base.OnPersistRejected(cause, @event, sequenceNr);
        Context.Stop(Self);
    }

    protected override void PreRestart(Exception reason, object message)
    {
        CarryOut(HandleInMachine(new Signal.Crashed(UnexpectedError.Locate(reason))).Effects);
        base.PreRestart(reason, message);
    }

    protected override void PostStop()
    {
        _machine.Dispose();
        base.PostStop();
    }

    private Reaction HandleInMachine(object message)
    {
        var (input, sender) = Host.Translate(message);
        return _machine.Handle(EnrichInput(input), sender, _clock.GetUtcNow());
    }

    private void CarryOut(ImmutableArray<Effect> effects)
    {
        foreach (var effect in effects)
            CarryOut(effect);
    }

    // The last events may be those of a write that was never confirmed.
    private void OnRecovered()
    {
        if (LastSequenceNr > 0 && StopIfUnconfirmed() is { } failure)
        {
            _hasWriteFailed = true;
            _storage.RecordFailure(failure);
            return;
        }
        _storage.RecordSuccessfulRead();
        OnCommand(new Signal.Recovered());
    }

    // Returns the reason if it stops the actor. Waiting for a task lets the thread pool replace this thread.
    private DbException? StopIfUnconfirmed()
    {
        if (_server is null)
            return null;
        try
        {
            StateDatabase.RunOnOwnThread(_server.ConfirmCommits).GetAwaiter().GetResult();
            return null;
        }
        catch (DbException e)
        {
            Log.Warning("The journal of {Id} is not confirmed. {Fault}", PersistenceId, StorageHealth.CreateFault(e));
            Context.Stop(Self);
            return e;
        }
    }

    private void OnWritten(ImmutableArray<Effect> effects, TimeSpan duration)
    {
        if (duration > MaxPromptWrite && StopIfUnconfirmed() is { } failure)
        {
            OnWriteFailed(failure);
            return;
        }
        _storage.RecordSuccessfulWrite();
        CarryOut(effects);
        if (string.IsNullOrEmpty(SnapshotPluginId) || LastSequenceNr - _snapshotSequenceNr < EventsPerSnapshot)
            return;
        _snapshotSequenceNr = LastSequenceNr;
        SaveSnapshot(_machine.TakeSnapshot());
    }

    private void OnWriteFailed(Exception cause)
    {
        if (_hasWriteFailed)
            return;
        _hasWriteFailed = true;
        _storage.RecordFailure(cause);
        CarryOut(HandleInMachine(new Signal.WriteFailed(cause.Message)).Effects);
        LeaderFencing.StopNodeIfFenced(cause, Context.System);
    }
}
