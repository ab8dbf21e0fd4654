using FedActors.Protocol.Machines;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>A peer that the simulator can deliver to.</summary>
internal sealed record Address(Mailbox Mailbox) : Peer;

/// <summary>Something on a node that takes one message at a time, in the order of arrival, as an actor does.</summary>
internal abstract class Mailbox(Node node, string name, SimulatedActor? parent)
{
    private readonly Queue<(object Message, Mailbox? Sender)> _messages = new();
    private List<Mailbox>? _watchers;
    private bool _isBusy;

    public Node Node => node;

    public string Name => name;

    public SimulatedActor? Parent => parent;

    public bool IsAlive { get; private set; } = true;

    protected Timeline Time => node.World.Time;

    public override string ToString() => $"{node}/{name}";

    public virtual void Post(object message, Mailbox? sender)
    {
        _messages.Enqueue((message, sender));
        if (!_isBusy)
            Finish();
    }

    public virtual void Stop()
    {
        if (!IsAlive)
            return;
        IsAlive = false;
        parent?.OnChildStopped(this);
        _watchers?.ForEach(AddWatcher);
    }

    /// <summary>The watcher hears when this mailbox stops, or at once if it has stopped.</summary>
    public void AddWatcher(Mailbox watcher)
    {
        if (IsAlive)
            (_watchers ??= []).Add(watcher);
        else
            watcher.Post(new Signal.ChildStopped(), this);
    }

    /// <summary>Handles a message, and calls <see cref="Finish"/> now or later.</summary>
    protected abstract void Receive(object message, Mailbox? sender);

    /// <summary>The mailbox is free for its next message.</summary>
    protected void Finish()
    {
        _isBusy = _messages.Count > 0;
        if (_isBusy)
            Later(Time.UpTo(0.002), ReceiveNext);
    }

    /// <summary>Plans a move that happens only if this mailbox still lives.</summary>
    protected void Later(TimeSpan delay, Action move) => Time.After(delay, () =>
    {
        if (IsAlive)
            move();
    });

    private void ReceiveNext()
    {
        var (message, sender) = _messages.Dequeue();
        Receive(message, sender);
    }
}

/// <summary>A sender that is no actor. It handles each answer at once.</summary>
internal sealed class Callback(Node node, string name, Action<object> handle) : Mailbox(node, name, parent: null)
{
    public TimeSpan Created { get; } = node.World.Time.Elapsed;

    public override void Post(object message, Mailbox? sender) => Receive(message, sender);

    protected override void Receive(object message, Mailbox? sender) => handle(message);
}

/// <summary>Hosts a machine as its actor does on a real node: it asks, writes, and then carries out the effects. Faults
/// can strike between any two of these steps.</summary>
internal class SimulatedActor : Mailbox
{
    private readonly StateMachine _machine;
    private readonly Journal? _journal;
    private readonly Dictionary<Peer, Mailbox> _children = [];
    private readonly Dictionary<object, object> _timers = [];                   // the newest timer of each message

    /// <param name="create">Makes an empty machine.</param>
    public SimulatedActor(Node node, string name, SimulatedActor? parent, Func<StateMachine> create, Journal? journal)
        : base(node, name, parent)
    {
        _machine = journal?.Recover(create) ?? create();
        _journal = journal;
        if (journal is not null)
            Post(new Signal.Recovered(), null);
    }

    public IEnumerable<Mailbox> Children => _children.Values.Where(child => child.IsAlive);

    public void Adopt(Peer.Child name, Mailbox child)
    {
        Invariants.Require(_children.TryAdd(name, child), $"{this} has two children named {name.Name}.");
    }

    public void OnChildStopped(Mailbox child) => Post(new Signal.ChildStopped(), child);

    public override void Stop()
    {
        if (!IsAlive)
            return;
        base.Stop();
        foreach (var child in _children.Values)
            child.Stop();
        _machine.Dispose();
        if (Node.Root == this)
            Node.OnRootStopped();
    }

    public Mailbox? Find(Peer peer) => peer switch
    {
        Address address => address.Mailbox,
        _ when peer == Peer.Self => this,
        _ when peer == Peer.Parent => Parent,
        _ when peer == Peer.Blobs => ((HubNode)Node).Blobs,
        _ => _children.GetValueOrDefault(peer),
    };

