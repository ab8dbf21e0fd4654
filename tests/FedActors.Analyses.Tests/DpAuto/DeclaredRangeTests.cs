using FedActors.Protocol.Randomness;
using FedActors.Statistics.Evaluation;
using static System.FormattableString;

namespace FedActors.Analyses.Tests.DpAuto;

/// <summary>dp-auto is as accurate with generous ranges as with tight ones.</summary>
public sealed class DeclaredRangeTests
{
    private const int Runs = 3;

    private const string Job = """
        job {
          name = ranges, privacy { epsilon = 2, evaluation-share = 0 }
          inputs = [age, ferritin, excess, ph, dose, sex]
          dictionary {
            age { type = number, minimum = 18, maximum = 100 }
            ferritin { type = number, minimum = 0, maximum = 2000 }
            excess { type = number, minimum = -20, maximum = 20 }
            ph { type = number, minimum = 7, maximum = 7.8 }
            dose { type = number, minimum = 0, maximum = 100 }
            sex { type = category, values = [F, M] }
            sick.type = boolean
            stay { type = number, minimum = 0, maximum = 40 }
          }
          data.query = "FROM 'patients.csv'"
        }
        """;

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-ranges-").FullName;
    private readonly Dictionary<string, double> _tightScores = [];

    [OneTimeSetUp]
    public void WritePatients()
    {
        var random = new SplitMix64(1);
        File.WriteAllText(Path.Combine(_folder, "job.conf"), Job);
        File.WriteAllLines(Path.Combine(_folder, "patients.csv"),
            ["hospital,held_out,age,ferritin,excess,ph,dose,sex,sick,stay", .. Enumerable.Range(0, 3600).Select(Draw)]);

        // Each number but the age matters. Most doses are 0, and the pH lies far from 0 for its spread.
        string Draw(int patient)
        {
            var age = 18 + 80 * random.NextUniform();
            var ferritin = Math.Min(2000, 220 * Math.Exp(0.5 * random.NextNormal()));
            var excess = 4 * random.NextNormal();
            var ph = 7.4 + 0.06 * random.NextNormal();
            var dose = random.NextUniform() < 0.7 ? 0 : 20 + 40 * random.NextUniform();
            var score = (ferritin - 250) / 120 + excess / 4 - (ph - 7.4) / 0.06 + (dose - 12) / 20;
            var sick = random.NextUniform() < 1 / (1 + Math.Exp(-score));
            var stay = Math.Clamp(15 + score + random.NextNormal(), 0, 40);
            return Invariant($"h{patient % 5},{patient % 3 == 0},{age},{ferritin},{excess},{ph},{dose},")
                + Invariant($"{"FM"[patient % 2]},{sick},{stay}");
        }
    }

    [OneTimeTearDown]
    public void Delete() => Directory.Delete(_folder, recursive: true);

    [TestCase("logistic-regression", "ferritin", 0, 1e5)]
    [TestCase("logistic-regression", "ferritin", 0, 1e7)]
    [TestCase("logistic-regression", "ferritin", -1e12, 1e12)]
    [TestCase("logistic-regression", "excess", -1e5, 1e7)]
    [TestCase("logistic-regression", "dose", 0, 1e6)]
    [TestCase("logistic-regression", "ph", 0, 14)]
    [TestCase("logistic-regression", "age ferritin excess ph dose", -1e3, 1e7)]
    [TestCase("mlp", "age ferritin excess ph dose", -1e3, 1e7, Category = "Slow")]
    public async Task A_generous_range_of_an_input_costs_no_AUROC(string kind, string columns, double min, double max)
    {
        var generous = await ScoreAsync(kind, "sick", Declare(columns, min, max));

        Assert.That(generous, Is.EqualTo(await ScoreTightAsync(kind, "sick")).Within(0.01));
    }

    [TestCase("linear-regression", "stay", 0, 1e7)]
    [TestCase("linear-regression", "stay ferritin", -1e9, 1e9)]
    [TestCase("mlp", "stay", 0, 1e7, Category = "Slow")]
    public async Task A_generous_range_of_the_target_adds_no_error(string kind, string columns, double min, double max)
    {
        var generous = await ScoreAsync(kind, "stay", Declare(columns, min, max));

        Assert.That(generous, Is.EqualTo(await ScoreTightAsync(kind, "stay")).Within(5).Percent);
    }

    private static string[] Declare(string columns, double min, double max) =>
    [
        .. columns.Split(' ').Select(column => Invariant($"dictionary.{column}.minimum={min}")),
        .. columns.Split(' ').Select(column => Invariant($"dictionary.{column}.maximum={max}")),
    ];

    private async Task<double> ScoreTightAsync(string kind, string target)
    {
        if (!_tightScores.TryGetValue(kind + target, out var score))
            _tightScores[kind + target] = score = await ScoreAsync(kind, target, []);
        return score;
    }

    private async Task<double> ScoreAsync(string kind, string target, string[] ranges)
    {
        var federation = new NoisyFederation(
            Path.Combine(_folder, "job.conf"), null, [$"model.kind={kind}", $"target={target}", .. ranges]);
        var runs = await federation.TrainManyAsync(Runs);
        var scores = runs.ConvertAll(run => run.Metrics.Auroc ?? run.Metrics.Rmse!.Value);
        var pooled = Evaluator.Score(federation.PredictPooled());
        await TestContext.Out.WriteLineAsync(Invariant(
            $"{scores.Min():0.000} to {scores.Max():0.000}, pooled {pooled.Auroc ?? pooled.Rmse:0.000}"));
        return scores.Average();
    }
}
