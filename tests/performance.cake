// dotnet cake --target=Performance writes docs/performance.md from one run. Use a machine that does nothing else.
using System.Diagnostics;
using System.Text.Json.Nodes;

Task("Performance").IsDependentOn("Build").Does(() =>
{
    const string Main = "samples/breast-tumour/job.conf";
    CleanDirectory("artifacts/performance");
    string[] rows =
    [
        Measure("The main job, simulated, with its comparisons", $"simulate {Main} --out artifacts/performance/a",
            (_, seconds) => $"{seconds:0.0} s"),
        Measure("The main job on six real nodes, with their start", $"rehearse {Main} --out artifacts/performance/b",
            (_, seconds) => $"{seconds:0.0} s"),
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
        All nodes shared this machine, so the times include no network. Run the target to get your own figures.

        `bench` stands for `dotnet run -c Release --project tests/FedActors.Benchmarks --`. The other commands are those of `fedactors`.

        | what | command | measured |
        |---|---|---|
        {string.Join('\n', rows)}

        """.ReplaceLineEndings("\n"));
});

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
    return $"| {what} | `{command.Split(" --out ")[0]}` | {measured} |";
}
