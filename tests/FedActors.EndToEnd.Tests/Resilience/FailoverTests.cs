using System.Diagnostics.CodeAnalysis;
using System.Runtime.Versioning;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>A hub of three machines on one database loses a node. The cluster has an operator's default settings.
/// </summary>
[SupportedOSPlatform("linux")]
[Category(Needs.Programs)]
[Category(Needs.Root)]
[SuppressMessage("Structure", "NUnit1032", Justification = "SharedNodes disposes the server and the network.")]
public sealed class FailoverTests : SharedNodes
{
    private Postgres _server = null!;
    private MachineNetwork _network = null!;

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
    public async Task A_leader_that_is_killed_is_replaced_and_the_model_is_the_same()
    {
        var job = await HoldAsync("killed");
        await job.HoldOnlyAsync("paris");

        await Federation.KillAsync(await job.FindLeaderAsync());

        await job.EndsAsUndisturbedAsync();
    }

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

    protected override ProcessFederation CreateFederation()
    {
        _server = Own(Postgres.Start());
        _network = Own(new MachineNetwork(3));
        var federation = new ProcessFederation(_server, hubNodes: 3, _network) { Processes = ["hub1", "hub2", "hub3"] };
        federation.Write("patience = 10s, management.port = off");
        return federation;
    }

    private long ReadTerm() => (long)_server.Scalar("hub", "SELECT term FROM leader")!;

    // The job goes on while the node is away.
    private async Task UnplugAndRestartAsync(string node, HeldJob job)
    {
        var machine = Array.IndexOf(Federation.Hubs, node);
        _network.Unplug(machine);
        var advanced = job.AdvanceAsync();
        Assert.That(await Federation.EndAsync(node), Is.EqualTo(1), "a removed node exits, so that it can be restarted");
        Federation.Start(node);
        // The first seed node forms its own cluster before its network returns. It must not stay in that cluster.
        var isFirstSeed = machine == 0;
        await Federation.WhoSaysAsync(isFirstSeed ? "is JOINING itself" : "Started up successfully", node);
        _network.Plug(machine);
        if (isFirstSeed)
            Assert.That(await Federation.EndAsync(node), Is.EqualTo(1), "an isolated node exits too");
        await Federation.StartNodesAsync();
        await advanced;
    }
}
