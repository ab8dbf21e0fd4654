using System.Collections.Immutable;
using System.Runtime.InteropServices;
using FedActors.Core.Faults;
using FedActors.Core.Jobs;
using FedActors.Core.Studies;

namespace FedActors.Simulation.Tests;

/// <summary>A program in NumPy takes known steps, so the right model is known.</summary>
[Category(Needs.Programs)]
public sealed class KnownStepsTests
{
    private const string Script = """
        import sys
        import fedactors as fa
        import numpy as np

        fa.init({"weight": np.zeros(2, "f4"), "bn.running_var": np.ones(2, "f4"), "temperature": np.ones((), "f4")})
        while fa.is_running():
            weights = fa.receive().weights
            weights["weight"] += [1e-6, 1e-5]
            weights["bn.running_var"][:] = [15000, 0.05]
            weights["temperature"] += float(sys.argv[1])
            fa.send(weights, patients=20)
        """;

    private static readonly ImmutableArray<string> Tensors = ["weight 2", "bn.running_var 2", "temperature scalar"];

    private string _folder = "";

    [SetUp]
    public void Need_NumPy()
    {
        Needs.RequireProgram(Needs.Python, "python3-numpy");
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

        Assert.That(outcome.Warning?.Number, Is.EqualTo(FaultNumber.UpdatesShortened));
        Assert.That(ReadResult().Warnings.Single(warning => warning.Code == "FA-4031").Text,
            Does.Contain("Beyond the range: 'temperature'.").And.Not.Contain("learning-rate"));
    }

    private JobResult ReadResult() => JobResult.Parse(File.ReadAllBytes(Path.Combine(_folder, "out", "result.json")));

    private async Task<RunOutcome> RunAsync(string stepOfTemperature)
    {
        File.WriteAllText(Path.Combine(_folder, "train.py"), Script);
        var layout = ModelLayout.Of(Tensors, OutcomeKind.Binary, 1) with { Element = ElementType.Float32 };
        using (var start = File.Create(Path.Combine(_folder, "start.safetensors")))
            Safetensors.Write(start, layout, MemoryMarshal.AsBytes<float>([0, 0, 1, 1, 1]));
        var job = Path.Combine(_folder, "job.conf");
        File.WriteAllText(job, $$"""
            job {
              name = steps, target = sick
              model { kind = external, trainer = steps, start = start.safetensors }
              training.rounds = 5
              data {
                trainer.command = [{{Needs.Python}}, train.py, "{{stepOfTemperature}}"]
                query = "SELECT 'h' || i % 3 AS hospital, i % 2 AS sick, i >= 60 AS held_out FROM range(75) numbers(i)"
              }
            }
            """);
        var options = new SimulationOptions(job, null, Path.Combine(_folder, "out"), [], Fresh: false);
        return await SimulationRun.RunAsync(options, new Silence(), CancellationToken.None);
    }
}
