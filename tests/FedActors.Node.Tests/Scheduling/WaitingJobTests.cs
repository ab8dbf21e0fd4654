using System.Collections.Immutable;
using Akka.Actor;
using FedActors.Hub.Gateway;
using FedActors.Hub.Scheduling;
using FedActors.Hub.Services;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;
using FedActors.Simulation.Federation;

namespace FedActors.Node.Tests.Scheduling;

/// <summary>Six hospitals belong to the federation, and rome is away.</summary>
public sealed class WaitingJobTests : VirtualTimeTest
{
    private const string WithoutAll = "participation.minimum = 4";

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(10);
    private static readonly HospitalId Rome = new("rome");

    private ImmutableArray<HospitalId> _members =
        [new("berlin"), new("madrid"), new("milan"), new("paris"), Rome, new("zurich")];
    private RemoteHospitals _hospitals = null!;
    private Func<HospitalId, StudyProtocol.RequestVerdict, StudyProtocol.RequestVerdict?> _answer = (_, approval) =>
        approval;
    private PaperStudy _study = null!;
    private IActorRef _gateway = ActorRefs.Nobody;
    private IActorRef _scheduler = ActorRefs.Nobody;

    [SetUp]
    public void Start()
    {
        _gateway = Sys.ActorOf(
            ApprovingGateway.Props(ActorRefs.Nobody, (say, approval) => _answer(say.Hospital, approval)));
        _study = new PaperStudy(EphemeralKeys.Create(_members).Hub);
        _hospitals = new RemoteHospitals(() => _members, Timeout, Clock);
        _hospitals.Open(_gateway);
        Receive();
        var hub = new HubServices(_hospitals, ActorRefs.Nobody, Clock, new HubContext(_hospitals, _study.Hub));
        _scheduler = Sys.ActorOf(JobScheduler.Props(hub));
        _scheduler.Tell(new SchedulerProtocol.Propose(_study.Signed), TestActor);
        ExpectMsg<SchedulerProtocol.CommandAccepted>();
    }

    [Test]
    public async Task An_exact_job_waits_for_an_absent_hospital_until_its_deadline_and_names_it()
    {
        await SubmitAsync("exact", "analysis = describe, patients = 0");
        await LookAsync();
        // The coordinator reads its journal on another thread, and then reports whom it needs.
        Assert.That(() => Jobs()[0].Scheduled.Reason, Does.Contain("rome (offline)").After(60_000, 50));
        await LookAsync();
        Assert.That(Jobs()[0].Stage, Is.EqualTo(JobStage.Waiting));

        Advance(TimeSpan.FromMinutes(30));
        await LookAsync();

        Assert.That(Jobs()[0].Stage, Is.EqualTo(JobStage.Failed));
        Assert.That(Jobs()[0].Scheduled.Reason,
            Does.Match(@"rome[a-z, ]* \(offline\)").And.Contain("job.participation.timeout"));
    }

    [Test]
    public async Task A_job_that_an_absent_hospital_blocks_says_so_when_it_is_submitted()
    {
        var accepted = await SubmitAsync("small", needsAll: true);

        Assert.That(accepted.Notice, Does.Contain("all hospitals of the study").And.Contain("rome (offline)"));
        await LookAsync();
        Assert.That(Jobs()[0].Scheduled.Reason, Does.Contain("rome (offline)"));
    }

    [Test]
    public async Task A_hospital_that_does_not_answer_holds_no_job_up()
    {
        _answer = (hospital, approval) => hospital == _members[0] ? null : approval;

        await SubmitAsync("small", WithoutAll);

        for (var look = 0; look < 8; look++)
            await LookAsync();
        await BeginsAsync("small");
    }

    [Test]
    public async Task A_job_waits_for_officers_longer_than_for_absent_hospitals()
    {
        _answer = (_, approval) => approval with { Verdict = Verdict.Pending, Reason = "It waits for the officer." };
        await SubmitAsync("small", WithoutAll);

        Advance(TimeSpan.FromHours(1));
        Receive();
        await LookAsync();
        Assert.That(Jobs()[0].Stage, Is.EqualTo(JobStage.Waiting));
        Assert.That(Jobs()[0].Scheduled.Reason, Does.Contain("It waits for the officer"));

        _answer = (_, approval) => approval;
        for (var look = 0; look < 5; look++)
            await LookAsync();
        await BeginsAsync("small");
    }

    [Test]
    public async Task A_job_whose_hospital_is_away_keeps_no_other_job_waiting()
    {
        var first = await SubmitAsync("first", "participation.require = [rome]");
        Assert.That(first.Notice, Does.Contain("including rome").And.Contain("rome (offline)"));
        await SubmitAsync("second", WithoutAll);

        await BeginsAsync("second");
        Assert.That(Jobs()[0].Stage, Is.EqualTo(JobStage.Waiting));
    }

    [Test]
    public async Task A_job_that_needs_a_revoked_hospital_fails_and_says_how_to_continue()
    {
        await SubmitAsync("small", "participation.require = [rome]");

        _members = _members.Remove(Rome);
        await LookAsync();
        await LookAsync();

        var job = Jobs()[0];
        Assert.That(job.Stage, Is.EqualTo(JobStage.Failed));
        Assert.That(job.Scheduled.Reason, Does.Contain("requires 'rome'").And.Contain("start-from = small"));
    }

    private async Task BeginsAsync(string job)
    {
        await LookAsync();
        await LookAsync();
        Assert.That(Jobs().Single(one => one.Stage == JobStage.Running).Scheduled.Name, Is.EqualTo($"study.{job}"));
    }

    private async Task LookAsync()
    {
        // The scheduler starts its timer after it has answered.
        await Received(_scheduler);
        await Received(_gateway);
        await Received(_scheduler);
        Advance(TimeSpan.FromSeconds(2));
        await Received(_scheduler);
    }

    private void Receive()
    {
        foreach (var hospital in _members.Remove(Rome))
            _hospitals.Receive(hospital);
    }

    private async Task<SchedulerProtocol.CommandAccepted> SubmitAsync(
        string job, string keys = "", bool needsAll = false)
    {
        var accepted = _scheduler.Ask<SchedulerProtocol.CommandAccepted>(
            _study.Sign(SmallFederation.JobText(job, keys), needsAll));
        // The answer waits for the scheduler's timer.
        while (!accepted.IsCompleted)
            await LookAsync();
        return await accepted;
    }

    private ImmutableArray<SchedulerProtocol.JobView> Jobs()
    {
        _scheduler.Tell(new SchedulerProtocol.ViewRequested(), TestActor);
        return ExpectMsg<SchedulerProtocol.View>().Jobs;
    }
}
