using FedActors.Hub.Faults;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Tests.Scheduling;

[NonParallelizable]
[CappedCost]
public sealed class UserQuotaTests
{
    private static readonly DateTimeOffset Now = new(2026, 11, 24, 12, 0, 0, TimeSpan.Zero);
    private static readonly StudyPlan Study = MadeUpStudy.Plan([]);

    private SchedulerState _state = SchedulerState.Empty;

    private UserQuota Ada => new(_state, "ada", Now);

    [SetUp]
    public void Empty() => _state = SchedulerState.Empty;

    [Test]
    public void Studies_count_only_for_their_author_and_only_for_a_month()
    {
        for (var i = 0; i < UserQuota.MaxStudies; i++)
        {
            Assert.That(Ada.Check(Study), Is.Null);
            Apply(new SchedulerEvent.StudyProposed(Now, new SignedStudy(default, Study, "ada", default)));
        }

        AssertNames(Ada.Check(Study), "100 studies");
        AssertNames(Ada.Check(Study), "30 days");
        Assert.That(new UserQuota(_state, "sam", Now).Check(Study), Is.Null);
        Assert.That(new UserQuota(_state, "ada", Now.AddDays(UserQuota.Days)).Check(Study), Is.Null);
    }

    [TestCase(UserQuota.MaxUnfinished, 0, "200 unfinished")]
    [TestCase(4, UserQuota.MaxFileBytes / 4, "8 GiB")]
    public void A_job_that_ends_makes_room_for_the_next_job_and_its_files(int fitting, long bytes, string limit)
    {
        for (var i = 0; i < fitting; i++)
        {
            Assert.That(Ada.Check(Submit($"{i}", bytes: bytes)), Is.Null);
            Apply(Submit($"{i}", bytes: bytes));
        }
        AssertNames(Ada.Check(Submit("next", bytes: bytes)), limit);

        Apply(new SchedulerEvent.JobEnded(Now, "0", JobStage.Aborted, ""));

        Assert.That(Ada.Check(Submit("next", bytes: bytes)), Is.Null);
    }

    [Test]
    public void Each_submission_of_a_text_counts_until_its_job_is_done()
    {
        var job = Submit("long", characters: UserQuota.MaxCharacters / 32);
        for (var i = 0; i < 31; i++)
        {
            Apply(job);
            Apply(new SchedulerEvent.JobEnded(Now, "long", JobStage.Aborted, ""));
        }
        Assert.That(Ada.Check(job), Is.Null);
        Apply(job);
        AssertNames(Ada.Check(Study), "32 MiB");

        Apply(new SchedulerEvent.JobEnded(Now, "long", JobStage.Done, ""));

        Assert.That(Ada.Check(Study), Is.Null);
    }

    [Test]
    public void The_files_of_planned_jobs_count_until_an_amendment_replaces_them()
    {
        var full = Study with { Jobs = [Submit("planned", bytes: UserQuota.MaxFileBytes).Signed.Compiled] };
        Apply(new SchedulerEvent.StudyProposed(Now, new SignedStudy(default, full, "ada", default)));
        var next = Submit("next", bytes: 1);

        Assert.That(Ada.Check(next)?.Number, Is.EqualTo(HubFaults.QuotaReached));
        Assert.That(Ada.Check(full with { Version = 2, Jobs = [next.Signed.Compiled] }), Is.Null);
    }

    private static void AssertNames(Fault? fault, string limit)
    {
        Assert.That(fault?.Number, Is.EqualTo(HubFaults.QuotaReached));
        LimitsPage.AssertNames($"{fault}", limit);
    }

    private static SchedulerEvent.JobSubmitted Submit(string job, int characters = 1, long bytes = 0)
    {
        var terms = new JobTerms("", new ParticipationRules()) { Study = job };
        if (bytes > 0)
            terms = terms.Attach(new AttachedFile(AttachedFile.Start, Digest.Of([]), bytes));
        return new(Now, job, MadeUpStudy.Wrap(new CompiledJob(terms, new string('#', characters))));
    }

    private void Apply(SchedulerEvent @event) => _state = _state.Apply(@event);
}
