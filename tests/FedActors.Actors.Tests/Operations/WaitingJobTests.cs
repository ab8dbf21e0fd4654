using System.Collections.Immutable;
using Akka.Actor;
using Akka.TestKit;
using FedActors.Actors.Operations;
using FedActors.Actors.Site;
using FedActors.Actors.Transport;
using FedActors.Core.Hub;
using FedActors.Core.Identity;
using FedActors.Core.Rounds;
using FedActors.Core.SecureAggregation;

namespace FedActors.Actors.Tests.Operations;

/// <summary>Six hospitals belong to the federation, and rome is away.</summary>
public sealed class WaitingJobTests : VirtualTimeTest
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(10);
    private static readonly HospitalId Rome = new("rome");

    private ImmutableArray<HospitalId> _members =
        [new("berlin"), new("madrid"), new("milan"), new("paris"), Rome, new("zurich")];
    private RemoteHospitals _hospitals = null!;
    private TestProbe _gateway = null!;
    private TestProbe _blobs = null!;
    private IActorRef _scheduler = ActorRefs.Nobody;

    [SetUp]
    public void Start()
    {
        (_gateway, _blobs) = (CreateTestProbe(), CreateTestProbe());
        _hospitals = new RemoteHospitals(() => _members, Patience, Clock);
        _hospitals.Open(_gateway);
        Hear();
        var hub = new HubServices(_hospitals, _blobs, new ModelCaches(), Clock, ActorRefs.Nobody, null)
        {
            Analyses = job => job.Name == "exact" ? new OlderThanMean(job) : TrainingRounds.Alone(job),
        };
        _scheduler = Sys.ActorOf(JobScheduler.Props(hub, _hospitals, null));
    }

    [Test]
    public async Task An_exact_job_waits_for_an_absent_hospital_until_its_deadline_and_names_it()
    {
        Tell("exact", "secure-aggregation.enabled = off");
        ExpectMsg<Scheduling.Accepted>();
        await LookAsync();
        // The coordinator reads its journal on another thread, and then reports whom it needs.
        await AwaitAssertAsync(() => Assert.That(Jobs()[0].Job.Reason, Does.Contain("rome (away)")));
        await LookAsync();
        Assert.That(Jobs()[0].Stage, Is.EqualTo(JobStage.Waiting));

        Advance(TimeSpan.FromMinutes(30));
        await LookAsync();

        Assert.That(Jobs()[0].Stage, Is.EqualTo(JobStage.Failed));
        Assert.That(Jobs()[0].Job.Reason, Does.Contain("rome (away)").And.Contain("job.cohort.patience"));
    }

    [Test]
    public async Task A_job_that_an_absent_hospital_blocks_says_so_when_it_is_submitted()
    {
        Tell("small");
        foreach (var hospital in _members.Remove(Rome))
        {
            _gateway.FishForMessage<HospitalGateway.Say>(say => say.Message is WitnessProtocol.SurvivorsAsked);
            _scheduler.Tell(new WitnessProtocol.SurvivorsRemembered(hospital, WithoutNoise.SameHospitals, _members));
        }

        Assert.That(ExpectMsg<Scheduling.Accepted>().Notice, Does.Contain("rome (away)").And.Contain("Wait for rome")
            .And.Contain("job.privacy.mode").And.Contain("policy clear-hospitals"));
        await LookAsync();
        Assert.That(Jobs()[0].Job.Reason, Does.Contain("rome (away)"));
    }

    [Test]
    public async Task Hospitals_that_do_not_answer_hold_no_job_up()
    {
        Tell("small");
        foreach (var _ in _members.Remove(Rome))
            _gateway.FishForMessage<HospitalGateway.Say>(say => say.Message is WitnessProtocol.SurvivorsAsked);
        await Received(_scheduler);

        Advance(TimeSpan.FromSeconds(2));
        Assert.That(ExpectMsg<Scheduling.Accepted>().Notice, Is.Null);

        await BeginsAsync("small");
    }

    [Test]
    public async Task A_job_whose_hospital_is_away_keeps_no_other_job_waiting()
    {
        Tell("first", "secure-aggregation.enabled = off, cohort.require = [rome]");
        Assert.That(ExpectMsg<Scheduling.Accepted>().Notice, Does.Contain("among them rome").And.Contain("rome (away)"));
        Tell("second", "secure-aggregation.enabled = off");
        ExpectMsg<Scheduling.Accepted>();

        await BeginsAsync("second");
        Assert.That(Jobs()[0].Stage, Is.EqualTo(JobStage.Waiting));
    }

    [Test]
    public async Task A_job_that_needs_a_revoked_hospital_fails_and_says_how_to_continue()
    {
        Tell("small", "secure-aggregation.enabled = off, cohort.require = [rome]");
        ExpectMsg<Scheduling.Accepted>();

        _members = _members.Remove(Rome);
        await LookAsync();
        await LookAsync();

        var job = Jobs()[0];
        Assert.That(job.Stage, Is.EqualTo(JobStage.Failed));
        Assert.That(job.Job.Reason, Does.Contain("requires 'rome'").And.Contain("start-from = small"));
        Assert.That(job.Plan, Is.Not.Null, "the next job starts from its model");
    }

    private async Task BeginsAsync(string job)
    {
        await LookAsync();
        await LookAsync();
        Assert.That(Jobs().Single(one => one.Stage == JobStage.Running).Job.Name, Is.EqualTo(job));
    }

    private async Task LookAsync()
    {
        // The scheduler starts its timer after it has answered.
        await Received(_scheduler);
        Advance(TimeSpan.FromSeconds(2));
        await Received(_scheduler);
    }

    private void Hear()
    {
        foreach (var hospital in _members.Remove(Rome))
            _hospitals.Hear(hospital);
    }

    private void Tell(string job, string keys = "") =>
        _scheduler.Tell(new Scheduling.Submit(SmallFederation.JobText(job, keys), $"{job}.conf", IsAtStart: false), TestActor);

    private ImmutableArray<Scheduling.JobView> Jobs()
    {
        _scheduler.Tell(new Scheduling.ViewWanted(), TestActor);
        return ExpectMsg<Scheduling.View>().Jobs;
    }
}
