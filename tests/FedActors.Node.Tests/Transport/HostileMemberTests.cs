using System.Text;
using Akka.Actor;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Infrastructure.Transport;
using FedActors.Node.Configuration;
using FedActors.Node.Hosting;
using FedActors.Protocol.Identity;
using FedActors.Runners.Patients;
using FedActors.Simulation.Rehearsals;
using static FedActors.Node.Tests.Transport.AkkaFrames;

namespace FedActors.Node.Tests.Transport;

/// <summary>
/// Attacks a hub and the member hospital berlin through their cluster ports. The hub also lists madrid, but not paris.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category("Slow")]
[NonParallelizable]
public sealed class HostileMemberTests : IAsyncDisposable
{
    private readonly SmallFederation _federation = new();
    private readonly Address _hub = Reserve(), _berlin = Reserve(), _own = Reserve();
    private NodeHost _hubNode = null!, _berlinNode = null!;
    private string _job = "";
    private long _loggedCharacters;

    private MemberIdentity Madrid => field ??= _federation.Office.Open("madrid");

    [SetUp]
    public async Task StartCluster()
    {
        _job = _federation.WriteJob();
        var nodes = $"nodes = [\"127.0.0.1:{_hub.Port}\"]";
        _hubNode = await StartNode(_federation.WriteHub(
            $"cluster {{ {nodes}, self = \"127.0.0.1:{_hub.Port}\", hospitals = [berlin, madrid] }}"));
        var isAttached = LogLine.Of(_hubNode.System, "berlin is now connected");
        await _federation.SubmitAsync("small");
        _berlinNode = await StartNode(_federation.WriteHospital("berlin",
            section: $"attachment = member\ncluster {{ {nodes}, self = \"127.0.0.1:{_berlin.Port}\" }}"));
        await isAttached;
        await ClusterMember.IsUp(_berlinNode);
    }

    public async ValueTask DisposeAsync()
    {
        await _berlinNode.DisposeAsync();
        await _hubNode.DisposeAsync();
        await _federation.DisposeAsync();
    }

    [Test]
    public async Task A_peer_is_let_in_only_if_it_is_listed_and_claims_no_address_of_another()
    {
        using var paris = _federation.Office.Open("paris");

        Assert.That(await IsLetIn(Madrid, _berlin, claimed: _own), Is.True);
        Assert.That(await IsLetIn(paris, _berlin, claimed: _own), Is.False, "an unlisted hospital");
        Assert.That(await IsLetIn(Madrid, _berlin, claimed: _hub), Is.False, "posing as the hub");
        Assert.That(await IsLetIn(Madrid, _hub, claimed: _berlin), Is.False, "posing as another hospital");
        Assert.That(await IsLetIn(Madrid, _berlin, claimed: _berlin), Is.False, "posing as the node itself");
        await FinishJob();
    }

    [Test]
    public async Task A_hospital_that_takes_over_an_address_gets_no_mail_that_was_meant_for_another()
    {
        var takeover = RawPeer.AcceptAsync(Madrid, _own);
        var reader = ((ExtendedActorSystem)_hubNode.System).Provider.ResolveActorRef($"{_own}/temp/$a");

        reader.Tell(CreateMail("berlin"));
        reader.Tell(CreateMail("madrid"));

        using var madrid = await takeover;
        var received = "";
        while (!received.Contains("mail/1", StringComparison.Ordinal))
            received = Encoding.Latin1.GetString((await madrid.ReadAsync())!);
        Assert.That(received, Does.Contain("for-madrid"));
    }

    [Test]
    public async Task A_node_does_not_connect_to_a_hospital_under_a_second_address()
    {
        var alias = _berlin.WithHost("localhost");
        var isRefused = LogLine.Of(_hubNode.System, "A hospital has only one address");
        using var madrid = await RawPeer.ConnectAsync(Madrid, _hub, claimed: alias);

        await madrid!.SendAsync(Envelope($"{alias}/", $"{_hub}/system/cluster/heartbeatReceiver", Heartbeat(alias)));

        await isRefused;
    }

