using FedActors.Learning.Plans;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Runs;
using static FedActors.Simulation.Tests.MadeUpWards;

namespace FedActors.Simulation.Tests;

/// <summary>Runs whose training or comparison goes wrong.</summary>
[Category("Slow")]
public sealed class SavedResultsTests
{
    private const string Hospitals =
        "SELECT parse_filename(filename, true) AS hospital, AGE, SEX, CRP, DIED = 'yes' AS died FROM read_csv('*.csv', "
            + "filename = true)";

    // At cork, exactly the old patients die. So cork cannot fit the model alone.
    private const string WithOld = $"SELECT *, if(hospital = 'cork', died, AGE > 60) AS old FROM ({Hospitals})";
    private const string Newton = "training { algorithm = newton, l2 = 0 }\ninputs { SEX {}, \"*\" {} }";

    private string _folder = "";

    [SetUp]
    public void MakeFolder() => _folder = Directory.CreateTempSubdirectory("fedactors-saved-").FullName;

    [TearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    [Test]
    public async Task A_model_whose_comparison_cannot_be_computed_is_saved_and_the_reason_stands_in_its_place()
    {
        var outcome = await Run(Flaw.OwnCategory, Newton, WithOld);

        Assert.That(outcome.Summary.Alone.ByHospital.Select(one => one.Failed), Has.Some.StartsWith("FA-4060"));
        Assert.That(outcome.Summary.Federated.Auroc, Is.GreaterThan(0.5));
        foreach (var file in (string[])["model.json", "model.safetensors", "summary.json", "report.html"])
            Assert.That(Path.Combine(_folder, "out", file), Does.Exist);
        Assert.That((await Run(Flaw.OwnCategory, Newton, WithOld)).Comparison!.AlreadyFinished, Is.True);
    }

    [Test]
    public async Task A_run_whose_report_is_missing_makes_it_and_trains_nothing()
    {
        await Run(Flaw.OwnCategory, Newton, WithOld);
        var report = Path.Combine(_folder, "out", "report.html");
        File.Delete(report);

        Assert.That((await Run(Flaw.OwnCategory, Newton, WithOld)).Comparison!.AlreadyFinished, Is.True);
        Assert.That(report, Does.Exist);
    }

    [TestCase(Flaw.OwnCategory, "training { algorithm = fedavg, learning-rate = 1000000 }"
        + "\nsecure-aggregation { range = 100000, ring-bits = 64 }")]
    [TestCase(Flaw.OwnCategory, "training { algorithm = fedavg, learning-rate = 1000000 }")]
    public async Task Diverging_training_is_reported_at_any_range(Flaw flaw, string keys) =>
        AssertDiverged(await Run(flaw, keys));

    private void AssertDiverged(RunOutcome outcome)
    {
        Assert.That(outcome.Warning?.Number, Is.EqualTo(TrainingFaults.TrainingRanAway));
        Assert.That(File.ReadAllText(Path.Combine(_folder, "out", "report.html")), Does.Contain("FA-4030"));
    }

    private Task<RunOutcome> Run(Flaw flaw, string keys, string query = Hospitals)
    {
        MadeUpWards.Write(_folder, flaw);
        return Run(_folder, query, keys);
    }

    private Task<RunOutcome> Run(string data, string query, string keys)
    {
        var file = Path.Combine(_folder, "job.conf");
        File.WriteAllText(file, $$"""
            job {
              name = wards, target = died, training.algorithm = fedavg
              data.query = "{{query}}"
              {{keys}}
            }
            """);
        return SimulationRun.RunAsync(
            new SimulationOptions(file, data, Path.Combine(_folder, "out"), [], Fresh: false),
            new Silence(), CancellationToken.None);
    }
}
