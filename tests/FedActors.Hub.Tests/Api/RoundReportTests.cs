using System.Collections.Immutable;
using FedActors.Hub.Api;
using FedActors.Hub.Coordinators;
using FedActors.Hub.RoundSupervisors;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Infrastructure.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Tests.Api;

public sealed class RoundReportTests
{
    private static readonly DateTimeOffset Now = DateTimeOffset.UnixEpoch;
    private static readonly HospitalId Berlin = new("berlin"), Paris = new("paris");

    private static readonly Fault Full =
        new(InfrastructureFaults.DiskLow, "The disk of the hub's database is full.", "", "Free it.");

    [Test]
    public void The_command_writes_the_warning_about_a_start_from_an_unfinished_job()
    {
        var status = JobCommands.Describe(Job("second", JobStage.Done), "") with { UnfinishedStart = "first" };

        Assert.That(ReplyText.Write(new OperatorRequest.WatchJob("second"), status, Now),
            Does.Contain("FA-4085").And.Contain("first"));
    }

    [Test]
    public void A_job_that_waits_says_the_true_reason_and_the_remedy()
    {
        var (first, second) = (Job("first", JobStage.Waiting), Job("second", JobStage.Waiting));
        var view = View([first, second], attached: true);
        Assert.That(
            RoundReport.DescribeWait(view, first, Full), Is.EqualTo($"Job first is waiting. {Full.What} {Full.Fix}"));
        Assert.That(RoundReport.DescribeWait(view, second, null), Does.StartWith("Job second will start soon"));
        Assert.That(RoundReport.DescribeWait(View([first], attached: false), first, null),
            Does.Contain("Offline: berlin, paris"));
        var away = View([first], attached: false);
        away = away with { Hospitals = [away.Hospitals[0] with { Suspended = "audit" }, away.Hospitals[1]] };
        Assert.That(
            RoundReport.DescribeWait(away, first, null), Does.EndWith("operator: berlin. Offline: paris"));

        var told = Job("first", JobStage.Waiting, "another set of hospitals");
        Assert.That(RoundReport.DescribeWait(View([told], attached: true), told, null),
            Does.Contain("another set of hospitals"));
        var paused = Job("first", JobStage.Paused, "maintenance");
        view = View([paused, second], attached: true);
        Assert.That(RoundReport.DescribeWait(view, paused, Full),
            Does.Contain("operator resumes it").And.Contain("maintenance"));
        Assert.That(RoundReport.DescribeWait(view, second, null), Does.StartWith("Job second will start soon"));
    }

    [Test]
    public void A_job_that_has_just_begun_is_not_said_to_wait() => Assert.That(
        RoundReport.DescribeWait(View([Job("first", JobStage.Running)], attached: true), Job("first", JobStage.Waiting),
            null),
        Is.EqualTo("Job first is running."));

    [Test]
    public void A_job_between_two_rounds_is_no_news_unless_something_holds_it_up()
    {
        var running = Job("first", JobStage.Running);
        var waiting = Job("second", JobStage.Waiting);
        var view = View([running, waiting], attached: true);

        Assert.That(RoundReport.IsUnblocked(view, running, storage: null));
        Assert.That(RoundReport.IsUnblocked(view, running, Full), Is.False);
        Assert.That(RoundReport.IsUnblocked(view, waiting, storage: null), Is.False);
    }

    [Test]
    public void Progress_shows_the_round_its_elapsed_time_and_the_time_per_round()
    {
        var job = Job("first", JobStage.Running) with
        {
            Progress = new JobPace(11, Now, TimeSpan.FromSeconds(2)),
        };
        Assert.That(List(job, Now.AddMinutes(5)),
            Does.Contain("training round 12 of at most 60 for 5 min, 2.0 s per round"));
        Assert.That(List(job with { Stage = JobStage.Done }, Now),
            Does.Contain("11 training rounds, 2.0 s per round"));
        Assert.That(List(Job("first", JobStage.Waiting), Now), Does.Not.Contain("round"));
    }

