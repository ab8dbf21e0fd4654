using FedActors.Core.Faults;
using FedActors.Simulation;

namespace FedActors.Actors.Tests.Simulation;

/// <summary>Runs whose training or comparison goes wrong.</summary>
public sealed class SavedResultsTests
{
    private const string Hospitals =
        "SELECT parse_filename(filename, true) AS hospital, AGE, SEX, CRP, DIED = 'yes' AS died FROM read_csv('*.csv', filename = true)";

    // The scale is known, but five values of 999999 stand for missing ones.
    private const string Sentinel = "intake/sentinel-999999-advice-raise-range-makes-it-worse";
    private const string Scaled = "inputs { AGE { centre = 60, scale = 12 }, CRP { centre = 20, scale = 20 }, SEX { values = [F, M] } }";

    // One hospital has only patients over 60.
    private const string Baseline = "intake/baseline-of-one-hospital-fails-whole-run-lost";
    private const string Newton = "training { algorithm = newton, rounds = 15, l2 = 0 }\ninputs { SEX { values = [F, M, X] }, \"*\" {} }";

    private const string Unscaled = "first-hour";
    private const string Pima =
        "SELECT * EXCLUDE (n), 'h' || n % 3 AS hospital FROM (SELECT row_number() OVER () AS n, * FROM read_csv('pima.csv', "
            + "header = false, names = ['preg', 'glucose', 'bp', 'skin', 'insulin', 'bmi', 'pedigree', 'age', 'died']))";

    private string _folder = "";

    [SetUp]
    public void MakeFolder() => _folder = Directory.CreateTempSubdirectory("fedactors-saved-").FullName;

    [TearDown]
    public void RemoveFolder() => Directory.Delete(_folder, recursive: true);

    [Test]
    public async Task A_model_whose_comparison_cannot_be_computed_is_saved_and_the_reason_stands_in_its_place()
    {
        var outcome = await Run(Baseline, Newton);

        Assert.That(outcome.Summary.Alone.ByHospital.Select(one => one.Failed), Has.Some.StartsWith("FA-4005"));
        Assert.That(outcome.Summary.Federated.Auroc, Is.GreaterThan(0.5));
        foreach (var file in (string[])["model.json", "model.safetensors", "summary.json", "report.html"])
            Assert.That(Path.Combine(_folder, "out", file), Does.Exist);
        Assert.That((await Run(Baseline, Newton)).AlreadyFinished, Is.True);
    }

    [Test]
    public async Task A_run_whose_report_is_missing_makes_it_and_trains_nothing()
    {
        await Run(Baseline, Newton);
        var report = Path.Combine(_folder, "out", "report.html");
        File.Delete(report);

        Assert.That((await Run(Baseline, Newton)).AlreadyFinished, Is.True);
        Assert.That(report, Does.Exist);
    }

    [TestCase(Unscaled, "inputs { \"*\" { centre = 0, scale = 1 } }")]
    [TestCase(Unscaled, "inputs { \"*\" { centre = 0, scale = 1 } }\nsecure-aggregation.range = 1000")]
    [TestCase(Sentinel, Scaled + "\ndata.keep-placeholders = on")]
    [TestCase(Sentinel, Scaled
        + "\ndata.keep-placeholders = on\nsecure-aggregation { range = 100000, ring-bits = 64 }")]
    [TestCase(Baseline, "training.learning-rate = 1000000")]
    public async Task Diverging_training_is_reported_at_any_range(string data, string keys)
    {
        var outcome = await Run(data, keys);

        Assert.That(outcome.Warning?.Number, Is.EqualTo(FaultNumber.TrainingRanAway));
        Assert.That(File.ReadAllText(Path.Combine(_folder, "out", "report.html")), Does.Contain("FA-4030"));
    }

    private Task<RunOutcome> Run(string data, string keys)
    {
        var file = Path.Combine(_folder, "job.conf");
        var query = data switch
        {
            Unscaled => Pima,
            Baseline => $"SELECT *, hospital = 'cork' OR AGE > 60 AS old FROM ({Hospitals})",
            _ => Hospitals,
        };
        File.WriteAllText(file, $$"""
            job {
              name = wards, target = died
              data.query = "{{query}}"
              {{keys}}
            }
            """);
        return SimulationRun.RunAsync(
            new SimulationOptions(file, SharedFolder.Path($"cases/{data}"), Path.Combine(_folder, "out"), [],
                Fresh: false),
            new Silence(), CancellationToken.None);
    }
}
