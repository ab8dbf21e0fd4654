using System.Collections.Immutable;
using System.Text;
using FedActors.Analyses;
using FedActors.Core.Quantization;
using FedActors.Core.Steps;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Simulation.Tests;

/// <summary>The hub sees the length of each vector, of the result and of the model. Jobs of every analysis run on
/// tables with very different values, and must show the same lengths.</summary>
[Category("Slow")]
public sealed class LengthTests
{
    private const string Dictionary = """
        dictionary {
          x { type = number, minimum = 0, maximum = 120 }
          z { type = number, minimum = -50, maximum = 50 }
          kind { type = category, values = [a, b, c, d, e] }
          arm { type = category, values = [u, v] }
          days { type = number, minimum = 0, maximum = 5000, step = 1 }
          died.type = boolean
        }
        """;

    private const string Noise = "privacy { mode = patient-distributed, epsilon = 4 }";
    private const string Logistic = "analysis = regression, family = binomial, formula = \"died ~ arm + x + kind\"";
    private const string Inputs = "inputs = [x, z, kind], target = died";
    private const string Score = "analysis = validate, target = died, prediction = \"x / 121\"";
    private const string Curves = "analysis = survival, formula = \"Surv(days, died) ~ arm\", times = [10, 20, 40]";

    // The audit read these deviations from vectors of 1,504, 1,600, 1,792 and 2,000 bytes.
    private static readonly Table[] Tables =
    [
        new(Deviation: 4, Kinds: 5, Patients: 900),
        new(Deviation: 5, Kinds: 2, Patients: 600) { PatientsWithZ = 3 },
        new(Deviation: 7, Kinds: 3, Patients: 1500) { MissingShare = 0.2, Days = 900 },
        new(Deviation: 9, Kinds: 4, Patients: 450) { LargestZ = 1 },
    ];

    private static readonly Job[] Jobs =
    [
        new("analysis = describe, inputs = [x]", Varies: true),
        new($"analysis = describe, {Inputs}", Varies: true),
        new("analysis = describe, inputs = [x, z, kind], by = hospital", Varies: true),
        new("analysis = survival, formula = \"Surv(days / 3, died) ~ 1\"", Varies: true),
        new($"{Logistic}, test = lrt, effects = arm, by-hospital = on", Varies: true),
        new($"{Logistic}, mice {{ m = 2, maxit = 2 }}", Varies: true),
        new("analysis = regression, family = gaussian, formula = \"x ~ kind + (1 | hospital)\"", Varies: true),
        new("analysis = regression, family = cox, formula = \"Surv(days, died) ~ x + kind\"", Varies: true),
        new($"{Curves}, rmean = 20", Varies: false),
        new(Score, Varies: false),
        new($"{Inputs}, training.algorithm = newton", Varies: true),
        new($"{Inputs}, model {{ kind = mlp, hidden = [3] }}, training.rounds = 3", Varies: true),
        new($"analysis = describe, {Inputs}, {Noise}", Varies: false),
        new($"{Logistic}, {Noise}", Varies: false),
        new($"{Curves}, {Noise}", Varies: false),
        new($"{Score}, {Noise}", Varies: false),
        new($"{Inputs}, training.rounds = 3, {Noise}", Varies: false),
    ];

    [TestCaseSource(nameof(Jobs))]
    public async Task Other_values_give_the_same_lengths(Job job)
    {
        var runs = new List<Lengths>();
        foreach (var table in Tables)
            runs.Add(await RunAsync(job, table));

        var vectors = runs.SelectMany(run => run.Vectors);
        foreach (var rounds in vectors.GroupBy(vector => (vector.IsTraining, vector.IsAboutFit)))
            Assert.That(rounds.Select(vector => (vector.WordBits, vector.Padded)).Distinct().Count(), Is.EqualTo(1));
        foreach (var equallyLong in runs.GroupBy(run => run.Vectors.Count))
            Assert.That(equallyLong.Select(run => run.Outcome).Distinct().Count(), Is.EqualTo(1));
        Assert.That(runs.Select(run => run.Model).Distinct().Count(), Is.EqualTo(1));
        var unpadded = runs.Select(run => string.Join(' ', run.Vectors.Select(vector => vector.Unpadded).Distinct()));
        if (job.Varies)
            Assert.That(unpadded.Distinct().Count(), Is.GreaterThan(1), "The tables do not differ enough.");
    }

