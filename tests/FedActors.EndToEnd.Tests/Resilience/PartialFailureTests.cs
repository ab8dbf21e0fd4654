using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Net.Sockets;
using System.Runtime.Versioning;
using System.Text.Json;
using FedActors.Protocol.Identity;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>The hub nodes at the other end of a hospital's blocked links.</summary>
public enum LinkEnd { Leader, Standby, LeaderAndStandby }

/// <summary>
/// What a hospital's firewall drops. If it drops only the connections to one side's cluster port, the other side can
/// still connect.
/// </summary>
public enum Dropped { InboundPackets, OutboundPackets, AllPackets, InboundConnections, OutboundConnections }

/// <summary>
/// Links fail while all nodes run. Three hub nodes, three hospitals, PostgreSQL and its synchronous replica each have
/// a machine. One hospital is a cluster member, and two use HTTPS. The Cake target Failovers runs these tests.
/// </summary>
[SupportedOSPlatform("linux")]
[Category("ManyRuns")]
[Category(Needs.Programs)]
[Category(Needs.Root)]
[SuppressMessage("Structure", "NUnit1032", Justification = "SharedNodes disposes the servers and the network.")]
public sealed class PartialFailureTests : SharedNodes
{
    public const string BlockedLink = "FA-7046";

    private const string Member = "berlin";
    private const string Operator = "operator";
    private const int PrimaryMachine = 6;
    private const int ReplicaMachine = 7;

    private MachineNetwork _network = null!;
    private Postgres _primary = null!;
    private Postgres _replica = null!;

    [Test]
    public async Task A_leader_that_alone_loses_the_database_hands_over_within_a_minute()
    {
        var (job, leader) = await BeginAsync();
        var successor = Federation.SaysNextAsync(ClusterNodes.Leads, ListStandbys(leader));
        var outage = Stopwatch.StartNew();

        CutOffDatabase(leader);
        Federation.Brake.Release();

        await successor;
        var takeover = outage.Elapsed;
        await TestContext.Out.WriteLineAsync($"A new leader served after {takeover.TotalSeconds:0.0} s.");
        Assert.That(takeover, Is.LessThan(TimeSpan.FromMinutes(1)));
        Assert.That(await Federation.EndAsync(leader), Is.EqualTo(1));
        await job.EndsAsUndisturbedAsync();
        Assert.That(Federation.Exited, Is.EqualTo([leader]));
        _network.Unblock();
    }

    [Test]
    public async Task Nodes_that_all_lose_the_database_say_so_and_continue_when_it_returns()
    {
        var (job, _) = await BeginAsync();
        var noticed = Task.WhenAll(
            Federation.Hubs.Select(hub => Federation.SaysNextAsync("cannot reach the database", hub)));

        foreach (var hub in Federation.Hubs)
            CutOffDatabase(hub);
        Federation.Brake.Release();

        await noticed;
        // This delay is the outage under test. It outlasts the time after which a leader would hand over.
        await Task.Delay(TimeSpan.FromSeconds(45));
        foreach (var hub in Federation.Hubs)
            WaitUntilShown(hub, "reason", "database");
        _network.Unblock();
        await job.EndsAsUndisturbedAsync();
        Assert.That(Federation.Exited, Is.Empty);
    }

    [TestCase(LinkEnd.Leader, Dropped.InboundPackets)]
    [TestCase(LinkEnd.Leader, Dropped.OutboundConnections)]
    [TestCase(LinkEnd.Standby, Dropped.OutboundPackets)]
    [TestCase(LinkEnd.Standby, Dropped.InboundConnections)]
    [TestCase(LinkEnd.LeaderAndStandby, Dropped.AllPackets)]
    public async Task A_member_with_a_blocked_link_stays_offline_and_no_hub_node_stops(LinkEnd end, Dropped dropped)
    {
        var (job, leader) = await BeginAsync();
        var standby = ListStandbys(leader)[0];
        string[] hubs = end switch
        {
            LinkEnd.Leader => [leader],
            LinkEnd.Standby => [standby],
            _ => [leader, standby],
        };
        await job.HoldOnlyAsync(Member);
        var reported = Federation.SaysNextAsync(BlockedLink, Federation.Hubs);

        foreach (var hub in hubs)
            BlockMember(hub, dropped);

        AssertNamesBothEnds(await reported, hubs);
        Assert.That(await Federation.EndAsync(Member), Is.EqualTo(1));
        Federation.Start(Member);
        Federation.Brake.Release();
        await Federation.WhoSaysAsync(BlockedLink, Member);
        WaitUntilShown(Member, "status", "removed");
        _network.Unblock();
        await job.EndsAsUndisturbedAsync();
        Assert.That(Federation.Exited, Is.Empty);
    }

    [Test]
    public async Task A_blocked_link_between_two_hub_nodes_stops_only_the_younger([Values] bool isOlderLeading)
    {
        var (job, leader) = await BeginAsync();
        var standbys = ListStandbys(leader);
        var older = isOlderLeading ? leader : standbys[1];
        var younger = standbys[0];
        // A restart makes it the youngest node.
        await RestartAsync(younger);

        _network.Separate(Federation.MachineOf(older), Federation.MachineOf(younger));

        Assert.That(await Federation.EndAsync(younger), Is.EqualTo(1));
        await job.EndsAsUndisturbedAsync();
        Assert.That(Federation.Exited, Is.EqualTo([younger]));
        _network.Unblock();
    }

