using System.Text.Json;
using FedActors.Core.Jobs;
using Sdcb.SimdCodecs;
using Sdcb.SimdCodecs.Abstractions;
using TorchSharp;

namespace FedActors.Torch.Tests;

public sealed class WorkerTests
{
    private const int Patients = 40;

    private static readonly StepPlan Plan = new(
        TestNetwork.Plan() with { Augmentation = [] }, "sick", Rounds: 4, Steps: 30, Batch: 16, Rate: .01, Decay: 0);

    private TestFolder _folder = null!;
    private List<string> _log = null!;

    /// <summary>Sick patients have a bright left half. A quarter of the patients is held out.</summary>
    [SetUp]
    public void WriteTask()
    {
        torch.set_num_threads(1);
        (_folder, _log) = (new TestFolder(), []);
        Directory.CreateDirectory(_folder.PathOf("data"));
        var random = new Random(3);
        for (var i = 0; i < Patients; i++)
        {
            var pixels = new byte[16 * 16];
            for (var pixel = 0; pixel < pixels.Length; pixel++)
                pixels[pixel] = (byte)(random.Next(100) + (i % 2 == 1 && pixel % 16 < 8 ? 100 : 0));
            File.WriteAllBytes(_folder.PathOf($"data/{i}.png"), ImageCodecs.Encode(pixels, 16, 16, PixelFormat.Gray8, ImageFormat.Png));
        }
        _folder.Write("data/patients.csv", "file,sick,held_out\n" + string.Concat(
            Enumerable.Range(0, Patients).Select(i => $"{i}.png,{i % 2},{(i < 30 ? 0 : 1)}\n")));
        WriteWeights(Plan.Network);
    }

    [TearDown]
    public void DeleteFolder() => _folder.Dispose();

    [TestCase(NetworkNorm.Group)]
    [TestCase(NetworkNorm.Batch)]
    public void A_round_of_training_learns_to_tell_the_patients_apart(NetworkNorm norm)
    {
        var plan = Plan with { Network = Plan.Network with { Norm = norm } };
        WriteWeights(plan.Network);
        var before = Do(plan, round: 1);
        File.Move(_folder.PathOf("result.safetensors"), _folder.PathOf("weights.safetensors"), overwrite: true);
        Do(plan, round: 0);

        Assert.That(before.Patients, Is.EqualTo(30));
        var (predictions, outcomes) = Predictions();
        Assert.That(outcomes, Has.Length.EqualTo(10));
        Assert.That(predictions.Where((_, i) => outcomes[i] == 1).Min(),
            Is.GreaterThan(predictions.Where((_, i) => outcomes[i] == 0).Max()));
    }

    // The node removes files for another job. A hub could use this to take chosen patients out of a later sum.
    [Test]
    public void An_image_that_vanished_during_one_task_is_read_in_the_next()
    {
        var (data, known) = (_folder.PathOf("data"), new System.Collections.Concurrent.ConcurrentDictionary<string, byte[]?>());
        var (second, away) = (_folder.PathOf("data/1.png"), _folder.PathOf("away.png"));
        _folder.Write("data/0.png", "damaged");
        // The note about the first image comes just before the second image is read.
        using var first = new ImageTable(data, Plan.Network, "sick", known, torch.CPU, note =>
        {
            if (note.Contains("'0.png'"))
                File.Move(second, away);
        });
        File.Move(away, second);
        using var next = new ImageTable(data, Plan.Network, "sick", known, torch.CPU, _log.Add);

        Assert.That((first.Has(1), next.Has(1)), Is.EqualTo((false, true)));
    }

    [Test]
    public void The_running_means_of_batch_norms_are_part_of_the_result()
    {
        var plan = Plan with { Network = Plan.Network with { Norm = NetworkNorm.Batch } };
        WriteWeights(plan.Network);
        var before = Weights("weights.safetensors", "bn1.running_mean");
        Do(plan, round: 1);
        Assert.That(Weights("result.safetensors", "bn1.running_mean"), Is.Not.EqualTo(before));
    }

