using FedActors.Hub.Cluster;
using FedActors.Hub.Gateway;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Machines;
using static FedActors.Hub.Cluster.LeaderMachine;
using static FedActors.Hub.Cluster.LeaderProtocol;

namespace FedActors.Hub.Tests.Cluster;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class LeaderMachineTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);
    private static readonly Peer Singleton = new Peer.Child("singleton"), Operator = new Peer.Child("operator");
    private static readonly SchedulerProtocol.ViewRequested Request = new();

    private readonly LeaderMachine _machine = new(Timeout);

    public void Dispose() => _machine.Dispose();

    [Test]
    public void A_node_claims_only_when_it_has_the_turn_and_has_read_its_journal()
    {
        var reader = Handle(new StartLeader()).OfType<StartReader>().Single().Child;

        Assert.That(Handle(new Lead()), Has.None.InstanceOf<Claim>());
        Assert.That(Handle(new JournalRead(), reader), Has.One.InstanceOf<Claim>());
    }

    [Test]
    public void A_request_waits_until_the_journal_of_the_new_term_is_read()
    {
        BeginClaim();
        Assert.That(Handle(Request, Operator), Is.Empty);
        var reader = Handle(new Claimed(7)).OfType<StartReader>().Single().Child;

        var effects = Handle(new JournalRead(), reader);

        Assert.That(effects[^2..], Is.EqualTo((Effect[])[new Serve(7), new Effect.Send(Scheduler, Request, Operator)]));
    }

    [Test]
    public void A_request_is_refused_when_its_operator_gives_up_and_never_runs()
    {
        var late = BeginClaim().OfType<Effect.StartTimer>().Single(timer => timer.After == Timeout).Message;
        Handle(Request, Operator);

        Assert.That(ListSent(Handle(late)), Is.EqualTo((object[])[new SchedulerProtocol.NoScheduler(true)]));
        Assert.That(ListSent(Handle(new Claimed(0))), Is.Empty);
    }

    [Test]
    public void A_node_resigns_only_when_its_claim_has_ended_and_does_not_use_the_claim([Values] bool succeeds)
    {
        BeginClaim();
        Assert.That(Handle(new Resign(), Singleton), Is.Empty);

        var effects = Handle(succeeds ? new Claimed(7) : new NotClaimed("Away."));

        Assert.That(ListSent(effects), Is.EqualTo((object[])[new Resigned()]));
        Assert.That(effects, Has.None.InstanceOf<StartReader>());
        Assert.That(effects.OfType<Effect.StartTimer>().SelectMany(timer => Handle(timer.Message)), Is.Empty);
    }

    [Test]
    public void A_leader_stops_its_writers_then_closes_its_gateway_and_only_then_has_resigned()
    {
        BeginClaim();
        Handle(new Claimed(0));

        Assert.That(Handle(new Resign(), Singleton),
            Is.EqualTo((Effect[])[new Effect.Stop(Scheduler), new Effect.Stop(LeaderMachine.Blobs)]));
        Assert.That(ListSent(Handle(Request, Operator)), Has.One.InstanceOf<SchedulerProtocol.NoScheduler>());
        Assert.That(Handle(new Signal.ChildStopped(), LeaderMachine.Blobs), Is.Empty);
        Assert.That(Handle(new Signal.ChildStopped(), Scheduler), Is.EqualTo((Effect[])[new EndGateway()]));
        Assert.That(ListSent(Handle(new GatewayMachine.GatewayClosed())), Is.EqualTo((object[])[new Resigned()]));
    }

    [Test]
    public void The_reader_of_an_abandoned_claim_neither_opens_the_gateway_nor_stops_the_node()
    {
        BeginClaim();
        var old = Handle(new Claimed(7)).OfType<StartReader>().Single().Child;
        Handle(new Resign(), Singleton);
        Handle(new Lead());
        Handle(new Claimed(8));

        Assert.That(Handle(new JournalRead(), old), Is.Empty);
        Assert.That(Handle(new Signal.ChildStopped(), old), Is.Empty);
    }

    [TestCase(8L, true)]
    [TestCase(7L, false)]
    [TestCase(null, false)]
    public void A_leader_that_writes_nothing_still_stops_after_a_later_claim(long? newest, bool stops)
    {
        BeginClaim();
        var reader = Handle(new Claimed(7)).OfType<StartReader>().Single().Child;
        var check = Handle(new JournalRead(), reader).OfType<Effect.StartTimer>().Single();
        Assert.That(Handle(check.Message), Is.EqualTo((Effect[])[new ReadTerm()]));

        var effects = Handle(new TermRead(newest));

        Assert.That(effects.Single(), Is.EqualTo(stops ? new StopFormerLeader() : (Effect)check));
    }

    [Test]
    public void A_node_that_has_resigned_does_not_stop_because_its_successor_has_claimed()
    {
        BeginClaim();
        var reader = Handle(new Claimed(7)).OfType<StartReader>().Single().Child;
        Handle(new JournalRead(), reader);
        Handle(new Resign(), Singleton);

        Assert.That(Handle(new TermRead(8)), Is.Empty);
    }

    [Test]
    public void A_journal_that_cannot_be_read_stops_the_node()
    {
        var reader = Handle(new StartLeader()).OfType<StartReader>().Single().Child;

        Assert.That(Handle(new Signal.ChildStopped(), reader), Has.One.InstanceOf<StopNode>());
    }

    private static object[] ListSent(Effect[] effects) => [.. effects.OfType<Effect.Send>().Select(one => one.Message)];

    private Effect[] BeginClaim()
    {
        var reader = Handle(new StartLeader()).OfType<StartReader>().Single().Child;
        Handle(new JournalRead(), reader);
        return Handle(new Lead());
    }

    private Effect[] Handle(object input, Peer? sender = null) =>
        [.. _machine.Handle(input, sender ?? Peer.Nobody, DateTimeOffset.UnixEpoch).Effects];
}
