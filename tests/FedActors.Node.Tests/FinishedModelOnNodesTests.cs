using FedActors.Core.Results;
using FedActors.Learning.Models;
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
        trained.Model!["design"]!["features"]![0]!["scale"] = -4;
        var forged = ModelHash.Of(ModelJson.Read(trained.Model), Digest.Parse(trained.WeightsSha256!));
        await File.WriteAllBytesAsync(In("fit/result.json"), (trained with { ModelSha256 = $"{forged}" }).ToBytes());
        var (exit, _, error) = Fedactors.RunHere(
            "job", "run", WriteTest("test-2"), "--study", "trial", "--out", In("test-2"), "--identity",
            Office.Researcher);

        Assert.That(exit, Is.Not.Zero);
        Assert.That(error, Does.Contain("does not know the model in job.model.from"));
        Assert.That(CountReleases("paris"), Is.EqualTo(released));
    }

    [Test]
    public async Task An_exact_test_of_a_noisy_model_of_another_study_runs_only_after_the_officers_have_seen_that_job()
    {
        foreach (var hospital in StudyHospitals)
            Federation.WritePolicy(hospital);
        await StartAsync(SmallFederation.PrivacySection);
        Propose("table", "analysis = describe");
        ApproveEverywhere();
        Federation.WriteJob("fit", "privacy { mode = patient-local, epsilon = 1 }, training.algorithm = dp-auto");
        await Federation.Study.ProposeAsync();
        Research($"job run {In("fit.conf")} --study {OpenStudy.Usual} --out {In("fit")}");
        var run = $"job run {WriteTest("test")} --study trial --out {In("test")}";
        Research($"job submit {In("test.conf")} --study trial");
        foreach (var hospital in StudyHospitals)
        {
            Assert.That(() => Run(null, $"study approve trial --job test --config {NodeOf(hospital)}"),
                Is.EqualTo("0").After(60_000, 50));
        }
        Assert.That(() => $"{Research("job show test")}", Does.Contain("has not seen").After(60_000, 50));

        foreach (var hospital in StudyHospitals)
            Decide(hospital, $"approve {OpenStudy.Usual} --job fit");

        Research(run);
    }

    private JobResult ReadResult(string job) => JobResult.Parse(File.ReadAllBytes(In($"{job}/result.json")));

    private string WriteTest(string name)
    {
        File.WriteAllText(In($"{name}.conf"), $$"""
            job {
              name = {{name}}, analysis = validate, model.from = fit, dataset = ward, participation.attempts = 1
              {{SmallFederation.Dictionary}}
            }
            """);
        return In($"{name}.conf");
    }
}
