using System.Collections.Concurrent;
using System.Data.Common;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.Versioning;
using FedActors.Actors.Provisioning;
using FedActors.Actors.Tests.TestKit;
using FedActors.Core.Privacy;
using Microsoft.Data.Sqlite;
using Npgsql;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>
/// A hub of one node or of three, and three hospitals, as processes of the test build of a node. Each site's journal is
/// in a file of its own, or in a database of its own on one server.
/// </summary>
/// <param name="server">Null: files.</param>
/// <param name="network">A machine for each of the hub's nodes; null: all on this one.</param>
/// <param name="hospitals">Null: three.</param>
[SupportedOSPlatform("linux")]
public sealed class ProcessFederation(
    Postgres? server = null, int hubNodes = 1, MachineNetwork? network = null, string[]? hospitals = null)
    : IAsyncDisposable
{
    /// <summary>What a member of the hub's cluster says once it is up. One that has only joined
    /// counts for no majority.</summary>
    public const string IsUp = "ClusterSingletonManager state change [Start ->";

    /// <summary>The node that <see cref="WriteAggregator"/> writes.</summary>
    public const string Aggregator = "aggregator";

    /// <summary>Exit code of a process that SIGKILL ended.</summary>
    public const int Killed = 128 + 9;

    // As long as a busy machine may need: a run that goes well never waits for it.
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private readonly ConcurrentQueue<string> _said = new();
    private readonly SmallFederation _files = new(hospitals ?? []);
    private readonly Dictionary<string, string> _nodes = [];
    private readonly ConcurrentDictionary<string, Fedactors.RunningProcess> _running = [];
    private readonly Lock _starting = new();
    private string[] _hospitals = hospitals ?? Hospitals;
    private string _job = "";

    // Node and line: what every node says, also a node that was started again.
    private event Action<string, string>? Said;

    /// <summary>
    /// The program that every node is; left out: the test build. Another one has no failpoints, and does not write down
    /// what was acknowledged.
    /// </summary>
    public string? Program { get; init; }

    public string[] Hubs { get; } = hubNodes == 1 ? ["hub"]
        : [.. Enumerable.Range(1, hubNodes).Select(number => $"hub{number}")];

    public IEnumerable<string> Nodes => _nodes.Keys;

    /// <summary>Where the hub's cluster knows the aggregator.</summary>
    public string AggregatorAddress { get; private set; } = "";

    public static string[] Hospitals => SmallFederation.Hospitals;

    public Office Office => _files.Office;

    /// <summary>Writes all files.</summary>
    /// <param name="job">More keys of the job.</param>
    /// <param name="hub">More keys of the hub's section.</param>
    /// <param name="cluster">More keys of the cluster, where the hub has several nodes.</param>
    /// <param name="hospital">More keys of every hospital's section.</param>
    /// <param name="hasLedgers">Whether hospitals take part in jobs with noise.</param>
    public void Write(string job, string hub = "", string cluster = "", string hospital = "",
        bool hasLedgers = false)
    {
        _job = _files.WriteJob(keys: job);
        var (section, hubs) = ($"job = small.conf, {hub}", "");
        if (hubNodes == 1)
        {
            _nodes["hub"] = _files.WriteHub(section, StorageOf("hub"));
        }
        else
        {
            (var files, hubs) = _files.WriteHubNodes(hubNodes, section, cluster, StorageOf("hub"),
                hosts: network?.Hosts);
            for (var i = 0; i < files.Length; i++)
                _nodes[Hubs[i]] = files[i];
        }
        var keys = string.Join('\n', hubs, hospital, hasLedgers ? SmallFederation.PrivacySection : "");
        foreach (var site in _hospitals)
        {
            if (hasLedgers)
                _files.WritePolicy(site, "modes = [patient-local], secure-aggregation-required = off");
            _nodes[site] = _files.WriteHospital(site, StorageOf(site), keys);
        }
    }

    /// <summary>
    /// Writes the file of a node that opens secure sums for a hub of one node, and gives what the hub's section needs
    /// to let it join.
    /// </summary>
    public string WriteAggregator()
    {
        var hub = $"127.0.0.1:{SmallFederation.FreePort()}";
        AggregatorAddress = $"127.0.0.1:{SmallFederation.FreePort()}";
        _nodes[Aggregator] = Office.PathOf("hub", "aggregator.conf");
        File.WriteAllText(_nodes[Aggregator], $$"""
            node {
              role = hub, data = aggregator
              identity { kit = "kit", key = "hub.key" }
              hub {
                management.port = off
                cluster { nodes = ["{{hub}}"], self = "{{AggregatorAddress}}", roles = [aggregator] }
              }
            }
            """);
        return $"cluster {{ nodes = [\"{hub}\"], self = \"{hub}\", stable-after = 1s }}";
    }

    /// <summary>A further job's file.</summary>
    public string WriteJob(string name) => _files.WriteJob(name);

    /// <summary>Signs a new hospital's request, and writes its files.</summary>
    public void Join(string hospital)
    {
        Office.Federation.Sign(
            CertificateAuthority.Request(Office.PathOf(hospital), hospital), isRotation: false, TimeSpan.FromDays(30));
        Office.Federation.Package(hospital, Office.KitOf(hospital));
        _nodes[hospital] = _files.WriteHospital(hospital, StorageOf(hospital));
        _hospitals = [.. _hospitals, hospital];
    }

    /// <summary>Lays the newest kit at the hub and at every hospital that is a member.</summary>
    public void LayKits()
    {
        foreach (var (site, _) in Office.Federation.Members)
            Office.Federation.Package(site, Office.KitOf(site));
    }

    /// <summary>Starts a node.</summary>
    /// <param name="failpoints">Where it fails, as the test build reads it.</param>
    public void Start(string node, string failpoints = "")
    {
        string[] machine = network is not null && Hubs.Contains(node) ? network.On(Array.IndexOf(Hubs, node)) : [];
        string[] command =
        [
            .. machine, "dotnet", Program ?? Path.Combine(AppContext.BaseDirectory, "fedactors-testnode.dll"),
            "--config", _nodes[node],
        ];
        lock (_starting)
        {
            if (_running.TryGetValue(node, out var before))
                before.Dispose();
            var process = new Fedactors.RunningProcess(command[0], command[1..],
                Fedactors.CompileOnce,
                ("FEDACTORS_FAILPOINT", failpoints), ("FEDACTORS_ACKNOWLEDGED", AcknowledgedFile(node)));
            _running[node] = process;
            process.Said += line =>
            {
                _said.Enqueue(line);
                Said?.Invoke(node, line);
            };
        }
    }

    /// <summary>
    /// All of a hub of several nodes and of the hospitals, and ends once each of the hub's is up. One hub node after
    /// another: handshakes of six processes that all compile their code at once take seconds.
    /// </summary>
    public async Task StartAllAsync(string failpointsOfTheFirst = "")
    {
        foreach (var node in Nodes)
        {
            Start(node, node == Hubs[0] ? failpointsOfTheFirst : "");
            if (Hubs.Contains(node))
                await WhoSaysAsync("Started up successfully", node);
        }
        foreach (var hub in Hubs)
            await WhoSaysAsync(IsUp, hub);
    }

    /// <summary>Waits until one of these nodes says this, or finds that it has, and gives its name.</summary>
    public Task<string> WhoSaysAsync(string text, params IEnumerable<string> nodes) => HearAsync(text, true, nodes);

    /// <summary>Waits until a node says this from now on.</summary>
    public Task SaysNextAsync(string text, string node) => HearAsync(text, false, [node]);

    /// <summary>What all nodes that were started last have said.</summary>
    public string Heard => string.Join('\n', _running.Select(pair => $"== {pair.Key}\n{pair.Value.Heard}"));

    /// <summary>Whether any node has logged this, also before a restart.</summary>
    public bool WasSaid(string text) => _said.Any(line => line.Contains(text, StringComparison.Ordinal));

    /// <summary>What a node has said since it was started last.</summary>
    public string HeardOf(string node) => _running[node].Heard;

    /// <summary>KILL, STOP, CONT, TERM.</summary>
    public void Signal(string node, string signal)
    {
        using var kill = Process.Start("kill", [$"-{signal}", $"{_running[node].Id}"]);
        kill.WaitForExit();
    }

    /// <summary>SIGKILL for a hospital's own training program, if it runs.</summary>
    public void KillProgram(string hospital)
    {
        var trainers = Office.PathOf(hospital, "state", "trainers");
        foreach (var file in Directory.Exists(trainers) ? Directory.GetFiles(trainers, "process", SearchOption.AllDirectories) : [])
        {
            using var kill = Process.Start("kill", ["-KILL", File.ReadAllText(file).Split(' ')[0]]);
            kill.WaitForExit();
        }
    }

    /// <summary>A signal after a while; at once where it is not positive.</summary>
    public Task SignalAsync(string node, string signal, TimeSpan after) => ShellAsync(
        $"sleep {Math.Max(0, after.TotalSeconds).ToString(CultureInfo.InvariantCulture)}; kill -{signal} $0", node);

    /// <summary>Waits until a node has stopped (SIGSTOP).</summary>
    public Task IsStoppedAsync(string node) =>
        ShellAsync("until grep -q '^State:.T' /proc/$0/status; do sleep 0.02; done", node);

    /// <summary>Waits until one node has ended, or another has stopped.</summary>
    public Task EndsOrStopsAsync(string ends, string stops) => ShellAsync(
        $"while [ -e /proc/{_running[ends].Id} ] && ! grep -q '^State:.T' /proc/$0/status; do sleep 0.02; done", stops);

    /// <summary>Waits until a node has stopped, and lets it go on.</summary>
    public async Task ContinueAsync(string node)
    {
        await IsStoppedAsync(node);
        Signal(node, "CONT");
    }

    /// <summary>Waits until a node ends, and gives its exit code.</summary>
    public async Task<int> EndAsync(string node)
    {
        var code = await Task.Run(() => _running[node].WaitQuietly(Patience));
        Assert.That(code, Is.Not.Null, $"{node} did not end. All said:\n{Heard}");
        return code!.Value;
    }

    /// <summary>Waits until SIGKILL has ended a node.</summary>
    /// <param name="place">Where the node is to die, for the message of a failed test.</param>
    public async Task DiesAsync(string node, string place) =>
        Assert.That(await EndAsync(node), Is.EqualTo(Killed), $"{node} did not die {place}.\n{Heard}");

    /// <summary>Waits until one of these nodes has ended, and gives its name.</summary>
    public async Task<string> WhoEndsAsync(params string[] nodes)
    {
        var ends = nodes.Select(node => _running[node].Ended).ToList();
        return nodes[ends.IndexOf(await Task.WhenAny(ends).WaitAsync(Patience))];
    }

    /// <summary>A signal, and the end it leads to.</summary>
    public Task<int> EndAsync(string node, string signal)
    {
        Signal(node, signal);
        return EndAsync(node);
    }

    /// <summary>SHA-256 of the model that the same job ends with where nothing disturbs it.</summary>
    public Task<string> SimulateAsync() => SmallFederation.Simulated(_job);

    /// <summary>SHA-256 of the model in the result file of a hub of one node.</summary>
    public string? ResultOf(string job) => _files.ResultOf(job);

    public PrivacyLedger LedgerOf(string hospital) => _files.LedgerOf(hospital);

    /// <summary>Puts a hospital's ledger back to where it stood before any job.</summary>
    public void RestoreLedger(string hospital)
    {
        File.Delete(_files.LedgerFile(hospital));
        _files.CreateLedger(hospital);
    }

    /// <summary>Deletes what a site keeps of its jobs.</summary>
    public void DeleteState(string site) => Directory.Delete(Office.PathOf(site, "state"), recursive: true);

    /// <summary>Events that this node was told are durable, in their order.</summary>
    public string[] AcknowledgedBy(string node) =>
        File.Exists(AcknowledgedFile(node)) ? File.ReadAllLines(AcknowledgedFile(node)) : [];

    /// <summary>
    /// Events that a node was told are durable: how many, and those that no journal holds, or that were written twice,
    /// as into a journal that was lost and began anew.
    /// </summary>
    public (int Acknowledged, IReadOnlyList<string> Lost) Account()
    {
        var (acknowledged, lost) = (0, new List<string>());
        foreach (var site in _hospitals.Prepend("hub"))
        {
            var kept = Rows(site).Select(row => row.Event).ToHashSet();
            // A node that never led has written nothing.
            var lines = (site == "hub" ? Hubs : [site]).SelectMany(AcknowledgedBy).ToList();
            acknowledged += lines.Count;
            // What is left in the end was kept once.
            lost.AddRange(lines.Where(line => !kept.Remove(line)));
        }
        return (acknowledged, lost);
    }

    /// <summary>How often an event stands in a site's journal.</summary>
    public int Count(string manifest, string site = "hub") => Rows(site).Count(row => row.Manifest == manifest);

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _running.Keys)
            if (_running.TryRemove(node, out var process))
                process.Dispose();
        await _files.DisposeAsync();
    }

    private async Task<string> HearAsync(string text, bool isPastHeard, IEnumerable<string> nodes)
    {
        var found = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        var (asked, committed) = (nodes.ToHashSet(), 0);
        Said += Hear;
        foreach (var node in asked)
            if (isPastHeard && _running[node].Heard.Contains(text, StringComparison.Ordinal))
                found.TrySetResult(node);
        try
        {
            // On a busy machine, a job of many rounds takes long. The test waits while rounds are committed.
            for (var seen = 0; await Task.WhenAny(found.Task, Task.Delay(Patience)) != found.Task; seen = committed)
                Assert.That(committed, Is.GreaterThan(seen), $"No node said '{text}'. They said:\n{Heard}");
            return await found.Task;
        }
        finally
        {
            Said -= Hear;
        }

        void Hear(string node, string line)
        {
            if (line.Contains("is committed", StringComparison.Ordinal))
                Interlocked.Increment(ref committed);
            if (asked.Contains(node) && line.Contains(text, StringComparison.Ordinal))
                found.TrySetResult(node);
        }
    }

    private async Task ShellAsync(string command, string node)
    {
        using var shell = Process.Start("bash", ["-c", command, $"{_running[node].Id}"]);
        try
        {
            await shell.WaitForExitAsync().WaitAsync(Patience);
        }
        catch (TimeoutException)
        {
            shell.Kill();
            Assert.Fail($"{node}: '{command}' did not end. All said:\n{Heard}");
        }
    }

    private string StorageOf(string site)
    {
        server?.CreateDatabase(site);
        // A machine of the test reaches a server here over the file system, whatever befalls its network.
        return server?.Section(site, network is null ? "127.0.0.1" : server.SocketFolder) ?? "";
    }

    private string AcknowledgedFile(string node) => Office.PathOf($"acknowledged-{node}");

    // Persistence id and number of each event, as the test build writes them down, and its manifest.
    private List<(string Event, string Manifest)> Rows(string site)
    {
        using DbConnection connection = server is null
            ? new SqliteConnection(
                $"Data Source={Office.PathOf(site, "state", "state.db")};Mode=ReadOnly;Pooling=False")
            : new NpgsqlConnection(server.ConnectionString(site));
        connection.Open();
        using var command = connection.CreateCommand();
        command.CommandText = "SELECT persistence_id || ' ' || sequence_number, manifest FROM journal";
        using var reader = command.ExecuteReader();
        var rows = new List<(string, string)>();
        while (reader.Read())
            rows.Add((reader.GetString(0), reader.GetString(1)));
        return rows;
    }
}
