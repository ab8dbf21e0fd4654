using System.Collections.Immutable;
using Akka.Actor;
using Akka.Event;
using FedActors.Core.Steps;
using FedActors.Hub.Adding;
using FedActors.Hub.Gateway;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Numerics;
using FedActors.Runtime.Transport;

namespace FedActors.Hub.Cluster;

/// <summary>
/// Opens secure sums for the leading node. Each node with the role aggregator starts its own host. A peer that signs
/// with the hub's key gets a seat. Parent: the hub's system. Children: a seat for each session.
/// </summary>
public sealed class AggregatorHost : ReceiveActor
{
    /// <summary>Both nodes sign their session under this name.</summary>
    internal static readonly HospitalId LineName = new("aggregator");

    /// <summary>The largest message, in bytes. Fits a sum of a hundred million coordinates.</summary>
    internal const int MessageBytes = 1 << 30;

    /// <summary>The time between two heartbeats.</summary>
    internal static readonly TimeSpan Rhythm = TimeSpan.FromSeconds(1);

    /// <summary>The other node counts as gone after this time without a heartbeat.</summary>
    internal static readonly TimeSpan Patience = TimeSpan.FromSeconds(15);

    private bool _isMismatchLogged;

    public AggregatorHost(HubIdentity identity)
    {
        var nonce = SessionProtocol.NewNonce(SecureRandomSource.Instance);
        var acceptor = new SessionAcceptor(identity.Key, nonce, epoch: 0);
        Receive<SessionProtocol.Hello>(hello =>
        {
            // Without an answer, the leading node opens the sum itself.
            if (ProtocolVersion.Check("The leading node", hello.Protocol) is { } mismatch)
                LogMismatch(mismatch);
            else if (hello.Hospital == LineName)
                Sender.Tell(acceptor.Answer(hello));
        });
        Receive<SessionProtocol.Envelope>(piece =>
        {
            if (piece.Hospital == LineName
                && acceptor.Begin(piece, identity.Key.Public, MessageBytes) is { } end)
                Context.ActorOf(Akka.Actor.Props.Create<Seat>(identity, end, Sender));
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
    /// Represents the supervisor and the hospitals to one session's aggregator. Parent: the host. Children: the
    /// session's aggregator. Runs on the default dispatcher, so that unmasking does not delay its heartbeats.
    /// </summary>
    private sealed class Seat : ReceiveActor, IWithTimers
    {
        private sealed record Tick : INoSerializationVerificationNeeded;

        private readonly ILoggingAdapter _log = Context.GetLogger();
        private readonly HubIdentity _identity;
        private readonly PacedSession _line;
        private IActorRef _aggregator = ActorRefs.Nobody;
        private SupervisionProtocol.BeginSession? _task;
        private bool _isPublished;
        private int _silent;

        public Seat(HubIdentity identity, SessionEndpoint end, IActorRef leader)
        {
            _identity = identity;
            _line = new PacedSession(end, leader, Self);
            Receive<SessionProtocol.Pulse>(_ => Sender.Path.Address.Equals(leader.Path.Address), pulse =>
            {
                _silent = 0;
                _line.Heard(pulse);
            });
            Receive<SessionProtocol.Envelope>(Take);
            Receive<HospitalGateway.Say>(say => Tell(say.Hospital, say.Message));
            // The leader has already received the sum's bytes, and computes this result from them.
            Receive<SupervisionProtocol.SumOpened>(_ => { });
            Receive<SupervisionProtocol.ISessionMessage>(message => _line.Say(0, message));
            Receive<Tick>(_ =>
            {
                if (++_silent * Rhythm > Patience)
                    Context.Stop(Self);
                else
                    _line.Pulse();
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
            _line.Pulse();
            Timers.StartPeriodicTimer(nameof(Tick), new Tick(), Rhythm);
        }

        private void Take(SessionProtocol.Envelope piece)
        {
            switch (_line.Open(piece))
            {
                case SessionStep.Whole whole:
                    Read(whole);
                    break;
                case SessionStep.Refused refused:
                    _log.Warning("A message of the hub's leader is refused: {Reason}", refused.Reason);
                    break;
                case SessionStep.Broken broken:
                    _log.Warning("The session with the hub's leader is broken: {Reason}", broken.Reason);
                    Context.Stop(Self);
                    break;
            }
        }

        private void Read(SessionStep.Whole whole)
        {
            if (!PacedSession.TryRead(whole, out var message, out var reason))
            {
                _log.Warning("A message of the hub's leader cannot be read: {Reason}", reason);
                return;
            }
            if (message is SupervisionProtocol.BeginSession task && _task is null)
            {
                _task = task;
                _log.Info("Round {RoundId}: its sum is opened here", task.Id);
                var services = new HubServices(
                    new Relay(Self, task.Spec.Cohort), ActorRefs.Nobody, new ModelCaches(), TimeProvider.System,
                    _identity, _ => throw new InvalidOperationException("A node that only adds vectors opens no job."));
                _aggregator = Context.ActorOf(SecureAggregator.Props(services));
            }
            _aggregator.Tell(message);
        }

        // The open sum is the same for all of its hospitals: it goes to the leader once.
        private void Tell(HospitalId hospital, IWireMessage message)
        {
            if (message is not RoundProtocol.SumPublished)
                _line.Say(_task!.Spec.Cohort.IndexOf(hospital) + 1, message);
            else if (!_isPublished)
                _line.Say(0, message);
            _isPublished |= message is RoundProtocol.SumPublished;
        }

        /// <summary>Sends messages to hospitals through the leader. The leader reports absent hospitals.</summary>
        private sealed class Relay(IActorRef seat, ImmutableArray<HospitalId> cohort) : IHospitalDirectory
        {
            public ImmutableArray<HospitalId> Members => cohort;

            public bool TryTell(HospitalId hospital, IWireMessage message, IActorRef sender)
            {
                seat.Tell(new HospitalGateway.Say(hospital, message));
                return true;
            }
        }
    }
}
