using FedActors.Core.Results;
using FedActors.Statistics.Evaluation;
using FedActors.Statistics.Evaluation.Comparison;
using FedActors.Statistics.Inference;

namespace FedActors.Analyses.Tests.Papers;

/// <summary><c>analysis = validate</c> with <c>compare-with</c>.</summary>
public sealed class ModelComparisonTests
{
    private const int Patients = 1500;

    private const string Dictionary = """
        dictionary {
          a { type = number, minimum = 0, maximum = 1 }, b { type = number, minimum = 0, maximum = 1 }
          sick { type = boolean }, level { type = number, minimum = 0, maximum = 2 }
          days { type = number, minimum = 0, maximum = 400, step = 1 }
        }
        """;

    // All hospitals have the same patients, so pairs within and between them agree.
    private const string Query = "SELECT 'h' || h AS hospital, (i % 19 + 1) / 20 AS a, "
        + "(i % 19 + i % 13 + 1) / 32 AS b, i % 19 + i % 11 > 17 AS sick, (i % 19 + i % 11) / 20 AS level, "
        + "100 + i % 97 - 3 * (i % 19) AS days FROM range(300) AS patients(i), range(5) AS hospitals(h)";

    [Test]
    public async Task Two_AUROCs_get_the_interval_of_DeLong()
    {
        var rows = Enumerable.Range(0, Patients).Select(row => row / 5).ToLookup(i => i % 19 + i % 11 > 17);
        double[] ofCases = [.. rows[true].Select(one => rows[false].Average(other => Subtract(one, other)))];
        double[] ofOthers = [.. rows[false].Select(other => rows[true].Average(one => Subtract(one, other)))];
        var expected = Interval.Wald(ofCases.Average(), Math.Sqrt(VarianceOfMean(ofCases) + VarianceOfMean(ofOthers)));

        var row = Read(await Paper.RunAsync(WriteKeys("sick"), Query));

        Assert.That((double[])[row.Low, row.High], Is.EqualTo([expected.Low, expected.High]).Within(1e-6));
        Assert.That(row.P, Is.LessThan(0.001));

        static double Subtract(int one, int other) =>
            (Math.Sign(one % 19 - other % 19) - Math.Sign(one % 19 + one % 13 - other % 19 - other % 13)) / 2.0;
    }

    [TestCase("sick")]
    [TestCase("level")]
    [TestCase("Surv(days, sick)")]
    public async Task The_difference_is_that_of_two_validations_and_little_noise_keeps_its_interval(string target)
    {
        var exact = Read(await Paper.RunAsync(WriteKeys(target), Query));
        var alone = await Paper.RunAsync($"analysis = validate, target = \"{target}\", prediction = b", Query);
        var noisy = Read(await Paper.RunWithSeedAsync(
            $"{WriteKeys(target)}\nprivacy {{ mode = patient-distributed, epsilon = 100 }}", Query, seed: 1));

        var metrics = alone.Metrics!;
        var width = exact.High - exact.Low;
        Assert.That(exact.ComparedWith, Is.EqualTo(metrics.Rmse * metrics.Rmse ?? metrics.Main!.Value).Within(1e-6));
        Assert.That((double[])[noisy.Low, noisy.High], Is.EqualTo([exact.Low, exact.High]).Within(width / 2));
    }

    private static string WriteKeys(string target) =>
        $"analysis = validate, target = \"{target}\", prediction = a, compare-with = b\n{Dictionary}";

    private static ComparisonRow Read(JobResult result) => ComparisonRow.Table.Read(result).Single();

    private static double VarianceOfMean(double[] values)
    {
        var mean = values.Average();
        return values.Average(value => (value - mean) * (value - mean)) / values.Length;
    }
}
