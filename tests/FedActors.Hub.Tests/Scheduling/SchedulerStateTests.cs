using FedActors.Hub.Scheduling;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Tests.Scheduling;

public sealed class SchedulerStateTests
{
    private static readonly DateTimeOffset Now = new(2026, 11, 24, 12, 0, 0, TimeSpan.Zero);

    [Test]
    public void A_retried_submission_never_undoes_an_abort_that_came_after_it()
    {
        var submitted = new SchedulerEvent.JobSubmitted(Now, "a", Sign("text of a"));
        var scheduler = SchedulerState.Empty;
        for (var turn = 0; turn < 3; turn++)
        {
            var known = scheduler.Find("a")?.CountEnds() ?? 0;
            scheduler = Then(scheduler, state => state.DecideSubmit(submitted, known));
            Assert.That(scheduler.Find("a")!.Stage, Is.EqualTo(JobStage.Waiting));

            scheduler = Then(scheduler, End("a", JobStage.Aborted, "why"));

            Assert.That(Events(scheduler.DecideSubmit(submitted, known)), Is.Empty);
        }
    }

    [Test]
    public void Jobs_keep_the_order_in_which_they_came_and_end_in_any_order()
    {
        var scheduler = With(Submit("a"), Submit("b"), End("b", JobStage.Done, ""));

        Assert.That(scheduler.Jobs.Select(job => (job.Name, job.Stage)),
            Is.EqualTo(new[] { ("a", JobStage.Waiting), ("b", JobStage.Done) }));
        Assert.That(scheduler.LastEnded!.Name, Is.EqualTo("b"));
    }

    [TestCase(JobStage.Done, 0)]
    [TestCase(JobStage.Failed, 1)]
    [TestCase(JobStage.Aborted, 1)]
    public void Resubmitting_resumes_a_failed_or_aborted_job(JobStage stage, int events)
    {
        var scheduler = With(Submit("a"), End("a", stage, "why"));

        var decision = scheduler.DecideSubmit(new(Now, "a", Sign("text of a")));

        Assert.That(Events(decision), Has.Length.EqualTo(events));
        Assert.That(Then(scheduler, _ => decision).Find("a")!.Stage,
            Is.EqualTo(events == 1 ? JobStage.Waiting : stage));
    }

    [Test]
    public void The_same_file_twice_is_one_job()
    {
        var scheduler = With(Submit("a"));

        Assert.That(Events(scheduler.DecideSubmit(new(Now, "a", Sign("text of a")))), Is.Empty);
    }

    [Test]
    public void Another_file_under_a_known_name_is_refused() =>
        Assert.That(With(Submit("a")).DecideSubmit(new(Now, "a", Sign("another text"))),
            Is.InstanceOf<Decision<SchedulerEvent>.Rejected>());

    [Test]
    public void Only_its_author_can_resume_a_job() => Assert.That(
        With(Submit("a"), End("a", JobStage.Failed, ""))
            .DecideSubmit(new(Now, "a", Sign("text of a") with { Author = "eve" })),
        Is.InstanceOf<Decision<SchedulerEvent>.Rejected>());

    [Test]
    public void An_abort_is_noted_once_and_the_job_keeps_its_turn_until_it_has_ended()
    {
        var scheduler = With(Submit("a"), state => state.DecideAbort("a", "why", Now));

        Assert.That(scheduler.Find("a"),
            Is.EqualTo(new ScheduledJob("a", Sign("text of a"), Now, JobStage.Waiting, "why", true)));
        Assert.That(Events(scheduler.DecideAbort("a", "why", Now)), Is.Empty);
    }

    [TestCase("b")]
    [TestCase("a")]
    public void An_unknown_or_finished_job_cannot_be_aborted(string job) => Assert.That(
        With(Submit("a"), End("a", JobStage.Done, "")).DecideAbort(job, "why", Now),
        Is.InstanceOf<Decision<SchedulerEvent>.Rejected>());

    [Test]
    public void A_job_ends_once()
    {
        var scheduler = With(Submit("a"), End("a", JobStage.Aborted, ""));

        Assert.That(Events(scheduler.DecideAbort("a", "again", Now)), Is.Empty);
    }

    [Test]
    public void A_paused_job_keeps_its_turn_and_continues_when_it_is_resumed()
    {
        var scheduler = With(Submit("a"), Submit("b"), state => state.DecidePause("a", "why", Now));

        Assert.That(scheduler.Find("a"),
            Is.EqualTo(new ScheduledJob("a", Sign("text of a"), Now, JobStage.Waiting, "why", false, true)));
        Assert.That(Events(scheduler.DecidePause("a", "why", Now)), Is.Empty);
        Assert.That(Events(scheduler.DecidePause("a", "Audit.", Now)),
            Is.EqualTo([new SchedulerEvent.JobPaused(Now, "a", "why. Audit.")]));
        Assert.That(Events(scheduler.DecideSubmit(new(Now, "a", Sign("text of a")))), Is.Empty);
        Assert.That(Then(scheduler, state => state.DecideResume("a", Now)).Find("a"), Is
            .EqualTo(new ScheduledJob("a", Sign("text of a"), Now, JobStage.Waiting, "", false)));
        Assert.That(Events(scheduler.DecideResume("b", Now)), Is.Empty);
    }

