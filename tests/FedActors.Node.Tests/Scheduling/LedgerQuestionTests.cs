using System.Collections.Immutable;
using Akka.Actor;
using Akka.TestKit;
using FedActors.Hub.Gateway;
using FedActors.Hub.Scheduling;
using FedActors.Hub.Services;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Simulation.Federation;

namespace FedActors.Node.Tests.Scheduling;

/// <summary>A scheduler whose database is new asks its hospitals where the others' privacy ledgers stood.</summary>
public sealed class LedgerQuestionTests : VirtualTimeTest
{
    private static readonly ImmutableArray<HospitalId> Hospitals =
        [.. SmallFederation.Hospitals.Select(name => new HospitalId(name))];

    private readonly EphemeralKeys _keys = EphemeralKeys.Create(Hospitals);
    private TestProbe _gateway = null!;
    private IActorRef _scheduler = ActorRefs.Nobody;

    [SetUp]
    public async Task BeginAJobWithNoise()
    {
        _gateway = CreateTestProbe();
        var hospitals = new RemoteHospitals(() => Hospitals, TimeSpan.FromMinutes(10), Clock);
        var approving = Sys.ActorOf(ApprovingGateway.Props(_gateway));
        hospitals.Open(approving);
        var study = new PaperStudy(_keys.Hub);
        foreach (var hospital in Hospitals)
            hospitals.Receive(hospital);
        _scheduler = Sys.ActorOf(JobScheduler.Props(
            new HubServices(hospitals, ActorRefs.Nobody, Clock, new HubContext(hospitals, study.Hub))));
        await _scheduler.Ask<SchedulerProtocol.CommandAccepted>(new SchedulerProtocol.Propose(study.Signed));
        var job = SmallFederation.JobText(
            "noisy", "privacy { mode = patient-local, epsilon = 2, delta = 1e-6 }");
        _scheduler.Tell(study.Sign(job), TestActor);
        // The scheduler writes the job before it asks the hospitals and sets its timer.
        // Only a reply waits for that write.
        await _scheduler.Ask<SchedulerProtocol.View>(new SchedulerProtocol.ViewRequested(), TimeSpan.FromSeconds(10));
        await Received(approving);
        await _scheduler.Ask<SchedulerProtocol.View>(new SchedulerProtocol.ViewRequested(), TimeSpan.FromSeconds(10));
        Advance(TimeSpan.FromSeconds(1));
        ExpectMsg<SchedulerProtocol.CommandAccepted>();
        foreach (var hospital in Hospitals)
            Assert.That(Told<WitnessProtocol.LedgersAsked>(hospital).Of, Is.EquivalentTo(Hospitals.Remove(hospital)));
    }

    [Test]
    public void The_job_begins_when_all_have_answered_and_hands_each_hospital_its_own_newest_head()
    {
        var (old, @new) = (HeadOf(Hospitals[2], 5), HeadOf(Hospitals[2], 9));
        Answer(Hospitals[0], old);
        Answer(Hospitals[1], @new, HeadOf(Hospitals[0], 3) with { Hospital = Hospitals[2] });
        _gateway.ExpectNoMsg(TimeSpan.FromMilliseconds(50));
        Answer(Hospitals[2]);

        Assert.That(OfferedTo(Hospitals[2]).Ledgers.Single().Head, Is.EqualTo(@new.Head));
    }

    [Test]
    public async Task A_silent_hospital_blocks_no_job()
    {
        Answer(Hospitals[0], HeadOf(Hospitals[1], 7));
        Answer(Hospitals[1]);

        // The scheduler writes the head before it goes on. Only a reply waits for that write.
        await _scheduler.Ask<SchedulerProtocol.View>(new SchedulerProtocol.ViewRequested(), TimeSpan.FromSeconds(10));
        Advance(TimeSpan.FromSeconds(10));

        Assert.That(OfferedTo(Hospitals[1]).Ledgers.Single().Head.Sequence, Is.EqualTo(7));
    }

    [Test]
    public void A_second_answer_to_one_question_is_ignored()
    {
        Answer(Hospitals[0]);
        Answer(Hospitals[0], HeadOf(Hospitals[2], 9));
        Answer(Hospitals[1]);
        Answer(Hospitals[2]);

        Assert.That(OfferedTo(Hospitals[2]).Ledgers, Is.Empty);
    }

    private void Answer(HospitalId hospital, params SignedLedgerHead[] heads) =>
        _scheduler.Tell(new WitnessProtocol.LedgersRemembered(hospital, [.. heads]), TestActor);

    private KeyProtocol.AnnouncementRequested OfferedTo(HospitalId hospital) =>
        Hospitals.ToDictionary(each => each, Told<KeyProtocol.AnnouncementRequested>)[hospital];

    private TMessage Told<TMessage>(HospitalId hospital) =>
        (TMessage)_gateway.ExpectMsg<GatewayMachine.SendToHospital>(say => say.Hospital == hospital).Message;

    private SignedLedgerHead HeadOf(HospitalId hospital, long record) => SignedLedgerHead.Sign(
        _keys.GetSecureAggregationOptions(hospital).Key, hospital, "ward",
        new LedgerHead(record, Digest.Of(BitConverter.GetBytes(record)), default));
}
