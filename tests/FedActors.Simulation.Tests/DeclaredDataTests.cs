using FedActors.Learning.Export;
using FedActors.Protocol.Faults;
using FedActors.Simulation.Patients;
using FedActors.Simulation.Runs;

namespace FedActors.Simulation.Tests;

/// <summary>Tables that once gave a wrong result without a warning. Each now gives the right one, or a
/// refusal.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class DeclaredDataTests : IDisposable
{
    private const string Exact = "training { algorithm = newton, l2 = 0, rounds = 8 }";

    // Among the old, 2 of 10 treated patients die, and 5 of 10 others. Among the young, 5 of 10 in both arms.
    private const string Trial = "range % 2 AS treated, range // 2 % 2 AS old, "
        + "range // 4 % 10 < if(old = 1 AND treated = 1, 2, 5) AS y";

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-declared-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [TestCase("inputs = [treated]")]
    [TestCase("")]
    public async Task A_filter_stays_although_its_column_is_no_input(string keys)
    {
        var model = await Train(Write(Trial, $"{Exact}, where = old\n{keys}"));

        Assert.That(Math.Exp(model.Parameters[0]), Is.EqualTo(0.25).Within(1e-5));
    }

    [TestCase("'ward ' || range AS x", "inputs = [treated, x]", "FA-2075", "distinct text values")]
    [TestCase("1 AS x", "inputs { treated {}, old { missing = drop } }", "FA-1003", "missing")]
    [TestCase("if(range = 7, '<5', (5 + range % 97)::text) AS x", "", "FA-2070", "To take the limit as the value")]
    [TestCase("'3,' || (100 + range % 97) AS x", "", "FA-2070", "Specify what a comma means")]
    [TestCase("range AS x", "where = \"x < 4\"", "FA-2076", "selects fewer than 5")]
    public void Nothing_is_dropped_silently(string column, string keys, string code, string cause) => Assert.That(
        () => SimulatedJob.Load(Write($"{Trial}, {column}", keys), default),
        Throws.TypeOf<FaultException>().With.Message.StartsWith(code).And.Message.Contains(cause));

    [Test]
    public void A_listed_category_keeps_values_that_are_rare_at_each_hospital()
    {
        var job = SimulatedJob.Load(Write($"{Trial}, 'w' || range % 200 AS ward", "inputs = [ward]"), default);

        Assert.That(job.Plan.Model.Features, Has.Length.EqualTo(199));
    }

    [Test]
    public void The_first_declared_value_is_the_reference()
    {
        var options = Write($"{Trial}, 1 + range % 7 // 3 AS grade",
            "dictionary { y.type = boolean, grade { type = category, values = [2, 3, 4, 1] } }");

        Assert.That(SimulatedJob.Load(options, default).Plan.Model.Features, Is.EqualTo(["grade3", "grade1"]));
    }

    // One in five untreated patients dies, and has -1 instead of 20 days.
    [Test]
    public async Task Minus_one_in_a_target_stays_a_value()
    {
        var model = await Train(Write("range % 2 AS treated, if(range % 10 = 0, -1, 20 + range // 2 % 5) AS y",
            $"{Exact}, model.kind = linear-regression"));

        Assert.That(model.Parameters[0] * model.Model.Unit, Is.EqualTo(21 / 5.0).Within(1e-5));
    }

    [Test]
    public void An_age_of_300_is_named_in_a_draft_and_refused_by_a_dictionary()
    {
        const string Ages = $"{Trial}, if(range % 79 > 71, 300 + range % 4, 18 + range % 79) AS age";

        Assert.That(
            SimulatedJob.Load(Write(Ages, ""), default).Notes, Has.One.StartsWith("In 'age', the largest values"));
        Assert.That(
            () => SimulatedJob.Load(
                Write(Ages, "dictionary { y.type = boolean, age { type = number, maximum = 110 } }"), default),
            Throws.TypeOf<FaultException>().With.Message.StartsWith("FA-2070: 'age' is outside its range"));
    }

    [Test]
    public async Task The_written_dictionary_gives_the_same_job()
    {
        var options = Write($"{Trial}, range AS id, 'g' || range % 7 AS grade, range % 13 / 7 AS x", Exact);
        await Train(options);

        var again =
            SimulatedJob.Load(options with { Overrides = [new("job.dictionary", "out/dictionary.conf")] }, default);

        var first = SimulatedJob.Load(options, default);
        Assert.That((again.Plan.Hash, again.Plan.Description), Is.EqualTo((first.Plan.Hash, first.Plan.Description)));
    }

    // The noise is so small that it cannot decide the test. A power of 4 puts most values at one end of their range.
    [TestCase(1, "auto", 0.9, 1.1)]
    [TestCase(4, "auto", 0.9, 1.1)]
    [TestCase(1, "1", 0.9, 1.1)]
    [Category("Slow")]
    public async Task With_noise_the_mean_risk_is_right_even_if_a_given_clip_is_too_short(
        int power, string clip, double low, double high)
    {
        var labs = Enumerable.Range(1, 8)
            .Select(k => $"100 * pow(hash(range * 9 + {k}) % 1000 / 1000, {power}) AS lab{k}");
        var options = Write($"{string.Join(", ", labs)}, hash(range * 9) % 1000 < 60 + lab1 AS y",
            $"privacy {{ mode = patient-local, epsilon = 8, clip = {clip} }}\n"
                + (clip == "auto" ? "" : "training.algorithm = dp-sgd\n")
                + "secure-aggregation { weight-cap = 16384 }", patients: 48_000);
        var job = SimulatedJob.Load(options, default);
        var table = job.Cohort.Table;

        var risks = (await Train(options)).Predict(table);

        Assert.That(risks.Sum() / Enumerable.Range(0, table.Rows).Sum(table.Find("y")!.Number), Is.InRange(low, high));
        Assert.That(job.Notes, Has.One.Contains("drafted from the patients"));
    }

    private static async Task<TrainedModel> Train(SimulationOptions options)
    {
        await SimulationRun.RunAsync(options, new Silence(), default);
        return TrainedModel.Read(options.OutDirectory!);
    }

    private SimulationOptions Write(string columns, string keys, int patients = 1200)
    {
        var file = Path.Combine(_folder, "job.conf");
        File.WriteAllText(file, $$"""
            job {
              name = declared, target = y
              data.query = "SELECT 'h' || range % 3 AS hospital, range >= {{patients}} AS held_out, {{columns}} FROM range({{patients + 120}})"
              {{keys}}
            }
            """);
        return new SimulationOptions(file, null, Path.Combine(_folder, "out"), [], Fresh: false) { Compares = false };
    }
}
