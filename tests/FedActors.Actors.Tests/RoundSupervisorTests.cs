using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using Akka.TestKit;
using FedActors.Analyses.Training;
using FedActors.Core.Faults;
using FedActors.Core.Steps;
using FedActors.Hub.Adding;
using FedActors.Hub.Faults;
using FedActors.Hub.Rounds;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Actors.Tests;

public sealed class RoundSupervisorTests : VirtualTimeTest
{
    private static readonly RoundId Id = new("small", 1, 1);
    private static readonly JobPlan Plan = Plans.Small(minimum: 3, deadline: TimeSpan.FromSeconds(60), patients: 40);
    private static readonly ImmutableArray<HospitalId> Cohort = [new("a"), new("b"), new("c"), new("d")];
    private static readonly SupervisionProtocol.OpenRound Order = new(
        Id, Plan, PlanHash.Of(Plan), Digest.Of("model"u8), Digest.Of([]), Cohort);

    private readonly ConcurrentDictionary<Digest, ImmutableArray<byte>> _blobs = new();
    private readonly LocalHospitals _directory = new();
    private readonly Dictionary<HospitalId, TestProbe> _hospitals = [];
    private TestProbe _coordinator = null!;

    [SetUp]
    public void AttachHospitals()
    {
        _coordinator = CreateTestProbe("coordinator");
        foreach (var hospital in Cohort)
        {
            _hospitals[hospital] = CreateTestProbe($"hospital-{hospital}");
            _directory.Attach(hospital, _hospitals[hospital]);
        }
    }

    [Test]
    public void A_round_ends_as_soon_as_every_hospital_has_sent()
    {
        Open();
        foreach (var hospital in Cohort)
            Send(hospital);

        var ended = _coordinator.ExpectMsg<SupervisionProtocol.RoundEnded>();

        Assert.That(ended.Survivors, Is.EqualTo(Cohort));
        Assert.That(ended.Sum.TotalWeight, Is.EqualTo(40));
        Assert.That(ended.Dropped, Is.Empty);
    }

    [Test]
    public void A_hospital_that_stays_silent_is_dropped_at_the_deadline_and_named()
    {
        var supervisor = Open();
        foreach (var hospital in Cohort[..3])
            Send(hospital);
        Settle(supervisor);
        Advance(TimeSpan.FromSeconds(59));
        _coordinator.ExpectNoMsg(TimeSpan.FromMilliseconds(50));

        Advance(TimeSpan.FromSeconds(2));

        var ended = _coordinator.ExpectMsg<SupervisionProtocol.RoundEnded>();
        Assert.That(ended.Survivors, Is.EqualTo(Cohort[..3]));
        Assert.That(ended.Dropped.Select(drop => (drop.Hospital, drop.Reason)),
            Is.EqualTo(new[] { (Cohort[3], DropReason.Silent) }));
    }

    [Test]
    public void A_round_does_not_wait_for_hospitals_that_decline()
    {
        Open();
        _hospitals[Cohort[0]].FishForMessage<RoundProtocol.RoundOffered>(_ => true);
        _hospitals[Cohort[0]].Reply(new RoundProtocol.Declined(Id, Cohort[0], DropReason.Failed, "It failed."));
        foreach (var hospital in Cohort[1..])
            Send(hospital);

        Assert.That(_coordinator.ExpectMsg<SupervisionProtocol.RoundEnded>().Dropped.Single().Detail,
            Is.EqualTo("It failed."));
    }

    [Test]
    public void A_plain_update_with_an_impossible_weight_constant_or_count_costs_only_its_sender([Range(0, 3)] int word)
    {
        var code = RoundCode.Choose(Plan, round: 1, Cohort.Length, updateLength: 5);
        Open();
        Send(Cohort[0], update =>
        {
            update[(code.Values + word + 1) * code.RingBits / 8 - 1] = 0x7F;
            return update;
        });
        foreach (var hospital in Cohort[1..])
            Send(hospital);

        Assert.That(_coordinator.ExpectMsg<SupervisionProtocol.RoundEnded>().Dropped.Single(),
            Has.Property("Hospital").EqualTo(Cohort[0]).And.Property("Detail").StartsWith("FA-5026"));
    }