    [Test]
    public void Similar_attempts_are_reported_once_and_a_suspended_hospital_is_shown_as_suspended()
    {
        var failures = Enumerable.Range(1, 12).Select(attempt => new FederationEvent.AttemptFailed(
            Now, new RoundId("first", 1, attempt),
            attempt < 12 ? SumFaults.SecaggTooFew : JobFaults.TooFewHospitals,
            "too few", [new Dropout(Paris, RoundPhase.Training, DropReason.Silent, "")])).ToImmutableArray();
        var job = Job("first", JobStage.Failed, "over");

        string Text(bool isLast) => Explain(
            View([job], attached: true, "new scanner"), job, new JobProtocol.JobRecords([], failures), null, Now,
            isLast);

        Assert.That(Text(isLast: false), Does.Contain("Attempts 1 to 11 failed, FA-5001")
            .And.Contain("Attempt 12 failed, FA-4001"));
        Assert.That(Text(isLast: false).Split('\n'), Has.Length.LessThan(12));
        Assert.That(Text(isLast: true), Does.Not.Contain("1 to 11").And.Contain("Attempt 12"));
        Assert.That(Text(isLast: true),
            Does.Contain("It is suspended: new scanner").And.Contain("'hospitals resume paris'"));
    }

    [Test]
    public void A_round_that_waits_for_an_absent_hospital_says_when_it_goes_on_and_who_is_left_out()
    {
        var job = Job("first", JobStage.Running, "The job trains without rome.");
        var open = new RoundStatus(
            new RoundId("first", 1, 1), RoundPhase.Training, Now, Now.AddHours(1), [Berlin, Paris], [], []);
        var view = View([job], attached: false) with { Timeout = TimeSpan.FromSeconds(30) };

        string Text(int seconds) => Explain(
            view, job, new JobProtocol.JobRecords([], []), open, Now.AddSeconds(seconds), false);

        Assert.That(Text(seconds: 5), Does.Contain("Waiting for paris, which is offline, last heard 5 s ago")
            .And.Contain("continues without it after 30 s").And.Contain("without rome"));
        Assert.That(Text(seconds: 31), Does.Contain("Too few other hospitals remain, so the aggregation waits"));
    }

    [Test]
    public void A_round_report_says_that_a_disconnected_hospital_is_away()
    {
        var record = new FederationEvent.AttemptFailed(Now, new RoundId("first", 1, 1), JobFaults.TooFewHospitals,
            "too few", [new Dropout(Paris, RoundPhase.Training, DropReason.Silent, "")]);
        var job = Job("first", JobStage.Failed, "over");

        var text = Explain(
            View([job], attached: false), job, new JobProtocol.JobRecords([], [record]), null, Now, false);

        Assert.That(text, Does.Contain("The hospital is offline.").And.Contain("Start the hospital's node"));
    }

    private static string List(SchedulerProtocol.JobView job, DateTimeOffset now) =>
        ReplyText.Write(new OperatorRequest.ListJobs(), new JobListing([JobCommands.Describe(job, "")]), now);

    private static string Explain(
        SchedulerProtocol.View view, SchedulerProtocol.JobView job, JobProtocol.JobRecords records, RoundStatus? open,
        DateTimeOffset now, bool isLast) => ReplyText.Write(
            new OperatorRequest.ExplainRound(Last: isLast), RoundReport.Explain(view, job, 1, records, open), now);

    private static SchedulerProtocol.JobView Job(string name, JobStage stage, string reason = "")
    {
        var signed = MadeUpHub.SignJob(new ParticipationRules { Minimum = 2 });
        signed = signed with { Outline = signed.Outline with { Rounds = 60 } };
        var journaled = stage == JobStage.Running ? JobStage.Waiting : stage;
        var job = new ScheduledJob(name, signed, Now, journaled, reason, IsToEnd: false);
        return new SchedulerProtocol.JobView(job, stage);
    }

    private static SchedulerProtocol.View View(ImmutableArray<SchedulerProtocol.JobView> jobs, bool attached,
        string? suspended = null) =>
        new(jobs, [new(Berlin, attached, Now, null), new(Paris, attached, Now, suspended)]);
}
