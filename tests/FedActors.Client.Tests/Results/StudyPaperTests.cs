using DocumentFormat.OpenXml.Packaging;
using DocumentFormat.OpenXml.Validation;
using FedActors.Client.Results;
using FedActors.Core.Results;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Studies;
using FedActors.Reports.Manuscripts;

namespace FedActors.Client.Tests.Results;

/// <summary>Version 1 plans the jobs kept, changed and dropped. Three jobs run. Then version 2 changes the plan, and
/// one hospital corrects its data.</summary>
public sealed class StudyPaperTests
{
    private static readonly HospitalId[] Hospitals = [new("berlin"), new("paris")];
    private static readonly DateOnly January = new(2027, 1, 4), March = new(2027, 3, 8);

    private static readonly SignedStudy First = Sign(1, "", Plan("kept"), Plan("changed"), Plan("dropped"));

    private static readonly SignedStudy Second =
        Sign(2, "A reviewer asked.", Plan("kept"), Plan("changed", settings: "{ }"), Plan("added"));

    private static readonly ReportedJob[] Chapters = [Finish("kept.run2"), Finish("changed.run2"), Finish("added")];

    [Test]
    public void Each_result_is_marked_by_the_version_that_has_last_changed_its_job() =>
        Assert.That(Write(Tell([First, Second])).Results.Select(section => section.StatusText), Is.EqualTo(
        [
            "Prespecified; run on 2027-03-08, on the corrected data of paris. It replaces 1 earlier run.",
            "Amended in version 2, after 3 jobs had read patients; run on 2027-03-08, on the corrected data of paris. "
                + "It replaces 1 earlier run.",
            "Amended in version 2, after 3 jobs had read patients; run on 2027-03-08, on the corrected data of paris.",
        ]));

    [Test]
    public void The_history_has_the_versions_the_other_jobs_and_the_corrected_data()
    {
        var paper = Write(Tell([First, Second]));

        Assert.That(string.Join(' ', paper.History.Paragraphs), Does.Not.Contain("incomplete")
            .And.Contain("1 exploring job, and 2 earlier runs")
            .And.Contain("“A reviewer asked”. It added the job “added”. It changed the job “changed”.")
            .And.Contain("It removed the job “dropped”.")
            .And.Contain("paris replaced its data on 2027-03-08 (snapshot 2), after 3 jobs"));
        Assert.That(
            paper.OtherJobs!.Rows, Does.Contain((string[])["look", "Exploring, approved by name", "2027-01-04", "1"]));
    }

    [Test]
    public void One_honest_hospital_shows_that_a_job_ran_before_it_was_planned()
    {
        var honest = WriteTimeline(1);
        honest = honest with { Jobs = [.. honest.Jobs.Select(job => job with { IsPlanned = false })] };

        var paper = Write(Tell([First, Second], new() { [Hospitals[0]] = WriteTimeline(1), [Hospitals[1]] = honest }));

        Assert.That(
            paper.Results[^1].StatusText, Does.StartWith("Exploring, because it ran before the study planned it"));
    }

    [TestCase("anything", Prespecification.Exploring)]
    [TestCase("changed", Prespecification.Amended)]
    [TestCase("kept", Prespecification.Prespecified)]
    public void A_job_is_marked_no_better_than_the_source_of_its_model(string source, Prespecification status)
    {
        var heir = Plan("heir");
        heir = heir with { Terms = heir.Terms with { StartFrom = source } };
        var versions = Array.ConvertAll(
            [First, Second], version =>
                version with { Plan = version.Plan with { Jobs = version.Plan.Jobs.Add(heir) } });
        var diary =
            new StudyTimeline(March, [.. versions.Select(one => new ReceivedVersion(one.Hash, January))], [], []);

        Assert.That(Tell(versions, new() { [Hospitals[0]] = diary }).GetPrespecification("heir"), Is.EqualTo(status));
    }

    [Test]
    public void A_withheld_diary_leaves_corrected_data_unknown() => Assert.That(
        Write(Tell([First, Second], new() { [Hospitals[0]] = WriteTimeline(1) })).History.Paragraphs,
        Has.One.Contain("Whether paris replaced any data is unknown").And.None.Contain("Corrected data: none"));

    [Test]
    public void Other_hospitals_amend_every_job()
    {
        var wider = First with { Plan = First.Plan with { Version = 2, Hospitals = [.. Hospitals, new("rome")] } };
        var diary = new StudyTimeline(March, [new(First.Hash, January), new(wider.Hash, March)], [], []);

        var history = Tell([First, wider], new() { [Hospitals[0]] = diary });

        Assert.That(history.GetPrespecification("kept"), Is.EqualTo(Prespecification.Amended));
    }

