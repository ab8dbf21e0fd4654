using System.Text.Json.Nodes;

namespace FedActors.EndToEnd.Tests.Cli;

public sealed class StatsCommandTests
{
    private const string Job = "samples/breast-tumour/job.conf";

    private string _folder = "";

    [SetUp]
    public void MakeFolder() => _folder = Directory.CreateTempSubdirectory("fedactors-stats-").FullName;

    [TearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    [Test]
    public void The_command_prints_a_table_and_names_the_page_that_it_wrote()
    {
        var (exit, output, error) = Fedactors.RunHere("stats", Job, "--out", _folder);
        var page = Path.Combine(_folder, "report.html");
        Assert.That(exit, Is.Zero, error);
        Assert.That(output, Does.Contain("200 patients of 5 hospitals").And.Contain($"Report: {page}"));
        Assert.That(File.ReadAllText(page), Does.Contain("200 biopsies").And.Contain("worst concavity"));
    }

    [Test]
    public void A_hidden_count_does_not_change_the_percentages_of_the_others()
    {
        var job = Path.Combine(_folder, "job.conf");
        File.WriteAllText(job, """
            job {
              name = stages, target = died
              data.query = "SELECT range % 3 AS hospital, range % 2 = 0 AS died, if(range < 4, 'IV', if(range < 100, 'III', 'I')) AS stage FROM range(400)"
            }
            """);
        Assert.That(Fedactors.RunHere("stats", job, "--out", _folder).Output, Does.Match(@"300 \(75 %\) +150 \(75 %\) +150 \(75 %\)"));
    }

    [TestCase("patient % 3", TestName = "A word in 30 records of one patient is hidden")]
    [TestCase("range % 12", TestName = "A word of one patient at twelve hospitals is hidden")]
    public void A_word_of_one_patient_is_hidden(string hospital)
    {
        var job = Path.Combine(_folder, "job.conf");
        File.WriteAllText(job, $$"""
            job {
              name = drugs, kind = statistics
              data.query = "SELECT {{hospital}} AS hospital, patient, drug FROM (SELECT range, if(range < 30, 0, range) AS patient, if(range < 30, 'X', if(range < 630, 'A', 'B')) AS drug FROM range(900))"
            }
            """);
        var (exit, output, error) = Fedactors.RunHere("stats", job, "--out", _folder);
        Assert.That(exit, Is.Zero, error);
        Assert.That(output, Does.Contain("871 patients with 900 records").And.Match(@"A +600 \(68.9 %\)\s+B +–\s+other +–"));
    }

    [Test]
    public void With_json_only_the_document_is_printed_and_the_page_is_written_all_the_same()
    {
        var (exit, output, error) = Fedactors.RunHere("stats", Job, "--out", _folder, "--json");
        Assert.That(exit, Is.Zero, error);
        Assert.That((int)JsonNode.Parse(output)!["patients"]!, Is.EqualTo(200));
        Assert.That(File.Exists(Path.Combine(_folder, "report.html")));
    }
}
