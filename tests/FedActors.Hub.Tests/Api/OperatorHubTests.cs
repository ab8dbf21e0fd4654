using System.Text.Json;
using Akka.Actor;
using FedActors.Hub.Api;
using FedActors.Hub.Faults;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using Microsoft.Extensions.Time.Testing;

namespace FedActors.Hub.Tests.Api;

/// <summary>Commands at a hub whose scheduler answers as the test says.</summary>
public sealed class OperatorHubTests : ActorTest
{
    private static readonly SignedJob Signed = MadeUpHub.SignJob(new ParticipationRules());
    private static readonly Fault Full = new(InfrastructureFaults.DiskLow, "The disk is full.", "", "Free some space.");

    [Test]
    [Category("Slow")]
    public async Task A_hub_whose_journal_fails_answers_from_memory_with_the_reason()
    {
        var (hub, scheduler) = StartHub(JobStage.Running, fault: null);
        Assert.That(await Text(hub, new OperatorRequest.ListJobs()), Does.Contain("running").And.Not.Contain("disk"));

        scheduler.Tell(PoisonPill.Instance);
        var failing = hub with { Storage = () => Full };

        Assert.That(await Text(failing, new OperatorRequest.ListJobs()),
            Does.Contain("small").And.Contain("The disk is full. Free some space."));
        Assert.That(await Text(failing, new OperatorRequest.ExplainRound()),
            Is.EqualTo("Job small is waiting. The disk is full. Free some space."));
        var refused = Assert.ThrowsAsync<FaultException>(() => Text(failing, new OperatorRequest.PauseJob("small")))!;
        Assert.That(refused.ToString(), Does.Contain("FA-7098").And.Contain("The disk is full."));
    }

    [Test]
    public void A_job_that_fails_as_soon_as_it_is_submitted_fails_the_command_with_its_own_fault()
    {
        var fault = new Fault(StudyFaults.ApprovalRefused, "The officer has refused.", "job.name", "Ask the officer.");
        var (hub, _) = StartHub(JobStage.Failed, fault);
        using var study = new MadeUpStudy(MadeUpStudy.NameHospitals(1));
        var signed = JsonSerializer.Serialize(Signed.SignedBy(study.HubKey), StudyJson.Options);
        var asAuthor = hub with { Caller = new Caller(Signed.Author, Role.Researcher) };

        var failed = Assert.ThrowsAsync<FaultException>(() => Text(asAuthor, new OperatorRequest.SubmitJob(signed)))!;

        var received = FailureReply.From(failed).ToException();
        Assert.That(received.Faults.Single(), Is.EqualTo(fault));
        Assert.That(received.ExitCode, Is.EqualTo(ExitCode.Refused));
    }

    [Test]
    public async Task A_flood_of_commands_is_refused_until_the_hour_ends()
    {
        var clock = new FakeTimeProvider();
        var hub = new OperatorHub(ActorRefs.Nobody, () => [], clock) { Caller = new Caller("eve", Role.Researcher) };
        var export = new HubAction("job export", "small", [Role.Researcher], IsJournaled: true);
        for (var k = 0; k < 1000; k++)
            await ExportAsync(hub);

        var refused = Assert.ThrowsAsync<FaultException>(() => ExportAsync(hub))!;

        Assert.That(refused.Faults.Single().Number, Is.EqualTo(HubFaults.QuotaReached));
        Assert.That(await ExportAsync(hub with { Caller = new Caller("ada", Role.Researcher) }), Is.True);
        clock.Advance(TimeSpan.FromHours(1));
        Assert.That(await ExportAsync(hub), Is.True);

        Task<bool> ExportAsync(OperatorHub by) => CommandGuard.RunAsync(by, export, () => Task.FromResult(true));
    }

    [Test]
    [NonParallelizable]
    [CappedCost]
    public async Task A_used_up_quota_blocks_no_pause_no_abort_and_no_list()
    {
        var hub = StartHub(JobStage.Running, fault: null).Hub with { Caller = new Caller("olga", Role.Operator) };
        hub = hub with { Clock = new FakeTimeProvider() };
        var export = new HubAction("members pull", "", [Role.Operator], IsJournaled: true);
        for (var entry = 0; entry < UserQuota.MaxEntriesInHour; entry++)
            await CommandGuard.RunAsync(hub, export, () => Task.FromResult(true));

        var refused = Assert.ThrowsAsync<FaultException>(() => Text(hub, new OperatorRequest.ResumeJob("small")))!;

        Assert.That(refused.Faults.Single().Number, Is.EqualTo(HubFaults.QuotaReached));
        LimitsPage.AssertNames($"{refused.Faults.Single()}", "1,000 audited", wording: "1,000 entries");
        Assert.That(await Text(hub, new OperatorRequest.PauseJob("small")), Does.Contain("will pause"));
        Assert.That(await Text(hub, new OperatorRequest.AbortJob("small")), Does.Contain("will end"));
        Assert.That(await Text(hub, new OperatorRequest.ListJobs()), Does.Contain("small"));
    }

    [Test]
    public async Task A_job_that_is_being_aborted_is_no_longer_called_running()
    {
        var (hub, _) = StartHub(JobStage.Running, fault: null, isToEnd: true);

        Assert.That(
            await Text(hub, new OperatorRequest.ListJobs()), Does.Contain("aborting").And.Not.Contain("running"));
    }

    private (OperatorHub Hub, IActorRef Scheduler) StartHub(JobStage stage, Fault? fault, bool isToEnd = false)
    {
        var job = new ScheduledJob(
            "small", Signed, DateTimeOffset.UnixEpoch, JobStage.Waiting, $"{fault}", isToEnd)
        {
            Readers = [default],
            Fault = fault,
        };
        var view = new SchedulerProtocol.View([new SchedulerProtocol.JobView(job, stage)], []);
        var scheduler = Sys.ActorOf(Props.Create<Scheduler>(view));
        return (new OperatorHub(scheduler, () => [], TimeProvider.System), scheduler);
    }

    private static async Task<string> Text(OperatorHub hub, OperatorRequest request)
    {
        await foreach (var reply in HubCommands.RunAsync(hub, request, CancellationToken.None))
            return ReplyText.Write(request, reply, hub.Clock.GetUtcNow());
        throw new InvalidOperationException($"The hub did not answer {request.GetType().Name}.");
    }

    private sealed class Scheduler : ReceiveActor
    {
        public Scheduler(SchedulerProtocol.View view)
        {
            Receive<SchedulerProtocol.ViewRequested>(_ => Sender.Tell(view));
            Receive<SchedulerProtocol.IJobCommand>(
                command => Sender.Tell(new SchedulerProtocol.CommandAccepted(command.Job, WasNew: true)));
            Receive<SchedulerProtocol.Submit>(
                _ => Sender.Tell(new SchedulerProtocol.CommandAccepted("small", WasNew: true)));
        }
    }
}
