using System.CommandLine;
using System.Text.Json.Nodes;
using FedActors.Benchmarks.Floors;
using FedActors.Cli.Shell;
using FedActors.Simulation.Rehearsals;
using FedActors.TestKit;

namespace FedActors.Benchmarks.Tests;

[Platform(Include = "Linux")]
public sealed class BenchmarkTests
{
    [TestCase("noisyRatio", "training --model logistic-regression --dp")]
    [TestCase("clientsPerCpuSecond", "simulation --hospitals 20 --rounds 2 --model mlp")]
    [TestCase("sampledCpuSeconds", "read --rows 20000 --repeats 1")]
    [TestCase("floorCpuSeconds", "regression --rows 1000 --repeats 1")]
    [Category("Slow")]
    public async Task A_benchmark_prints_its_figures_as_json(string figure, string command)
    {
        var (exit, output, error) = await RunAsync($"{command} --json");

        Assert.That(exit, Is.Zero, error);
        Assert.That((double)JsonNode.Parse(output)![figure]!, Is.Positive);
        Assert.That((double)JsonNode.Parse(output)!["ratio"]!, Is.Positive);
    }

    [Test]
    [Category(Needs.Programs)]
    public async Task The_feed_benchmark_decodes_each_kind_of_file()
    {
        Needs.RequireProgram(Needs.TorchPython, "pytorch");
        Environment.SetEnvironmentVariable("FEDACTORS_PYTHON", Needs.TorchPython);

        await A_benchmark_prints_its_figures_as_json("patientsPerSecond", "feed --batches 1");
    }

    // A floor's hospital fails unless it opens each sum, and its model is right.
    [Test]
    [Category("Slow")]
    public async Task The_lean_round_trains_the_right_model()
    {
        var seconds = await Programs.InFolderAsync(folder =>
            new LeanRound(FreePorts.Reserve(), folder, Hospitals: 3, Weights: 31, WarmUp: 1, Rounds: 2)
                .MeasureAsync(CancellationToken.None));

        Assert.That(seconds, Is.Positive);
    }

    [Test]
    [Category("Slow")]
    public async Task A_secure_sum_is_measured_and_right()
    {
        var run = await RunAsync("secagg --hospitals 5 --parameters 2000 --dropout 0.2 --json");

        var result = JsonNode.Parse(run.Output)!.AsObject();
        string[] contract =
            ["hospitals", "parameters", "dropout", "clientCpuMs", "serverCpuMs", "bytesUpPerHospital", "sumVerified"];
        Assert.That(result.Select(property => property.Key), Is.SupersetOf(contract));
        Assert.That((bool)result["sumVerified"]!);
    }

    [Test]
    public async Task A_benchmark_prints_its_record_or_one_json_document()
    {
        var text = await RunAsync("sums --times 3", CreateSums());
        var json = await RunAsync("sums --times 3 --json", CreateSums());

        Assert.That(Split(text.Output), Is.EqualTo(["times                    3", "meanMs                   –"]));
        Assert.That(JsonNode.Parse(json.Output)!.ToJsonString(), Is.EqualTo("""{"times":3,"meanMs":null}"""));
    }

    [Test]
    public async Task A_benchmark_prints_each_nested_value_on_its_own_line_without_quotes()
    {
        var result = new { Rule = "mean", Sums = new { Ms = 1.5 }, Sizes = new List<int> { 3, 4 } };

        var run =
            await RunAsync("parts", new Benchmark("parts", "", "", [], (_, _) => Task.FromResult<object>(result)));

        Assert.That(Split(run.Output).Select(line => $"{line[..24].TrimEnd()}={line[25..]}"),
            Is.EqualTo(["rule=mean", "sums.ms=1.5", "sizes[0]=3", "sizes[1]=4"]));
    }

    [TestCase("FA-1005  0.9 is out of range.|At most 3 of 10 hospitals may drop out|0 to 0.3",
        "secagg --hospitals 10 --dropout 0.9")]
    [TestCase("FA-1005  -0.1 is out of range.", "secagg --dropout -0.1")]
    [TestCase("FA-1010|'best'|'logistic-regression' 'mlp'", "training --model best")]
    public async Task Invalid_arguments_are_refused_with_one_fault_and_a_remedy(string expected, string command)
    {
        var (exit, _, error) = await RunAsync(command);

        Assert.That(exit, Is.EqualTo(4));
        Assert.That(Split(error), Has.Length.EqualTo(3));
        foreach (var part in expected.Split('|'))
            Assert.That(error, Does.Contain(part));
    }

    [Test]
    public async Task A_benchmark_without_its_option_is_a_usage_fault()
    {
        var (exit, _, error) = await RunAsync("sums", CreateSums());

        Assert.That(exit, Is.EqualTo(4));
        Assert.That(error, Does.Contain("--times").And.Contain("-- sums --help"));
    }

    private static Benchmark CreateSums()
    {
        var times = new Option<int>("--times") { Required = true };
        return new Benchmark("sums", "Adds.", "--times 3", [times],
            (parsed, _) => Task.FromResult<object>(new { Times = parsed.GetValue(times), MeanMs = double.NaN }));
    }

    private static string[] Split(string text) => text.ReplaceLineEndings("\n").TrimEnd('\n').Split('\n');

    private static async Task<Run> RunAsync(string command, Benchmark? only = null)
    {
        using var output = new StringWriter();
        using var error = new StringWriter();
        var terminal = new Terminal(
            Terminal.CreateConsole(output, plain: true, colours: false),
            Terminal.CreateConsole(error, plain: true, colours: false), IsLive: false, _ => null, TimeProvider.System);
        var benchmarks = only is null ? BenchmarkCommands.All : [only];
        var exit = await BenchmarkCommands.RunAsync(terminal, benchmarks, command.Split(' '));
        return new Run(exit, output.ToString(), error.ToString());
    }

    private sealed record Run(int Exit, string Output, string Error);
}