    [Test]
    public void A_hospitals_reason_becomes_one_short_line()
    {
        Open();
        _hospitals[Cohort[0]].FishForMessage<RoundProtocol.RoundOffered>(_ => true);
        _hospitals[Cohort[0]].Reply(
            new RoundProtocol.Declined(Id, Cohort[0], DropReason.Failed, $"No.\nforged\e[2J\u009b{new string('a', 1_000_000)}"));
        foreach (var hospital in Cohort[1..])
            Send(hospital);

        Assert.That(_coordinator.ExpectMsg<SupervisionProtocol.RoundEnded>().Dropped.Single().Detail,
            Does.StartWith("No. forged [2J a").And.Length.EqualTo(PeerText.Longest));
    }

    [Test]
    public void A_hospital_that_is_not_attached_is_named_and_not_waited_for()
    {
        _directory.Detach(Cohort[2]);
        Open();
        foreach (var hospital in Cohort.Remove(Cohort[2]))
            Send(hospital);

        var dropped = _coordinator.ExpectMsg<SupervisionProtocol.RoundEnded>().Dropped.Single();

        Assert.That((dropped.Hospital, dropped.Detail),
            Is.EqualTo((Cohort[2], "Not asked: away.")));
    }

    [Test]
    public void A_round_does_not_wait_for_a_lost_hospital_if_the_others_are_enough()
    {
        var hub = Hub() with { Hospitals = new Left(_directory, Cohort[2]) };
        var supervisor = _coordinator.ChildActorOf(RoundSupervisor.Props(Id, Plan.Cohort, hub));
        _coordinator.Send(supervisor, Order);
        foreach (var hospital in Cohort.Remove(Cohort[2]))
            Send(hospital);
        Settle(supervisor);

        Advance(TimeSpan.FromSeconds(1));

        var dropped = _coordinator.ExpectMsg<SupervisionProtocol.RoundEnded>().Dropped.Single();
        Assert.That((dropped.Hospital, dropped.Detail),
            Is.EqualTo((Cohort[2], "Its connection to the hub was lost.")));
    }

    [Test]
    public void Too_few_updates_at_the_deadline_end_the_attempt_without_a_sum()
    {
        var supervisor = Open();
        Send(Cohort[0]);
        Send(Cohort[1]);
        Settle(supervisor);

        Advance(TimeSpan.FromSeconds(61));

        var failed = _coordinator.ExpectMsg<SupervisionProtocol.RoundFailed>();
        Assert.That(failed.Number, Is.EqualTo(HubFaults.TooFewHospitals));
        Assert.That(failed.Dropped.Select(drop => drop.Hospital), Is.EqualTo(Cohort[2..]));
    }

    [Test]
    public void A_hospital_with_an_update_of_the_wrong_length_is_dropped_and_the_round_goes_on()
    {
        Open();
        Send(Cohort[0], bytes => bytes[..^4]);
        foreach (var hospital in Cohort[1..])
            Send(hospital);

        var ended = _coordinator.ExpectMsg<SupervisionProtocol.RoundEnded>();

        Assert.That(ended.Survivors, Is.EqualTo(Cohort[1..]));
        Assert.That(ended.Dropped.Single().Reason, Is.EqualTo(DropReason.Malformed));
    }

    [Test]
    public async Task A_supervisor_that_is_stopped_while_hospitals_train_asks_them_again_and_ends_with_the_same_sum()
    {
        var first = Open();
        Send(Cohort[0]);
        foreach (var hospital in Cohort[1..])
            _hospitals[hospital].FishForMessage<RoundProtocol.RoundOffered>(_ => true);
        Settle(first);
        await first.GracefulStop(TimeSpan.FromSeconds(10));

        Open();
        foreach (var hospital in Cohort)
            Send(hospital);

        Assert.That(_coordinator.ExpectMsg<SupervisionProtocol.RoundEnded>().Sum.TotalWeight, Is.EqualTo(40));
    }

