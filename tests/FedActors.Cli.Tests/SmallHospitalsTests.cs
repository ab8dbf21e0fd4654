using System.Text.Json.Nodes;

namespace FedActors.Cli.Tests;

/// <summary>The sample behind the README's main table.</summary>
[Category(Needs.SharedData), Category("Slow")]
public sealed class SmallHospitalsTests
{
    // The noise is new in each run. This limit lies far below the runs in the sample's README.
    private const double MinAuroc = 0.78;

    private string _folder = null!;

    [SetUp]
    public void MakeFolder() => _folder = Directory.CreateTempSubdirectory("fedactors-stroke-").FullName;

    [TearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    [Test]
    public void Thirty_hospitals_with_differential_privacy_beat_the_mean_hospital_alone()
    {
        var job = Path.Combine(Checkout.Root, "samples", "stroke", "small-hospitals.conf");

        var (exit, output, error) =
            Fedactors.RunHere("simulate", job, "--data", SharedFolder.Path("data/ist"), "--out", _folder);

        Assert.That(exit, Is.Zero, error);
        var summary = JsonNode.Parse(File.ReadAllText(Path.Combine(_folder, "summary.json")))!;
        Assert.That((int)summary["test"]!["n"]!, Is.EqualTo(13_332));
        Assert.That((bool)summary["secureAggregation"]!["enabled"]!, Is.True);
        Assert.That((double)summary["privacy"]!["epsilon"]!, Is.InRange(1.9, 2.0));
        Assert.That((double)summary["federated"]!["auroc"]!, Is.GreaterThan(MinAuroc));
        Assert.That((double)summary["pooled"]!["auroc"]!, Is.EqualTo(0.812).Within(0.001));
        Assert.That((double)summary["alone"]!["mean"]!["auroc"]!, Is.EqualTo(0.717).Within(0.01));
        var failures = summary["alone"]!["byHospital"]!.AsArray().Select(one => (string?)one!["failed"]).ToList();
        Assert.That(failures, Has.Count.EqualTo(30).And.All.Null, "h294 has a constant input, and needs a model too");
        Assert.That(output.Split('\n'), Has.Exactly(2).Contain(" alone ("), "the worst and the best hospital");
    }
}
