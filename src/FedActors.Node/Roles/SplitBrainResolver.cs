using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster;
using Akka.Event;
using FedActors.Infrastructure.Transport;

namespace FedActors.Node.Roles;

/// <summary>
/// Watches this node's heartbeats, and removes the members that <see cref="DowningPolicy"/> chooses. Parent: the
/// cluster's system. Children: none.
/// </summary>
internal sealed class SplitBrainResolver : ReceiveActor, IWithTimers
{
    private sealed record Tick : INoSerializationVerificationNeeded;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private readonly Cluster _cluster = Cluster.Get(Context.System);
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly TimeSpan _stableAfter;

    // Counted in ticks, so that a node that was frozen does not take its own pause for the silence of the others.
    private ImmutableDictionary<UniqueAddress, TimeSpan> _silentFor = [];

    public SplitBrainResolver(TimeSpan stableAfter)
    {
        _stableAfter = stableAfter;
        Receive<Tick>(_ => Resolve(_cluster.State));
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <param name="stableAfter">How long a member must have been silent before it is removed.</param>
    public static Props Props(TimeSpan stableAfter) => Akka.Actor.Props.Create<SplitBrainResolver>(stableAfter);

    protected override void PreStart() => Timers.StartPeriodicTimer(nameof(Tick), new Tick(), Interval);

    private static bool MayLead(Member member) => member.HasRole(ClusterRole.Coordinating);

    private void Resolve(ClusterEvent.CurrentClusterState state)
    {
        var members = state.Members.Where(member => member.Status is not (MemberStatus.Down or MemberStatus.Exiting))
            .Order(Member.AgeOrdering).ToList();
        var self = members.FindIndex(member => member.UniqueAddress.Equals(_cluster.SelfUniqueAddress));
        if (self < 0)
            return;
        CountSilence(members, members[self]);

        var observed = members.Select(member => new ObservedMember(
            MayLead(member), member.Status is MemberStatus.Up or MemberStatus.Leaving,
            _silentFor.GetValueOrDefault(member.UniqueAddress)));
        foreach (var index in DowningPolicy.Decide([.. observed], self, _stableAfter))
        {
            if (index == self)
                _log.Warning("This node cannot reach a majority of the hub's seed nodes, so it is shutting down");
            else
                _log.Warning("Removing {Node} from the cluster because {Self} still cannot reach it",
                    HubCluster.Describe(members[index]), HubCluster.Describe(members[self]));
            _cluster.Down(members[index].Address);
        }
    }

    // Only the links that have a seed node at one end matter.
    private void CountSilence(List<Member> members, Member self)
    {
        var silent = members.FindAll(member =>
            (MayLead(self) || MayLead(member)) && !_cluster.FailureDetector.IsAvailable(member.Address));
        foreach (var member in silent.Where(member => !_silentFor.ContainsKey(member.UniqueAddress)))
            _log.Warning("{Fault}", HubCluster.ExplainSilence(HubCluster.Describe(self), HubCluster.Describe(member)));
        _silentFor = silent.ToImmutableDictionary(
            member => member.UniqueAddress, member => _silentFor.GetValueOrDefault(member.UniqueAddress) + Interval);
    }
}
