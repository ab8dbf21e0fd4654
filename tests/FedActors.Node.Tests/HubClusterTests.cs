using System.Collections.Concurrent;
using System.Runtime.Versioning;
using Akka.Actor;
using FedActors.Hub.Cluster;
using FedActors.Hub.Scheduling;
using FedActors.Node.Configuration;
using FedActors.Node.Hosting;
using NUnit.Framework.Interfaces;

namespace FedActors.Node.Tests;

/// <summary>A hub of three nodes on one database. The test runs all nodes in one process.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Platform(Include = "Linux")]
[SupportedOSPlatform("linux")]
[Parallelizable(ParallelScope.Children)]
[Category(Needs.Programs)]
public sealed class HubClusterTests : IAsyncDisposable
{
    // Over a slow link, these rounds take longer than the cluster needs to remove an unresponsive node.
    private const int Rounds = 30;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(120);

    private readonly SmallFederation _federation = new();
    private readonly ConcurrentQueue<string> _said = new();

    public async ValueTask DisposeAsync()
    {
        await _federation.DisposeAsync();
        if (TestContext.CurrentContext.Result.Outcome.Status == TestStatus.Failed)
            TestContext.Out.WriteLine(string.Join('\n', _said));
    }

    [Test]
    public async Task A_leader_that_leaves_hands_over_and_the_model_is_the_same()
    {
        using var server = Postgres.Start();
        server.CreateDatabase("hub");
        var job = _federation.WriteJob(keys: $"training {{ rounds = {Rounds} }}");
        var (files, hubs) = _federation.WriteHubNodes(3, "", "stable-after = 1s",
            server.Section("hub"));
        var nodes = new List<NodeHost>();
        foreach (var file in files)
            nodes.Add(await StartNode(file));
        try
        {
            _federation.Brake.HoldAt(3);
            await _federation.SubmitAsync("small");
            foreach (var hospital in SmallFederation.Hospitals)
                await StartHospital(hospital, hubs);
            await _federation.Brake.WhenHeldAsync();

            // Only the leader answers. The other nodes hold the request.
            var leader = await (await Task.WhenAny(nodes.Select(Leading)));
            var term = TermOf(server);
            await leader.DisposeAsync();
            nodes.Remove(leader);
            _federation.Brake.Release();
            var ended = await await Task.WhenAny(
                nodes.Select(
                    node => node.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(), Timeout)));

            Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
            Assert.That(_federation.ResultOf("small"), Is.EqualTo(await SmallFederation.Simulated(job)));
            Assert.That(TermOf(server), Is.GreaterThan(term));
            Assert.That(server.Scalar("hub", "SELECT count(*) FROM journal WHERE manifest = 'round-committed/1'"),
                Is.EqualTo(SmallFederation.CountSums(Rounds)));
            foreach (var node in nodes)
                Assert.That(await node.Health.CheckAsync(default), Is.Empty,
                    "A node that could take over is ready too.");
        }
        finally
        {
            foreach (var node in nodes)
                await node.DisposeAsync();
        }
    }

    [Test]
    [Category("Slow")]
    public async Task A_leader_that_stops_at_once_is_replaced_and_the_model_is_the_same()
    {
        using var server = Postgres.Start();
        await using var hub = await Begin(server, "stable-after = 1s");

        var committed = CommittedByAnother(hub);
        hub.Links[0].Refuse();
        ((ExtendedActorSystem)hub.Nodes[0].System).Abort();
        hub.Links[0].Cut();
        _federation.Brake.Release();

        await committed;
        await EndsWithoutTheFirst(hub, server);
    }

    /// <summary>
    /// A leader that is cut off keeps acting as leader for a while. Each of its writes must reach the journal before
    /// another node takes over, or not at all.
    /// </summary>
    [Test]
    [Category("Slow")]
    public async Task A_leader_that_is_cut_off_stops_itself_and_the_model_is_the_same()
    {
        using var server = Postgres.Start();
        // The leader must find both other nodes unreachable within stable-after. Otherwise it would remove them one at
        // a time.
        await using var hub = await Begin(server, "stable-after = 3s");

        // A node that called another too early waits five seconds before it calls again. If the links refused that
        // call, the two nodes that should survive would lose each other as well.
        await Task.WhenAll(hub.Links.Select(link => link.WhenCarryingAsync(connections: 2)));
        var committed = CommittedByAnother(hub);
        foreach (var link in hub.Links)
            link.Refuse();
        hub.Links[0].Cut();

        // The old leader keeps committing rounds, but cannot finish the job.
        var goesOn = LogLine.Of(hub.Nodes[0].System, "Committed aggregation");
        _federation.Brake.HoldAt(Rounds);
        await goesOn;
        // In production, the process exits when this task completes.
        await hub.Nodes[0].System.WhenTerminated.WaitAsync(Timeout);
        await hub.Nodes[0].DisposeAsync();
        _federation.Brake.Release();
        await committed;
        await EndsWithoutTheFirst(hub, server);
    }

    /// <summary>
    /// The link to each node is slow. Heartbeats share that link with the messages of remote aggregation.
    /// </summary>
    [Test]
    [Category("Slow")]
    public async Task A_slow_link_removes_no_node_from_the_cluster()
    {
        using var server = Postgres.Start();
        await using var hub = await Begin(server, "stable-after = 1s, roles = [coordinator, aggregator]");
        var opened = hub.Nodes[1..].Select(node => LogLine.Of(node.System, ": summing the vectors")).ToArray();
        foreach (var link in hub.Links)
            link.BytesPerSecond = 128_000;
        _federation.Brake.Release();

        var ended = await hub.Nodes[0].Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(),
            Timeout);

        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
        Assert.That(_federation.ResultOf("small"), Is.EqualTo(await SmallFederation.Simulated(hub.Job)));
        await await Task.WhenAny(opened);
        Assert.That(TermOf(server), Is.EqualTo(hub.Term), "the leader never changed");
        // What 'cluster show' says, at a node that does not lead.
        Assert.That(
            hub.Nodes[1].Operators!.Nodes()
                .Select(node => $"{node.Address} {node.Status} {node.IsLeader}"),
            Is.EquivalentTo(hub.Links.Select((link, index) => $"{link.Address} up {index == 0}")));
    }

    // Starts three nodes with links that can be cut, and holds a job in its third round. The first node leads. Each
    // link carries the messages to its node.
    private async Task<LinkedHub> Begin(Postgres server, string cluster)
    {
        server.CreateDatabase("hub");
        var job = _federation.WriteJob(keys: $"training {{ rounds = {Rounds} }}");
        Link[] links = [.. Enumerable.Range(0, 3).Select(_ => new Link()).OrderBy(link => link.Port)];
        var (files, hubs) = _federation.WriteHubNodes(3, "patience = 60s",
            $"listen = \"{Link.Behind}\"\n{cluster}", server.Section("hub"), [.. links.Select(link => link.Address)]);
        var hub = new LinkedHub(job, links, []);
        foreach (var file in files)
        {
            var node = await StartNode(file);
            links[hub.Nodes.Count].Listen();
            hub.Nodes.Add(node);
            if (hub.Nodes.Count == 1)
                await NodeHistory.WaitFor(node, "is JOINING itself");
            else
                await Leading(hub.Nodes[0]);
        }
        // Only nodes that are up count towards a majority. With just two up, the first would survive the split.
        foreach (var node in hub.Nodes)
            await ClusterMember.IsUp(node);
        await _federation.SubmitAsync("small");
        _federation.Brake.HoldAt(3);
        foreach (var hospital in SmallFederation.Hospitals)
            await StartHospital(hospital, hubs);
        await _federation.Brake.WhenHeldAsync();
        return hub with { Term = TermOf(server) };
    }

    private static long TermOf(Postgres server) => (long)server.Scalar("hub", "SELECT term FROM leader")!;

    private async Task<NodeHost> StartNode(string file)
    {
        var node = await SmallFederation.StartNode(NodeFile.Read(file));
        LogLine.Keep(node, Path.GetFileNameWithoutExtension(file), _said);
        return node;
    }

    private async Task StartHospital(string hospital, string section) =>
        LogLine.Keep(await _federation.StartHospital(hospital, section), hospital, _said);

    private static Task CommittedByAnother(LinkedHub hub) =>
        Task.WhenAny(hub.Nodes[1..].Select(node => LogLine.Of(node.System, "Committed aggregation"))).Unwrap();

    private async Task EndsWithoutTheFirst(LinkedHub hub, Postgres server)
    {
        var ended = await await Task.WhenAny(
            hub.Nodes[1..].Select(
                node => node.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(), Timeout)));

        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
        Assert.That(_federation.ResultOf("small"), Is.EqualTo(await SmallFederation.Simulated(hub.Job)));
        Assert.That(TermOf(server), Is.GreaterThan(hub.Term));
        Assert.That(server.Scalar("hub", "SELECT count(*) FROM journal WHERE manifest = 'round-committed/1'"),
            Is.EqualTo(SmallFederation.CountSums(Rounds)));
    }

    private sealed record LinkedHub(string Job, Link[] Links, List<NodeHost> Nodes) : IAsyncDisposable
    {
        /// <summary>The first leader's term.</summary>
        public long Term { get; init; }

        public async ValueTask DisposeAsync()
        {
            foreach (var node in Nodes)
                await node.DisposeAsync();
            foreach (var link in Links)
                link.Dispose();
        }
    }

    [Test]
    public async Task A_hospital_with_a_good_certificate_gets_no_connection_among_the_hubs_nodes()
    {
        using var server = Postgres.Start();
        server.CreateDatabase("hub");
        var (files, _) = _federation.WriteHubNodes(3, "", "", server.Section("hub"));
        var plan = NodeFile.Read(files[0]);
        await using var node = await SmallFederation.StartNode(plan);
        var self = plan.Hub!.Cluster!.Self;

        Assert.That(await _federation.Office.IsLetInAsync(self, "hub"), Is.True);
        Assert.That(await _federation.Office.IsLetInAsync(self, "berlin"), Is.False);
    }

    [Test]
    [Category("Slow")]
    public async Task Two_of_three_nodes_start_the_hub_although_the_first_one_is_missing()
    {
        using var server = Postgres.Start();
        server.CreateDatabase("hub");
        var (files, _) = _federation.WriteHubNodes(3, "", "", server.Section("hub"));
        await using var second = await SmallFederation.StartNode(NodeFile.Read(files[1]));
        await using var third = await SmallFederation.StartNode(NodeFile.Read(files[2]));

        var leader = await await Task.WhenAny(Leading(second), Leading(third));

        Assert.That(
            leader.Operators!.Nodes().Select(node => node.Status == "missing"), Is.EqualTo([false, false, true]));
    }

    private static async Task<NodeHost> Leading(NodeHost node)
    {
        await node.Scheduler.Ask<LeaderProtocol.Leading>(new LeaderProtocol.WhenLeading(), Timeout);
        return node;
    }
}
