using System.Collections.Immutable;
using Akka.Actor;
using FedActors.Actors.Site;
using FedActors.Core.Aggregation;
using FedActors.Core.Hub;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;

namespace FedActors.Actors.Tests;

/// <summary>When hospitals share memory, the aggregator limits how many of them have an offer at once.</summary>
public sealed class PlainAggregatorTests : VirtualTimeTest
{
    private static readonly RoundId Id = new("small", 1, 1);
    private static readonly JobPlan Plan = Plans.Small();
    private static readonly int AtOnce = PlainSumMachine.LeastAtOnce;
    private static readonly ImmutableArray<HospitalId> Cohort =
        [.. Enumerable.Range(0, AtOnce + 3).Select(h => new HospitalId($"h{h:000}"))];

    [Test]
    public void No_more_hospitals_train_at_once_than_the_memory_they_share_holds()
    {
        var aggregator = Begin(new Crowded(TestActor));

        var offered = Enumerable.Range(0, AtOnce).Select(_ => ExpectMsg<ToHospital>().Hospital).ToList();
        Assert.That(offered, Is.EqualTo(Cohort[..AtOnce]));
        ExpectNoMsg(TimeSpan.FromMilliseconds(50));
        foreach (var next in Cohort[AtOnce..])
        {
            Upload(aggregator, offered[0]);
            // The next hospital gets the free slot, and the finished hospital may discard its update.
            Assert.That(ExpectMsg<ToHospital>(), Has.Property("Hospital").EqualTo(next).And.Property("Message")
                .InstanceOf<RoundProtocol.RoundOffered>());
            Assert.That(ExpectMsg<ToHospital>(),
                Is.EqualTo(new ToHospital(offered[0], new RoundProtocol.RoundClosed(Id, null))));
            offered.RemoveAt(0);
            offered.Add(next);
        }
    }

    [Test]
    public void Giving_up_on_a_hospital_frees_its_place_for_the_next_one()
    {
        var aggregator = Begin(new Crowded(TestActor));
        for (var i = 0; i < AtOnce; i++)
            ExpectMsg<ToHospital>();

        aggregator.Tell(new SupervisionProtocol.GiveUp(Id, Cohort[1]));
        aggregator.Tell(new SupervisionProtocol.GiveUp(Id, Cohort[1]));

        Assert.That(ExpectMsg<ToHospital>().Hospital, Is.EqualTo(Cohort[AtOnce]));
        Assert.That(ExpectMsg<ToHospital>().Message, Is.InstanceOf<RoundProtocol.RoundClosed>());
        ExpectNoMsg(TimeSpan.FromMilliseconds(50));
    }

    [Test]
    public void Hospitals_with_memories_of_their_own_are_all_offered_the_round_at_once()
    {
        Begin(new Spread(TestActor));
        Assert.That(Cohort.Select(_ => ExpectMsg<ToHospital>().Hospital), Is.EqualTo(Cohort));
    }

    [Test]
    public void Hospitals_whose_uploads_stall_do_not_keep_the_others_waiting()
    {
        const int values = 4_000_000;
        var aggregator = Begin(new Spread(TestActor), values);
        ReceiveN(Cohort.Length);
        var bytes = RoundCode.Choose(Plan, round: 1, Cohort.Length, values).Bytes;
        foreach (var hospital in Cohort[..3])
            aggregator.Tell(new RoundProtocol.UpdateChunk(
                Id, hospital, 0, bytes, Digest.Of("update"u8), new(new byte[RoundProtocol.ChunkBytes])));
        aggregator.Tell(new Identify(0));
        Assert.That(ReceiveN(2).Cast<ToHospital>().Select(request => request.Hospital), Is.EqualTo(Cohort[..2]));
        ExpectMsg<ActorIdentity>();

        Advance(TimeSpan.FromSeconds(1));

        Assert.That(ExpectMsg<ToHospital>().Hospital, Is.EqualTo(Cohort[2]));
    }