    [Test]
    public void A_paused_job_can_be_aborted_and_an_aborted_job_cannot_be_paused()
    {
        var scheduler = With(Submit("a"), state => state.DecidePause("a", "why", Now),
            state => state.DecideAbort("a", "enough", Now));

        Assert.That(scheduler.Find("a")!.IsToEnd, Is.True);
        Assert.That(scheduler.DecidePause("a", "why", Now), Is.InstanceOf<Decision<SchedulerEvent>.Rejected>());
        var over = Then(scheduler, End("a", JobStage.Aborted, "enough"));
        Assert.That(over.DecidePause("a", "why", Now), Is.InstanceOf<Decision<SchedulerEvent>.Rejected>());
        Assert.That(over.DecideResume("a", Now), Is.InstanceOf<Decision<SchedulerEvent>.Rejected>());
        Assert.That(over.DecideResume("b", Now), Is.InstanceOf<Decision<SchedulerEvent>.Rejected>());
        Assert.That(Then(over, state => state.DecideSubmit(new(Now, "a", Sign("text of a")))).Find("a")!.IsPaused,
            Is.False);
    }

    [Test]
    public void Suspending_or_resuming_a_hospital_twice_writes_only_one_event()
    {
        var berlin = new HospitalId("berlin");
        var scheduler = With(_ => SchedulerState.Empty.DecideSuspend(berlin, "why", Now));

        Assert.That(scheduler.Suspended[berlin], Is.EqualTo("why"));
        Assert.That(Events(scheduler.DecideSuspend(berlin, "why", Now)), Is.Empty);
        var again = Then(scheduler, state => state.DecideResume(berlin, Now));
        Assert.That(again.Suspended, Is.Empty);
        Assert.That(Events(again.DecideResume(berlin, Now)), Is.Empty);
    }

    [Test]
    public void Events_in_an_impossible_order_throw()
    {
        Assert.Throws<InvalidOperationException>(() =>
            SchedulerState.Empty.Apply(new SchedulerEvent.JobEnded(Now, "a", JobStage.Done, "")));
        Assert.Throws<InvalidOperationException>(
            () => SchedulerState.Empty.Apply(new SchedulerEvent.AbortAsked(Now, "a", "")));
        Assert.Throws<InvalidOperationException>(() =>
            With(Submit("a")).Apply(new SchedulerEvent.JobSubmitted(Now, "a", Sign("text of a"))));
        Assert.Throws<InvalidOperationException>(() =>
            With(Submit("a")).Apply(new SchedulerEvent.JobEnded(Now, "a", JobStage.Running, "")));
    }

    [TestCase("new new", true)]
    [TestCase("new undecided", true)]
    [TestCase("new refused", true)]
    [TestCase("undecided refused", false)]
    [TestCase("new old", false)]
    [TestCase("new withdrawn", false)]
    [TestCase("new damaged", false)]
    [TestCase("new silent", false)]
    public void A_new_key_reads_earlier_jobs_if_each_officer_who_has_approved_the_study_approves_the_key(
        string hospitals, bool mayRead)
    {
        var key = Digest.Of("new"u8);
        var pending = new StudyProtocol.RequestVerdict(default, Verdict.Pending, "", JobFaults.ApprovalPending);
        var refused = pending with { Verdict = Verdict.Refused, Number = StudyFaults.ApprovalRefused };
        var answers = hospitals.Split(' ').Select(word => word switch
        {
            "new" => new StudyProtocol.RequestVerdict(default, Verdict.Approved) { Readers = [key] },
            "old" => pending with { Readers = [Digest.Of("old"u8)] },
            "undecided" => pending,
            "refused" => refused,
            "withdrawn" => refused with { Verdict = Verdict.Withdrawn, Readers = [Digest.Of("old"u8)] },
            "damaged" => pending with { Number = new FaultNumber(8111, ExitCode.Failed) },
            _ => null,
        });
        var study = new SignedStudy(default, MadeUpStudy.Plan([]), "ada", default);
        var other = new SchedulerEvent.JobSubmitted(Now, "other", MadeUpStudy.Wrap(MadeUpStudy.Job.WithStudy("other")));
        var before = With(Submit("a")).Apply(other).Apply(new SchedulerEvent.StudyProposed(Now, study));

        var after = before.DecideReader(study.Hash, key, [.. answers], Now)
            .Aggregate(before, (state, @event) => state.Apply(@event));

        Assert.That(after.Find("a")!.CheckReader(key) is null, Is.EqualTo(mayRead));
        Assert.That(after.Find("other")!.Readers, Is.Empty);
    }

    private static Func<SchedulerState,
        Decision<SchedulerEvent>> Submit(string job) =>
        state => state.DecideSubmit(new(Now, job, Sign($"text of {job}")));

    private static Func<SchedulerState, Decision<SchedulerEvent>> End(string job, JobStage stage, string reason) =>
        _ => Decision<SchedulerEvent>.Accept(new SchedulerEvent.JobEnded(Now, job, stage, reason));

    private static SignedJob Sign(string text) => MadeUpStudy.Wrap(CompiledJob.Create(MadeUpStudy.Job.Terms, text));

    private static SchedulerState With(params Func<SchedulerState, Decision<SchedulerEvent>>[] steps) =>
        steps.Aggregate(SchedulerState.Empty, Then);

    private static SchedulerState Then(SchedulerState state, Func<SchedulerState, Decision<SchedulerEvent>> step) =>
        Events(step(state)).Aggregate(state, (next, @event) => next.Apply(@event));

    private static SchedulerEvent[] Events(Decision<SchedulerEvent> decision) =>
        [.. ((Decision<SchedulerEvent>.Accepted)decision).Events];
}