    [Test]
    public void The_same_task_gives_the_same_bytes()
    {
        var changing = Plan with { Network = Plan.Network with { Augmentation = NetworkPlan.Augmentations } };
        Do(changing, round: 1);
        var first = File.ReadAllBytes(_folder.PathOf("result.safetensors"));
        Do(changing, round: 1);
        Assert.That(File.ReadAllBytes(_folder.PathOf("result.safetensors")), Is.EqualTo(first));
    }

    [Test]
    public void Files_that_cannot_be_read_are_named_and_left_out()
    {
        _folder.Write("data/3.png", "A text.");
        File.WriteAllBytes(_folder.PathOf("data/4.png"), File.ReadAllBytes(_folder.PathOf("data/5.png"))[..60]);
        File.Delete(_folder.PathOf("data/31.png"));
        var (patients, _) = Do(Plan, round: 1);
        Assert.That(patients, Is.EqualTo(28));
        Assert.That(_log.Where(line => line.StartsWith("Left out", StringComparison.Ordinal)), Is.EquivalentTo(new[]
        {
            "Left out: '3.png': not an image.", "Left out: '4.png': damaged, or cannot be read.",
            "Left out: '31.png': does not exist.",
        }));
        Assert.That(_log, Does.Contain("Files that are left out: 3 of 40."));
        Assert.That(Predictions().Outcomes, Has.Length.EqualTo(9), "A missing image gets no prediction.");
    }

    [Test]
    public void The_window_of_the_job_decides_how_bright_a_deep_image_is()
    {
        _folder.Write("patients.csv", "file,sick,held_out\ndeep.pgm,1,0\n");
        File.WriteAllBytes(_folder.PathOf("deep.pgm"), [.. "P5 1 1 65535\n"u8, 0x0c, 0x00]);
        var plan = Plan.Network with { WindowCentre = 2048, WindowWidth = 4096 };

        using var images = new ImageTable(_folder.Path, plan, "sick", [], torch.CPU, _log.Add);

        Assert.That(images.PixelsOf(0), Is.All.EqualTo(191), "3,072 of 4,096 are three quarters of white");
    }

    [Test]
    public void People_can_see_which_part_of_an_image_speaks_for_the_outcome()
    {
        _folder.Write("rows.json", "[[31],[30]]");
        new Worker(torch.CPU, _log.Add).Do(TaskOf(Plan, 0) with { Shows = true }, _ => { });
        var shown = JsonSerializer.Deserialize<Explanation[]>(File.ReadAllBytes(_folder.PathOf("result.images.json")), JsonSerializerOptions.Web)!;
        Assert.That(shown, Has.Length.EqualTo(2));
        using var image = ImageDecoder.Open(shown[0].Image).GetFrame(0).Decode(new DecodeOptions());
        Assert.That((image.Width, image.Height), Is.EqualTo((16, 16)));
    }

    private (long Patients, double? Loss) Do(StepPlan plan, int round) =>
        new Worker(torch.CPU, _log.Add).Do(TaskOf(plan, round), _ => { });

    private NodeTask TaskOf(StepPlan plan, int round) =>
        new("a", round, Seed: 5, _folder.Path, _folder.PathOf("data"), _folder.PathOf("result"), plan);

    private void WriteWeights(NetworkPlan plan)
    {
        using var network = TestNetwork.Of(plan);
        using var file = File.Create(_folder.PathOf("weights.safetensors"));
        Safetensors.Write(file, network.Layout, network.ToBytes());
    }

    private double[] Weights(string file, string tensor)
    {
        using var stream = File.OpenRead(_folder.PathOf(file));
        var (layout, bytes) = Safetensors.ReadAll(stream);
        var numbers = new double[layout.Length];
        layout.Element.Read(bytes, numbers);
        var part = layout.Tensors.Single(one => one.Name == tensor);
        return numbers[part.Offset..(part.Offset + part.Length)];
    }

    private (double[] Predictions, double[] Outcomes) Predictions() =>
        (Weights("result.predictions.safetensors", "predictions"), Weights("result.predictions.safetensors", "outcomes"));
}