    [Test]
    public async Task A_supervisor_that_is_stopped_after_the_survivor_set_opens_the_same_sum_and_asks_no_hospital()
    {
        var first = Open();
        foreach (var hospital in Cohort)
            Send(hospital);
        var before = _coordinator.ExpectMsg<SupervisionProtocol.RoundEnded>();
        await first.GracefulStop(TimeSpan.FromSeconds(10));

        _coordinator.Send(Supervisor(), Order);

        var again = _coordinator.ExpectMsg<SupervisionProtocol.RoundEnded>();
        Assert.That(again.Sum.Mean, Is.EqualTo(before.Sum.Mean));
        Assert.That(again.Survivors, Is.EqualTo(before.Survivors));
        foreach (var hospital in _hospitals.Values)
            hospital.ExpectNoMsg(TimeSpan.FromMilliseconds(20));
    }

    [Test]
    public async Task A_running_sum_that_is_lost_after_the_survivor_set_ends_the_attempt_with_its_own_number()
    {
        var first = Open();
        foreach (var hospital in Cohort)
            Send(hospital);
        _coordinator.ExpectMsg<SupervisionProtocol.RoundEnded>();
        await first.GracefulStop(TimeSpan.FromSeconds(10));
        _blobs.Clear();

        _coordinator.Send(Supervisor(), Order);

        Assert.That(_coordinator.ExpectMsg<SupervisionProtocol.RoundFailed>().Number,
            Is.EqualTo(FileFaults.BlobDamaged));
    }

    [TestCase(typeof(RoundEvent.Opened), true)]
    [TestCase(typeof(RoundEvent.Opened), false)]
    [TestCase(typeof(RoundEvent.SurvivorSetFixed), true)]
    [TestCase(typeof(RoundEvent.SurvivorSetFixed), false)]
    public void The_supervisor_never_acts_on_an_event_that_the_journal_could_not_write(Type @event, bool rejected)
    {
        if (rejected)
            Journal.RejectWrites(@event.IsInstanceOfType);
        else
            Journal.FailWrites(@event.IsInstanceOfType);
        var supervisor = Watch(Supervisor());
        _coordinator.Send(supervisor, Order);
        if (@event != typeof(RoundEvent.Opened))
        {
            foreach (var hospital in Cohort)
                Send(hospital);
        }

        Assert.That(_coordinator.ExpectMsg<SupervisionProtocol.RoundFailed>().Number,
            Is.EqualTo(FileFaults.JournalFailed));
        ExpectTerminated(supervisor);
        _coordinator.ExpectNoMsg(TimeSpan.FromMilliseconds(20));
        if (@event == typeof(RoundEvent.Opened))
            _hospitals[Cohort[0]].ExpectNoMsg(TimeSpan.FromMilliseconds(20));
    }

    [Test]
    public void Closing_a_plain_round_deletes_the_running_sum_and_notifies_no_hospital()
    {
        var supervisor = Watch(Open());
        foreach (var hospital in Cohort)
            Send(hospital);
        _coordinator.ExpectMsg<SupervisionProtocol.RoundEnded>();
        Assert.That(_blobs, Has.Count.EqualTo(1));

        _coordinator.Send(supervisor, new SupervisionProtocol.CloseRound(Id, Digest.Of("next"u8)));

        ExpectTerminated(supervisor);
        foreach (var hospital in _hospitals.Values)
            Assert.That(hospital.ReceiveWhile<object>(_ => true, TimeSpan.FromMilliseconds(20)),
                Has.None.InstanceOf<RoundProtocol.RoundClosed>());
        AwaitCondition(() => _blobs.IsEmpty, TimeSpan.FromSeconds(5), TimeSpan.FromMilliseconds(10));
    }

    [TestCase(false, "FA-9001")]
    [TestCase(true, "FA-3004")]
    public void An_aggregator_that_fails_ends_the_attempt_with_a_fault_that_names_type_and_place(
        bool isDisk, FaultNumber number)
    {
        Exception cause = isDisk ? new IOException("No space left on device") : new InvalidOperationException("row 7");
        var hub = Hub() with { Hospitals = new Failing(cause) };

        _coordinator.Send(_coordinator.ChildActorOf(RoundSupervisor.Props(Id, Plan.Cohort, hub)), Order);

        var failed = _coordinator.ExpectMsg<SupervisionProtocol.RoundFailed>();
        Assert.That(failed.Number, Is.EqualTo(number));
        Assert.That(failed.Reason, isDisk
            ? Does.Contain("No space left on device")
            : Does.Contain("InvalidOperationException in").And.Contain("Failing.TryTell").And.Not.Contain("row 7"));
    }

