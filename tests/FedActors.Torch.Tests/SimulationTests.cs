using FedActors.Analyses.Export;
using FedActors.Analyses.Tables;
using FedActors.Simulation;

namespace FedActors.Torch.Tests;

public sealed class SimulationTests
{
    private static TestFolder _patients = null!;

    /// <summary>Five hospitals with 120 images of noise each. A third is held out.</summary>
    [OneTimeSetUp]
    public static void DrawImages()
    {
        _patients = new TestFolder();
        string[] hospitals = ["amsterdam", "berlin", "madrid", "milan", "paris"];
        List<string> lines = ["file,hospital,pneumonia,held_out"];
        var random = new Random(1);
        var pixels = new byte[16 * 16];
        for (var number = 0; number < 600; number++)
        {
            random.NextBytes(pixels);
            File.WriteAllBytes(_patients.PathOf($"{number}.pgm"), [.. "P5\n16 16\n255\n"u8, .. pixels]);
            var heldOut = number % 3 == 0 ? 1 : 0;
            lines.Add($"{number}.pgm,{hospitals[number % 5]},{random.Next(2)},{heldOut}");
        }
        File.WriteAllLines(_patients.PathOf("patients.csv"), lines);
    }

    [OneTimeTearDown]
    public static void DeleteImages() => _patients.Dispose();

    /// <summary>Hospitals, node and program work together, also with noise.</summary>
    [TestCase("off")]
    [TestCase("patient-distributed")]
    public async Task Hospitals_train_a_network_that_the_job_declares(string privacy)
    {
        using var folder = new TestFolder();
        folder.Write("job.conf", $$"""
            job {
              name = network
              model { kind = cnn, image-size = 16, colours = off, widths = [16, 16] }
              target = pneumonia
              training { rounds = 1 }
              privacy { mode = {{privacy}} }
              data { query = "SELECT * FROM 'patients.csv'" }
            }
            """);
        var options = new SimulationOptions(
            folder.PathOf("job.conf"), _patients.Path, folder.PathOf("out"),
            privacy == "off" ? [] : [new("job.privacy.epsilon", "4"), new("job.privacy.delta", "1e-5")], Fresh: true)
        { Compares = false };

        var run = await SimulationRun.RunAsync(options, new Silence(), CancellationToken.None);

        Assert.That(run.Summary.Federated.N, Is.EqualTo(200));
        Assert.That(run.Summary.Participation.IncludedEveryRound, Is.EqualTo(5));
        Assert.That(File.ReadAllText(folder.PathOf("out/report.html")), Does.Contain("data:image/png;base64,"));
    }

    [Test]
    public async Task A_trained_network_predicts_for_new_images()
    {
        using var folder = new TestFolder();
        folder.Write("job.conf", """
            job {
              name = network
              model { kind = cnn, image-size = 16, colours = off, widths = [16, 16] }
              target = pneumonia
              training { rounds = 1 }
              data { query = "SELECT * FROM 'patients.csv'" }
            }
            """);
        var run = await SimulationRun.RunAsync(new SimulationOptions(
            folder.PathOf("job.conf"), _patients.Path, folder.PathOf("out"), [], Fresh: true)
        { Compares = false }, new Silence(), default);
        string[] files = [.. File.ReadLines(Path.Combine(_patients.Path, "patients.csv")).Where(line => line.EndsWith(",1", StringComparison.Ordinal))
            .Select(line => line.Split(',')[0])];
        folder.Write("damaged.pgm", "P5");
        string[] names = [.. files, "missing.pgm", "damaged.pgm"];
        var (notes, table) = (new List<string>(), new Table([new Column("file", [.. Enumerable.Range(0, names.Length)], [.. names])], names.Length));

        var answers = await NetworkPrediction.PredictAsync(
            TrainedModel.Read(folder.PathOf("out")), table, [_patients.Path, folder.Path], notes, default);

        Assert.That(answers, Has.Length.EqualTo(run.Summary.Federated.N + 2));
        Assert.That(answers[..^2], Is.All.InRange(0, 1));
        Assert.That(answers[^2..], Is.All.NaN);
        Assert.That(notes, Has.Some.Contain("missing.pgm").And.Some.Contain("damaged.pgm"));

        var labelled = table with { Columns = table.Columns.Add(new Column("pneumonia", [.. names.Select((_, i) => i % 2.0)])) };
        var page = await ImagePage.OfAsync(TrainedModel.Read(folder.PathOf("out")), labelled, answers, [_patients.Path], default);
        Assert.That(page, Does.Contain($"{files.Length} images").And.Contain("The surest wrong answers"));
        Assert.That(page.Split("<img ").Length - 1, Is.EqualTo(2 * 12), "each image, and its parts that matter");
    }

    [Test]
    public void Images_that_cannot_be_read_neither_train_nor_test_and_are_counted()
    {
        using var folder = new TestFolder();
        folder.Write("damaged.pgm", "P5");
        folder.Write("unlisted.pgm", "P5");
        folder.Write("more.csv", "file,hospital,pneumonia,held_out\ndamaged.pgm,berlin,1,1\nmissing.pgm,berlin,1,0\n");
        folder.Write("job.conf", """
            job {
              name = network, model { kind = cnn }, target = pneumonia
              data { query = "SELECT file, hospital, pneumonia, held_out FROM 'patients.csv' UNION FROM 'more.csv'" }
            }
            """);

        var job = SimulatedJob.Load(new SimulationOptions(
            folder.PathOf("job.conf"), _patients.Path, null, [], Fresh: true), default);

        Assert.That((job.Plan.Patients, job.Data.Test.Rows), Is.EqualTo((400, 200)));
        Assert.That(job.LeftOut, Is.EqualTo("2 patients are left out: no readable image (2 at berlin)."));
        Assert.That(job.Notes, Has.Some.Contain("damaged.pgm").And.Some.Contain("missing.pgm")
            .And.Some.StartsWith("Files without a label: 1, for example 'unlisted.pgm'."));
    }

    private sealed class Silence : IRunObserver
    {
        public void Started(RunHeader run) { }

        public void RoundClosed(Reports.Comparisons.RoundLine round, int rounds) { }

        public void Note(string text) { }
    }
}
