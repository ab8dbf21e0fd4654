using System.Data;
using FedActors.Client.JobFiles;

namespace FedActors.Simulation.Tests;

/// <summary>The library's typed jobs, and what their results can do.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class TrainingJobTests : IDisposable
{
    private const string Dictionary = """
        dictionary {
          mean_age { type = number, minimum = 0, maximum = 100 }, days { type = number, minimum = 0, maximum = 999 }
          "lab_values_*" { type = number, minimum = 0, maximum = 1 }, died { type = boolean }
        }
        """;

    private static readonly ColumnNames Columns = new(["mean_age", "days", "lab_values_0", "lab_values_1", "died"]);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fedactors-library-");

    public enum Stage { Early, Middle, Late }

    private static IEnumerable<TestCaseData> TypedJobsAndFiles =>
    [
        new(new TrainingJob("died"), "target = died"),
        new(
            new TrainingJob(nameof(Row.Died))
            {
                Inputs = [nameof(Row.MeanAge), nameof(Row.LabValues)],
                Model = ModelType.NeuralNetwork(4, 2),
                Rounds = 7,
                Epsilon = 0.5,
                MinimumHospitals = 4,
            },
            """
            target = died, inputs = [mean_age, lab_values_0, lab_values_1], model { kind = mlp, hidden = [4, 2] }
            training.rounds = 7, privacy.epsilon = 0.5, participation.minimum = 4
            """),
        new(
            new TrainingJob(nameof(Row.Died)) { Model = ModelType.Cox(nameof(Row.Days)), Inputs = ["mean_age"] },
            "target { time = days, event = died }, model.kind = cox, inputs = [mean_age]"),
        new(
            new TrainingJob("died") { Epsilon = 1e-5, Settings = "where = \"days > 5\", privacy.delta = 1e-7" },
            "target = died, where = \"days > 5\", privacy { epsilon = 0.00001, delta = 1e-7 }"),
    ];

    public void Dispose() => _folder.Delete(recursive: true);

    [TestCaseSource(nameof(TypedJobsAndFiles))]
    public void A_typed_job_compiles_to_the_same_job_as_its_file(TrainingJob job, string keys)
    {
        var typed = (job with { Name = "same", Settings = $"{job.Settings}\n{Dictionary}" }).ToSource(Columns);
        var file = new JobSource($"job {{ name = same, {keys}\n{Dictionary} }}", "job.conf");

        Assert.That(typed.Open().Read().Compile().Hash, Is.EqualTo(file.Open().Read().Compile().Hash));
    }

    [TestCase("privacy.epsilon = 9")]
    [TestCase("privacy = off")]
    [TestCase("target = days")]
    [TestCase("} other { privacy.delta = 1e-9")]
    public void Settings_can_neither_replace_a_property_nor_leave_the_job(string settings)
    {
        var job = new TrainingJob("died") { Epsilon = 1, Settings = settings };

        var failure = Assert.Catch<FedActorsException>(() => job.ToSource(Columns));

        Assert.That(failure.Message, Does.Contain("TrainingJob.Settings"));
    }

    [Test]
    public void An_empty_list_of_inputs_does_not_stand_for_all_columns() =>
        Assert.That(() => new TrainingJob("died") { Inputs = [] }.ToSource(Columns), Throws.ArgumentException);

    [Test]
    public void An_array_that_a_dictionary_declares_by_a_pattern_is_refused_because_its_length_is_unknown()
    {
        var job = new TrainingJob("died") { Inputs = [nameof(Row.LabValues)] };

        var failure = Assert.Catch<FedActorsException>(() => job.ToSource(new(["lab_values_0", "lab_values_*"])));

        Assert.That(failure.Message, Does.Contain("$\"lab_values_{k}\""));
    }

    [Test]
    public void Arrays_of_different_lengths_are_refused() => Assert.That(
        () => SimulatedFederation.FromRows([new { X = new float[2] }, new { X = new float[3] }]),
        Throws.ArgumentException.With.Message.Contain("same length"));

    [Test]
    [Category("Slow")]
    public async Task A_result_compares_and_predicts_and_does_the_same_after_it_is_saved_and_loaded()
    {
        var job = new TrainingJob(nameof(Row.Died)) { Inputs = [nameof(Row.MeanAge), nameof(Row.LabValues)] };
        var result = await SimulatedFederation.FromRows(ListRows()).RunAsync(job);
        var terms = result.Details.Terms.Select(term => term.Estimate!.Value).ToList();
        var patient = new { Seen = DateTime.UnixEpoch, LabValues = new[] { 0.25, 0.75 }, MeanAge = 60 };

        result.Save(_folder.FullName);
        var loaded = FederatedResult.Load(_folder.FullName);

        var expected = 1 / (1 + Math.Exp(-(terms[0] + 60 * terms[1] + 0.25 * terms[2] + 0.75 * terms[3])));
        Assert.That(result.Predict([patient]), Is.EqualTo([expected]).Within(1e-9));
        Assert.That(loaded.Predict([patient]), Is.EqualTo([expected]).Within(1e-9));
        Assert.That(loaded.Metrics.Auroc, Is.EqualTo(result.Metrics.Auroc).And.GreaterThan(0.6));
        Assert.That(loaded.Comparison!.Pooled.Auroc, Is.EqualTo(result.Comparison!.Federated.Auroc).Within(0.02));
        Assert.That(loaded.Comparison.SingleHospitals.Keys, Is.EquivalentTo(["h0", "h1", "h2"]));
        Assert.That(loaded.Warnings, Is.EqualTo(result.Warnings));
        Assert.That(result.Predict([patient]).Warnings, Is.Empty);
        Assert.That(result.Predict([patient with { MeanAge = 600 }]).Warnings, Is.Not.Empty);
        Assert.That(result.Predict([patient with { LabValues = new double[3] }]).Warnings, Has.One.Contain("more"));
        Assert.That(result.Predict([patient with { LabValues = null! }]).Single(), Is.InRange(0, 1));
        Assert.That(() => result.Predict([new { MeanAge = 60 }]), Throws.InstanceOf<FedActorsException>());
        Assert.That(() => result.Verify(new string('0', 64)), Throws.Exception.With.Message.Contain("simulation"));
    }

    [Test]
    [Category("Slow")]
    public async Task A_multiclass_model_predicts_the_index_of_a_class_for_a_table()
    {
        var job = new TrainingJob(nameof(Row.Stage)) { Inputs = [nameof(Row.MeanAge)], Model = ModelType.Softmax };
        using var table = new DataTable { Columns = { { "mean_age", typeof(int) } }, Rows = { 31, 89 } };

        var result = await SimulatedFederation.FromRows(ListRows()).WithoutComparison().RunAsync(job);

        var predictions = result.Predict(table);
        Assert.That(predictions.Select(index => predictions.Classes[(int)index]), Is.EqualTo(["Early", "Late"]));
        Assert.That(predictions.Probabilities.Select(row => row.Sum()), Is.All.EqualTo(1).Within(1e-9));
        Assert.That(result.Comparison, Is.Null);
    }

    [Test]
    [Category("Slow")]
    public async Task Saving_replaces_all_files_of_an_earlier_result_and_no_others()
    {
        var federation = SimulatedFederation.FromRows(ListRows()).WithoutComparison();
        var model = await federation.RunAsync(new TrainingJob("died") { Inputs = ["mean_age"] });
        var table = await federation.RunAsync(FederatedJob.Parse("job { analysis = describe, inputs = [mean_age] }"));
        var usersFile = Path.Combine(_folder.FullName, "result.json");
        await File.WriteAllTextAsync(usersFile, """{ "mine": 1 }""");

        Assert.That(() => model.Save(_folder.FullName), Throws.Exception.With.Property("Code").EqualTo("FA-3003"));
        File.Copy(usersFile, Path.Combine(_folder.FullName, "model.mine"));
        model.Save(_folder.FullName, force: true);
        table.Save(_folder.FullName);

        Assert.That(_folder.GetFiles("model*").Select(file => file.Name), Is.EqualTo(["model.mine"]));
        var loaded = FederatedResult.Load(_folder.FullName);
        Assert.That(loaded.Metrics.Auroc, Is.Null);
        Assert.That(() => loaded.Predict(ListRows()), Throws.Exception.With.Property("Code").EqualTo("FA-4008"));
    }

    [Test]
    [Category("Slow")]
    public void Cancellation_stops_a_running_simulation()
    {
        using var cancellation = new CancellationTokenSource();
        var job = new TrainingJob("died") { Rounds = 100_000, Settings = "training.algorithm = fedavg" };
        var progress = new Progress<JobProgress>(_ => cancellation.Cancel());

        Assert.CatchAsync<OperationCanceledException>(
            () => SimulatedFederation.FromRows(ListRows()).RunAsync(job, progress, cancellation.Token));
    }

    private static List<Row> ListRows()
    {
        var random = new Random(1);
        return [.. Enumerable.Range(0, 900).Select(row =>
        {
            var age = random.Next(30, 90);
            var stage = (Stage)Math.Clamp((age - 30 + random.Next(-20, 20)) / 20, 0, 2);
            float[] labValues = [random.NextSingle(), random.NextSingle()];
            return new Row($"h{row % 3}", age, labValues, random.Next(1, 999), stage, random.Next(70) < age - 25);
        })];
    }

    public sealed record Row(string Hospital, int MeanAge, float[] LabValues, int Days, Stage Stage, bool Died);
}
