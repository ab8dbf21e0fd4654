using System.Xml.Linq;
using FedActors.Core.Results;
using FedActors.Protocol.Identity;

namespace FedActors.Cli.Tests.Results;

/// <summary>The files that a researcher puts into a manuscript.</summary>
public sealed class PaperTests
{
    private const string Regression = "analysis = regression, family = binomial, formula = \"sick ~ age + sex\"";
    private const string Survival = "analysis = survival, formula = \"Surv(days, sick) ~ sex\", times = [30, 60]";
    private const string Score = "analysis = validate, target = sick, prediction = \"age / 100\"";

    [TestCase(Regression)]
    [TestCase(Survival)]
    [TestCase(Score)]
    public void The_report_states_the_methods_the_hospitals_and_the_version(string keys)
    {
        using var job = Simulate(keys);

        var result = JobResult.Parse(File.ReadAllBytes(job.PathOf("out", "result.json")));
        var report = PageText.Read(File.ReadAllText(job.PathOf("out", "report.html")));
        Assert.That(result.Methods, Is.Not.Empty);
        Assert.That(report, Does.Contain(string.Join(' ', result.Methods)));
        Assert.That(report, Does.Contain("The participating hospitals were berlin, milan, paris."));
        Assert.That(report, Does.Contain($"version {SoftwareVersion.Text}."));
    }

    [TestCase(Regression)]
    [TestCase(Survival)]
    [TestCase(Score)]
    public void Each_figure_is_an_SVG_file_that_opens_by_itself(string keys)
    {
        using var job = Simulate(keys);

        var figures = Directory.GetFiles(job.Out, "*.svg").Select(file => XDocument.Load(file).Root!).ToList();
        Assert.That(figures, Is.Not.Empty);
        foreach (var figure in figures)
        {
            Assert.That(figure.Name, Is.EqualTo(XName.Get("svg", "http://www.w3.org/2000/svg")));
            Assert.That(figure.ToString(), Does.Not.Contain("NaN"));
        }
    }

    [Test]
    public void The_table_of_terms_has_all_digits_of_each_estimate()
    {
        using var job = Simulate(Regression);

        var result = JobResult.Parse(File.ReadAllBytes(job.PathOf("out", "result.json")));
        var table = File.ReadAllText(job.PathOf("out", "terms.csv"));
        Assert.That(result.Terms, Has.Length.EqualTo(3));
        foreach (var term in result.Terms)
            Assert.That(table, Does.Contain(FormattableString.Invariant($",{term.Estimate:R},")));
    }

    private static MadeUpJob Simulate(string keys)
    {
        var job = new MadeUpJob();
        File.WriteAllText(job.JobFile, $$"""
            job { name = paper, {{keys}}, data.query = "SELECT hospital, sex, age, days, sick FROM 'patients.csv'" }
            """);
        var run = Fedactors.RunHere("simulate", job.JobFile, "--out", job.Out);
        Assert.That(run.ExitCode, Is.Zero, run.Error);
        return job;
    }
}
