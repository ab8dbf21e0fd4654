using FedActors.Analyses;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Hospital.Admin.Officer;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Records;

namespace FedActors.Node.Tests;

/// <summary>What a hospital remembers about a study with many jobs, and when it must not rely on that.</summary>
public sealed class AgedStudyTests : OfficerFixture
{
    [Test]
    public void Judging_more_jobs_than_a_reader_keeps_analyses_rebuilds_none_of_them()
    {
        const int Waiting = StudyReader.MaxRuns + 2;
        var opened = 0;
        var reader = new StudyReader(Create);
        var review = Officer.Decisions.Approve("trial");
        var job = Compile("trial", "table", "analysis = describe");
        var signed = PaperStudy.Wrap(job, review.Study.Signed, review.Study.Signed.Author);
        var studyLog = Enumerable.Range(0, Waiting).Aggregate(review.StudyLog, (log, k) => log.Apply(
            new StudyEvent.JobReceived(Now, $"trial.t{k}", signed with { Compiled = job.Rename($"t{k}") })));

        Assert.That(Review().WaitingJobs.Count(), Is.EqualTo(Waiting));
        Assert.That(Review().WaitingJobs.Count(), Is.EqualTo(Waiting));
        Assert.That(opened, Is.EqualTo(Waiting));
        var listed = ApprovalPage.Create(Review(), maxJobs: 3).Sections
            .Single(section => section.Heading == "Jobs at this hospital");
        Assert.That(listed.Facts, Has.Length.EqualTo(3));

        StudyReview Review() =>
            new(Node, reader, studyLog, studyLog.FindStudy("trial")!, Now) { Limits = review.Limits };

        IAnalysis Create(Core.Settings.JobContext context)
        {
            opened++;
            return AnalysisCatalog.BuiltIn.Create(context);
        }
    }

    [Test]
    public void A_job_that_begins_raises_the_remembered_access_level()
    {
        var reader = new StudyReader(AnalysisCatalog.BuiltIn.Create);
        var file = new StudyLogFile(Node.Data);
        Officer.Decisions.Approve("trial");
        Assert.That(Derive(), Is.EqualTo(AccessLevel.Private));

        BeginJob("trial");

        Assert.That(Derive(), Is.EqualTo(AccessLevel.Planned));

        AccessLevel Derive()
        {
            var study = file.Read().FindStudy("trial")!;
            return study.DeriveAccess(study.Signed, reader, StudyAccess.LowestMinCount).Level;
        }
    }

    [Test]
    public void A_study_log_is_reused_while_it_grows_but_not_after_a_change_of_an_old_line()
    {
        var file = new StudyLogFile(Node.Data);
        file.Read();
        Receive("second");
        Assert.That(file.Reopen(), Is.SameAs(file));
        Assert.That(file.Read().Studies.Count(), Is.EqualTo(2));

        var lines = File.ReadAllText(file.LinesPath);
        File.WriteAllText(file.LinesPath, lines.Replace("\"trial\"", "\"trail\"", StringComparison.Ordinal));

        Assert.That(file.Reopen().Read().Damage, Is.Not.Null);
    }
}
