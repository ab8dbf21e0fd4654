using System.Text.Json.Nodes;

namespace FedActors.EndToEnd.Tests.Samples;

/// <summary>Short versions of the sample, with MONAI.</summary>
[Category(Needs.Programs)]
[NonParallelizable]
public sealed class BrainTumourTests
{
    private const string Sample = "samples/brain-tumour";

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(15);

    private string _folder = "";

    [SetUp]
    public void Need_MONAI()
    {
        Needs.RequireProgram(Needs.TorchPython, "monai");
        _folder = Directory.CreateTempSubdirectory("fedactors-").FullName;
    }

    [TearDown]
    public void Delete() => Directory.Delete(_folder, recursive: true);

    [Test]
    [Category(Needs.SharedData)]
    public void Four_real_hospitals_report_Dice_and_MONAI_loads_the_export()
    {
        var output = Run("rehearse", "--data", SharedFolder.Path("data/glioma"), "--set", "job.training.rounds=3");

        var result = ReadJson("result.json");
        Assert.That(output, Does.Match(@"Tested: +Dice 0\.\d+ \(.* of the final model on about 25 held-out patients"));
        Assert.That((int)result["evaluation"]!["patients"]!, Is.EqualTo(25));
        Assert.That((double)result["metrics"]!["dice"]!, Is.GreaterThan(0.1), "an untrained model has 0");
        Assert.That(File.ReadAllText(Path.Combine(_folder, "report.html")), Does.Not.Contain("image/png"));
        var script = $"import fedactors, train; fedactors.torch.load(train.build(), '{_folder}/model.safetensors')";
        using var load = new Fedactors.RunningProcess(
            Needs.TorchPython, ["-B", "-c", script], ("PYTHONPATH", $"python:{Sample}"));
        var (exitCode, _, error) = load.Wait();
        Assert.That(exitCode, Is.Zero, error);
    }

    [Test]
    [Category("ManyRuns")]
    public void Without_data_a_simulation_compares_Dice_on_synthetic_volumes_and_shows_outlines()
    {
        Run("simulate", "--rounds", "2");

        var summary = ReadJson("summary.json");
        JsonNode[] models = [summary["federated"]!, summary["pooled"]!, .. summary["alone"]!["byHospital"]!.AsArray()!];
        Assert.That(models.Select(model => (double?)model["dice"]), Has.Exactly(6).InRange(0.0, 1.0));
        Assert.That(File.ReadAllText(Path.Combine(_folder, "patient-data.html")),
            Does.Contain("synthetic-1").And.Contain("Blue: true. Orange: predicted.").And.Contain("image/png"));
    }

    private string Run(string command, params string[] options)
    {
        using var run = Fedactors.Start(
            [("FEDACTORS_PYTHON", Needs.TorchPython)], [command, $"{Sample}/job.conf", "--out", _folder, .. options]);
        var (exitCode, output, error) = run.Wait(Timeout);
        Assert.That(exitCode, Is.Zero, error);
        return output;
    }

    private JsonNode ReadJson(string name) => JsonNode.Parse(File.ReadAllText(Path.Combine(_folder, name)))!;
}
