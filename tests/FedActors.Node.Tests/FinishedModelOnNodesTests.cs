using FedActors.Core.Results;
using FedActors.Learning.Models;
using FedActors.Protocol.Cryptography;
using FedActors.Statistics.Evaluation.Comparison;

namespace FedActors.Node.Tests;

/// <summary>Hospitals know a finished model by the hash of its weights and their meaning.</summary>
[Category("Slow")]
public sealed class FinishedModelOnNodesTests : StudyFixture
{
    [Test]
    public async Task Hospitals_test_their_model_and_name_another_hash_for_its_weights_with_another_scale()
    {
        await StartAsync();
        Propose("fit", "training.algorithm = newton", study: "explore { analyses = [validate], jobs = 2 }");
        ApproveEverywhere();
        Research($"job run {In("fit.conf")} --study trial --out {In("fit")}");
        var trained = ReadResult("fit");

        Research($"job run {WriteTest("test-1")} --study trial --out {In("test-1")}");
        Assert.That(ReadResult("test-1").Methods, Has.Some.Contain($"SHA-256 {trained.ModelSha256}"));

        // A forger also corrects the hash in the result.
        trained.Model!["design"]!["features"]![0]!["scale"] = -4;
        var forged = ModelHash.Compute(ModelJson.Read(trained.Model), Digest.Parse(trained.WeightsSha256!));
        await File.WriteAllBytesAsync(In("fit/result.json"), (trained with { ModelSha256 = $"{forged}" }).ToBytes());
        Research($"job run {WriteTest("test-2")} --study trial --out {In("test-2")}");

        Assert.That($"{forged}", Is.Not.EqualTo(trained.ModelSha256));
        Assert.That(ReadResult("test-2").Methods, Has.Some.Contain($"SHA-256 {forged}"));
    }

    [Test]
    public async Task The_weights_of_a_planned_job_travel_with_its_study_and_are_deleted_at_its_end()
    {
        foreach (var hospital in StudyHospitals)
            Federation.WritePolicy(hospital, hospital == "paris" ? "maximum-unapproved-files = 0K" : "");
        await StartAsync(SmallFederation.PrivacySection);
        await Federation.Study.ProposeAsync();
        var fit = Federation.WriteJob("fit", "training.algorithm = newton");
        Research($"job run {fit} --study {OpenStudy.Default} --out {In("fit")}");
        WriteTest("test");
        Propose("table", "analysis = describe", study: "jobs = [test.conf]");
        Directory.Delete(In("fit"), recursive: true);

        Assert.That(CountFiles, Is.EqualTo(2).After(60_000, 50));
        Assert.That(() => $"{Research("study show trial")}", Does.Contain("FA-8144").After(60_000, 50));
        Assert.That(() => $"{Decide("paris", "show trial")}", Does.Contain("FA-8144").After(60_000, 50));

        await Federation.StopAsync("hub");
        ApproveEverywhere();
        await Federation.StartHub("");
        Research($"study run trial --out {In("results")}");
        Assert.That(CountFiles(), Is.EqualTo(3));

        Research("study retract trial");
        Assert.That(CountFiles, Is.Zero.After(60_000, 50));

        int CountFiles() => StudyHospitals.Select(hospital => Office.PathOf(hospital, "state", "files", "trial"))
            .Where(Directory.Exists).SelectMany(Directory.GetFiles).Count(file => !Path.HasExtension(file));
    }

    [Test]
    public async Task A_second_model_travels_as_an_expression_while_the_first_is_only_named()
    {
        await StartAsync();
        Propose("fit", "training.algorithm = newton", study: "explore { analyses = [validate], jobs = 1 }");
        ApproveEverywhere();
        Research($"job run {In("fit.conf")} --study trial --out {In("fit")}");

        var job = WriteTest("test", "compare-with.from = fit");
        var (exit, output, error) = Fedactors.RunHere(
            "job", "run", job, "--study", "trial", "--out", In("test"), "--identity", Office.Researcher);

        Assert.That(exit, Is.Zero, error);
        Assert.That(output + error, Does.Contain("which the hub can read"));
        Assert.That(ComparisonRow.Table.Read(ReadResult("test")).Single().Difference, Is.Zero.Within(1e-6));
    }

    private JobResult ReadResult(string job) => JobResult.Parse(File.ReadAllBytes(In($"{job}/result.json")));

    private string WriteTest(string name, string keys = "")
    {
        File.WriteAllText(In($"{name}.conf"), $$"""
            job {
              name = {{name}}, analysis = validate, model.from = fit, dataset = ward, participation.attempts = 1
              {{keys}}
              {{SmallFederation.Dictionary}}
            }
            """);
        return In($"{name}.conf");
    }
}
