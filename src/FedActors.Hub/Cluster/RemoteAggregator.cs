using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using FedActors.Hub.Adding;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Numerics;
using FedActors.Protocol.SecureSum;
using FedActors.Runtime.Transport;

namespace FedActors.Hub.Cluster;

/// <summary>
/// The leading node's proxy for a SecureAggregator on another node. Forwards messages between that aggregator and the
/// supervisor and hospitals. Losing the other node only costs time, because the supervisor journals the session's
/// decisions. Parent: RoundSupervisor. Children: none.
/// <code>
///   remote aggregator                    aggregator host, seat
///      │ ── Hello ──────────────────────────▶ │
///      │ ◀──────────────────── Challenge ──── │   both ends sign with the hub's key
///      │ ── Envelope (Attach) ──────────────▶ │
///      │ ◀───────────────── Pulse (bare) ──── │   from the seat, which receives all further messages
///      │ ◀────────── Envelope, Pulse ───────▶ │   conversation 0: the supervisor; n: the n-th hospital of the cohort
/// </code>
/// </summary>
public sealed class RemoteAggregator : ReceiveActor, IWithTimers, IWithStash
{
    private sealed record Tick : INoSerializationVerificationNeeded;

    // A hospital sends five answers. It repeats one after each lost connection.
    private const int MostAnswers = 64;

    private readonly Dictionary<HospitalId, int> _forwarded = [];
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly IActorRef _supervisor = Context.Parent;
    private readonly HubServices _hub;
    private readonly RemoteNode _node;
    private readonly SupervisionProtocol.BeginSession _task;
    private readonly Digest _nonce = SessionProtocol.NewNonce(SecureRandomSource.Instance);
    private SessionEndpoint? _end;
    private PacedSession? _line;
    private ImmutableArray<HospitalId> _survivors = [];
    private int _silent;
    private bool _isOver;

