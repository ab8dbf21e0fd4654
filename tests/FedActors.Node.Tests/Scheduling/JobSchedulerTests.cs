using System.Collections.Immutable;
using Akka.Actor;
using Akka.TestKit;
using FedActors.Hub.Coordinators;
using FedActors.Hub.Faults;
using FedActors.Hub.Gateway;
using FedActors.Hub.Scheduling;
using FedActors.Hub.Services;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Simulation.Federation;

namespace FedActors.Node.Tests.Scheduling;

/// <summary>Tests the scheduler and its Coordinators with hospitals that are connected but never answer.</summary>
public sealed class JobSchedulerTests : ActorTest
{
    private static readonly ImmutableArray<HospitalId> Hospitals =
        [.. SmallFederation.Hospitals.Select(name => new HospitalId(name))];

    private readonly PaperStudy _study = new(EphemeralKeys.Create(Hospitals).Hub);
    private TestProbe _gateway = null!;
    private IActorRef _scheduler = ActorRefs.Nobody;
    private Func<IActorRef> _open = null!;

    [SetUp]
    public void Start()
    {
        var hospitals = new RemoteHospitals(() => Hospitals, TimeSpan.FromMinutes(10), TimeProvider.System);
        _gateway = CreateTestProbe();
        hospitals.Open(Sys.ActorOf(ApprovingGateway.Props(_gateway)));
        foreach (var hospital in Hospitals)
            hospitals.Receive(hospital);
        var hub = new HubServices(
            hospitals, ActorRefs.Nobody, TimeProvider.System, new HubContext(hospitals, _study.Hub));
        _open = () => Sys.ActorOf(JobScheduler.Props(hub));
        _scheduler = _open();
        Accepted(new SchedulerProtocol.Propose(_study.Signed));
    }

    [Test]
    public void A_paused_job_keeps_no_other_job_waiting()
    {
        Submit("first");
        ExpectBeginning("first");
        Accepted(new SchedulerProtocol.Pause("study.first", "maintenance"));

        Submit("second");
        ExpectBeginning("second");
        Assert.That(Stages(), Is.EqualTo(new[] { JobStage.Paused, JobStage.Running }));
    }

    [Test]
    public async Task An_ended_job_keeps_no_actor_and_still_answers_questions()
    {
        Submit("small");
        ExpectBeginning("small");
        var coordinator = _gateway.LastSender;
        await WatchAsync(coordinator);
        Accepted(new SchedulerProtocol.Abort("study.small", "A test."));
        await ExpectTerminatedAsync(coordinator);

        Assert.That(
            Ask<JobProtocol.JobRecords>(
                new SchedulerProtocol.Ask("study.small", new JobProtocol.RecordsRequested())).Committed,
            Is.Empty);

        var reader = LastSender;
        await WatchAsync(reader);
        await ExpectTerminatedAsync(reader);
    }

    [Test]
    public async Task A_hub_that_starts_again_knows_how_far_a_paused_job_is()
    {
        Submit("small");
        Accepted(new SchedulerProtocol.Pause("study.small", "maintenance"));
        await _scheduler.GracefulStop(TimeSpan.FromSeconds(30));

        _scheduler = _open();

        // The Coordinator answers the scheduler before it answers this question.
        Ask<JobProtocol.JobRecords>(new SchedulerProtocol.Ask("study.small", new JobProtocol.RecordsRequested()));
        Assert.That(Jobs()[0].Progress?.Committed, Is.EqualTo(0));
    }

    [Test]
    public void A_person_with_too_many_unfinished_jobs_is_refused_until_one_ends()
    {
        // The other jobs wait for the model of the first, so they do not begin.
        Submit("first");
        for (var job = 1; job < UserQuota.MaxUnfinished; job++)
            _scheduler.Tell(Sign($"j{job}"), ActorRefs.Nobody);

        Assert.That(
            Ask<SchedulerProtocol.CommandRefused>(Sign("last")).Faults[0].Number, Is.EqualTo(HubFaults.QuotaReached));
        Accepted(new SchedulerProtocol.Abort("study.j1", "A test."));
        Accepted(Sign("last"));

        SchedulerProtocol.Submit Sign(string job) => _study.Sign(SmallFederation.JobText(job, "start-from = first"));
    }

    private void Submit(string job) => Accepted(_study.Sign(SmallFederation.JobText(job)));

    private void ExpectBeginning(string job) => _gateway.FishForMessage<GatewayMachine.SendToHospital>(
        say => (say.Message as KeyProtocol.AnnouncementRequested)?.Id.Job == $"study.{job}");

    private void Accepted(object command) =>
        Assert.That(Ask<SchedulerProtocol.CommandAccepted>(command).WasNew, Is.True);

    private ImmutableArray<SchedulerProtocol.JobView> Jobs() =>
        Ask<SchedulerProtocol.View>(new SchedulerProtocol.ViewRequested()).Jobs;

    private IEnumerable<JobStage> Stages() => Jobs().Select(job => job.Stage);

    private T Ask<T>(object question)
    {
        _scheduler.Tell(question, TestActor);
        return ExpectMsg<T>();
    }
}
