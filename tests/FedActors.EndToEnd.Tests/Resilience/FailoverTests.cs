using System.Runtime.Versioning;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>A hub loses a node, and its hospitals connect over HTTPS.</summary>
[SupportedOSPlatform("linux")]
public sealed class FailoverTests() : ClusterNodes(members: [])
{
    // In a new cluster, the leader is also the first seed node.
    [Test]
    [Order(1)]
    public async Task A_leader_that_loses_its_network_stops_itself_and_the_model_is_the_same()
    {
        var job = await HoldAsync("unplugged-leader");
        var leader = await job.FindLeaderAsync();
        var term = ReadTerm();
        await job.HoldOnlyAsync("paris");

        await UnplugAndRestartAsync(leader, job);

        await job.EndsAsUndisturbedAsync();
        Assert.That(ReadTerm(), Is.GreaterThan(term));
    }

    [Test]
    public async Task A_standby_node_that_loses_its_network_stops_itself_and_the_leader_stays()
    {
        var job = await HoldAsync("unplugged-standby");
        var leader = await job.FindLeaderAsync();
        var term = ReadTerm();

        await UnplugAndRestartAsync(Federation.Hubs.Last(hub => hub != leader), job);

        await job.EndsAsUndisturbedAsync();
        Assert.That(ReadTerm(), Is.EqualTo(term));
    }

    [Test]
    public Task The_waiting_client_gets_its_result_after_the_leader_freezes_during_the_signing() =>
        LoseLeaderAsync(LeaderFault.Frozen, JobMoment.Signing);

    [Test]
    public async Task Nodes_that_are_stopped_one_after_another_hand_over_and_exit_cleanly()
    {
        var job = await HoldAsync("stopped");
        var leader = await job.FindLeaderAsync();

        foreach (var node in Federation.Hubs.Except([leader]).Append(leader))
        {
            Assert.That(await Federation.EndAsync(node, "TERM"), Is.Zero, node);
            await job.AdvanceAsync();
            await Federation.StartNodesAsync();
        }

        await job.EndsAsUndisturbedAsync();
    }

    // The job goes on while the node is away.
    private async Task UnplugAndRestartAsync(string node, HeldJob job)
    {
        var machine = Array.IndexOf(Federation.Hubs, node);
        Network.Unplug(machine);
        var advanced = job.AdvanceAsync();
        Assert.That(
            await Federation.EndAsync(node), Is.EqualTo(1), "a removed node exits, so that it can be restarted");
        Federation.Start(node);
        // The first seed node forms its own cluster before its network returns. It must not stay in that cluster.
        var isFirstSeed = machine == 0;
        await Federation.WhoSaysAsync(isFirstSeed ? "is JOINING itself" : "Started up successfully", node);
        Network.Plug(machine);
        if (isFirstSeed)
            Assert.That(await Federation.EndAsync(node), Is.EqualTo(1), "an isolated node exits too");
        await Federation.StartNodesAsync();
        await advanced;
    }
}