    [Test]
    public async Task The_hub_follows_a_database_failover_even_when_the_old_primary_returns_as_a_standby()
    {
        var (job, leader) = await BeginAsync();
        await job.HoldOnlyAsync(Member);

        _primary.Kill();
        _replica.Promote();
        await job.AdvanceAsync(2);
        _primary.RestartAsReplicaOf(_replica);
        await job.AdvanceAsync(2);

        // The next leader and the restarted node open new connections, and the standby is first in their list.
        await RestartAsync(leader);
        await job.EndsAsUndisturbedAsync();
        Assert.That(Federation.Exited, Is.Empty);
        await StopNodesAsync();
    }

    [Test]
    public async Task With_100_ms_of_delay_and_2_percent_of_packet_loss_a_job_finishes_and_no_node_stops()
    {
        // A packet between two nodes crosses two cables. One to the database crosses only one.
        foreach (var node in Federation.Nodes)
            _network.Slow(Federation.MachineOf(node), delayMilliseconds: 50, lossPercent: 1);
        Assert.That(await MeasureRoundTripAsync(Member), Is.GreaterThanOrEqualTo(TimeSpan.FromMilliseconds(100)));
        var clock = Stopwatch.StartNew();

        var (job, _) = await BeginAsync();
        await job.FinishAsync();

        await TestContext.Out.WriteLineAsync($"The job took {clock.Elapsed.TotalSeconds:0.0} s.");
        await job.EndsAsUndisturbedAsync();
        Assert.That(Federation.Exited, Is.Empty);
        await StopNodesAsync();
    }

    protected override ProcessFederation CreateFederation()
    {
        _network = Own(new MachineNetwork(ReplicaMachine + 1));
        var replicaHost = _network.Hosts[ReplicaMachine];
        _primary = Own(Postgres.Start(_network.Hosts[PrimaryMachine], _network.On(PrimaryMachine), replicaHost));
        _replica = Own(_primary.StartReplica(replicaHost, _network.On(ReplicaMachine)));
        var federation = new ProcessFederation(_primary, hubNodes: 3, _network)
        {
            Members = [Member],
            HasHospitalMachines = true,
            Replica = _replica,
        };
        federation.Office.Enrol(Role.Operator, Operator);
        federation.Write("patience = 10s, management.port = off");
        return federation;
    }

    private async Task<(HeldJob Job, string Leader)> BeginAsync()
    {
        var job = await HoldAsync($"job-{Guid.NewGuid():N}");
        return (job, await job.FindLeaderAsync());
    }

    private string[] ListStandbys(string leader) => [.. Federation.Hubs.Except([leader])];

    private async Task RestartAsync(string hub)
    {
        Assert.That(await Federation.EndAsync(hub, "TERM"), Is.Zero);
        Federation.Start(hub);
        await Federation.WhoSaysAsync(ProcessFederation.IsUp, hub);
    }

    private void CutOffDatabase(string hub)
    {
        _network.Separate(Federation.MachineOf(hub), PrimaryMachine);
        _network.Separate(Federation.MachineOf(hub), ReplicaMachine);
    }

    private void BlockMember(string hub, Dropped dropped)
    {
        var (hubMachine, memberMachine) = (Federation.MachineOf(hub), Federation.MachineOf(Member));
        var (hubAddress, memberAddress) = (Federation.ClusterAddressOf(hub), Federation.ClusterAddressOf(Member));
        if (dropped == Dropped.InboundPackets)
            _network.Block(memberMachine, hubAddress.Host);
        else if (dropped == Dropped.OutboundPackets)
            _network.Block(hubMachine, memberAddress.Host);
        else if (dropped == Dropped.InboundConnections)
            _network.Block(hubMachine, memberAddress.Host, memberAddress.Port);
        else if (dropped == Dropped.OutboundConnections)
            _network.Block(memberMachine, hubAddress.Host, hubAddress.Port);
        else
            _network.Separate(hubMachine, memberMachine);
    }

    private void AssertNamesBothEnds(string reporter, string[] hubs)
    {
        var line = Federation.HeardOf(reporter).Split('\n')
            .Last(one => one.Contains(BlockedLink, StringComparison.Ordinal));
        var named = hubs.Where(hub => line.Contains($"{Federation.ClusterAddressOf(hub)}", StringComparison.Ordinal));
        Assert.That(line, Does.Contain($"{Federation.ClusterAddressOf(Member)}"));
        Assert.That(named, Is.Not.Empty, line);
    }

    private void WaitUntilShown(string node, string key, string text) =>
        Assert.That(() => Show(node, key), Does.Contain(text).After(1).Minutes.PollEvery(500).MilliSeconds, node);

    // One value from a node's entry in 'cluster show'; empty if the command fails or does not list the node.
    private string Show(string node, string key)
    {
        var (exitCode, output, _) =
            Fedactors.RunHere("cluster", "show", "--json", "--identity", Federation.Office.IdentityOf(Operator));
        if (exitCode != 0)
            return "";
        using var listing = JsonDocument.Parse(output);
        var address = $"{Federation.ClusterAddressOf(node)}";
        var entries = listing.RootElement.GetProperty("nodes").EnumerateArray()
            .Where(entry => entry.GetProperty("address").GetString() == address);
        return string.Concat(entries.Select(entry => entry.GetProperty(key).GetString()));
    }

    private async Task<TimeSpan> MeasureRoundTripAsync(string node)
    {
        var address = Federation.ClusterAddressOf(node);
        using var client = new TcpClient();
        var clock = Stopwatch.StartNew();
        await client.ConnectAsync(address.Host, address.Port);
        return clock.Elapsed;
    }
}
