namespace FedActors.Cli.Tests.Results;

/// <summary>The page that lists the jobs of a study.</summary>
public sealed class StudyIndexTests
{
    private string _folder = "";

    [SetUp]
    public void CreateFolder() => _folder = Directory.CreateTempSubdirectory("fedactors-index-").FullName;

    [TearDown]
    public void DeleteFolder() => Directory.Delete(_folder, recursive: true);

    [Test]
    public void A_study_whose_jobs_all_fail_reports_their_errors_and_escapes_its_title()
    {
        File.WriteAllText(Path.Combine(_folder, "table.conf"),
            """job { name = table, analysis = describe, data.query = "FROM 'missing.csv'" }""");
        var study = Path.Combine(_folder, "study.conf");
        File.WriteAllText(study, """
            study {
              name = ward, title = "<b>Ward</b>", purpose = "Describe the ward.", people = [ada], ends = 2099-01-01
              hospitals = [h0, h1, h2], dataset = ward, columns = [age], jobs = [table.conf]
            }
            """);

        var (exit, _, error) = Fedactors.RunHere(["simulate", study, "--out", Path.Combine(_folder, "new")]);

        Assert.That(exit, Is.Not.Zero);
        Assert.That(error, Does.Contain("FA-2001").And.Not.Contain("FA-3001"));
        Assert.That(File.ReadAllText(Path.Combine(_folder, "new", "study.html")),
            Does.Contain("This job failed.").And.Contain("FA-2001").And.Not.Contain("<b>Ward"));
    }
}