    [Test]
    public async Task A_revocation_ends_a_connection_that_is_already_open()
    {
        using var madrid = await RawPeer.ConnectAsync(Madrid, _hub, _own);
        var isApplied = LogLine.Of(_hubNode.System, "Left: madrid");

        _federation.Office.Revoke("madrid");
        await isApplied;
        await madrid!.SendAsync(Envelope($"{_own}/", $"{_hub}/system/cluster/heartbeatReceiver", Heartbeat(_own)));

        await madrid.WaitUntilClosedAsync();
    }

    [Test]
    public Task Hostile_frames_cost_little_memory_and_log_and_do_not_disturb_a_job() => Fuzz(firstSeed: 0, count: 150);

    [Test]
    [Category("ManyRuns")]
    public Task New_hostile_frames_cost_little_memory_and_log() =>
        Fuzz(firstSeed: Random.Shared.Next(int.MaxValue / 2), count: 3000);

    private static Address Reserve() => HubCluster.GetAddress(new HostPort("127.0.0.1", FreePorts.Reserve()));

    private static SessionProtocol.Mail CreateMail(string name) =>
        new([new SessionProtocol.Envelope(default, new HospitalId(name), false, 1, 1, $"for-{name}", 0, 1, default)]);

    private static async Task<bool> IsLetIn(MemberIdentity identity, Address node, Address claimed)
    {
        using var peer = await RawPeer.ConnectAsync(identity, node, claimed);
        return peer is not null;
    }

    // Each seed sends a few frames as the hub or as a listed hospital. An empty frame then ends the connection, which
    // shows that the node has read the others.
    private async Task Fuzz(int firstSeed, int count)
    {
        using var hub = _federation.Office.Open("hub");
        (MemberIdentity From, Address To)[] routes = [(Madrid, _hub), (Madrid, _berlin), (hub, _berlin)];
        var memoryBefore = GC.GetTotalMemory(forceFullCollection: true);
        var logBefore = Interlocked.Read(ref _loggedCharacters);

        for (var seed = firstSeed; seed < firstSeed + count; seed++)
        {
            var (from, to) = routes[seed % routes.Length];
            var allocatedBefore = GC.GetTotalAllocatedBytes();
            using var peer = await RawPeer.ConnectAsync(from, to, _own)
                ?? throw new AssertionException($"Seed {seed}: the node no longer answers.");
            foreach (var frame in new HostileFrames(new Random(seed), _own, to, _hub).Draw())
                await peer.SendAsync(frame);
            await peer.SendAsync([]);
            await peer.WaitUntilClosedAsync();
            Assert.That(GC.GetTotalAllocatedBytes() - allocatedBefore, Is.LessThan(200 << 20), $"Seed {seed}");
        }

        var seeds = $"{count} seeds from {firstSeed}";
        Assert.That(GC.GetTotalMemory(forceFullCollection: true) - memoryBefore, Is.LessThan(50 << 20), seeds);
        Assert.That(Interlocked.Read(ref _loggedCharacters) - logBefore, Is.InRange(1, 300_000), seeds);
        await FinishJob();
    }

    private Task<NodeHost> StartNode(string file)
    {
        _federation.Study.Approve(file);
        var log = new LogListener(line => Interlocked.Add(ref _loggedCharacters, line.Length));
        return NodeHost.StartAsync(NodeFile.Read(file), TimeProvider.System, LoadedDatasets.Load, log);
    }

    private async Task FinishJob()
    {
        await _federation.StartHospital("madrid");
        await _federation.StartHospital("paris");
        var ended = await _hubNode.Scheduler.Ask<SchedulerProtocol.Ended>(
            new SchedulerProtocol.WhenEnded(), TimeSpan.FromSeconds(90));

        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
        Assert.That(_federation.ResultOf("small"), Is.EqualTo(await SmallFederation.Simulated(_job)));
    }
}
