using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Akka.Actor;
using FedActors.Core.Quantization;
using FedActors.Core.Results;
using FedActors.Hub.Scheduling;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Protocol.Faults;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Runs;
using FedActors.Tables.Inputs;

namespace FedActors.Simulation.Tests;

/// <summary>A program in NumPy takes known steps, so the right model is known.</summary>
[Category(Needs.Programs)]
public sealed class KnownStepsTests
{
    private const string Script = """
        import fedactors as fa
        import numpy as np

        fa.init({"weight": np.zeros(2, "f4"), "bn.running_var": np.ones(2, "f4"), "temperature": np.ones((), "f4")})
        while fa.is_running():
            task = fa.receive()
            weights = task.weights
            weights["weight"] += [1e-6, 1e-5]
            weights["bn.running_var"][:] = [15000, 0.05]
            weights["temperature"] += task.settings["step"]
            fa.send(weights, patients=8)
        """;

    private static readonly ImmutableArray<string> Tensors = ["weight 2", "bn.running_var 2", "temperature scalar"];

    private string _folder = "";

    [SetUp]
    public void Need_NumPy()
    {
        Needs.RequirePython("python3-numpy");
        _folder = Directory.CreateTempSubdirectory("fedactors-steps-").FullName;
    }

    [TearDown]
    public void Delete()
    {
        if (_folder.Length > 0)
            Directory.Delete(_folder, recursive: true);
    }

    [Test]
    public async Task Small_steps_variances_and_a_scalar_arrive_with_the_defaults_and_no_loss_is_invented()
    {
        var outcome = await RunAsync(stepOfTemperature: "0.5");

        using var file = File.OpenRead(Path.Combine(_folder, "out", "model.safetensors"));
        var (layout, bytes) = Safetensors.ReadAll(file);
        var numbers = new double[layout.Length];
        layout.Element.Read(bytes, numbers);
        Assert.That(layout.Lines, Is.EqualTo(Tensors));
        Assert.That(numbers, Is.EqualTo([5e-6, 5e-5, 15_000, 0.05, 3.5]).Within(2).Percent);
        Assert.That(outcome.Warning, Is.Null);
        Assert.That(outcome.Rounds.Select(round => round.Loss), Is.All.NaN);
        Assert.That(ReadResult().FindCurve("training"), Is.Null);
        Assert.That(ReadResult().SecureAggregation!.RingBits, Is.EqualTo(32));
    }

    [Test]
    public async Task The_result_names_the_tensor_whose_steps_are_beyond_the_range()
    {
        var outcome = await RunAsync(stepOfTemperature: "100");

        Assert.That(outcome.Warning?.Number, Is.EqualTo(JobFaults.UpdatesShortened));
        Assert.That(ReadResult().Warnings.Single(warning => warning.Code == "FA-4031").Text,
            Does.Contain("Beyond the range: 'temperature'.").And.Not.Contain("learning-rate"));
    }

    [Test]
    public async Task Nodes_count_their_patients_first_and_reach_the_simulated_model()
    {
        await using var federation = new SmallFederation();
        WriteProgram(federation.Office.PathOf("hub"));
        File.WriteAllText(federation.Office.PathOf("hub", "small.conf"), $$"""
            job {
              name = small, target = y
              dataset = ward, {{SmallFederation.Dictionary}}
              model { kind = script, run = train.py, start = start.safetensors, settings.step = 1 }
              training.rounds = 5, evaluation.validation = 0
            }
            """);
        var hub = await federation.StartHub("");
        foreach (var hospital in SmallFederation.Hospitals)
            await federation.StartHospital(hospital, SmallFederation.PythonEnvironment);
        await federation.Study.ProposeAsync();
        var job = federation.Office.PathOf("hub", "small.conf");
        federation.Study.ApproveAhead(job);
        Fedactors.RunHere("job", "submit", job, "--study", "study", "--identity", federation.Office.Researcher);

        var ended = await hub.Scheduler.Ask<SchedulerProtocol.Ended>(
            new SchedulerProtocol.WhenEnded(), TimeSpan.FromMinutes(2));
        await RunAsync(stepOfTemperature: "1");

        Assert.That(ended.Stage, Is.EqualTo(JobStage.Done), ended.Reason);
        var result = federation.ReadResult("small")!;
        Assert.That((result.Steps[0].Name, result.SecureAggregation!.RingBits), Is.EqualTo(("groups", 32)));
        Assert.That(result.WeightsSha256, Is.EqualTo(ReadResult().WeightsSha256));
    }

    private JobResult ReadResult() => JobResult.Parse(File.ReadAllBytes(Path.Combine(_folder, "out", "result.json")));

    private static void WriteProgram(string folder)
    {
        File.WriteAllText(Path.Combine(folder, "train.py"), Script);
        var layout = ModelLayout.Parse(Tensors, OutcomeKind.Binary, 1) with { Element = ElementType.Float32 };
        using var start = File.Create(Path.Combine(folder, "start.safetensors"));
        Safetensors.Write(start, layout, MemoryMarshal.AsBytes<float>([0, 0, 1, 1, 1]));
    }

    // Three hospitals with eight training patients each, as in a SmallFederation.
    private async Task<RunOutcome> RunAsync(string stepOfTemperature)
    {
        WriteProgram(_folder);
        var job = Path.Combine(_folder, "job.conf");
        File.WriteAllText(job, $$"""
            job {
              name = steps, target = sick
              model { kind = script, run = train.py, start = start.safetensors, settings.step = {{stepOfTemperature}} }
              training.rounds = 5, evaluation.validation = 0
              data {
                query = "SELECT 'h' || i % 3 AS hospital, i % 2 AS sick, i >= 24 AS held_out FROM range(30) numbers(i)"
              }
            }
            """);
        var options = new SimulationOptions(job, null, Path.Combine(_folder, "out"), [], Fresh: false);
        return await SimulationRun.RunAsync(options, new Silence(), CancellationToken.None);
    }
}
