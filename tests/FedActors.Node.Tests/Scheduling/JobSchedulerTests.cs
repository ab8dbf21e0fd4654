using System.Collections.Immutable;
using Akka.Actor;
using Akka.TestKit;
using FedActors.Core.Steps;
using FedActors.Hub.Adding;
using FedActors.Hub.Faults;
using FedActors.Hub.Gateway;
using FedActors.Hub.Jobs;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Simulation.Federation;

namespace FedActors.Node.Tests.Scheduling;

/// <summary>Tests the scheduler and its Coordinators with hospitals that are connected but never answer.</summary>
public sealed class JobSchedulerTests : ActorTest
{
    // A job that leaves its inputs open needs statistics. No hospital answers, so they do not end by themselves.
    private const string Open = "inputs { x { scale = auto } }";

    private static readonly ImmutableArray<HospitalId> Hospitals =
        [.. SmallFederation.Hospitals.Select(name => new HospitalId(name))];

    private readonly PaperStudy _study = new(ThrowawayConsortium.Of(Hospitals).Hub);
    private TestProbe _blobs = null!;
    private IActorRef _scheduler = ActorRefs.Nobody;
    private Func<IActorRef> _open = null!;

    [SetUp]
    public void Start()
    {
        var hospitals = new RemoteHospitals(() => Hospitals, TimeSpan.FromMinutes(10), TimeProvider.System);
        hospitals.Open(Sys.ActorOf(ApprovingGateway.Props(ActorRefs.Nobody)));
        foreach (var hospital in Hospitals)
            hospitals.Hear(hospital);
        _blobs = CreateTestProbe();
        _blobs.IgnoreMessages(message => message is BlobProtocol.Prune);
        // A training alone stores its first model at once. The tests see from this that a job has begun.
        var hub = new HubServices(
            hospitals, _blobs, new ModelCaches(), TimeProvider.System, _study.Hub, Plans.OnlyTraining);
        _open = () => Sys.ActorOf(JobScheduler.Props(hub));
        _scheduler = _open();
        Accepted(new SchedulerProtocol.Propose(_study.Signed));
    }

    [Test]
    public void A_paused_job_keeps_no_other_job_waiting()
    {
        Submit("first");
        _blobs.ExpectMsg<BlobProtocol.Put>();
        Accepted(new SchedulerProtocol.Pause("study.first", "maintenance"));

        Submit("second");

        _blobs.ExpectMsg<BlobProtocol.Put>();
        Assert.That(Stages(), Is.EqualTo(new[] { JobStage.Paused, JobStage.Running }));
    }

    [Test]
    public async Task An_ended_job_keeps_no_actor_and_still_answers_questions()
    {
        Submit("small");
        var start = _blobs.ExpectMsg<BlobProtocol.Put>();
        var coordinator = _blobs.LastSender;
        await WatchAsync(coordinator);
        _blobs.Reply(new BlobProtocol.Missing(start.Name));
        await ExpectTerminatedAsync(coordinator);

        Assert.That(
            Ask<JobProtocol.JobRecords>(
                new SchedulerProtocol.Ask("study.small", new JobProtocol.RecordsWanted())).Committed,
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
        Ask<JobProtocol.JobRecords>(new SchedulerProtocol.Ask("study.small", new JobProtocol.RecordsWanted()));
        Assert.That(Jobs()[0].Progress?.Committed, Is.EqualTo(0));
    }

    [Test]
    public void A_person_with_too_many_unfinished_jobs_is_refused_until_one_ends()
    {
        // These jobs wait for their weights, so none begins.
        var model = $"model {{ kind = external, trainer = own, sha256 = \"{Digest.Of([])}\", "
            + $"start = \"{Digest.Of([])}\", tensors = [\"w 2\"] }}";
        for (var job = 0; job < PersonQuota.MostUnfinished; job++)
            _scheduler.Tell(Sign($"j{job}"), ActorRefs.Nobody);

        Assert.That(Ask<SchedulerProtocol.Refused>(Sign("last")).Faults[0].Number, Is.EqualTo(HubFaults.QuotaReached));
        Accepted(new SchedulerProtocol.Abort("study.j0", "A test."));
        Accepted(Sign("last"));

        SchedulerProtocol.Submit Sign(string job) =>
            _study.Sign(SmallFederation.JobText(job, model)) with { WithWeights = true };
    }

    [Test]
    public void A_job_is_read_once_however_often_somebody_looks()
    {
        Submit("small");

        var first = Ask<SchedulerProtocol.View>(new SchedulerProtocol.ViewWanted()).Jobs[0].Run;

        Assert.That(first, Is.Not.Null);
        Assert.That(Ask<SchedulerProtocol.View>(new SchedulerProtocol.ViewWanted()).Jobs[0].Run, Is.SameAs(first));
    }

    [Test]
    public void A_job_that_leaves_its_inputs_open_is_still_one_job()
    {
        Submit("small", Open);

        Accepted(new SchedulerProtocol.Pause("study.small", "maintenance"));

        Assert.That(Stages(), Is.EqualTo(new[] { JobStage.Paused }));
    }

    [Test]
    public void A_job_ends_if_its_model_is_damaged()
    {
        Submit("small");
        var start = _blobs.ExpectMsg<BlobProtocol.Put>();
        _blobs.Reply(new BlobProtocol.Missing(start.Name));

        var ended = Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded());

        Assert.That(ended.Stage, Is.EqualTo(JobStage.Failed));
        Assert.That(ended.Reason, Does.StartWith(FileFaults.BlobDamaged.Code()));
    }

    private void Submit(string job, string keys = "") => Accepted(_study.Sign(SmallFederation.JobText(job, keys)));

    private void Accepted(object command) => Assert.That(Ask<SchedulerProtocol.Accepted>(command).WasNew, Is.True);

    private ImmutableArray<SchedulerProtocol.JobView> Jobs() =>
        Ask<SchedulerProtocol.View>(new SchedulerProtocol.ViewWanted()).Jobs;

    private IEnumerable<JobStage> Stages() => Jobs().Select(job => job.Stage);

    private T Ask<T>(object question)
    {
        _scheduler.Tell(question, TestActor);
        return ExpectMsg<T>();
    }
}
