using Akka.Actor;
using Akka.Cluster;
using FedActors.Node.Roles;

namespace FedActors.Node.Tests;

/// <summary>A node that is alone in its cluster.</summary>
[Category("Slow")]
public sealed class LoneMemberTests() : VirtualTimeTest("""
    akka {
      actor.provider = cluster
      remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
      cluster.roles = [coordinator]
      # Its steps would wait for time that stands still.
      coordinated-shutdown.run-by-actor-system-terminate = off
    }
    """)
{
    [Test]
    public async Task A_node_that_has_not_joined_stops_at_the_deadline_and_not_before()
    {
        var deadline = Sys.ActorOf(JoinDeadline.Props(TimeSpan.FromSeconds(7)));
        await Received(deadline);

        Advance(TimeSpan.FromSeconds(66));
        await Received(deadline);
        Assert.That(Sys.WhenTerminated.IsCompleted, Is.False);
        Advance(TimeSpan.FromSeconds(1));

        await Sys.WhenTerminated.WaitAsync(TimeSpan.FromSeconds(30));
    }

    [Test]
    public void A_node_that_is_up_in_time_is_left_alone()
    {
        var deadline = Watch(Sys.ActorOf(JoinDeadline.Props(TimeSpan.FromSeconds(7))));

        Up();

        ExpectTerminated(deadline);
    }

    [Test]
    public void An_unreachable_node_is_shown_as_unreachable_and_not_as_the_leader()
    {
        var member = Up();
        string[] Shown(params Member[] unreachable) =>
        [
            .. ClusterInspector.ListMembers(new ClusterEvent.CurrentClusterState(
                [member], [.. unreachable], [], member.Address, System.Collections.Immutable.ImmutableDictionary<string,
                Address>.Empty)).Select(node => $"{node.Status} {node.IsLeader}"),
        ];

        Assert.That(Shown(), Is.EqualTo((string[])["up True"]));
        Assert.That(Shown(member), Is.EqualTo((string[])["unreachable False"]));
    }

    private Member Up()
    {
        var (cluster, watcher) = (Cluster.Get(Sys), CreateTestProbe());
        cluster.Subscribe(watcher, ClusterEvent.SubscriptionInitialStateMode.InitialStateAsEvents,
            typeof(ClusterEvent.MemberUp));
        cluster.Join(cluster.SelfAddress);
        return watcher.ExpectMsg<ClusterEvent.MemberUp>().Member;
    }
}
