using FedActors.Client.JobFiles;

namespace FedActors.Analyses.Tests.Revisions;

/// <summary>
/// A researcher signs a job's outline, and each hospital derives it again. If a release reworded one of its texts,
/// hospitals would refuse every job that an earlier release has signed, so these texts never change.
/// </summary>
public sealed class SignedOutlineTests
{
    private const string Shared = "privacy { mode = patient-distributed, epsilon = 8, delta = 1e-6 }, patients = 624";
    private const string Table = "analysis = describe, inputs = [sick, score], by = arm";
    private const string Train = "inputs = [arm, stage, score], target = sick";

    [TestCase(Table, "describe | off | ")]
    [TestCase($"{Table}, {Shared}", "describe | patient-distributed | epsilon 8 at delta 1e-6")]
    [TestCase($"{Table}, privacy {{ mode = patient-local, epsilon = 0.125, delta = 2.5e-7 }}, patients = 624",
        "describe | patient-local | epsilon 0.125 at delta 2.5e-7")]
    [TestCase("analysis = regression, family = binomial, formula = \"sick ~ arm\"", "regression | off | ")]
    [TestCase("analysis = survival, formula = \"Surv(days, died) ~ arm\"", "survival | off | ")]
    [TestCase("analysis = validate, target = sick, prediction = \"ifelse(arm == 'B', 0.6, 0.3)\"", "validate | off | ")]
    [TestCase(Train, "newton | off | ")]
    [TestCase($"{Train}, {Shared}", "dp-auto | patient-distributed | epsilon 8 at delta 1e-6")]
    public void The_outline_of_a_job_keeps_its_texts(string keys, string expected) =>
        Assert.That(DescribeOutline(keys), Is.EqualTo(expected));

    [Test]
    public void The_method_of_a_training_is_the_name_of_its_algorithm(
        [Values("fedavg", "fedprox", "fedavgm", "fedadam", "fedyogi", "fedadagrad")] string name) =>
        Assert.That(DescribeOutline($"{Train}, training.algorithm = {name}"), Is.EqualTo($"{name} | off | "));

    private static string DescribeOutline(string keys)
    {
        var text = $"job {{ name = signed, dataset = ward, {keys}\n{PlantedTable.Dictionary} }}";
        var file = JobFile.FromText(text, "job.conf", []);
        var outline = file.Check(file.Read(), new PlantedTable(new Random(1)).ListValues("hospital")).Outline;
        return $"{outline.Method} | {outline.Privacy} | {outline.Guarantee}";
    }
}
