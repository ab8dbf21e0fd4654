using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using FedActors.Infrastructure.Transport;

namespace FedActors.Node.Roles;

/// <summary>
/// Stops a node that does not join the hub's other nodes in time, so that it can be started again. If no other node
/// answers, Akka lets the first node of the list start a separate cluster. The node would stay alone in that cluster
/// even after the network is back, and would not report it. If the first node is missing, the next one starts the
/// cluster. A cluster works only with a majority of the nodes. A hospital or an aggregator also stops when the last
/// node that may lead has left. Parent: the cluster's system. Children: none.
/// </summary>
internal sealed class JoinDeadline : ReceiveActor, IWithTimers
{
    private sealed record Missed : INoSerializationVerificationNeeded;

    private sealed record OwnTurn : INoSerializationVerificationNeeded;

    // How long each earlier node of the list gets to start the cluster.
    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(15);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly TimeSpan _timeout;
    private readonly HashSet<UniqueAddress> _coordinators = [];

    public JoinDeadline(TimeSpan timeout)
    {
        _timeout = timeout;
        Receive<OwnTurn>(_ =>
        {
            if (!_cluster.State.Members.IsEmpty)
                return;
            _log.Warning("No node listed earlier in cluster.nodes has started the hub, so this node is trying to "
                + "start it");
            _cluster.JoinSeedNodes([_cluster.SelfAddress, .. _cluster.Settings.SeedNodes.Remove(_cluster.SelfAddress)]);
        });
        Receive<Missed>(_ =>
        {
            _log.Warning("This node did not join the hub's other nodes within {Seconds} s. They cannot be reached, or "
                + "too few of them are running. The node is shutting down and must be restarted", timeout.TotalSeconds);
            Context.System.Terminate();
        });
        Receive<ClusterEvent.IMemberEvent>(change =>
        {
            var isUp = change is ClusterEvent.MemberUp
                && change.Member.UniqueAddress.Equals(_cluster.SelfUniqueAddress);
            if (isUp)
                Timers.CancelAll();
            if (!_cluster.SelfRoles.Contains(ClusterRole.Coordinating))
                OnMemberEvent(change);
            else if (isUp)
                Context.Stop(Self);
        });
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <param name="stableAfter">How long a node is unreachable before it is removed. No node can join before.</param>
    public static Props Props(TimeSpan stableAfter) =>
        Akka.Actor.Props.Create<JoinDeadline>(TimeSpan.FromMinutes(1) + stableAfter);

    protected override void PreStart()
    {
        Timers.StartSingleTimer(nameof(Missed), new Missed(), _timeout);
        // Each majority has a node in the first half of the list.
        var nodes = _cluster.Settings.SeedNodes;
        if (nodes.IndexOf(_cluster.SelfAddress) is > 0 and var index && 2 * index < nodes.Count)
            Timers.StartSingleTimer(nameof(OwnTurn), new OwnTurn(), index * Turn);
        _cluster.Subscribe(Self, ClusterEvent.InitialStateAsEvents, typeof(ClusterEvent.IMemberEvent));
    }

    // Without a coordinating node, this node would stay in a cluster of its own. A restarted hub could not remove it.
    private void OnMemberEvent(ClusterEvent.IMemberEvent change)
    {
        if (!change.Member.HasRole(ClusterRole.Coordinating))
            return;
        if (change is not ClusterEvent.MemberRemoved)
            _coordinators.Add(change.Member.UniqueAddress);
        else if (_coordinators.Remove(change.Member.UniqueAddress) && _coordinators.Count == 0)
        {
            _log.Warning("All nodes of the hub have left the cluster, or the cluster has removed this node. It must "
                + "reach every seed node, and they must reach it. It is shutting down and must be restarted");
            Context.System.Terminate();
        }
    }
}