    [Test]
    public void Each_analysis_has_a_job_with_noise_and_one_without()
    {
        var tested = Jobs.Select(job => (job.Analysis, job.Keys.Contains(Noise, StringComparison.Ordinal))).ToHashSet();

        Assert.That(tested, Is.EquivalentTo(
            from kind in AnalysisCatalog.BuiltIn.Kinds
            from hasNoise in (bool[])[true, false]
            select (kind.Name, hasNoise)));
    }

    private static async Task<Lengths> RunAsync(Job job, Table table)
    {
        var folder = Directory.CreateTempSubdirectory("fedactors-lengths-");
        try
        {
            var file = Path.Combine(folder.FullName, "patients.csv");
            await File.WriteAllTextAsync(file, table.Write());
            var text = $"job {{ name = lengths, data.query = \"FROM '{file}'\", {job.Keys}\n{Dictionary} }}";
            return await RunAsync(NoisyRun.Open(text));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static async Task<Lengths> RunAsync(NoisyRun opened)
    {
        ImmutableArray<HospitalId> all = [new("a"), new("b"), new("c")];
        var history = JobHistory.Begin(opened.Run, GlobalModel.None, members: 3);
        var vectors = new List<Vector>();
        var random = new SeededSource(1);
        while (history.NextStep is { } step)
        {
            var round = history.PlanRound(all);
            var shape = history.GetSumShape(round);
            vectors.Add(
                new Vector(step.Iteration > 0, step.IsAboutFit, shape.WordBits, shape.Bytes, round.Encoding.Bytes));
            var words = new byte[shape.Bytes];
            foreach (var (name, patients) in all.Zip(opened.Hospitals))
            {
                var readiness = await step.PrepareAsync(patients);
                var noise = step.Noise is null ? null : new NoiseSource(random, patients.Train.Count);
                var input = new StepInput(name, patients, round.Encoding, readiness.Patients) { Noise = noise };
                var own = new byte[shape.Bytes];
                await step.AnswerAsync(input, own.AsMemory(0, round.Encoding.Bytes), default);
                MaskStream.Add(words, own, shape.WordBits);
            }
            var offer =
                new RoundOffer(new("job", history.NextRound, 1), default, default, 1, IsGuarded: false, all, all);
            var names = all.Select(name => new Contribution(name, default, Note: null));
            history =
                history.Update(new SealedSum(offer, [.. names], SealedVector.Of(shape.WordBits, 0, words)), words)!;
        }

        var outcome = history.GetOutcome(all);
        Assert.That(outcome.Fault, Is.Null);
        var room = OutcomePadding.Measure(history, length: 0);
        Assert.That(outcome.ToBytes(), Has.Length.LessThan(room));
        return new Lengths(vectors, room, history.GetPaddedModelLength());
    }

    /// <param name="Varies">Whether the tables give different lengths without padding.</param>
    public sealed record Job(string Keys, bool Varies)
    {
        public string Analysis =>
            Keys.StartsWith("analysis", StringComparison.Ordinal) ? Keys.Split(' ', ',')[2] : "train";

        public override string ToString() => Keys;
    }

    private sealed record Vector(bool IsTraining, bool IsAboutFit, int WordBits, int Padded, int Unpadded);

    private sealed record Lengths(List<Vector> Vectors, int Outcome, int Model);

    private sealed record Table(double Deviation, int Kinds, int Patients)
    {
        /// <summary>The others have z = 0. With few such patients, a job leaves z out.</summary>
        public int PatientsWithZ { get; init; } = Patients / 2;

        public int LargestZ { get; init; } = 40;

        public double MissingShare { get; init; }

        public int Days { get; init; } = 60;

        public string Write()
        {
            var random = new Random(Patients);
            var text = new StringBuilder("hospital,x,z,kind,arm,days,died\n");
            for (var row = 0; row < Patients; row++)
            {
                var x = Math.Round(60 + Deviation * Math.Sqrt(12) * (random.NextDouble() - 0.5));
                var z = row < PatientsWithZ ? random.Next(1, LargestZ + 1) : 0;
                text.AppendJoin(',', "abc"[row % 3], random.NextDouble() < MissingShare ? null : x, z,
                    "abcde"[random.Next(Kinds)], "uv"[random.Next(2)], 1 + random.Next(Days), random.Next(5) < 2);
                text.Append('\n');
            }
            return text.ToString();
        }
    }
}
