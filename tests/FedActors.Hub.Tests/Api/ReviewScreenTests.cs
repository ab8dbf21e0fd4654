using FedActors.Hub.Api;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Faults;

namespace FedActors.Hub.Tests.Api;

public sealed class ReviewScreenTests
{
    private static readonly JobProgress Progress = new(7, default, TimeSpan.FromSeconds(1));

    [TestCase("Round 7, attempt 2: ward-2 refused.", "Round N, attempt N: ward-2 refused.")]
    [TestCase("FA-8107: trial.table-1#7.2 has 1,014 entries in round 7.",
        "FA-8107: trial.table-1#N has N entries in round N.")]
    public void No_reason_of_a_job_under_review_has_a_count(string reason, string shown)
    {
        var view = ReviewScreen.Apply(Describe(reason));

        Assert.That(new[] { view.Job.Reason, view.Job.Fault!.What }, Is.All.EqualTo(shown));
        Assert.That(view.Progress ?? view.Job.Progress, Is.Null);
    }

    [Test]
    public void A_released_job_and_a_job_without_a_review_stay_as_they_are()
    {
        var view = Describe("Round 7");
        var released = view with { Job = view.Job with { Signers = MadeUpStudy.NameHospitals(3) } };
        var automatic = view with { Job = view.Job with { IsReviewed = false } };

        Assert.That(ReviewScreen.Apply(released), Is.SameAs(released));
        Assert.That(ReviewScreen.Apply(automatic), Is.SameAs(automatic));
    }

    private static SchedulerProtocol.JobView Describe(string reason)
    {
        var signed = MadeUpStudy.Wrap(MadeUpStudy.Job);
        var job = new ScheduledJob("trial.table-1", signed, default, JobStage.Failed, reason, IsToEnd: false)
        {
            IsReviewed = true,
            Progress = Progress,
            Fault = new Fault(JobFaults.JobFailed, reason, "", ""),
        };
        return new SchedulerProtocol.JobView(job, job.Stage) { Progress = Progress };
    }
}
