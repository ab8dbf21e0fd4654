using FedActors.Analyses.Models;
using FedActors.Core.Results;
using FedActors.Protocol.Identity;

namespace FedActors.Node.Tests;

/// <summary>Hospitals know a finished model by the hash of its weights and their meaning.</summary>
[Category("Slow")]
public sealed class FinishedModelOnNodesTests : StudyFixture
{
    [Test]
    public async Task Hospitals_test_their_model_and_refuse_its_weights_with_another_scale()
    {
        await StartAsync();
        Propose("fit", "training.algorithm = newton", study: "explore { analyses = [validate], jobs = 2 }");
        ApproveEverywhere();
        Research($"job run {In("fit.conf")} --study trial --out {In("fit")}");
        var trained = ReadResult("fit");

        Research($"job run {WriteTest("test-1")} --study trial --out {In("test-1")}");
        Assert.That(ReadResult("test-1").Methods, Has.Some.Contain($"SHA-256 {trained.ModelSha256}"));
        var released = CountReleases("paris");

        // A forger also corrects the hash in the result.
        trained.Model!["columns"]![0]!["scale"] = -4;
        var forged = ModelHash.Of(ModelJson.Read(trained.Model), Digest.Parse(trained.WeightsSha256!));
        await File.WriteAllBytesAsync(In("fit/result.json"), (trained with { ModelSha256 = $"{forged}" }).ToBytes());
        var (exit, _, error) = Fedactors.RunHere(
            "job", "run", WriteTest("test-2"), "--study", "trial", "--out", In("test-2"), "--identity",
            Office.Researcher);

        Assert.That(exit, Is.Not.Zero);
        Assert.That(error, Does.Contain("does not know the model in job.model.from"));
        Assert.That(CountReleases("paris"), Is.EqualTo(released));
    }

    private JobResult ReadResult(string job) => JobResult.Parse(File.ReadAllBytes(In($"{job}/result.json")));

    private string WriteTest(string name)
    {
        File.WriteAllText(In($"{name}.conf"), $$"""
            job {
              name = {{name}}, analysis = validate, model.from = fit, dataset = ward, cohort.attempts = 1
              {{SmallFederation.Dictionary}}
            }
            """);
        return In($"{name}.conf");
    }
}
