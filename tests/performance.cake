// dotnet cake --target=Performance writes the two pages of figures from one run. It takes about an hour. Use a Linux
// machine that does nothing else, with Debian's python3-numpy and python3-pandas, and with FEDACTORS_PYTHON set to the
// Python of tests/environment.yml. With --keep, the target measures only what artifacts/performance lacks.
using System.Text.Json.Nodes;

const string measurements = "artifacts/performance";

const string benchmarks = "artifacts/benchmarks";

// Publishes the benchmarks, and the programs that they start, with the same options as the archives.
Task("Benchmarks").Does(() =>
{
    CleanDirectory(benchmarks);
    PublishPackaged("tests/FedActors.Benchmarks", "linux-x64", benchmarks);
});

// Times each analysis, command and interface at two sizes, against R or PyTorch on the pooled data. The commands that
// need a hub run on a local federation, after 30 and after 300 jobs. It takes about 25 minutes, and needs
// Debian's python3-pandas, r-cran-lme4, r-cran-mice and r-cran-processx, and the Python of tests/environment.yml in
// artifacts/torch or FEDACTORS_PYTHON. --cases=cox,federation runs only some.
Task("Breadth").IsDependentOn("Benchmarks").Does(() =>
{
    var seed = HasArgument("seed") ? $"--seed {Argument<int>("seed")}" : "";
    if (StartProcess("/usr/bin/python3", $"-B tests/breadth/measure.py {seed} {Argument("cases", "").Replace(',', ' ')}") != 0)
        throw new CakeException("A measurement has failed.");
});

Task("Performance").IsDependentOn("Benchmarks").Does(() =>
{
    if (!HasArgument("keep"))
        CleanDirectory(measurements);
    WritePage("tests/FedActors.Benchmarks/ratios.template.txt", "tests/FedActors.Benchmarks/Ratios.md");
    WritePage("tests/FedActors.Benchmarks/performance.template.txt", "docs/reference/benchmarks.md");
});

// In a template, {{COMMAND | FIGURE | FORMAT}} stands for a figure of a benchmark's JSON.
void WritePage(string template, string file)
{
    var page = System.Text.RegularExpressions.Regex.Replace(
        System.IO.File.ReadAllText(template), @"\{\{(.+?) \| (\S+) \| (\S+)\}\}",
        hole => FormatFigure(Measure(hole.Groups[1].Value), hole.Groups[2].Value, hole.Groups[3].Value));
    page = page.Replace("{{day}}", $"{DateTime.UtcNow:yyyy-MM-dd}").Replace("{{cores}}", $"{Environment.ProcessorCount}");
    System.IO.File.WriteAllText(file, page);
}

// The formats "ms" and "µs" turn seconds into these units.
string FormatFigure(JsonNode document, string path, string format)
{
    var figure = (double)path.Split('.').Aggregate(document, (node, key) => node[key]);
    return format switch
    {
        "ms" => $"{1e3 * figure:#,0} ms",
        "µs" => $"{1e6 * figure:#,0} µs",
        _ => figure.ToString(format),
    };
}

// Each command runs once.
JsonNode Measure(string command)
{
    var file = $"{measurements}/{command.Replace(" --", "_").Replace(' ', '-')}.json";
    if (!FileExists(file))
    {
        Information(command);
        var settings = new ProcessSettings
        {
            Arguments = $"{command} --json",
            RedirectStandardOutput = true,
        };
        if (StartProcess($"{benchmarks}/FedActors.Benchmarks", settings, out var output) != 0)
            throw new CakeException($"'{command}' has failed.");
        System.IO.File.WriteAllLines(file, output);
    }
    return JsonNode.Parse(System.IO.File.ReadAllText(file));
}
