using Akka.Actor;
using FedActors.Hub.Api;
using FedActors.Hub.Cluster;
using FedActors.Hub.Gateway;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;
using FedActors.Simulation.Federation;
using Microsoft.Data.Sqlite;

namespace FedActors.Node.Tests.Scheduling;

/// <summary>Checks how a node becomes leader and resigns. The test controls the claims in the database.</summary>
public sealed class HubLeaderTests : VirtualTimeTest
{
    private IActorRef _leader = ActorRefs.Nobody;
    private Action _claim = () => { };
    private int _claims;

    [SetUp]
    public void Start()
    {
        var identity = EphemeralKeys.Create([new("a"), new("b"), new("c")]).Hub;
        var database = new WatchedDatabase(() =>
        {
            Interlocked.Increment(ref _claims);
            _claim();
        });
        _leader = Sys.ActorOf(HubLeader.Props(new HubLeader.LeaderSettings(
            database, Sys.ActorOf(HospitalGateway.Props(identity, Clock, new HospitalFiles(Path.GetTempPath()))),
            identity,
            TimeSpan.FromSeconds(30), Clock)));
    }

    [Test]
    public void A_command_at_a_node_that_does_not_lead_is_refused_at_once_and_never_carried_out()
    {
        _leader.Tell(new SchedulerProtocol.Suspend("a", "new scanner"), TestActor);
        Assert.That(ExpectMsg<SchedulerProtocol.NoScheduler>().IsBeginning, Is.False);

        _leader.Tell(new LeaderProtocol.Lead());
        _leader.Tell(new SchedulerProtocol.ViewRequested(), TestActor);

        Assert.That(ExpectMsg<SchedulerProtocol.View>().Hospitals.Select(hospital => hospital.Suspended), Is.All.Null);
    }

    [Test]
    public async Task A_command_is_not_carried_out_after_its_operator_has_given_up()
    {
        using var away = new ManualResetEventSlim();
        _claim = () => away.Wait(TimeSpan.FromMinutes(1));
        _leader.Tell(new LeaderProtocol.Lead());
        _leader.Tell(new SchedulerProtocol.Suspend("a", "new scanner"), TestActor);
        await Received(_leader);

        Advance(OperatorHub.Timeout);
        Assert.That(ExpectMsg<SchedulerProtocol.NoScheduler>().IsBeginning, Is.True);
        away.Set();
        await _leader.Ask<LeaderProtocol.Leading>(new LeaderProtocol.WhenLeading(), TimeSpan.FromSeconds(30));

        _leader.Tell(new SchedulerProtocol.ViewRequested(), TestActor);
        Assert.That(ExpectMsg<SchedulerProtocol.View>().Hospitals.Select(hospital => hospital.Suspended), Is.All.Null);
    }

    [Test]
    public async Task A_node_that_has_resigned_does_not_try_to_lead_again()
    {
        _claim = () => throw new SqliteException("The database is away.", 14);
        var failed = LogLine.Of(Sys, "This node could not claim leadership of the hub: The database is away.");
        _leader.Tell(new LeaderProtocol.Lead());
        await failed;
        _leader.Tell(new LeaderProtocol.Resign(), TestActor);
        ExpectMsg<LeaderProtocol.Resigned>();

        Advance(TimeSpan.FromMinutes(1));

        _leader.Tell(new SchedulerProtocol.ViewRequested(), TestActor);
        Assert.That(ExpectMsg<SchedulerProtocol.NoScheduler>().IsBeginning, Is.False);
        Assert.That(_claims, Is.EqualTo(1));
    }

    /// <summary>A claim that completed after the resignation would take the leadership from the new leader.</summary>
    [Test]
    public async Task A_node_has_resigned_only_when_its_claim_has_ended()
    {
        using var answer = new ManualResetEventSlim();
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _claim = () =>
        {
            asked.SetResult();
            answer.Wait(TimeSpan.FromMinutes(1));
        };
        _leader.Tell(new LeaderProtocol.Lead());
        await asked.Task;

        _leader.Tell(new LeaderProtocol.Resign(), TestActor);
        await Received(_leader);
        Assert.That(HasMessages, Is.False);
        answer.Set();

        ExpectMsg<LeaderProtocol.Resigned>();
        _leader.Tell(new SchedulerProtocol.ViewRequested(), TestActor);
        Assert.That(ExpectMsg<SchedulerProtocol.NoScheduler>().IsBeginning, Is.False);
    }

    [Test]
    public async Task A_node_that_leads_again_claims_again()
    {
        for (var claims = 1; claims <= 2; claims++)
        {
            _leader.Tell(new LeaderProtocol.Lead());
            await _leader.Ask<LeaderProtocol.Leading>(new LeaderProtocol.WhenLeading(), TimeSpan.FromSeconds(30));
            Assert.That(_claims, Is.EqualTo(claims));
            _leader.Tell(new LeaderProtocol.Resign(), TestActor);
            ExpectMsg<LeaderProtocol.Resigned>();
        }
    }

    [Test]
    public void An_operator_is_told_which_node_to_ask()
    {
        var hub = new OperatorHub(_leader, () =>
        [
            new HubNode("hub1.example.org:7074", ["coordinator"], "up", IsLeader: false),
            new HubNode("hub2.example.org:7074", ["coordinator"], "up", IsLeader: true),
        ], Clock);

        foreach (var node in (OperatorHub[])[hub, hub with { Scheduler = ActorRefs.Nobody }])
        {
            var refused = Assert.ThrowsAsync<FaultException>(() => node.GetViewAsync(CancellationToken.None))!;
            Assert.That(refused.ExitCode, Is.EqualTo(ExitCode.NotReady));
            Assert.That(refused.Message, Does.StartWith("FA-7102: ").And.Contain("The leader is hub2.example.org:7074.")
                .And.Contain("run the command on hub2.example.org"));
        }
    }

    private sealed class WatchedDatabase(Action claiming) : MemoryDatabase
    {
        public override (StateDatabase Database, long Term) Claim()
        {
            claiming();
            return base.Claim();
        }
    }
}
