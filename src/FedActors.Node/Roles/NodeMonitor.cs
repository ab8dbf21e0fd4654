using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using FedActors.Infrastructure.Storage;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Roles;

/// <summary>Runs a node's health checks, and returns the reasons that it may tell the hub.</summary>
internal delegate Task<ImmutableArray<Fault>> ReadinessCheck();

/// <summary>
/// Tells the hub's nodes whether this node is ready (<see cref="NodeProtocol"/>), and remembers the members that Akka
/// has forgotten. Parent: the node's system. Children: one for each open question.
/// </summary>
internal sealed class NodeMonitor : ReceiveActor
{
    /// <summary>This node → its monitor. The answer is <see cref="Departures"/>.</summary>
    public sealed record DeparturesRequested : INoSerializationVerificationNeeded;

    /// <summary>This node → its monitor. The answer is the other monitor's report. There is none if that is silent.
    /// </summary>
    public sealed record Inquire(IActorRef Monitor) : INoSerializationVerificationNeeded;

    /// <param name="Removed">The members that have left the cluster and have not returned.</param>
    /// <param name="Reasons">What hub nodes have said when they left.</param>
    public sealed record Departures(
        ImmutableList<Member> Removed, ImmutableDictionary<Address, ImmutableArray<Fault>> Reasons)
        : INoSerializationVerificationNeeded;

    /// <summary>How long an answer may take. A check of a database that does not answer takes much longer.</summary>
    public static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(2);

    /// <summary>How long a node waits for another's answer.</summary>
    public static readonly TimeSpan AnswerTimeout = CheckTimeout + TimeSpan.FromSeconds(2);

    private readonly StorageHealth _storage = StorageHealth.Of(Context.System);
    private Departures _departures = new([], []);
    private Task<ImmutableArray<Fault>>? _check;

    public NodeMonitor(ReadinessCheck check)
    {
        Receive<NodeProtocol.ReadinessRequested>(_ =>
        {
            // All questions share the running check, so that a peer cannot make checks pile up.
            if (_check is not { IsCompleted: false })
                _check = Task.Run(check.Invoke);
            _check.WaitAsync(CheckTimeout).PipeTo(Sender, Self,
                success: faults => new NodeProtocol.ReadinessReport(faults),
                failure: _ => new NodeProtocol.ReadinessReport([ExplainSlowCheck()]));
        });
        Receive<NodeProtocol.ReadinessReport>(farewell => _departures = _departures with
        {
            Reasons = _departures.Reasons.SetItem(Sender.Path.Address, farewell.Faults),
        });
        Receive<ClusterEvent.MemberRemoved>(change =>
            _departures = _departures with { Removed = ListOthers(change.Member).Add(change.Member) });
        Receive<ClusterEvent.MemberUp>(change =>
            _departures = new Departures(ListOthers(change.Member), _departures.Reasons.Remove(change.Member.Address)));
        Receive<DeparturesRequested>(_ => Sender.Tell(_departures));
        Receive<Inquire>(question => Context.ActorOf(Akka.Actor.Props.Create<Inquiry>(question.Monitor, Sender)));
    }

    public static Props Props(ReadinessCheck check) => Akka.Actor.Props.Create<NodeMonitor>(check);

    protected override void PreStart() => HubCluster.Of(Context.System)?.Subscribe(
        Self, ClusterEvent.InitialStateAsEvents, typeof(ClusterEvent.MemberUp), typeof(ClusterEvent.MemberRemoved));

    // A hospital may return at another address. The hub's nodes share a name, so only the address identifies them.
    private ImmutableList<Member> ListOthers(Member node) => _departures.Removed.RemoveAll(removed =>
        removed.Address == node.Address
        || (node.HasRole(ClusterRole.Hospital) && HubCluster.GetName(removed) == HubCluster.GetName(node)));

    private Fault ExplainSlowCheck()
    {
        if (_storage.CurrentFault?.Number == PeerFaults.DatabaseUnreachable)
            return new Fault(PeerFaults.DatabaseUnreachable, "The node cannot reach its database.", "node.storage",
                "Start the database server, or repair this node's connection to it.");
        return new Fault(
            JobFaults.HubNotReady, "The node's health check is taking too long.", "", "Read the node's log.");
    }

    // Unlike Ask, this checks who answers. So a hospital cannot report in the name of another node.
    private sealed class Inquiry : ReceiveActor, IWithTimers
    {
        public Inquiry(IActorRef monitor, IActorRef replyTo)
        {
            monitor.Tell(new NodeProtocol.ReadinessRequested(), Self);
            Receive<NodeProtocol.ReadinessReport>(_ => Sender.Path.Address == monitor.Path.Address, replyTo.Tell);
        }

        public ITimerScheduler Timers { get; set; } = null!;

        protected override void PreStart() =>
            Timers.StartSingleTimer(nameof(Inquiry), PoisonPill.Instance, AnswerTimeout);
    }
}