    /// <param name="task">The aggregator's task. It is sent once the other node has accepted the session.</param>
    public RemoteAggregator(HubServices hub, RemoteNode node, SupervisionProtocol.BeginSession task)
    {
        _hub = hub;
        _node = node;
        _task = task;
        if (task.Journal.OfType<AggregationEvent.SurvivorSetFixed>().SingleOrDefault() is { } known)
            _survivors = known.Survivors;
        Receive<SessionProtocol.Challenge>(Attach);
        Receive<SessionProtocol.Pulse>(OnPulse);
        Receive<SessionProtocol.Envelope>(Take);
        Receive<Tick>(_ => Beat());
        Receive<SupervisionProtocol.OpenSum>(open => Say(new SupervisionProtocol.SessionDurable(open.Id)));
        Receive<SupervisionProtocol.ISessionMessage>(Say);
        Receive<RoundProtocol.SumApplied>(_supervisor.Forward);
        Receive<IFromHospital>(Forward);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public IStash Stash { get; set; } = null!;

    public static Props Props(HubServices hub, RemoteNode node, SupervisionProtocol.BeginSession task) =>
        Akka.Actor.Props.Create<RemoteAggregator>(hub, node, task).WithDispatcher("fedactors.aggregation-dispatcher");

    protected override void PreStart()
    {
        _node.Host.Tell(new SessionProtocol.Hello(AggregatorHost.LineName, _nonce), Self);
        Timers.StartPeriodicTimer(nameof(Tick), new Tick(), AggregatorHost.Rhythm);
    }

    private void Attach(SessionProtocol.Challenge challenge)
    {
        var key = _hub.Identity.Key;
        if (_end is not null || challenge.Hospital != AggregatorHost.LineName || challenge.Nonce != _nonce
            || !key.Public.Verifies(challenge.Statement(), challenge.Signature))
            return;
        var session = SessionProtocol.SessionOf(AggregatorHost.LineName, _nonce, challenge.HubNonce);
        _end = new SessionEndpoint(
            session, AggregatorHost.LineName, isHospital: true, key, key.Public, AggregatorHost.MessageBytes);
        foreach (var piece in WireSerializer.Seal(_end, 0, new SessionProtocol.Attach(_nonce)))
            _node.Host.Tell(piece, Self);
    }

    private void OnPulse(SessionProtocol.Pulse pulse)
    {
        if (_end is null || !Sender.Path.Address.Equals(_node.Host.Path.Address))
            return;
        _silent = 0;
        if (_line is null)
        {
            _line = new PacedSession(_end, Sender, Self);
            _line.Say(0, _task);
            Stash.UnstashAll();
        }
        _line.Heard(pulse);
    }

    // Messages wait here until the other node takes them. So each hospital may send only a limited number.
    private void Forward(IFromHospital message)
    {
        var chunks = _task.Spec.Ring.Bytes / RoundProtocol.ChunkBytes;
        var count = _forwarded.GetValueOrDefault(message.Hospital);
        if (count > MostAnswers + 2 * chunks)
            return;
        _forwarded[message.Hospital] = count + 1;
        Say(message);
    }

    private void Say(IWireMessage message)
    {
        if (_line is null)
            Stash.Stash();
        else
            _line.Say(0, message);
    }

    private void Take(SessionProtocol.Envelope piece)
    {
        switch (_line?.Open(piece))
        {
            case SessionStep.Whole whole:
                Read(whole);
                break;
            case SessionStep.Refused refused:
                _log.Warning("A message of the aggregator is refused: {Reason}", refused.Reason);
                break;
            case SessionStep.Broken broken:
                Lose(broken.Reason);
                break;
        }
    }

    private void Read(SessionStep.Whole whole)
    {
        if (!PacedSession.TryRead(whole, out var message, out var reason))
            Lose(reason);
        else if (whole.Conversation > 0 && whole.Conversation <= _task.Spec.Cohort.Length)
            Pass(_task.Spec.Cohort[(int)whole.Conversation - 1], message);
        else if (message is RoundProtocol.SumPublished published)
            Publish(published);
        else if (message is SupervisionProtocol.ISessionMessage said)
            Tell(said);
    }

    private void Pass(HospitalId hospital, IWireMessage message)
    {
        if (!_hub.Hospitals.TryTell(hospital, message, Self))
            _line!.Say(0, new SupervisionProtocol.GiveUp(_task.Id, hospital));
    }

    private void Publish(RoundProtocol.SumPublished published)
    {
        foreach (var hospital in _survivors)
            _hub.Hospitals.TryTell(hospital, published, Self);
        _isOver = true;
        var hash = Digest.Of(published.Residues.AsSpan());
        _supervisor.Tell(new SupervisionProtocol.SumOpened(_task.Id, published.Residues, hash, _survivors));
    }

    private void Tell(SupervisionProtocol.ISessionMessage said)
    {
        if (said is SupervisionProtocol.CollectionEnded ended)
            _survivors = ended.Complete;
        _isOver |= said is SupervisionProtocol.SumRefused;
        _supervisor.Tell(said);
    }

    private void Beat()
    {
        if (!_node.IsThere())
            Lose("The node is gone.");
        else if (++_silent * AggregatorHost.Rhythm > AggregatorHost.Patience)
            Lose("It does not answer.");
        else
            _line?.Pulse();
    }

    private void Lose(string reason)
    {
        if (!_isOver)
            _supervisor.Tell(new SupervisionProtocol.AggregatorLost(_task.Id, $"{_node.Host.Path.Address}", reason));
        Context.Stop(Self);
    }
}

/// <summary>A node that opens secure sums for the leading node.</summary>
public sealed record AggregatorNode(IActorRef Host, Func<bool> IsThere) : RemoteNode(Host, IsThere)
{
    public override Props AggregatorOf(HubServices hub, SupervisionProtocol.BeginSession task) =>
        RemoteAggregator.Props(hub, this, task);
}
