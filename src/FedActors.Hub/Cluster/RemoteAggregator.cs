using Akka.Actor;
using Akka.Event;
using FedActors.Hub.SecureAggregators;
using FedActors.Hub.Services;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;

namespace FedActors.Hub.Cluster;

/// <summary>
/// The leader's proxy for a SecureAggregator on another node, which forwards messages between that aggregator and the
/// supervisor. Losing the other node only costs time, because the supervisor resends its vectors. Parent:
/// RoundSupervisor. Children: none.
/// <code>
///   remote aggregator                    aggregator host, seat
///      │ ── SessionHello ───────────────────▶ │
///      │ ◀─────────────────────── Challenge ─ │   both ends sign with the hub's key
///      │ ── Envelope (Attach) ──────────────▶ │
///      │ ◀──────────────── Heartbeat (bare) ─ │   from the seat, which receives all further messages
///      │ ◀────── Envelope, Heartbeat ───────▶ │   the AggregationProtocol
/// </code>
/// </summary>
internal sealed class RemoteAggregator : ReceiveActor, IWithTimers, IWithStash
{
    private sealed record Tick : INoSerializationVerificationNeeded;

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly IActorRef _supervisor = Context.Parent;
    private readonly SigningKey _key;
    private readonly RemoteNode _node;
    private readonly Digest _nonce = SessionProtocol.GenerateNonce(SecureRandomSource.Instance);
    private SessionEndpoint? _endpoint;
    private FlowControlledSession? _session;
    private int _silentTicks;

    /// <param name="key">The hub's key.</param>
    public RemoteAggregator(SigningKey key, RemoteNode node)
    {
        _key = key;
        _node = node;
        Receive<SessionProtocol.Challenge>(Attach);
        Receive<SessionProtocol.Heartbeat>(OnHeartbeat);
        Receive<SessionProtocol.Envelope>(Take);
        Receive<Tick>(_ => OnTick());
        Receive<AggregationProtocol.IAggregationMessage>(Send);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public IStash Stash { get; set; } = null!;

    public static Props Props(SigningKey key, RemoteNode node) =>
        Akka.Actor.Props.Create<RemoteAggregator>(key, node).WithDispatcher("fedactors.aggregation-dispatcher");

    protected override void PreStart()
    {
        _node.Host.Tell(new SessionProtocol.SessionHello(AggregatorHost.SessionName, _nonce), Self);
        Timers.StartPeriodicTimer(nameof(Tick), new Tick(), AggregatorHost.Interval);
    }

    private void Attach(SessionProtocol.Challenge challenge)
    {
        if (_endpoint is not null || challenge.Hospital != AggregatorHost.SessionName || challenge.Nonce != _nonce
            || !_key.Public.Verify(challenge.ComputeHash(), challenge.Signature))
            return;
        var session = SessionProtocol.ComputeSessionId(AggregatorHost.SessionName, _nonce, challenge.HubNonce);
        _endpoint = new SessionEndpoint(
            session, AggregatorHost.SessionName, isHospital: true, _key, _key.Public, AggregatorHost.MessageBytes);
        foreach (var piece in WireSerializer.Seal(_endpoint, 0, new SessionProtocol.Attach(_nonce)))
            _node.Host.Tell(piece, Self);
    }

    private void OnHeartbeat(SessionProtocol.Heartbeat heartbeat)
    {
        if (_endpoint is null || !Sender.Path.Address.Equals(_node.Host.Path.Address))
            return;
        _silentTicks = 0;
        if (_session is null)
        {
            _session = new FlowControlledSession(_endpoint, Sender, Self);
            Stash.UnstashAll();
        }
        _session.OnHeartbeat(heartbeat);
    }

    private void Send(IWireMessage message)
    {
        if (_session is null)
            Stash.Stash();
        else
            _session.Send(message);
    }

    private void Take(SessionProtocol.Envelope piece)
    {
        switch (_session?.Open(piece))
        {
            case SessionStep.Complete whole:
                Read(whole);
                break;
            case SessionStep.SessionRefused refused:
                _log.Warning("Rejected a message from the aggregator: {Reason}", refused.Reason);
                break;
            case SessionStep.SessionBroken broken:
                ReportLost(broken.Reason);
                break;
        }
    }

    private void Read(SessionStep.Complete whole)
    {
        if (!FlowControlledSession.TryRead(whole, out var message, out var reason))
            ReportLost(reason);
        else if (message is AggregationProtocol.IAggregationMessage)
            _supervisor.Tell(message);
    }

    private void OnTick()
    {
        if (!_node.IsThere())
            ReportLost("The node is gone.");
        else if (++_silentTicks * AggregatorHost.Interval > AggregatorHost.Timeout)
            ReportLost("It is not responding.");
        else
            _session?.SendHeartbeat();
    }

    private void ReportLost(string reason)
    {
        _supervisor.Tell(new AggregationProtocol.AggregatorLost($"{_node.Host.Path.Address}", reason));
        Context.Stop(Self);
    }
}

/// <summary>A remote node that aggregates vectors on behalf of the leader.</summary>
public sealed record AggregatorNode(IActorRef Host, Func<bool> IsThere) : RemoteNode(Host, IsThere)
{
    public override Props CreateProxy(SigningKey hubKey) => RemoteAggregator.Props(hubKey, this);
}