    [Test]
    public void A_hospital_that_waits_for_its_turn_cannot_send_further_pieces()
    {
        const int values = 4_000_000;
        var aggregator = Begin(new Spread(TestActor), values);
        var bytes = RoundCode.Choose(Plan, round: 1, Cohort.Length, values).Bytes;
        void Send(HospitalId hospital, int offset) => aggregator.Tell(new RoundProtocol.UpdateChunk(
            Id, hospital, offset, bytes, default, new(new byte[Math.Min(RoundProtocol.ChunkBytes, bytes - offset)])));
        Send(Cohort[0], 0);
        Send(Cohort[1], 0);
        ReceiveN(Cohort.Length + 2);

        for (var offset = 0; offset < bytes; offset += RoundProtocol.ChunkBytes)
            Send(Cohort[2], offset);
        aggregator.Tell(new SupervisionProtocol.GiveUp(Id, Cohort[0]));

        Assert.That(ExpectMsg<ToHospital>(), Has.Property("Hospital").EqualTo(Cohort[2])
            .And.Property("Message").Property("FromOffset").EqualTo(RoundProtocol.ChunkBytes));
    }

    [Test]
    public void An_update_that_moves_to_a_file_is_added_unchanged([Range(1, 3)] int piecesInMemory)
    {
        byte[] update = [.. Enumerable.Range(1, 32).Select(i => (byte)i)];
        using var uploads = new UploadCollection(new ModularSum(ringBits: 32, update.Length), Cohort);
        var file = new MemoryStream();
        foreach (var (i, piece) in update.Chunk(8).Index())
        {
            if (i == piecesInMemory)
                uploads.SpoolTo(Cohort[0], file);
            uploads.Accept(new(Id, Cohort[0], 8 * i, update.Length, Digest.Of(update), new(piece)));
        }
        Assert.That(uploads.Sum, Is.EqualTo(update));
        Assert.That((file.ToArray().Length, file.CanRead), Is.EqualTo((32 - 8 * piecesInMemory, false)));
    }

    private IActorRef Begin(IHospitalDirectory hospitals, int values = 5)
    {
        var hub = new HubServices(
            hospitals, ActorRefs.Nobody, new ModelCaches(), TimeProvider.System, ActorRefs.Nobody, Identity: null);
        var aggregator = Sys.ActorOf(PlainAggregator.Props(hub));
        var offer = new RoundProtocol.RoundOffered(Id, Plan, PlanHash.Of(Plan), Digest.Of("model"u8), Cohort);
        aggregator.Tell(new SupervisionProtocol.BeginCollecting(
            Id, RoundCode.Choose(Plan, round: 1, Cohort.Length, values), offer,
            ImmutableDictionary<HospitalId, int>.Empty));
        return aggregator;
    }

    private static void Upload(IActorRef aggregator, HospitalId hospital)
    {
        var code = RoundCode.Choose(Plan, round: 1, Cohort.Length, 5);
        var update = new byte[code.Bytes];
        code.Encode(new double[code.Values], 10, update);
        aggregator.Tell(new RoundProtocol.UpdateChunk(Id, hospital, 0, update.Length, Digest.Of(update), new(update)));
    }

    private sealed record ToHospital(HospitalId Hospital, IWireMessage Message);

    private sealed class Crowded(IActorRef probe) : IHospitalDirectory
    {
        public long UpdateMemoryBytes => 1;

        public bool TryTell(HospitalId hospital, IWireMessage message, IActorRef sender)
        {
            probe.Tell(new ToHospital(hospital, message));
            return true;
        }
    }

    private sealed class Spread(IActorRef probe) : IHospitalDirectory
    {
        public bool TryTell(HospitalId hospital, IWireMessage message, IActorRef sender)
        {
            probe.Tell(new ToHospital(hospital, message));
            return true;
        }
    }
}
