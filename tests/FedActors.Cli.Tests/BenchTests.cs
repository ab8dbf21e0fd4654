using System.Text.Json.Nodes;

namespace FedActors.Cli.Tests;

[TestFixture]
public sealed class BenchTests
{
    [TestCase("noisyRatio", "training", "--model", "logistic-regression", "--dp")]
    [TestCase("gigabytesPerSecond", "aggregation", "--vectors", "20", "--parameters", "3000", "--rule", "krum")]
    [TestCase("clientsPerCpuSecond", "simulation", "--hospitals", "20", "--rounds", "2", "--model", "mlp")]
    public void A_bench_prints_its_figures_as_json(string figure, params string[] command)
    {
        var (exit, output, error) = Fedactors.RunHere(["bench", .. command, "--json"]);

        Assert.That(exit, Is.Zero, error);
        Assert.That((double)JsonNode.Parse(output)![figure]!, Is.Positive);
    }
}
