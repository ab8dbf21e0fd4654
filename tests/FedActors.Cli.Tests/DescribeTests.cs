using System.Text.Json.Nodes;

namespace FedActors.Cli.Tests;

[Category("Slow")]
public sealed class DescribeTests
{
    private const string Job = "samples/breast-tumour/without-noise.conf";

    private string _folder = "";

    [SetUp]
    public void MakeFolder() => _folder = Directory.CreateTempSubdirectory("fedactors-describe-").FullName;

    [TearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    [Test]
    public void The_command_prints_a_table_and_names_the_page_that_it_wrote()
    {
        var (exit, output, error) = Describe(Job);
        var page = Path.Combine(_folder, "report.html");
        Assert.That(exit, Is.Zero, error);
        Assert.That(output, Does.Contain("200 patients from 5 hospitals").And.Contain($"Report: {page}"));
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
        Assert.That(Describe(job).Output, Does.Match(@"300 \(75.0\) +150 \(75.0\) +150 \(75.0\)"));
    }

    [Test]
    public void A_word_in_30_records_of_one_patient_has_a_hidden_count()
    {
        var job = Path.Combine(_folder, "job.conf");
        File.WriteAllText(job, $$"""
            job {
              name = drugs, analysis = describe
              data.query = "SELECT patient % 3 AS hospital, patient, drug FROM (SELECT range, if(range < 30, 0, range) AS patient, if(range < 30, 'X', if(range < 630, 'A', 'B')) AS drug FROM range(900))"
            }
            """);
        var (exit, output, error) = Describe(job);
        Assert.That(exit, Is.Zero, error);
        Assert.That(output, Does.Contain("871 patients with 900 records").And.Match(@"B +270 \(31.0\)\s+X +≤7"));
    }

    [Test]
    public void The_median_of_a_small_group_can_lie_far_from_all_other_patients()
    {
        var shown =
            Described("target = ill", "range < 30 AS ill, if(ill, 2550 + 30 * range, 5 + range % 20) AS x", 1000);
        Assert.That((double)shown["columns"]![0]!["mediansByTarget"]![1]!, Is.EqualTo(2985).Within(3).Percent);
    }

    [Test]
    public void A_time_and_an_event_are_refused_with_the_job_that_gives_their_curve()
    {
        var (exit, output, error) = DescribeMadeUp(
            "analysis = describe, target { time = years, event = died }", "range AS years, range % 2 AS died", 200);

        Assert.That(exit, Is.Not.Zero);
        Assert.That(output + error, Does.Contain("analysis = survival").And.Contain("Surv(years, died) ~ 1"));
    }

    private (int Exit, string Output, string Error) Describe(string job, params string[] options) =>
        Fedactors.RunHere(["simulate", job, "--set", "job.analysis=describe", "--out", _folder, .. options]);

    private JsonNode Described(string settings, string columns, int patients)
    {
        var (exit, output, error) = DescribeMadeUp(settings, columns, patients);
        Assert.That(exit, Is.Zero, error);
        return JsonNode.Parse(output)!;
    }

    private (int Exit, string Output, string Error) DescribeMadeUp(string settings, string columns, int patients)
    {
        var job = Path.Combine(_folder, "job.conf");
        File.WriteAllText(job, $$"""
            job {
              name = made-up, {{settings}}
              data.query = "SELECT range % 3 AS hospital, range AS patient, {{columns}} FROM range({{patients}})"
            }
            """);
        return Describe(job, "--json");
    }

    [Test]
    public void With_json_only_the_document_is_printed_and_the_page_is_written_all_the_same()
    {
        var (exit, output, error) = Describe(Job, "--json");
        Assert.That(exit, Is.Zero, error);
        Assert.That((int)JsonNode.Parse(output)!["patients"]!, Is.EqualTo(200));
        Assert.That(File.Exists(Path.Combine(_folder, "report.html")));
    }
}
