using System.Diagnostics;
using System.Globalization;
using FedActors.Core.Jobs;
using static TorchSharp.torch;

namespace FedActors.Torch.Tests;

/// <summary>Measures processor time, one thread. Run each alone: dotnet test -c Release --filter SpeedTests</summary>
[Category("Measurement")]
[Explicit("They take a minute and need a quiet machine.")]
public sealed class SpeedTests
{
    private const int Size = 64, Steps = 20;

    private static readonly NetworkPlan Plan = new(ImageSize: Size, Schedule: RateSchedule.Constant) { Augmentation = [] };

    [OneTimeSetUp]
    public void UseOneThread()
    {
        NativeMemory.Keep();
        set_num_threads(1);
    }

    [Test]
    public void Clipping_each_image_takes_at_most_2_6_times_as_long_as_a_plain_step()
    {
        using var network = TestNetwork.Of(Plan);
        using var scope = NewDisposeScope();
        var (images, labels) = (randn(64, 3, Size, Size), ones(64));
        var gradients = new ClippedGradients(network, [3, Size, Size]);
        var plain = Least(() => autograd.grad(
            [nn.functional.binary_cross_entropy_with_logits(network.Score(images), labels)],
            [.. network.Trained.Select(tensor => network[tensor.Name])]));
        var clipped = Least(() => gradients.Of(images, labels));
        Console.WriteLine($"plain {plain:0.0} ms, each image {clipped:0.0} ms, {clipped / plain:0.00} times");
        Assert.That(clipped / plain, Is.LessThan(2.6));
    }

    [Test]
    public void A_step_of_training_is_as_fast_as_in_PyTorch()
    {
        using var folder = new TestFolder();
        folder.Write("patients.csv", "file,sick,held_out\n" + string.Concat(Enumerable.Range(0, 320).Select(i => $"{i}.pgm,{i % 2},0\n")));
        for (var i = 0; i < 320; i++)
            File.WriteAllBytes(folder.PathOf($"{i}.pgm"), [.. "P5 64 64 255\n"u8, .. new byte[Size * Size]]);
        using var images = new ImageTable(folder.Path, Plan, "sick", [], CPU, _ => { });
        using var network = TestNetwork.Of(Plan);
        var plan = new StepPlan(Plan, "sick", Rounds: 1, Steps, Batch: 32, Rate: .001, Decay: 0);
        var own = Least(() => Training.Run(network, images, plan, 1, 1, _ => { })) / Steps;

        folder.Write("steps.py", $$"""
            import time, torch
            from torch import nn
            torch.set_num_threads(1)
            layers, before = [], 3
            for width in (32, 64, 128):
                layers += [nn.Conv2d(before, width, 3, padding=1, bias=False), nn.GroupNorm(8, width), nn.ReLU(), nn.MaxPool2d(2)]
                before = width
            model = nn.Sequential(*layers, nn.AdaptiveAvgPool2d(1), nn.Flatten(), nn.Linear(128, 1), nn.Flatten(0))
            optimizer = torch.optim.AdamW(model.parameters(), lr=1e-3)
            images, labels, least = torch.randn(32, 3, {{Size}}, {{Size}}), torch.ones(32), 1e9
            for _ in range(5):
                start = time.process_time()
                for _ in range({{Steps}}):
                    loss = nn.functional.binary_cross_entropy_with_logits(model(images), labels)
                    optimizer.zero_grad()
                    loss.backward()
                    optimizer.step()
                least = min(least, time.process_time() - start)
            print(1000 * least / {{Steps}})
            """);
        var start = new ProcessStartInfo("/usr/bin/python3", [folder.PathOf("steps.py")]) { RedirectStandardOutput = true };
        start.Environment["MALLOC_TRIM_THRESHOLD_"] = start.Environment["MALLOC_MMAP_THRESHOLD_"] = "2000000000";
        using var python = Process.Start(start)!;
        var other = double.Parse(python.StandardOutput.ReadToEnd(), CultureInfo.InvariantCulture);
        Console.WriteLine($"here {own:0.0} ms a step, PyTorch {other:0.0} ms, {other / own:0.00} times as fast");
        Assert.That(other / own, Is.GreaterThan(.9));
    }

    // Milliseconds of processor time.
    private static double Least(Action action) => Enumerable.Range(0, 5).Min(_ =>
    {
        using var scope = NewDisposeScope();
        var before = Environment.CpuUsage.TotalTime;
        action();
        return (Environment.CpuUsage.TotalTime - before).TotalMilliseconds;
    });
}
