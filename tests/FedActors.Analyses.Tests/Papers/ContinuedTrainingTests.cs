using FedActors.Core.Results;

namespace FedActors.Analyses.Tests.Papers;

/// <summary>A job continues a model on other patients, among whom some of its terms have small groups.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class ContinuedTrainingTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fedactors-");

    public void Dispose() => _folder.Delete(recursive: true);

    [TestCase("model.kind = linear-regression, formula = \"y ~ x * flag + side + grade\"", "flag side grade")]
    [TestCase("model.kind = mlp, target = y", "flag side is.na(x) grade")]
    public void A_small_group_does_not_change_the_weights(string keys, string small)
    {
        Run("first", keys, rare: "i % 7 = 0");

        var one = Run("one", $"{keys}, start-from = first", rare: "i = 1");
        var other = Run("other", $"{keys}, start-from = first", rare: "i = 2");

        var warnings = one.Warnings.Where(warning => warning.Code == "FA-4034");
        Assert.That(warnings.SelectMany(warning => warning.Columns ?? []), Is.EquivalentTo(small.Split(' ')));
        Assert.That(one.WeightsSha256, Is.EqualTo(other.WeightsSha256));
        Assert.That(Predict("one", flag: true), Is.EqualTo(Predict("one", flag: false)));
    }

    private string Predict(string job, bool flag)
    {
        var file = Path.Combine(_folder.FullName, $"{flag}.csv");
        var (exitCode, _, error) = Fedactors.RunHere("predict", Path.Combine(_folder.FullName, job), "--out", file,
            "--query", $"SELECT 3 AS x, {flag} AS flag, 1 AS side, 'a' AS grade");
        Assert.That(exitCode, Is.Zero, error);
        return File.ReadAllText(file).Split(',')[^1];
    }

    // Patient 0 alone has the grade c in a later job, and her outcome differs between those jobs.
    private JobResult Run(string name, string keys, string rare)
    {
        var every = name == "first" ? 11 : 1000;
        var query = $"SELECT 'h' || i % 3 AS hospital, if(i % {every} = 5, NULL, i % 13) AS x, {rare} AS flag, "
            + $"if({rare} OR i % {every} = 7, 2, 1) AS side, if(i % {every} = 0, 'c', if(i % 2, 'a', 'b')) AS grade, "
            + $"if(i = 0, {name.Length}, i % 17) AS y FROM range(300) AS patients(i)";
        var output = Path.Combine(_folder.FullName, name);
        File.WriteAllText($"{output}.conf", $$"""
            job {
              name = {{name}}, {{keys}}, training { algorithm = fedavg, rounds = 2 }, evaluation.held-out = 0
              dictionary {
                x.type = number, flag.type = boolean, side { type = number, minimum = 1, maximum = 2, step = 1 }
                grade { type = category, values = [a, b, c] }, y.type = number
              }
              data.query = "{{query}}"
            }
            """);
        var (exitCode, _, error) = Fedactors.RunHere("simulate", $"{output}.conf", "--out", output, "--no-comparison");
        Assert.That(exitCode, Is.Zero, error);
        return JobResult.Parse(File.ReadAllBytes(Path.Combine(output, "result.json")));
    }
}
