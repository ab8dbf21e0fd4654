using System.Runtime.Versioning;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>One of the hub's three machines loses its connection to the other two and to the hospitals.</summary>
[Platform(Include = "Linux")]
[SupportedOSPlatform("linux")]
[Category(Needs.Programs)]
[Category(Needs.Root)]
[Parallelizable(ParallelScope.Self)]
public sealed class MachineNetworkTests
{
    [TestCase(true)]
    [TestCase(false)]
    public async Task A_node_that_loses_its_network_stops_itself_and_the_model_is_the_same(bool isLeader)
    {
        const int Rounds = 60;
        using var server = Postgres.Start();
        using var network = new MachineNetwork(3);
        await using var federation = new ProcessFederation(server, hubNodes: 3, network);
        federation.Write(
            $$"""
            training { rounds = {{Rounds}} }
            cohort { minimum = 3, attempts = 1000, deadline = 20s }
            secure-aggregation { phase-deadline = 5s }
            """, "patience = 10s, management.port = off");
        await federation.StartAllAsync();
        var leader = await federation.WhoSaysAsync("Round 3 is committed", federation.Hubs);
        var epoch = server.Scalar("hub", "SELECT epoch FROM leader")!;
        var lost = isLeader ? leader : federation.Hubs.First(hub => hub != leader);
        var others = federation.Hubs.Where(hub => hub != lost).ToArray();

        network.Unplug(Array.IndexOf(federation.Hubs, lost));
        Assert.That(await federation.EndAsync(lost), Is.EqualTo(1),
            "a removed node exits, so that it can be restarted");
        federation.Start(lost);
        if (lost == federation.Hubs[0])
        {
            // The first seed node forms its own cluster before its network returns. It must not stay in that cluster.
            await federation.WhoSaysAsync("is JOINING itself", lost);
            network.Plug(0);
            Assert.That(await federation.EndAsync(lost), Is.EqualTo(1),
                "an isolated node exits, so that it can be restarted");
            federation.Start(lost);
        }
        else
        {
            await federation.WhoSaysAsync("Started up successfully", lost);
            network.Plug(Array.IndexOf(federation.Hubs, lost));
        }

        await federation.WhoSaysAsync(ProcessFederation.IsUp, lost);
        await federation.EndsAsUndisturbedAsync(Rounds, others);
        Assert.That(server.Scalar("hub", "SELECT epoch FROM leader"),
            isLeader ? Is.GreaterThan(epoch) : Is.EqualTo(epoch));
    }
}
