using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Benchmarks.Floors;
using FedActors.Protocol.Randomness;

namespace FedActors.Benchmarks;

/// <summary>The processor time of <c>fedactors simulate</c>, from its start to its report. That is always a first job.
/// </summary>
/// <param name="FloorCpuSeconds">Of the <see cref="PooledLogit"/>.</param>
/// <param name="LargestDifference">Between a coefficient and that of the floor.</param>
public sealed record RegressionCost(int Rows, double CpuSeconds, double FloorCpuSeconds, double LargestDifference)
{
    public double Ratio => CpuSeconds / FloorCpuSeconds;
}

/// <summary>A logistic regression of made-up patients with 20 inputs, at five simulated hospitals.</summary>
internal static class RegressionBench
{
    private const int Inputs = 20;
    private const int Hospitals = 5;

    public static Task<RegressionCost> RunAsync(int rows, int repeats, CancellationToken cancellationToken) =>
        Programs.InFolderAsync(folder =>
        {
            var names = MadeUpTraining.NameFeatures(Inputs);
            WritePatients(folder, rows);
            File.WriteAllText(Path.Combine(folder, "job.conf"), $$"""
                job {
                  name = bench, analysis = regression, family = binomial
                  formula = "y ~ {{string.Join(" + ", names)}}"
                  data.query = "FROM 'patients.csv'"
                }
                """);
            return Repeats.TakeMedianAsync(
                repeats, () => MeasureAsync(folder, rows, cancellationToken), cost => cost.Ratio);
        });

    /// <returns>The path of the file.</returns>
    public static string WritePatients(string folder, int rows)
    {
        var path = Path.Combine(folder, "patients.csv");
        var header = $"hospital,y,{string.Join(',', MadeUpTraining.NameFeatures(Inputs))}";
        File.WriteAllLines(path, DrawRows(rows).Prepend(header));
        return path;
    }

    private static async Task<RegressionCost> MeasureAsync(string folder, int rows, CancellationToken cancellationToken)
    {
        var floor = await Programs.RunAsync(
            FloorProcess.Plan("logit", Path.Combine(folder, "patients.csv")), cancellationToken);
        var simulation = Programs.Plan(Programs.Locate("fedactors"), "simulate", "job.conf", "--out", "out", "--fresh");
        simulation.WorkingDirectory = folder;
        var product = await Programs.RunAsync(simulation, cancellationToken);

        var result =
            JsonNode.Parse(await File.ReadAllTextAsync(Path.Combine(folder, "out", "result.json"), cancellationToken))!;
        var estimates = result["terms"]!.AsArray().Select(term => (double)term!["estimate"]!);
        var differences =
            estimates.Zip(JsonSerializer.Deserialize<double[]>(floor.Output)!, (one, other) => one - other);
        return new RegressionCost(rows, product.CpuSeconds, floor.CpuSeconds, differences.Max(Math.Abs));
    }

    // Each input has three decimals, from 0 to 9.999.
    private static IEnumerable<string> DrawRows(int rows)
    {
        var random = new SplitMix64(1);
        for (var row = 0; row < rows; row++)
        {
            var values = Enumerable.Range(0, Inputs).Select(_ => Math.Floor(1e4 * random.NextUniform()) / 1e3).ToList();
            var logOdds = values.Select((value, k) => (value - 5) * (0.2 * k / (Inputs - 1) - 0.1)).Sum() - 1;
            var outcome = random.NextUniform() < 1 / (1 + Math.Exp(-logOdds)) ? 1 : 0;
            yield return $"h{row % Hospitals},{outcome},{string.Join(',', values.Select(value => $"{value:0.000}"))}";
        }
    }
}
