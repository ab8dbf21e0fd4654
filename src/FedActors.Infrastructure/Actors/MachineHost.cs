using Akka.Actor;
using Akka.Event;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Machines;

namespace FedActors.Infrastructure.Actors;

/// <summary>
/// Connects a <see cref="StateMachine"/> to Akka by mapping senders to peers and performing the effects common to all
/// state machines. Use it only from within its actor.
/// </summary>
public class MachineHost(IActorContext context)
{
    private readonly ILoggingAdapter _log = context.GetLogger();
    private readonly Dictionary<Peer, IActorRef> _children = [];
    // Compared by reference: each child has one IActorRef instance, and its GetHashCode would walk the actor path for
    // each message.
    private readonly Dictionary<IActorRef, Peer> _peersByActor = new(ReferenceEqualityComparer.Instance);

    /// <summary>Writes a machine's line to the log.</summary>
    public static void Write(ILoggingAdapter log, Effect.Log line)
    {
        var level = line.Severity switch
        {
            Severity.Info => LogLevel.InfoLevel,
            Severity.Warning => LogLevel.WarningLevel,
            _ => LogLevel.ErrorLevel,
        };
        if (log.IsEnabled(level))
            log.Log(level, line.Template, line.Values.ToArray());
    }

    /// <summary>The actor's current message, as its machine sees it.</summary>
    public (object Input, Peer Sender) Translate(object message)
    {
        if (message is not Terminated { ActorRef: var stopped })
            return (message, GetPeer(context.Sender));
        var child = GetPeer(stopped);
        _peersByActor.Remove(stopped);
        _children.Remove(child);
        return (new Signal.ChildStopped(), child);
    }

    /// <summary>Stops a child that throws, and tells the machine. For children that have one task: a restarted child
    /// would not know its task and would never answer.</summary>
    public SupervisorStrategy CreateStopAndNotifyStrategy() => new OneForOneStrategy(cause =>
    {
        var (number, reason) = UnexpectedError.Describe(cause);
        context.Self.Tell(new Signal.ChildFailed(number, reason), context.Sender);
        return Directive.Stop;
    });

    public IActorRef Start(Peer.Child child, Props props)
    {
        var actor = context.Watch(context.ActorOf(props, child.Name));
        _children[child] = actor;
        _peersByActor[actor] = child;
        return actor;
    }

    /// <summary>The actor behind a peer. Nobody for a child that has stopped.</summary>
    public virtual IActorRef Find(Peer peer) => peer switch
    {
        UnknownPeer unknownPeer => unknownPeer.Actor,
        _ when peer == Peer.Self => context.Self,
        _ when peer == Peer.Parent => context.Parent,
        _ => _children.GetValueOrDefault(peer, ActorRefs.Nobody),
    };

    public virtual void CarryOut(Effect effect, ITimerScheduler timers)
    {
        switch (effect)
        {
            case Effect.Send send:
                Find(send.To).Tell(send.Message, Find(send.ReplyTo));
                break;
            case Effect.StartTimer { IsPeriodic: true } timer:
                timers.StartPeriodicTimer(timer.Message, timer.Message, timer.After);
                break;
            case Effect.StartTimer timer:
                timers.StartSingleTimer(timer.Message, timer.Message, timer.After);
                break;
            case Effect.CancelTimer timer:
                timers.Cancel(timer.Message);
                break;
            case Effect.Stop stop when !Find(stop.Peer).IsNobody():
                context.Stop(Find(stop.Peer));
                break;
            case Effect.Stop:
                break;
            case Effect.Log line:
                Write(_log, line);
                break;
            default:
                throw new InvalidOperationException($"This actor cannot carry out {effect.GetType().Name}.");
        }
    }

    private Peer GetPeer(IActorRef sender) =>
        sender.IsNobody() ? Peer.Nobody : _peersByActor.GetValueOrDefault(sender) ?? new UnknownPeer(sender);

    private sealed record UnknownPeer(IActorRef Actor) : Peer;
}