    [Test]
    public void A_hub_that_drops_or_swaps_the_first_version_makes_no_job_prespecified()
    {
        var swapped = Second with { Plan = Second.Plan with { Version = 1 } };

        Assert.That(Tell([Second]).GetPrespecification("added"), Is.EqualTo(Prespecification.Unconfirmed));
        Assert.That(Tell([swapped, Second]).GetPrespecification("added"), Is.EqualTo(Prespecification.Unconfirmed));
        Assert.That(Tell([swapped, Second], []).GetPrespecification("added"), Is.EqualTo(Prespecification.Unconfirmed));
    }

    [Test]
    public void A_diary_that_the_hub_withholds_or_replays_is_named()
    {
        var old = WriteTimeline(snapshot: 1);
        old = old with { Jobs = old.Jobs[..3] };

        var paper = Write(Tell([First, Second], new() { [Hospitals[0]] = old }));

        Assert.That(paper.History.Paragraphs[0], Does.Contain("no present record of berlin and paris"));
    }

    [Test]
    public void Each_table_has_the_whole_methods_of_its_job()
    {
        ReportedJob[] chapters = [Chapters[0], Chapters[1] with { ShowsHospitals = true }, Chapters[2]];

        var methods = new StudyPaper(Second.Plan, chapters, history: null).Results.Select(one => one.Methods).ToList();

        Assert.That(methods, Has.All.Contains("~ age + sex, by maximum likelihood."));
        Assert.That(methods.Select(text => text.Contains("single hospitals")), Is.EqualTo([false, true, false]));
    }

    [Test]
    public void The_report_is_a_valid_Word_file_with_one_table_and_the_figure_of_each_job()
    {
        var folder = Directory.CreateTempSubdirectory("fedactors-");
        try
        {
            new ResultFolder(folder.FullName).WriteStudy(Write(Tell([First, Second])));

            using var report = WordprocessingDocument.Open(Path.Combine(folder.FullName, "study.docx"), false);
            using var supplement = WordprocessingDocument.Open(Path.Combine(folder.FullName, "supplement.docx"), false);
            var main = report.MainDocumentPart!;
            Assert.That(new OpenXmlValidator().Validate(report).Select(error => error.Description), Is.Empty);
            Assert.That(main.Document!.Descendants().Count(element => element.LocalName == "tbl"), Is.EqualTo(3));
            Assert.That(main.ImageParts.Count(), Is.EqualTo(3));
            Assert.That(main.Document.InnerText,
                Does.Contain("FA-4102").And.Contain("Methods. We fitted").And.Not.Contain("Intercept"));
            Assert.That(supplement.MainDocumentPart!.Document!.InnerText, Does.Contain("Intercept"));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static CompiledJob Plan(string name, string settings = "{}") =>
        CompiledJob.Seal(MadeUpStudy.Job.Terms with { Name = name }, settings);

    private static SignedStudy Sign(int version, string reason, params CompiledJob[] jobs) => new(
        default, MadeUpStudy.Plan([.. Hospitals]) with { Version = version, Reason = reason, Jobs = [.. jobs] }, "ada",
        default);

    private static ReportedJob Finish(string run)
    {
        var job = JobRun.Parse(run).Job;
        var result = new JobResult(run, "regression", ["berlin", "paris"])
        {
            Formula = $"{job} ~ age + sex",
            Ratio = "odds ratio",
            Terms = [new("(Intercept)", 1, 1, -1, 3, 0.3), new("age", 1, 1, -1, 3, 0.3), new("sex", 0, 1, -2, 2, 1)],
            Methods = [$"We fitted a logistic regression, {job} ~ age + sex, by maximum likelihood."],
            Warnings = [new("FA-4102", "The rows are not independent. Set errors = cluster.")],
        };
        return new ReportedJob(job, result) { Run = $"heparin.{run}" };
    }

    private static StudyTimeline WriteTimeline(int snapshot) => new(
        March, [new(First.Hash, January), new(Second.Hash, March)], [new(1, 1, January), new(2, snapshot, March)],
        [
            new("heparin.kept", January, 1, 1) { IsPlanned = true },
            new("heparin.changed", January, 1, 1) { IsPlanned = true },
            new("heparin.look", January, 1, 1) { IsApprovedByName = true },
            .. Chapters.Select(chapter => new BegunJob(chapter.Run, March, 2, snapshot) { IsPlanned = true }),
        ]);

    private static StudyHistory Tell(SignedStudy[] versions, Dictionary<HospitalId, StudyTimeline>? timelines = null) =>
        new(
        [.. versions], timelines ?? new() { [Hospitals[0]] = WriteTimeline(1), [Hospitals[1]] = WriteTimeline(2) },
        (job, _) => job.Hash);

    private static StudyPaper Write(StudyHistory history) => new(Second.Plan, Chapters, history);
}
