using FedActors.Hub.Api;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Faults;

namespace FedActors.Hub.Tests.Api;

public sealed class ReviewFilterTests
{
    private static readonly JobPace Progress = new(7, default, TimeSpan.FromSeconds(1));

    [Test]
    public void A_job_under_review_shows_the_number_of_its_fault_and_no_text_that_can_name_a_round()
    {
        var failed = Describe("The seventh round failed.");
        var waiting = failed with { Scheduled = failed.Scheduled with { Stage = JobStage.Waiting, Fault = null } };

        var view = ReviewFilter.Apply(failed);

        string[] texts =
            [view.Scheduled.Reason, $"{view.Scheduled.Fault}", ReviewFilter.Apply(waiting).Scheduled.Reason];
        Assert.That(texts, Has.None.Contain("seventh"));
        Assert.That(view.Scheduled.Fault!.Number, Is.EqualTo(JobFaults.JobFailed));
        Assert.That(view.Progress ?? view.Scheduled.Progress, Is.Null);
    }

    [Test]
    public void An_officers_reason_reaches_the_researchers_of_a_job_under_review()
    {
        var view = Describe("Too few patients.");
        var fault = view.Scheduled.Fault! with { Number = StudyFaults.ApprovalRefused };

        var shown = ReviewFilter.Apply(view with { Scheduled = view.Scheduled with { Fault = fault } });

        Assert.That((shown.Scheduled.Fault, shown.Progress), Is.EqualTo((fault, (JobPace?)null)));
    }

    [Test]
    public void A_job_that_has_not_begun_says_why_it_waits()
    {
        var job = Describe("2 are away.").Scheduled with { Stage = JobStage.Waiting, Fault = null, Progress = null };

        var view = ReviewFilter.Apply(new SchedulerProtocol.JobView(job, job.Stage));

        Assert.That(view.Scheduled.Reason, Is.EqualTo(job.Reason));
    }

    [Test]
    public void A_released_job_and_a_job_without_a_review_stay_as_they_are()
    {
        var view = Describe("Round 7");
        var released = view with { Scheduled = view.Scheduled with { Signers = MadeUpStudy.NameHospitals(3) } };
        var automatic = view with { Scheduled = view.Scheduled with { IsReviewed = false } };

        Assert.That(ReviewFilter.Apply(released), Is.SameAs(released));
        Assert.That(ReviewFilter.Apply(automatic), Is.SameAs(automatic));
    }

    private static SchedulerProtocol.JobView Describe(string reason)
    {
        var signed = MadeUpStudy.Wrap(MadeUpStudy.Job);
        var job = new ScheduledJob("trial.table-1", signed, default, JobStage.Failed, reason, IsToEnd: false)
        {
            IsReviewed = true,
            Progress = Progress,
            Fault = new Fault(JobFaults.JobFailed, reason, reason, reason),
        };
        return new SchedulerProtocol.JobView(job, job.Stage) { Progress = Progress };
    }
}
