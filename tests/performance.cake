// dotnet cake --target=Performance --proxy=URL writes docs/performance.md from one run. Use a machine that does nothing
// else. The proxy must delay each direction by 20 ms.
using System.Diagnostics;
using System.Text.Json.Nodes;

Task("Performance").IsDependentOn("Build").Does(() =>
{
    const string Main = "samples/breast-tumour/job.conf";
    var proxy = Argument<string>("proxy");
    CleanDirectory("artifacts/performance");
    string[] rows =
    [
        Measure("The main job, simulated, with its comparisons", $"simulate {Main} --out artifacts/performance/a",
            (_, seconds) => $"{seconds:0.0} s"),
        Measure("The main job on six real nodes, with their start", $"rehearse {Main} --out artifacts/performance/b",
            (_, seconds) => $"{seconds:0.0} s"),
        Measure("A direct round on real nodes", "bench round --hospitals 5 --parameters 31 --rounds 200", DescribeRound),
        Measure("A guarded round", "bench round --hospitals 5 --parameters 31 --rounds 200 --guarded", DescribeRound),
        Measure("A direct round with 40 ms of delay",
            $"bench round --hospitals 5 --parameters 31 --rounds 100 --proxy {proxy}", DescribeRound),
        Measure("A guarded round with 40 ms of delay",
            $"bench round --hospitals 5 --parameters 31 --rounds 30 --guarded --proxy {proxy}", DescribeRound),
        Measure("A direct round of 10 hospitals", "bench round --hospitals 10 --parameters 31 --rounds 200", DescribeRound),
        Measure("A direct round of 20 hospitals", "bench round --hospitals 20 --parameters 31 --rounds 100", DescribeRound),
        Measure("A direct round of a million weights",
            "bench round --hospitals 5 --parameters 1000000 --rounds 10", DescribeLargeRound),
        Measure("A direct round of 25 million weights",
            "bench round --hospitals 3 --parameters 25000000 --rounds 2", DescribeLargeRound),
        Measure("A simulated round of 1,000 hospitals, without masks", "bench simulation --hospitals 1000 --rounds 50",
            (found, _) => $"{found("roundMs"):0} ms, {found("peakRssMb"):0} MB of memory"),
        Measure("One secure sum of a million weights", "bench secagg --hospitals 100 --parameters 1000000 --dropout 0.1",
            (found, _) => $"processor time: {found("clientCpuMs"):0} ms for a hospital, {found("serverCpuMs"):0} ms "
                + $"for the hub; {found("bytesUpPerHospital") / 1e6:0.0} MB sent by a hospital"),
        Measure("One pass of a network with 203,530 weights over 10,000 rows", "bench training --model mlp --dp",
            (found, _) => $"{found("epochMs"):0} ms; with noise {found("noisyRatio"):0.0} times as long"),
    ];
    System.IO.File.WriteAllText("docs/performance.md", $"""
        # Performance

        `dotnet cake --target=Performance` wrote this page from one run on {DateTime.UtcNow:yyyy-MM-dd}, with {Environment.ProcessorCount} cores and no GPU.
        All nodes shared this machine. A proxy added the delay: 20 ms in each direction. Run the target to get your own figures.
        A round's time is the median. Its processor time is that of all nodes together, and its memory is the peak above an idle node.
        A benchmark warms up for as many rounds as it measures, at most 200. So its short runs still include compilation.

        `bench` stands for `dotnet run -c Release --project tests/FedActors.Benchmarks --`. The other commands are those of `fedactors`.

        | what | command | measured |
        |---|---|---|
        {string.Join('\n', rows)}

        """.ReplaceLineEndings("\n"));
});

string DescribeRound(Func<string, double> found, double seconds) =>
    $"{1000 * found("medianRoundSeconds"):#,0} ms; processor time {1000 * found("cpuSecondsPerRound"):#,0} ms";

string DescribeLargeRound(Func<string, double> found, double seconds) => DescribeRound(found, seconds)
    + $"; {found("hubMemoryMb"):#,0} MB at the hub, {found("hospitalMemoryMb"):#,0} MB at a hospital";

// "describe" gets the numbers of the command's JSON, and the seconds from its start to its end.
string Measure(string what, string command, Func<Func<string, double>, double, string> describe)
{
    var call = command.StartsWith("bench ")
        ? $"tests/FedActors.Benchmarks/bin/{configuration}/net10.0/FedActors.Benchmarks.dll {command["bench ".Length..]}"
        : $"src/FedActors.Cli/bin/{configuration}/net10.0/fedactors.dll {command}";
    var clock = Stopwatch.StartNew();
    var settings = new ProcessSettings
    {
        Arguments = $"{call} --json",
        RedirectStandardOutput = true,
    };
    if (StartProcess("dotnet", settings, out var output) != 0)
        throw new CakeException($"'{command}' has failed.");
    var document = JsonNode.Parse(string.Join('\n', output));
    var measured = describe(key => (double)document[key], clock.Elapsed.TotalSeconds);
    Information($"{what}: {measured}");
    return $"| {what} | `{command.Split(" --out ")[0]}` | {measured} |";
}
