using Akka.Actor;
using Akka.Event;
using FedActors.Hub.Gateway;
using FedActors.Hub.SecureAggregators;
using FedActors.Hub.Services;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Randomness;

namespace FedActors.Hub.Cluster;

/// <summary>
/// An actor that aggregates vectors on behalf of the leader, started on every node with the aggregator role. Each peer
/// that signs with the hub's key is given its own child actor, called a seat. Parent: the hub's system. Children: one
/// seat per session.
/// </summary>
public sealed class AggregatorHost : ReceiveActor
{
    /// <summary>Both nodes sign their session under this name.</summary>
    internal static readonly HospitalId SessionName = new("aggregator");

    /// <summary>The largest message, in bytes. Fits the shares of the largest round.</summary>
    internal const int MessageBytes = 16 << 20;

    /// <summary>The time between two heartbeats.</summary>
    internal static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>The other node counts as gone after this time without a heartbeat.</summary>
    internal static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    private bool _isMismatchLogged;

    public AggregatorHost(HubIdentity identity)
    {
        var nonce = SessionProtocol.GenerateNonce(SecureRandomSource.Instance);
        var acceptor = new SessionAcceptor(identity.Key, nonce, term: 0);
        Receive<SessionProtocol.SessionHello>(hello =>
        {
            // Without an answer, the leading node adds the vectors itself.
            if (ProtocolVersion.Check("The leading node", hello.Protocol) is { } mismatch)
                LogMismatch(mismatch);
            else if (hello.Hospital == SessionName)
                Sender.Tell(acceptor.Answer(hello));
        });
        Receive<SessionProtocol.Envelope>(piece =>
        {
            if (piece.Hospital == SessionName
                && acceptor.Begin(piece, identity.Key.Public, MessageBytes) is { } end)
                Context.ActorOf(Akka.Actor.Props.Create<AggregatorSlot>(end, Sender));
        });
    }

    public static Props Props(HubIdentity identity) => Akka.Actor.Props.Create<AggregatorHost>(identity);

    // A hello has no signature, so any member of the cluster could fill the log with these lines.
    private void LogMismatch(Fault mismatch)
    {
        if (!_isMismatchLogged)
            Context.GetLogger().Warning("{Fault}", mismatch);
        _isMismatchLogged = true;
    }

    /// <summary>
    /// Represents the supervisor to one attempt's aggregator. Parent: the host. Children: the
    /// session's aggregator. Runs on the default dispatcher, so that unmasking does not delay its heartbeats.
    /// </summary>
    private sealed class AggregatorSlot : ReceiveActor, IWithTimers
    {
        private sealed record Tick : INoSerializationVerificationNeeded;

        private readonly ILoggingAdapter _log = Context.GetLogger();
        private readonly FlowControlledSession _session;
        private IActorRef _aggregator = ActorRefs.Nobody;
        private int _silentTicks;

        public AggregatorSlot(SessionEndpoint end, IActorRef leader)
        {
            _session = new FlowControlledSession(end, leader, Self);
            Receive<SessionProtocol.Heartbeat>(_ => Sender.Path.Address.Equals(leader.Path.Address), heartbeat =>
            {
                _silentTicks = 0;
                _session.OnHeartbeat(heartbeat);
            });
            Receive<SessionProtocol.Envelope>(Take);
            Receive<AggregationProtocol.IAggregationMessage>(_session.Send);
            Receive<Tick>(_ =>
            {
                if (++_silentTicks * Interval > Timeout)
                    Context.Stop(Self);
                else
                    _session.SendHeartbeat();
            });
        }

        public ITimerScheduler Timers { get; set; } = null!;

        // If the aggregator fails, the seat stops. The leading node then continues the session itself.
        protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ =>
        {
            Context.Stop(Self);
            return Directive.Stop;
        });

        protected override void PreStart()
        {
            _session.SendHeartbeat();
            Timers.StartPeriodicTimer(nameof(Tick), new Tick(), Interval);
        }

        private void Take(SessionProtocol.Envelope piece)
        {
            switch (_session.Open(piece))
            {
                case SessionStep.Complete whole:
                    Read(whole);
                    break;
                case SessionStep.SessionRefused refused:
                    _log.Warning("Rejected a message from the hub's leader: {Reason}", refused.Reason);
                    break;
                case SessionStep.SessionBroken broken:
                    _log.Warning("Lost the session with the hub's leader: {Reason}", broken.Reason);
                    Context.Stop(Self);
                    break;
            }
        }

        private void Read(SessionStep.Complete whole)
        {
            if (!FlowControlledSession.TryRead(whole, out var message, out var reason))
            {
                _log.Warning("Could not read a message from the hub's leader: {Reason}", reason);
                return;
            }
            if (message is not AggregationProtocol.IAggregationMessage task)
                return;
            if (_aggregator.IsNobody())
            {
                _log.Info("Aggregation {RoundId}: summing the vectors on this node", task.Id);
                _aggregator = Context.ActorOf(SecureAggregator.Props(), ActorNames.SecureAggregator);
            }

            _aggregator.Tell(task);
        }
    }
}