    [TestCase(float.NaN)]
    [TestCase(float.PositiveInfinity)]
    public void A_single_update_that_is_not_finite_is_refused_by_name_and_the_rule_goes_on_without_it(float bad)
    {
        var plan =
            Plans.Small(minimum: 3, algorithm: Algorithm.Median, deadline: TimeSpan.FromSeconds(60), patients: 40);
        var supervisor = _coordinator.ChildActorOf(RoundSupervisor.Props(Id, plan.Cohort, Hub()));
        _coordinator.Send(supervisor, Order with { Plan = plan, PlanHash = PlanHash.Of(plan) });
        var code = RoundCode.ForSingleUpdates(RoundCode.Choose(plan, round: 1, Cohort.Length, updateLength: 5));
        foreach (var hospital in Cohort)
        {
            var bytes = new byte[code.Bytes];
            code.Encode([1, Cohort.IndexOf(hospital), 3, 4, hospital == Cohort[2] ? bad : 5], 10, bytes);
            _hospitals[hospital].FishForMessage<RoundProtocol.RoundOffered>(_ => true);
            _hospitals[hospital]
                .Reply(new RoundProtocol.UpdateChunk(Id, hospital, 0, bytes.Length, Digest.Of(bytes), new(bytes)));
        }

        var ended = _coordinator.ExpectMsg<SupervisionProtocol.RoundEnded>();

        Assert.That(ended.Dropped.Single(),
            Has.Property("Hospital").EqualTo(Cohort[2]).And.Property("Reason").EqualTo(DropReason.Malformed));
        Assert.That(ended.Sum.Mean, Is.EqualTo(new[] { 1, 1, 3, 4, 5 }));
        Assert.That(ended.Sum.TotalWeight, Is.EqualTo(30));
    }

    private IActorRef Open()
    {
        var supervisor = Supervisor();
        _coordinator.Send(supervisor, Order);
        return supervisor;
    }

    private IActorRef Supervisor() => _coordinator.ChildActorOf(RoundSupervisor.Props(Id, Plan.Cohort, Hub()));

    private HubServices Hub() =>
        new(_directory, Sys.ActorOf(Props.Create<MemoryBlobs>(_blobs)), new ModelCaches(), Clock, ActorRefs.Nobody,
            Identity: null);

    private sealed class Left(IHospitalDirectory others, HospitalId gone) : IHospitalDirectory
    {
        public bool TryTell(HospitalId hospital, IWireMessage message, IActorRef sender) =>
            others.TryTell(hospital, message, sender);

        public bool IsGone(HospitalId hospital) => hospital == gone;
    }

    private sealed class Failing(Exception cause) : IHospitalDirectory
    {
        public bool TryTell(HospitalId hospital, IWireMessage message, IActorRef sender) => throw cause;
    }

    // Plays a hospital: replies to the offer with an update of zeros and a weight of 10.
    private void Send(HospitalId hospital, Func<byte[], byte[]>? spoil = null)
    {
        var probe = _hospitals[hospital];
        probe.FishForMessage<RoundProtocol.RoundOffered>(_ => true);
        var code = RoundCode.Choose(Plan, round: 1, Cohort.Length, updateLength: 5);
        var update = new byte[code.Bytes];
        code.Encode(new double[code.Values], 10, update);
        update = spoil?.Invoke(update) ?? update;
        probe.Reply(new RoundProtocol.UpdateChunk(Id, hospital, 0, update.Length, Digest.Of(update), new(update)));
    }

    // Waits until the supervisor has opened the round and its aggregator has handled all sent messages.
    private void Settle(IActorRef supervisor)
    {
        foreach (var hospital in _hospitals.Values.Where(probe => probe.HasMessages))
            hospital.FishForMessage(message => message is RoundProtocol.RoundOffered);
        Received(supervisor).Wait(TimeSpan.FromSeconds(10));
        Received(Sys.ActorSelection(supervisor.Path / "aggregator-1").ResolveOne(TimeSpan.FromSeconds(10)).Result)
            .Wait(TimeSpan.FromSeconds(10));
    }
}
