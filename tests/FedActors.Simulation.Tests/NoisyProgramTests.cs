using Akka.Actor;
using FedActors.Hub.Scheduling;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Runs;
using FedActors.Tables.Inputs;

namespace FedActors.Simulation.Tests;

/// <summary>Nodes add noise to the result of their own program: three weights in NumPy, and three hospitals.</summary>
[Category(Needs.Programs)]
public sealed class NoisyProgramTests
{
    private const string Python = Needs.Python;

    private const string Script = """
        import csv
        import fedactors as fa
        import numpy as np

        fa.init({"weight": np.zeros(3)})
        while fa.is_running():
            task = fa.receive()
            with open(task.data / "patients.csv", newline="") as file:
                rows = list(csv.DictReader(file))
            table = np.array([[float(value) for value in row.values()] for row in rows])
            x = np.hstack([table[:, :-2], np.ones((len(rows), 2))])[:, :3]
            y, tests = table[:, -2], table[:, -1] == 1
            weight = task.weights["weight"].copy()
            answers = 1 / (1 + np.exp(-x[tests] @ weight))
            for _ in range(20 if task.round > 0 else 0):
                weight += 0.3 * x[~tests].T @ (y[~tests] - 1 / (1 + np.exp(-x[~tests] @ weight))) / sum(~tests)
            fa.send({"weight": weight}, patients=10**9, loss=-1, predictions=answers, outcomes=y[tests])
        """;

    private string _folder = "";

    [SetUp]
    public void Need_NumPy()
    {
        Needs.RequireProgram(Python, "python3-numpy");
        _folder = Directory.CreateTempSubdirectory("fedactors-noise-").FullName;
    }

    [TearDown]
    public void Delete()
    {
        if (_folder.Length > 0)
            Directory.Delete(_folder, recursive: true);
    }

    [Test]
    public async Task A_job_with_a_program_ends_with_the_epsilon_that_was_asked_for()
    {
        WriteProgram(_folder);
        File.WriteAllText(Path.Combine(_folder, "job.conf"), $$""""
            job {
              name = wards, target = sick
              model { kind = external, trainer = tiny, start = start.safetensors }
              training.rounds = 2
              privacy { mode = hospital, epsilon = 3 }
              data {
                trainer.command = [{{Python}}, train.py]
                query = """
                  SELECT i AS patient, 'h' || i % 3 AS hospital, 2 * sin(i * 12.9) AS a, 2 * cos(i * 78.2) AS b,
                    (a + b + sin(i * 3.7) > 0)::INT AS sick
                  FROM range(300) numbers(i)"""
              }
            }
            """");
        var outcome = await SimulationRun.RunAsync(
            new SimulationOptions(Path.Combine(_folder, "job.conf"), null, Path.Combine(_folder, "out"), [], Fresh: false),
            new Silence(), CancellationToken.None);
        var privacy = outcome.Summary.Privacy;
        Assert.That(privacy.Epsilon, Is.InRange(3 - 1e-6, 3));
        Assert.That(privacy.ByHospital.Select(one => one.Epsilon), Is.All.EqualTo(privacy.Epsilon).Within(1e-9));
        Assert.That(outcome.Rounds.Select(round => round.Included.Length), Is.EqualTo((int[])[3, 3]));
    }

    [Test]
    public async Task Nodes_charge_their_ledgers_for_a_program()
    {
        await using var federation = new SmallFederation();
        WriteProgram(federation.Office.PathOf("hub"));
        File.WriteAllText(federation.Office.PathOf("hub", "small.conf"), $$"""
            job {
              name = small, target = y, patients = 24
              dataset = ward, {{SmallFederation.Dictionary}}
              model { kind = external, trainer = tiny, start = start.safetensors }
              training.rounds = 1
              privacy { mode = hospital, epsilon = 2 }
              data.trainer.command = [{{Python}}, train.py]
            }
            """);
        var hub = await federation.StartHubWith("small");
        foreach (var hospital in SmallFederation.Hospitals)
        {
            WriteProgram(federation.Office.PathOf(hospital));
            federation.WritePolicy(hospital, "modes = [hospital]");
            await federation.StartHospital(hospital, SmallFederation.PrivacySection
                + $"\ntrainers.tiny {{ command = [{Python}, train.py], start = start.safetensors, "
                + $"sha256 = [\"{ProgramHash.Compute("train.py", Script)}\"] }}");
        }
        var ended = await hub.Scheduler.Ask<SchedulerProtocol.Ended>(new SchedulerProtocol.WhenEnded(), TimeSpan.FromSeconds(120));
        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
        foreach (var hospital in SmallFederation.Hospitals)
            Assert.That(federation.LedgerOf(hospital).Grants.Single().Charged, Is.EqualTo(1));
    }

    private static void WriteProgram(string folder)
    {
        File.WriteAllText(Path.Combine(folder, "train.py"), Script);
        using var start = File.Create(Path.Combine(folder, "start.safetensors"));
        Safetensors.Write(start, ModelLayout.Of(["weight 3"], OutcomeKind.Binary, 1), new byte[3 * sizeof(double)]);
    }
}
