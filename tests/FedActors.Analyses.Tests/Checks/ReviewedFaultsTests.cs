using FedActors.Analyses.Tests.Papers;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Simulation.Patients;

namespace FedActors.Analyses.Tests.Checks;

/// <summary>The faulty data with which the reviews of version 1.0 got a wrong result in silence.</summary>
[Category(Needs.SharedData)]
public sealed class ReviewedFaultsTests
{
    [TestCase("troubles/cases/one-hospital-other-unit/job.conf", "FA-4108: At one hospital, 'crp' is far")]
    [TestCase("troubles/cases/propensity-ignores-hospital/job.conf", "FA-4120: The hospitals differ in 'drug'")]
    [TestCase("field/cases/site-faults/job.conf", "FA-4108: At one hospital, 'chol' is constant")]
    [TestCase("field/cases/site-faults/job.conf", "FA-4108: At one hospital, 'chol' has a spike")]
    [TestCase("field/cases/site-faults/swapped.conf", "FA-4112: At one hospital, the outcome 'disease' contradicts")]
    [TestCase("study/cases/unit-error/job.conf", "FA-4108: At one hospital, 'weight' is far")]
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
        var result = await RunChangedAsync("propensity-ignores-hospital", "diabetes", "diabetes + strata(hospital)");

        Assert.That(ReadOddsRatio(result, "drug"), Is.EqualTo([0.88, 0.74, 1.04]));
    }

    [Test]
    public void A_job_must_say_what_its_weights_mean()
    {
        var refusal = Assert.ThrowsAsync<FaultException>(
            () => RunAsync("troubles/cases/sampling-weights-shrink-errors/job.conf"))!;

        Assert.That(refusal.Message, Does.Contain("weights-are = frequency"));
    }

    [Test]
    public async Task Sampling_weights_do_not_count_as_patients()
    {
        var result = await RunChangedAsync(
            "sampling-weights-shrink-errors", "weights = weight", "weights = weight, weights-are = sampling");

        Assert.That(ReadOddsRatio(result, "night"), Is.EqualTo([0.77, 0.57, 1.03]));
    }

    [Test]
    public async Task A_curve_ends_with_the_follow_up_of_its_group()
    {
        var result = await RunAsync("troubles/cases/curve-beyond-follow-up/job.conf");

        var curves = result.Curves.Where(curve => curve.Name == "survival");
        Assert.That(curves.Select(curve => (curve.Group, curve.Points[^1][0])),
            Is.EqualTo([("implant=old", 60.0), ("implant=new", 24.0)]));
        Assert.That(result.Warnings.Select(one => $"{one}"),
            Has.One.Contain("implant=new has no point at or after time 60"));
    }

    [Test]
    public async Task Table_1_counts_patients_and_not_their_visits()
    {
        var result = await RunAsync("troubles/cases/table-1-counts-visits/job.conf");

        var ages = result.FindTable("patients")!.Rows.Single(row => row.Labels is ["age", _, "mean"]).Values;
        Assert.That(ages.Skip(1).Select(age => Math.Round(age, 1)), Is.EqualTo([59.6, 59.4]));
        Assert.That(result.Warnings.Select(one => $"{one}"), Has.One.StartsWith("FA-4124: Some patients have several"));
    }

    private static IEnumerable<double> ReadOddsRatio(JobResult result, string name)
    {
        var term = result.Terms.Single(one => one.Name == name);
        double?[] logOdds = [term.Estimate, term.Low, term.High];
        return logOdds.Select(value => Math.Round(Math.Exp(value!.Value), 2));
    }

    private static Task<JobResult> RunChangedAsync(string problem, string old, string changed)
    {
        var folder = SharedFolder.Path($"reviews/1.0/troubles/cases/{problem}");
        var text = File.ReadAllText(Path.Combine(folder, "job.conf")).Replace(old, changed, StringComparison.Ordinal)
            .Replace("dictionary.conf", $"\"{folder}/dictionary.conf\"", StringComparison.Ordinal);
        return Paper.RunTextAsync(text, folder);
    }

    private static async Task<JobResult> RunAsync(string job)
    {
        var options = new SimulationOptions(SharedFolder.Path($"reviews/1.0/{job}"), null, null, [], Fresh: false);
        return (await Simulated.RunAsync(options, default)).Result;
    }
}
