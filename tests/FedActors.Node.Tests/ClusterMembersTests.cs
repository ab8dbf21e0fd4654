using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Akka.Actor;
using FedActors.Hub.Api;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Transport;
using FedActors.Node.Configuration;
using FedActors.Node.Diagnostics;
using FedActors.Node.Hosting;
using FedActors.Protocol.Faults;
using FedActors.Runners.Patients;
using FedActors.Simulation.Rehearsals;

namespace FedActors.Node.Tests;

/// <summary>A hub of one node on SQLite, whose cluster hospitals and an aggregator join.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.Children)]
[Category("Slow")]
public sealed class ClusterMembersTests : IAsyncDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    private readonly SmallFederation _federation = new();
    private readonly string _hub = $"127.0.0.1:{FreePorts.Reserve()}";
    private readonly List<NodeHost> _nodes = [];

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes)
            await node.DisposeAsync();
        await _federation.DisposeAsync();
    }

    [Test]
    public async Task Hospitals_among_the_hubs_nodes_and_outside_train_the_model_of_the_simulation()
    {
        var job = _federation.WriteJob();
        var hub = await StartHub("hospitals = [berlin, madrid]");
        NodeHost[] members =
        [
            await _federation.StartHospital("berlin", Member()), await _federation.StartHospital("madrid", Member()),
        ];
        await _federation.StartHospital("paris");

        await EndsWithTheModelOf(job, hub);
        foreach (var member in members)
            await ClusterMember.IsUp(member);
        var nodes = await Ask(hub, new OperatorRequest.ShowCluster());
        Assert.That(nodes["nodes"]!.AsArray().Select(node => $"{node!["roles"]![0]} {node["status"]} {node["leads"]}"),
            Is.EquivalentTo((string[])["coordinator up true", "hospital up false", "hospital up false"]));
    }

    [Test]
    public async Task Cluster_show_gives_each_nodes_readiness_and_keeps_a_member_that_has_left()
    {
        _federation.WriteJob();
        var hub = await StartHub("hospitals = [berlin, madrid, paris]");
        _federation.WritePolicy("madrid", hasLedger: false);
        await ClusterMember.IsUp(await _federation.StartHospital("berlin", Member()));
        await ClusterMember.IsUp(
            await _federation.StartHospital("madrid", $"{Member()}\n{SmallFederation.PrivacySection}"));

        await _federation.StopAsync("berlin");

        string[] expected = ["hub up true", "berlin removed false", "madrid up false", "paris missing false"];
        Assert.That(async () => (await ShowAsync()).Select(node => $"{node!["name"]} {node["status"]} {node["ready"]}"),
            Is.EquivalentTo(expected).After(1).Minutes.PollEvery(100).MilliSeconds);
        var reasons = (await ShowAsync()).ToDictionary(node => $"{node!["name"]}", node => $"{node!["reason"]}");
        Assert.That(reasons["berlin"], Does.StartWith("FA-7046").And.Contain(_hub).And.Contain("berlin at 127.0.0.1"));
        Assert.That(reasons["madrid"], Does.Contain("FA-6026").And.Not.Contain("ward.ledger"));

        async Task<JsonArray> ShowAsync() => (await Ask(hub, new OperatorRequest.ShowCluster()))["nodes"]!.AsArray();
    }

    [Test]
    public async Task A_hospital_that_the_hub_does_not_name_gets_no_connection_among_its_nodes()
    {
        _federation.WriteJob();
        await StartHub("hospitals = [berlin]");
        var self = new HostPort("127.0.0.1", int.Parse(_hub.Split(':')[1]));

        Assert.That(await _federation.Office.IsLetInAsync(self, "berlin"), Is.True);
        Assert.That(await _federation.Office.IsLetInAsync(self, "paris"), Is.False);
    }

    [Test]
    public async Task An_unlisted_hospital_is_told_what_is_missing_and_joins_when_it_is_listed()
    {
        _federation.WriteJob();
        await StartHub("hospitals = [berlin]");
        var paris = await _federation.StartHospital("paris", Member());

        Assert.That(async () => (await paris.Health.CheckAsync(default)).Select(fault => fault.Code),
            Has.Some.EqualTo("FA-7173").After(2).Minutes.PollEvery(100).MilliSeconds);
        var findings = await new Doctor(TimeProvider.System, LoadedDatasets.Load)
            .ExamineAsync(_federation.Office.PathOf("paris", "node.conf"));
        Assert.That(findings.Single(finding => finding.Check == "access to the hub").Code, Is.EqualTo("FA-7173"));

        await _federation.StopAsync("hub");
        await StartHub("hospitals = [berlin, paris]");
        await ClusterMember.IsUp(paris);
    }

    [Test]
    public async Task A_listed_hospital_that_is_admitted_later_joins_without_a_restart_of_the_hub()
    {
        _federation.WriteJob();
        await StartHub("hospitals = [rome]");

        _federation.Office.Local.Enrol("rome");

        await ClusterMember.IsUp(await _federation.StartHospital("rome", Member()));
    }

    [Test]
    public async Task The_doctor_compares_clocks_for_a_hospital_in_the_hubs_cluster_too()
    {
        _federation.WriteJob();
        await StartHub("hospitals = [berlin]");

        var findings = await new Doctor(TimeProvider.System, LoadedDatasets.Load)
            .ExamineAsync(_federation.WriteHospital("berlin", section: Member()));

        Assert.That(findings.Where(finding => finding.Check == "clock against the hub's").Select(clock => clock.What),
            Is.EqualTo((string[])["both clocks agree"]));
    }

    [Test]
    public async Task A_hospital_among_the_hubs_nodes_that_is_revoked_leaves_them()
    {
        _federation.WriteJob();
        var attached = LogLine.Of((await StartHub("hospitals = [berlin]")).System, "berlin is now connected");
        var berlin = await _federation.StartHospital("berlin", Member());
        await attached;

        _federation.Office.Revoke("berlin");

        await berlin.System.WhenTerminated.WaitAsync(Timeout);
    }

    [Test]
    public async Task A_revocation_removes_no_other_hospital_from_the_hubs_nodes()
    {
        _federation.WriteJob();
        var hub = await StartHub("hospitals = [berlin, madrid]");
        var members = new List<NodeHost>();
        foreach (var hospital in (string[])["berlin", "madrid"])
        {
            var attached = LogLine.Of(hub.System, $"{hospital} is now connected");
            members.Add(await _federation.StartHospital(hospital, Member()));
            await attached;
            await ClusterMember.IsUp(members[^1]);
        }

        _federation.Office.Revoke("berlin");

        await members[0].System.WhenTerminated.WaitAsync(Timeout);
        Assert.That((await Ask(hub, new OperatorRequest.ShowCluster()))["nodes"]!.AsArray()
            .Count(node => $"{node!["roles"]![0]} {node["status"]}" == "hospital up"), Is.EqualTo(1));
    }

    [Test]
    public async Task A_hospital_leaves_the_nodes_of_a_hub_whose_key_was_replaced()
    {
        _federation.WriteJob();
        await StartHub("hospitals = [berlin]");
        var (office, berlin) = (_federation.Office, await _federation.StartHospital("berlin", Member()));
        await ClusterMember.IsUp(berlin);

        office.ReplaceKey("hub", "new-hub");
        office.Local.Publish("berlin");

        await berlin.System.WhenTerminated.WaitAsync(Timeout);
    }

    [Test]
    public async Task A_member_stops_when_the_last_node_of_its_hub_has_left()
    {
        _federation.WriteJob();
        var hub = await StartHub("hospitals = [berlin]");
        var berlin = await _federation.StartHospital("berlin", Member());
        await ClusterMember.IsUp(berlin);

        await hub.DisposeAsync();

        await berlin.System.WhenTerminated.WaitAsync(Timeout);
    }

    [Test]
    public async Task A_program_that_answers_no_handshake_does_not_stop_the_hub()
    {
        _federation.WriteJob();
        var hub = await StartHub("hospitals = [berlin]");
        using var stranger = new TcpListener(IPAddress.Loopback, 0);
        stranger.Start();
        var address = new HostPort("127.0.0.1", ((IPEndPoint)stranger.LocalEndpoint).Port);
        var failed = LogLine.Of(hub.System, $"{address}");

        HubCluster.ResolveGateway(address, hub.System).Tell(new SessionProtocol.Broken(default));
        using (var call = await stranger.AcceptSocketAsync().WaitAsync(Timeout))
            await call.ReceiveAsync(new byte[4096]);
        await failed;

        await ClusterMember.IsUp(await _federation.StartHospital("berlin", Member()));
        Assert.That(CoordinatedShutdown.Get(hub.System).ShutdownReason, Is.Null);
    }

    [Test]
    public async Task An_aggregator_on_another_node_adds_the_same_sums()
    {
        var job = _federation.WriteJob();
        var hub = await StartHub();
        var aggregator = await StartAggregator(hub);
        var opened = LogLine.Of(aggregator.System, "Aggregation study.small#3: summing the vectors on this node");
        foreach (var hospital in SmallFederation.Hospitals)
            await _federation.StartHospital(hospital);

        await EndsWithTheModelOf(job, hub);
        await opened;
        var nodes = (await Ask(aggregator, new OperatorRequest.ShowCluster()))["nodes"]!.AsArray();
        Assert.That(nodes.Select(node => $"{node!["roles"]![0]} {node["status"]} {node["leads"]}"),
            Is.EquivalentTo((string[])["coordinator up true", "aggregator up false"]));
        Assert.That(() => Ask(aggregator, new OperatorRequest.ListJobs()), Throws.TypeOf<FaultException>()
            .With.Message.StartsWith($"FA-7102: This node does not lead the hub. The leader is {_hub}."));
        Assert.That(((NodeHost[])[hub, aggregator]).Select(node =>
            node.System.Settings.Config.HasPath("petabridge.cmd.port")), Is.All.False);
    }

    [Test]
    public async Task An_aggregator_that_dies_in_the_middle_of_a_round_costs_neither_the_round_nor_its_model()
    {
        var job = _federation.WriteJob();
        var hub = await StartHub();
        var aggregator = await StartAggregator(hub);
        var opened = LogLine.Of(aggregator.System, "Aggregation study.small#4: summing the vectors on this node");
        var lost = LogLine.Of(hub.System, "falling back to summing the vectors");
        _federation.Brake.HoldAt(4, hospital: "paris");
        await _federation.StartHospitals();

        await opened;
        ((ExtendedActorSystem)aggregator.System).Abort();

        await lost;
        _federation.Brake.Release();
        await EndsWithTheModelOf(job, hub);
        Assert.That((await Ask(hub, new OperatorRequest.ListRounds()))["failedAttempts"]!.AsArray(), Is.Empty);
    }

    private Task<NodeHost> StartHub(string cluster = "") => _federation.StartHubWith("small",
        $"patience = 60s\ncluster {{ nodes = [\"{_hub}\"], self = \"{_hub}\", stable-after = 1s\n"
            + $"{cluster} }}");

    // Starts an aggregator and waits until the hub's leader knows about it.
    private async Task<NodeHost> StartAggregator(NodeHost hub)
    {
        var file = _federation.Office.PathOf("hub", "aggregator.conf");
        File.WriteAllText(file, $$"""
            node {
              role = hub, data = aggregator, hub.management.port = off
              hub.cluster {
                nodes = ["{{_hub}}"], self = "127.0.0.1:{{FreePorts.Reserve()}}", roles = [aggregator]
              }
            }
            """);
        var node = await SmallFederation.StartNode(NodeFile.Read(file));
        _nodes.Add(node);
        var cluster = Akka.Cluster.Cluster.Get(hub.System);
        var isUp = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        hub.System.ActorOf(Props.Create<Watcher>(isUp));
        await isUp.Task.WaitAsync(Timeout);
        Assert.That(cluster.State.Members.Count, Is.EqualTo(2));
        return node;
    }

    private string Member() =>
        $"attachment = member\ncluster {{ nodes = [\"{_hub}\"], self = \"127.0.0.1:{FreePorts.Reserve()}\" }}";

    private async Task EndsWithTheModelOf(string job, NodeHost hub)
    {
        var ended = await hub.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(), Timeout);

        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
        Assert.That(_federation.ResultOf("small"), Is.EqualTo(await SmallFederation.Simulated(job)));
    }

    private static async Task<JsonNode> Ask(NodeHost hub, OperatorRequest request)
    {
        await foreach (var reply in HubCommands.RunAsync(hub.Operators!, request, CancellationToken.None))
            return reply.ReadJson();
        throw new InvalidOperationException($"The hub did not answer {request.GetType().Name}.");
    }

    /// <summary>Waits until an aggregator is up.</summary>
    private sealed class Watcher : ReceiveActor
    {
        public Watcher(TaskCompletionSource isUp)
        {
            Akka.Cluster.Cluster.Get(Context.System).Subscribe(Self, typeof(Akka.Cluster.ClusterEvent.MemberUp));
            Receive<Akka.Cluster.ClusterEvent.CurrentClusterState>(state => See(state.Members));
            Receive<Akka.Cluster.ClusterEvent.MemberUp>(up => See([up.Member]));

            void See(IEnumerable<Akka.Cluster.Member> members)
            {
                if (members.Any(member => member.HasRole(ClusterRole.Aggregating)
                    && member.Status == Akka.Cluster.MemberStatus.Up))
                    isUp.TrySetResult();
            }
        }
    }
}
