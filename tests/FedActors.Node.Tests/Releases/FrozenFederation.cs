using System.Formats.Tar;
using System.IO.Compression;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using FedActors.Infrastructure.Storage;
using FedActors.Simulation.Rehearsals;

namespace FedActors.Node.Tests.Releases;

/// <summary>A temporary copy of a federation that an earlier release wrote. See <c>tests/README.md</c>.</summary>
internal sealed class FrozenFederation : IDisposable
{
    public const string Sqlite = "sqlite";
    public const string Postgresql = "postgresql";
    public const string Passphrase = "frozen federation";

    /// <summary>The release whose journal is migrated. Its finished work is kept, but its other jobs may end.</summary>
    public const string Migrated = "4.0.0";

    public static readonly string[] Hospitals = ["bern", "graz", "lyon"];
    public static readonly string[] Nodes = ["hub", .. Hospitals];

    private static readonly string[] People = ["researcher", "operator", "auditor", "revoked"];
    private static readonly string Archives = Path.Combine(Checkout.Root, "tests", "frozen");

    private readonly string _folder = Directory.CreateTempSubdirectory("fedactors-").FullName;
    private readonly List<LocalNode> _running = [];

    public FrozenFederation(string release, string storage = Sqlite)
    {
        using (var archive = File.OpenRead(Path.Combine(Archives, release, $"{storage}.tar.gz")))
        using (var tar = new GZipStream(archive, CompressionMode.Decompress))
            TarFile.ExtractToDirectory(tar, _folder, overwriteFiles: false);
        Record = ReadJson("record.json");
    }

    /// <summary>The versions of all frozen releases.</summary>
    public static IEnumerable<string> Releases => Directory.GetFiles(Archives, "*.tar.gz", SearchOption.AllDirectories)
        .Select(archive => Path.GetFileName(Path.GetDirectoryName(archive))!).Distinct().Order();

    /// <summary>What the release itself said about the federation.</summary>
    public JsonNode Record { get; }

    public IEnumerable<string> FinishedJobs => Record["finished"]!.AsArray().Select(job => (string)job!);

    public string Fingerprint => (string)Record["running"]!["members list --identity researcher"]!["fingerprint"]!;

    /// <summary>The environment of all commands.</summary>
    public Dictionary<string, string> Variables { get; } = new() { ["FEDACTORS_PASSPHRASE"] = Passphrase };

    /// <summary>The clock of all commands.</summary>
    public TimeProvider Clock { get; set; } = TimeProvider.System;

    /// <summary>Replaces the commands' connections to the hub.</summary>
    public Func<HttpMessageHandler, HttpMessageHandler>? Intercept { get; set; }

    public string Locate(string path) => Path.GetFullPath(path, _folder);

    public JsonNode ReadJson(string path) => JsonNode.Parse(File.ReadAllBytes(Locate(path)))!;

    /// <summary>Runs a command whose words are separated by spaces, as if in the federation's folder.</summary>
    /// <param name="command">A word is a path if it contains a slash or follows <c>--identity</c>.</param>
    public (int ExitCode, string Output, string Error) Try(string command)
    {
        var words = command.Replace("--identity ", "--identity ./", StringComparison.Ordinal).Split(' ');
        var arguments = words.Select(word => word.Contains('/', StringComparison.Ordinal) ? Locate(word) : word);
        return Fedactors.RunHere(Clock, Intercept, name => Variables.GetValueOrDefault(name), [.. arguments]);
    }

    /// <summary>Runs a command that must succeed, and returns its output.</summary>
    public string Run(string command)
    {
        var (exitCode, output, error) = Try(command);
        Assert.That(exitCode, Is.Zero, () => $"{command}\n{output}{error}{DescribeLogs()}");
        return output;
    }

    public JsonNode Ask(string command) => JsonNode.Parse(Run($"{command} --json"))!;

    /// <summary>Repeats the recorded commands that start with some words, and compares today's answers.</summary>
    /// <param name="moment">Whether the nodes were "stopped" or "running".</param>
    public List<string> ListChangedAnswers(string moment, params string[] starts)
    {
        var answers = Record[moment]!.AsObject();
        var differences = new List<string>();
        foreach (var start in starts)
        {
            var recorded = answers.Where(answer => answer.Key.StartsWith(start, StringComparison.Ordinal)).ToList();
            Assert.That(recorded, Is.Not.Empty, start);
            foreach (var (command, answer) in recorded)
                differences.AddRange(RecordedAnswer.ListDifferences(answer, Ask(command), command));
        }
        return differences;
    }

    /// <summary>Has the office renew the members file, which may have expired, and give the hub a free port.</summary>
    public void RenewMembers()
    {
        Run($"office admit --office ./office --hub 127.0.0.1:{FreePorts.Reserve()} --out ./members.json");
        foreach (var identity in Nodes.Select(node => $"{node}/identity").Concat(People))
            Run($"members import ./members.json --identity {identity}");
    }

    /// <summary>Deletes the keys about image encoders that a hospital of version 4.0 can have.</summary>
    public void DeleteEncoderKeys(string hospital)
    {
        foreach (var file in Directory.GetFiles(Locate(hospital), "*.conf"))
            File.WriteAllText(file, Regex.Replace(
                File.ReadAllText(file), """policy\.allowed-encoders = .*|, encoder = "[^"]*" """, ""));
    }

    /// <summary>Starts the nodes in this process, and waits until the hub answers.</summary>
    public void Start(params string[] nodes)
    {
        foreach (var node in nodes)
        {
            var launch = new NodeLaunch(node, Locate($"{node}/node.conf"));
            _running.Add(HostedNode.Start(launch, Locate(node), (_, _) => { }));
        }
        WaitUntil(() => Try("job list --identity operator").ExitCode == 0, "The hub does not answer.");
    }

    /// <summary>Polls a condition. It fails the test at once if a node stops.</summary>
    public void WaitUntil(Func<bool> condition, string failure)
    {
        Assert.That(() => HasStoppedNode() || condition(), Is.True.After(2).Minutes.PollEvery(100).MilliSeconds,
            () => failure + DescribeLogs());
        Assert.That(HasStoppedNode(), Is.False, DescribeLogs);
    }

    public void Dispose()
    {
        Task.WaitAll(_running.Select(node => node.StopAsync(TimeSpan.Zero)));
        SqliteDatabase.CloseIdleConnections();
        Directory.Delete(_folder, recursive: true);
    }

    private bool HasStoppedNode() => _running.Exists(node => node.Ended.IsCompleted);

    private string DescribeLogs() =>
        string.Concat(_running.Select(node => $"\n== {node.Name}\n{string.Join('\n', node.Lines.TakeLast(25))}"));
}
