using FedActors.Core.Results;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Runs;
using FedActors.Statistics.Evaluation;
using FedActors.Tables.Inputs;

namespace FedActors.Simulation.Tests;

/// <summary>A program's figures belong to the exported model, and to patients that it has not trained on.</summary>
[Category(Needs.Programs)]
public sealed class TestedModelTests
{
    private const string Load = "w = task.weights['w']";
    private const string Train = "w = w + 1";
    private const string TrainUnlessTesting = "w = w + (task.round > 0)";
    private const string Test = "answers = w[0] / 10 + 0 * y";

    private string _folder = "";

    [SetUp]
    public void Need_Python()
    {
        Needs.RequirePython("python3-torch");
        _folder = Directory.CreateTempSubdirectory("fedactors-tested-").FullName;
    }

    [TearDown]
    public void Delete() => Directory.Delete(_folder, recursive: true);

    // Each task would add 1 to the weight. The exported model has 2, so it predicts 0.2. One in ten is sick.
    [Test]
    public async Task A_PyTorch_script_that_tests_after_it_trains_reports_the_exported_model()
    {
        WriteScript("torch", "weight = torch.nn.Parameter(torch.tensor(task.weights['w']))",
            "optimizer = torch.optim.SGD([weight], 1)", "(-weight.sum()).backward()", "optimizer.step()",
            "w = weight.detach().numpy()", Test);

        Assert.That((await RunAsync()).Metrics!.Brier, Is.EqualTo(0.9 * 0.04 + 0.1 * 0.64).Within(1e-4));
    }

    [Test]
    public async Task A_script_that_trains_gets_validation_patients_who_neither_train_nor_test()
    {
        WriteScript("sys", Load, "assert task.round == 0 or max(float(row['x']) for row in rows) < 60",
            "assert len({row['x'] for row in rows}) == len(rows)",
            TrainUnlessTesting, "assert len(y) > 0", Test);

        Assert.That((await RunAsync()).Metrics!.Brier, Is.EqualTo(0.9 * 0.04 + 0.1 * 0.64).Within(1e-4));
    }

    [TestCase("changed 'w'", Load, Train, Test)]
    [TestCase("twice", Test, Load, TrainUnlessTesting)]
    [TestCase("twice", Load, TrainUnlessTesting, "answers = np.random.default_rng(task.seed).random(len(y))")]
    public void A_script_that_tests_another_model_is_refused(string cause, string first, string second, string third)
    {
        WriteScript("sys", first, second, third);

        var refusal = Assert.CatchAsync<FaultException>(() => RunAsync());

        Assert.That(refusal!.Message, Does.Contain("FA-4058").And.Contain(cause));
    }

    [Test]
    public async Task A_validation_refuses_a_script_that_learns_from_the_patients_whom_it_tests()
    {
        // The script remembers the outcome of each training patient, and sends the weights back unchanged.
        WriteScript("sys", Load, TrainUnlessTesting,
            "known = {row['x']: float(row['sick']) for row in rows if row['held_out'] == '0'}",
            "answers = [known.get(row['x'], 0.5) * float(row['x']) / 400 for row in rows if row['held_out'] == '1']");
        await RunAsync();

        var refusal = Assert.ThrowsAsync<FaultException>(() => Simulated.RunAsync(
            WriteJob("test", "analysis = validate, model { from = fit, run = train.py }"), CancellationToken.None));

        Assert.That(refusal!.Message, Does.Contain("FA-4058"));
    }

    private void WriteScript(string module, params string[] lines) => File.WriteAllText(PathOf("train.py"), $$"""
        import csv, {{module}}, fedactors as fa, numpy as np
        w = np.zeros(1)
        fa.init({"w": w})
        while fa.is_running():
            task = fa.receive()
            rows = list(csv.DictReader(open(task.data / "patients.csv")))
            y = np.array([float(row["sick"]) for row in rows if row["held_out"] == "1"])
            {{string.Join("\n    ", lines)}}
            fa.send({"w": w}, 20, 1.0, predictions=answers, outcomes=y)
        """);

    private async Task<JobResult> RunAsync()
    {
        var options = WriteJob(
            "fit", "training.rounds = 2, model { kind = script, run = train.py, start = start.safetensors }");
        await SimulationRun.RunAsync(options with { Compares = false }, new Silence(), CancellationToken.None);
        return JobResult.Parse(File.ReadAllBytes(PathOf("fit", "result.json")));
    }

    private SimulationOptions WriteJob(string name, string settings)
    {
        using (var start = File.Create(PathOf("start.safetensors")))
            Safetensors.Write(start, ModelLayout.Parse(["w 1"], OutcomeKind.Binary, 1), new byte[sizeof(double)]);
        File.WriteAllText(PathOf("job.conf"), $$""""
            job {
              name = {{name}}, target = sick, {{settings}}
              data.query = """
                SELECT 'h' || i % 3 AS hospital, i >= 60 AS held_out, i AS x, i % 10 = 0 AS sick
                FROM range(360) numbers(i)"""
            }
            """");
        return new SimulationOptions(PathOf("job.conf"), null, PathOf(name), [], Fresh: false);
    }

    private string PathOf(params string[] parts) => Path.Combine([_folder, .. parts]);
}
