using FedActors.Core.Faults;
using FedActors.Core.Studies;
using FedActors.Simulation.Tests.Papers;

namespace FedActors.Simulation.Tests.Checks;

/// <summary>The faulty data with which the reviews of version 1.0 got a wrong result in silence.</summary>
[Category(Needs.SharedData)]
public sealed class ReviewedFaultsTests
{
    [TestCase("troubles/cases/one-hospital-other-unit/job.conf", "FA-4108: At one hospital, 'crp' lies far")]
    [TestCase("troubles/cases/propensity-ignores-hospital/job.conf", "FA-4120: After weighting, the arms still differ")]
    [TestCase("field/cases/site-faults/job.conf", "FA-4108: At one hospital, 'chol' is constant")]
    [TestCase("field/cases/site-faults/job.conf", "FA-4108: At one hospital, 'chol' has a heap")]
    [TestCase("field/cases/site-faults/swapped.conf", "FA-4112: At one hospital, the outcome 'disease' contradicts")]
    [TestCase("study/cases/unit-error/job.conf", "FA-4108: At one hospital, 'weight' lies far")]
    [TestCase("study/cases/hospital-without-column/job.conf", "FA-4116: Only 3 of 4 hospitals")]
    public async Task The_result_warns_of_the_true_cause(string job, string warning) =>
        Assert.That((await RunAsync(job)).Warnings.Select(one => $"{one}"), Has.One.StartsWith(warning));

    [Test]
    public void A_column_that_leaves_one_hospital_ends_the_job()
    {
        var end = Assert.ThrowsAsync<FaultException>(
            () => RunAsync("troubles/cases/hospitals-vanish-from-cohort/job.conf"))!;

        Assert.That(end.Message, Does.StartWith("FA-6016").And.Contain("no value in 'lactate'"));
    }

    [Test]
    public async Task With_own_intercepts_the_propensity_weights_give_the_odds_ratio_of_R()
    {
        var file = SharedFolder.Path("reviews/1.0/troubles/cases/propensity-ignores-hospital/job.conf");
        var folder = Path.GetDirectoryName(file)!;
        var text = File.ReadAllText(file).Replace("diabetes", "diabetes + strata(hospital)", StringComparison.Ordinal)
            .Replace("dictionary.conf", $"\"{folder}/dictionary.conf\"", StringComparison.Ordinal);

        var drug = (await Paper.RunTextAsync(text, folder)).Terms.Single(term => term.Name == "drug");

        double?[] logOdds = [drug.Estimate, drug.Low, drug.High];
        Assert.That(logOdds.Select(value => Math.Round(Math.Exp(value!.Value), 2)), Is.EqualTo([0.88, 0.74, 1.04]));
    }

    private static async Task<JobResult> RunAsync(string job)
    {
        var options = new SimulationOptions(SharedFolder.Path($"reviews/1.0/{job}"), null, null, [], Fresh: false);
        return (await SimulatedAnalysis.RunAsync(options, default)).Result;
    }
}
