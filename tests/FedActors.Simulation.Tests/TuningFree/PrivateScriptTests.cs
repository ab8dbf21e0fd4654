using System.Diagnostics;
using FedActors.Core.Results;
using FedActors.Hospital.Records;
using FedActors.Learning.Export;
using FedActors.Protocol.Faults;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Runs;
using FedActors.Statistics.Evaluation;

namespace FedActors.Simulation.Tests.TuningFree;

/// <summary>Scripts that call <c>train_privately</c>, at three hospitals with 600 training patients each.</summary>
[Category(Needs.Programs)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class PrivateScriptTests : IDisposable
{
    // The inputs lie far from 0, so the node must find the direction that all gradients share.
    private const string Job = $$"""
        job {
          name = script, target = ill
          model { kind = external, trainer = head, start = start.safetensors }
          privacy { mode = patient-distributed, epsilon = 8, delta = 1e-5 }
          dictionary { x { type = number, minimum = 0, maximum = 20 }, z { type = number, minimum = 0, maximum = 20 }, ill.type = boolean }
          data.trainer.command = [{{Needs.Python}}, train.py]
          data.query = "SELECT 'h' || range % 3 AS hospital, range % 4 = 0 AS held_out, 10 + range % 11 / 5 AS x, 10 + range % 7 / 3 AS z, x - z + range % 13 / 12 > 0.5 AS ill FROM range(2400)"
        }
        """;

    private const string Script = """
        import numpy as np
        import fedactors as fa

        seen = []

        def read(rows):
            return np.array([[float(row["x"]), float(row["z"]), 1] for row in rows])

        def predict(weights, patient):
            return 1 / (1 + np.exp(-read(patient.rows) @ weights["w"]))

        def gradient(weights, patient):
            x, y, weight = read(patient.rows), np.array([float(row["ill"]) for row in patient.rows]), 1
            MISTAKE
            return {"w": weight * (1 / (1 + np.exp(-x @ weights["w"])) - y) @ x}

        fa.init({"w": np.zeros(3)})
        fa.train_privately(gradient, predict)
        """;

    private const string TorchScript = """
        import torch
        import fedactors as fa

        torch.manual_seed(0)
        frozen = torch.nn.Sequential(torch.nn.Linear(2, 6), torch.nn.BatchNorm1d(6)).requires_grad_(False)
        model = torch.nn.Sequential(frozen, torch.nn.Dropout(0.5), torch.nn.Linear(6, 1))

        def score(model, patient):
            return model(torch.tensor([[float(row["x"]) - 11, float(row["z"]) - 11] for row in patient.rows]))[:, 0]

        def loss(model, patient):
            model.train()
            labels = torch.tensor([float(row["ill"]) for row in patient.rows])
            return torch.nn.functional.binary_cross_entropy_with_logits(score(model, patient), labels)

        fa.torch.train_privately(model, loss, lambda model, patient: score(model, patient).sigmoid())
        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-script-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    // A real patient fails here, but no made-up one.
    [Test]
    public async Task An_honest_script_learns_and_is_tested_and_a_failing_patient_adds_nothing()
    {
        var outcome = await SimulateAsync(Script.Replace("MISTAKE", "assert x[0, 0] != 10"));

        Assert.That(outcome.Summary.Federated.Auroc, Is.GreaterThan(0.9));
        var result = ReadResult();
        Assert.That(result.Metrics!.Auroc, Is.GreaterThan(0.8));
        Assert.That(result.Privacy.Caveat, Does.Contain("depend on no other patient"));
        Assert.That(File.ReadAllText(Path.Combine(_folder, "out", "report.html")), Does.Contain("no other patient"));
    }

    // In training mode, this BatchNorm would fail for every patient with one row.
    [Test]
    public async Task A_PyTorch_model_trains_in_evaluation_mode_and_only_the_weights_that_are_not_frozen()
    {
        Needs.RequireProgram(Needs.Python, "python3-torch");

        var outcome = await SimulateAsync(TorchScript, "training.rounds=5");

        Assert.That(outcome.Summary.Parameters, Is.EqualTo(7));
        Assert.That(outcome.Summary.Federated.Auroc, Is.GreaterThan(0.8));
    }

    [Test]
    public async Task The_node_draws_the_patients_and_clips_what_the_script_sends()
    {
        var script = Script.Replace("MISTAKE", "weight = 1e6");

        await SimulateAsync(script, "training.rounds=1", "training.learning-rate=1", "privacy.clip=0.01",
            "privacy.sampling-rate=0.5", "privacy.evaluation-share=0", "training.algorithm=dp-sgd");

        var weights = TrainedModel.Read(Path.Combine(_folder, "out")).Parameters;
        Assert.That(weights, Is.All.InRange(-0.011, 0.011).And.Some.Not.Zero);
    }

    // OnePatientTests has more mistakes, at one node.
    [TestCase("open(patient.data / 'patients.csv')", "FileNotFoundError")]
    [TestCase("seen.append(x.mean()); x = x - np.mean(seen)", "another gradient")]
    [TestCase("assert len(patient.rows) > 1", "with one row")]
    [TestCase("weight = 0", "all zeros")]
    [TestCase("raise KeyError('typo')", "KeyError")]
    public void A_script_with_a_mistake_is_refused_before_any_charge(string mistake, string words)
    {
        var refusal = Assert.ThrowsAsync<FaultException>(() => SimulateAsync(Script.Replace("MISTAKE", mistake)))!;

        Assert.That(refusal.Message, Does.Contain("FA-4059").And.Contain(words));
        var ledgers = Directory.GetFiles(Path.Combine(_folder, "out.ledgers"), "*.ledger");
        Assert.That(ledgers.Select(file => LedgerReading.Of(file).Ledger!.Grants), Has.Exactly(3).Empty);
    }

    private JobResult ReadResult() => JobResult.Parse(File.ReadAllBytes(Path.Combine(_folder, "out", "result.json")));

    private async Task<RunOutcome> SimulateAsync(string script, params string[] settings)
    {
        Needs.RequireProgram(Needs.Python, "python3-numpy");
        File.WriteAllText(Path.Combine(_folder, "train.py"), script);
        File.WriteAllText(Path.Combine(_folder, "job.conf"), Job);
        var alone = new ProcessStartInfo(Needs.Python, "train.py") { WorkingDirectory = _folder };
        alone.Environment["PYTHONPATH"] = Path.Combine(Checkout.Root, "python");
        alone.Environment["PYTHONDONTWRITEBYTECODE"] = "1";
        using (var process = Process.Start(alone)!)
            await process.WaitForExitAsync();

        var overrides = settings.Select(setting => setting.Split('='))
            .Select(pair => KeyValuePair.Create($"job.{pair[0]}", pair[1]));
        var options = new SimulationOptions(
            Path.Combine(_folder, "job.conf"), null, Path.Combine(_folder, "out"), [.. overrides], Fresh: true);
        return await SimulationRun.RunAsync(options, new Silence(), default);
    }
}
