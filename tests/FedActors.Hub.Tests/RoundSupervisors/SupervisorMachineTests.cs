using System.Collections.Immutable;
using FedActors.Hub.Faults;
using FedActors.Hub.RoundSupervisors;
using FedActors.Hub.SecureAggregators;
using FedActors.Hub.Services;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Exchanges;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;
using static FedActors.Protocol.Messages.RoundProtocol;

namespace FedActors.Hub.Tests.RoundSupervisors;

/// <summary>One attempt with five hospitals that may be silent, or lie. The fault simulator plays whole jobs.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class SupervisorMachineTests : IDisposable
{
    private static readonly ImmutableArray<HospitalId> Ids = MadeUpStudy.NameHospitals(5);
    private static readonly RoundId Id = new("heparin.job", 2, 1);

    private readonly MadeUpStudy _study = new(Ids);
    private readonly MadeUpHub _hospitals = new(Ids);
    private readonly Dictionary<Peer, AggregatorMachine> _aggregators = [];
    private readonly List<Effect> _effects = [];
    private readonly List<object> _events = [];
    private readonly SupervisorMachine _machine;

    public SupervisorMachineTests() =>
        _machine = new SupervisorMachine(new HubContext(_hospitals, new HubIdentity(_study.HubKey, _study.Roster)));

    private object? Outcome =>
        _effects.OfType<Effect.Send>().SingleOrDefault(send => send.To == Peer.Parent)?.Message;

    private SupervisionProtocol.RoundFailed Failure => (SupervisionProtocol.RoundFailed)Outcome!;

    private IEnumerable<Effect.TellHospital> Inboxes =>
        _effects.OfType<Effect.TellHospital>().Where(told => told.Message is Inbox);

    public void Dispose()
    {
        _machine.Dispose();
        _study.Dispose();
    }

    [Test]
    public void A_direct_attempt_has_one_question_for_each_hospital_and_no_event()
    {
        Open(isGuarded: false);

        foreach (var id in Ids)
            Handle(CreateUpload(id));

        Assert.That(((SupervisionProtocol.RoundClosed)Outcome!).Sum.Vector.Words.TakeBytes(), Is.All.EqualTo(5));
        Assert.That(_effects.OfType<Effect.TellHospital>().Select(told => told.Hospital), Is.EqualTo(Ids));
        Assert.That(_events, Is.Empty);
    }

    [Test]
    public void A_direct_attempt_has_no_sum_without_one_hospital_and_names_it([Values] bool hasOtherView)
    {
        Open(isGuarded: false);
        foreach (var id in Ids[1..])
            Handle(CreateUpload(id));

        Handle(hasOtherView ? CreateUpload(Ids[0]) with { View = Digest.Of([1]) } : new PendingHospitals.Due());

        Assert.That(Failure.Number, Is.EqualTo(HubFaults.DirectAttemptLost));
        Assert.That(Failure.Dropped.Single().Hospital, Is.EqualTo(Ids[0]));
    }

    [Test]
    public void One_hospital_can_neither_end_the_job_nor_have_a_round_repeated(
        [Values(DropReason.Done, DropReason.Rejected)] DropReason reason, [Values(1, 2)] int senders)
    {
        Open(isGuarded: true);

        foreach (var id in Ids[..senders])
        {
            Handle(new Declined(Id, id, reason, "") { Subject = 1 });
            Handle(new Declined(Id, id, reason, "") { Subject = 1 });
        }
        foreach (var id in Ids[senders..])
            Handle(CreateDeal(id));

        Assert.That((Outcome as SupervisionProtocol.Agreed)?.Reason, Is.EqualTo(senders == 2 ? reason : null));
        Assert.That(Inboxes.Select(told => told.Hospital), Is.EqualTo(senders == 2 ? [] : Ids[1..]));
    }

    [Test]
    public void Only_hospitals_of_a_sum_can_have_its_round_repeated()
    {
        Open(isGuarded: true, previous: Ids[1..]);

        foreach (var id in Ids[..2])
            Handle(new Declined(Id, id, DropReason.Rejected, "") { Subject = 1 });

        Assert.That(Outcome, Is.Not.InstanceOf<SupervisionProtocol.Agreed>());
    }

    [TestCase("declines")]
    [TestCase("is unreachable")]
    [TestCase("is gone")]
    [TestCase("is silent")]
    [TestCase("deals nonsense")]
    public void A_guarded_attempt_goes_on_without_a_hospital_that(string problem)
    {
        Open(isGuarded: true);
        _hospitals.Gone.Add(Ids[0]);
        foreach (var id in Ids[1..])
            Handle(CreateDeal(id));
        Assert.That(Inboxes, Is.Empty);

        Handle(problem switch
        {
            "declines" => new Declined(Id, Ids[0], DropReason.Refused, $"No.\n\e[2J{new string('x', 9000)}"),
            "is unreachable" => new Signal.Undelivered(Ids[0], new AttemptClosed(Id)),
            "is gone" => new PendingHospitals.Tick(),
            "is silent" => new PendingHospitals.Due(),
            _ => CreateDeal(Ids[0]) with { Envelopes = [] },
        });

        Assert.That(Inboxes.Select(told => told.Hospital), Is.EqualTo(Ids[1..]));
        var dropout = ((RoundEvent.DealersFixed)_events.Single()).Dropped.Single();
        Assert.That(dropout.Detail, Is.Not.Empty.And.Not.Match("[\n\e]").And.Length.LessThan(3000));
    }

    [Test]
    public void One_dropout_too_many_ends_the_attempt_with_a_fault_that_names_the_dropouts()
    {
        Open(isGuarded: true);
        foreach (var id in Ids[2..])
            Handle(CreateDeal(id));

        Handle(new PendingHospitals.Due());

        Assert.That(Failure.Number, Is.EqualTo(JobFaults.TooFewHospitals));
        Assert.That(Failure.Reason, Does.Contain("h1, h2"));
    }

    [TestCase(1)]
    [TestCase(2)]
    public void An_aggregator_that_fails_is_replaced_once(int failures)
    {
        Open(isGuarded: false);
        foreach (var id in Ids[1..])
            Handle(CreateUpload(id));

        for (var failure = 0; failure < failures; failure++)
            Handle(new AggregationProtocol.AggregatorLost("there", "It is away."), _aggregators.Keys.Last());
        Handle(CreateUpload(Ids[0]));

        if (failures == 1)
            Assert.That(((SupervisionProtocol.RoundClosed)Outcome!).Sum.Vector.Words.TakeBytes(), Is.All.EqualTo(5));
        else
            Assert.That(Failure.Reason, Does.Contain("It is away."));
    }

    [Test]
    public void Large_vectors_are_added_where_they_arrive([Values] bool isLarge)
    {
        Open(isGuarded: false);

        Handle(CreateUpload(Ids[0]) with { Vector = MadeUpHub.Fill(1, isLarge ? 2 * Payload.MaxInlineBytes : 8) });

        Assert.That(_effects.OfType<StartAggregator>().Single().MayBeRemote, Is.EqualTo(!isLarge));
    }

    private static Upload CreateUpload(HospitalId id) =>
        new(Id, View: default, MadeUpHub.Contribute(id), MadeUpHub.Fill(1));

    private static Deal CreateDeal(HospitalId id)
    {
        return new Deal(
            Id, new Dealer(id, default, default, Fill(SecretKey.Size)), default, Fill(GuardedAttempt.EnvelopeSize));

        static ImmutableArray<ByteString> Fill(int bytes) => [.. Ids.Select(_ => new ByteString(new byte[bytes]))];
    }

    private void Open(bool isGuarded, ImmutableArray<HospitalId>? previous = null)
    {
        var offer = new RoundOffer(Id, Generation: default, KeyId: default, Serial: 2, isGuarded, Ids, Ids);
        var order = new SupervisionProtocol.BeginRound(
            new Offered(offer, OfferStage.Usual), _study.Authorization.SignedJob, Absent: []);
        Handle(order with { Previous = previous ?? Ids });
    }

    private void Handle(object input, Peer? sender = null)
    {
        var reaction = _machine.Handle(input, sender ?? Peer.Nobody, DateTimeOffset.UnixEpoch);
        _events.AddRange(reaction.Events);
        _effects.AddRange(reaction.Effects);
        foreach (var send in reaction.Effects.OfType<Effect.Send>().Where(send => send.To is Peer.Child))
        {
            _aggregators.TryAdd(send.To, new AggregatorMachine());
            var answers = _aggregators[send.To].Handle(send.Message, Peer.Parent, DateTimeOffset.UnixEpoch).Effects;
            foreach (var answer in answers.OfType<Effect.Send>())
                Handle(answer.Message, send.To);
        }
    }
}