    protected override void Receive(object message, Mailbox? sender)
    {
        if (message is Timer timer && !IsDue(timer))
        {
            Finish();
            return;
        }
        message = (message as Timer)?.Effect.Message ?? message;
        var from = Identify(sender);
        if (message is Signal.ChildStopped)
            _children.Remove(from);
        if (!IsRoutine(message))
            Time.Note($"{this} gets {message.GetType().Name}{(sender is null ? "" : $" from {sender}")}");
        if (Node.Root == this)
            message = Node.AddNews(message);
        var reaction = _machine.Handle(message, from, Time.GetUtcNow());
        if (reaction.Events.IsEmpty)
            CarryOut(reaction);
        else
            Later(Time.UpTo(0.005), () => Write(reaction));
    }

    /// <summary>Whether the history leaves this input out.</summary>
    protected virtual bool IsRoutine(object message) => message.GetType().Name is "Tick";

    protected virtual void Send(Mailbox receiver, object message, Mailbox? replyTo) => receiver.Post(message, replyTo);

    /// <summary>Carries out an effect that only some machines have.</summary>
    protected virtual void CarryOut(Effect effect) => Node.CarryOut(this, effect);

    /// <summary>Gives the machine the result of an effect, before any message that waits.</summary>
    protected void AnswerAtOnce(object input) => CarryOutAll(_machine.Handle(input, Peer.Nobody, Time.GetUtcNow()));

    private Peer Identify(Mailbox? sender)
    {
        if (sender is null)
            return Peer.Nobody;
        return _children.FirstOrDefault(child => child.Value == sender).Key ?? new Address(sender);
    }

    // A write that fails or is cut off may have reached the disk all the same.
    private void Write(Reaction reaction)
    {
        var world = Node.World;
        var isKilled = world.DiesAtWrite();
        var hasFailed = !Node.MayWrite || world.Strikes(world.Faults.WriteFailure);
        if (Node.MayWrite && (!isKilled && !hasFailed || Time.Chance(0.5)))
            _journal!.Append(reaction.Events, this);
        if (isKilled)
            world.Kill(Node, $"at a write of {Name}");
        else if (hasFailed)
            GiveUp();
        else
        {
            _journal!.OfferSnapshot(_machine, Time);
            CarryOut(reaction);
        }
    }

    private void GiveUp()
    {
        Time.Note($"FAULT: a write of {this} fails");
        CarryOut(_machine.Handle(new Signal.WriteFailed("The disk is full."), Peer.Nobody, Time.GetUtcNow()));
        Stop();
        if (!Node.MayWrite)
            Node.Kill("because another node leads");
    }

    private void CarryOut(Reaction reaction)
    {
        CarryOutAll(reaction);
        Finish();
    }

    private void CarryOutAll(Reaction reaction)
    {
        var stops = new List<Mailbox?>();
        foreach (var effect in reaction.Effects)
        {
            switch (effect)
            {
                case Effect.Send send when Find(send.To) is { } receiver:
                    Send(receiver, send.Message, Find(send.ReplyTo));
                    break;
                case Effect.StartTimer timer:
                    Start(timer);
                    break;
                case Effect.CancelTimer timer:
                    _timers.Remove(timer.Message);
                    break;
                case Effect.Stop stop:
                    stops.Add(Find(stop.Peer));
                    break;
                case Effect.Log line:
                    Node.World.Log(this, line);
                    break;
                case not Effect.Send:
                    CarryOut(effect);
                    break;
            }
        }
        // Akka stops an actor only after its current message.
        stops.ForEach(mailbox => mailbox?.Stop());
    }

    private void Start(Effect.StartTimer effect)
    {
        var timer = new Timer(effect);
        _timers[effect.Message] = timer;
        Later(effect.After, () => Post(timer, null));
    }

    private bool IsDue(Timer timer)
    {
        if (!ReferenceEquals(_timers.GetValueOrDefault(timer.Effect.Message), timer))
            return false;
        if (timer.Effect.IsPeriodic)
            Start(timer.Effect);
        return true;
    }

    private sealed record Timer(Effect.StartTimer Effect);
}
