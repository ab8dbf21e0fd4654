using System.Collections.Immutable;
using FedActors.Core.Results;

namespace FedActors.Node.Tests;

/// <summary>Each node gives its patients its own name as their hospital.</summary>
[Category("Slow")]
public sealed class HospitalColumnOnNodesTests : StudyFixture
{
    [Test]
    public async Task Planned_jobs_estimate_each_hospital_and_select_a_single_one_and_no_other_job_may()
    {
        await StartAsync();
        WriteJob("each", "formula = \"x ~ hospital - 1\"");
        WriteJob("single", "formula = \"x ~ 1\", population = french");
        WriteJob("other", "formula = \"x ~ 1\", where = \"hospital == 'berlin'\"");
        Propose("table", "analysis = describe", study: """
            jobs = [each.conf, single.conf], minimum-count = 1
            populations.french.where = "hospital == 'paris'"
            """);
        Assert.That($"{Decide("paris", "show trial")}", Does.Contain("may select a single hospital"));
        ApproveEverywhere();

        Research($"study run trial --out {In("out")}");

        var means = StudyHospitals.Select(hospital => SmallFederation.Rows(hospital).Average(row => row.X)).ToList();
        Assert.That(
            ReadTerms("each").Select(term => term.Name), Is.EqualTo(StudyHospitals.Select(one => $"hospital{one}")));
        Assert.That(ReadTerms("each").Select(term => term.Estimate), Is.EqualTo(means).Within(1e-9));
        Assert.That(ReadTerms("single").Single().Estimate, Is.EqualTo(means[^1]).Within(1e-9));
        Assert.That(Run(Office.Researcher, $"job submit {In("other.conf")} --study trial"), Does.EndWith("FA-8105"));
    }

    private ImmutableArray<JobResult.Term> ReadTerms(string job) =>
        JobResult.Parse(File.ReadAllBytes(In($"out/{job}/result.json"))).Terms;

    private void WriteJob(string name, string keys) => File.WriteAllText(In($"{name}.conf"), $$"""
        job {
          name = {{name}}, analysis = regression, family = gaussian, {{keys}}
          {{SmallFederation.Dictionary}}
        }
        """);
}
