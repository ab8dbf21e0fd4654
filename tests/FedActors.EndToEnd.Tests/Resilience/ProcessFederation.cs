using System.Data.Common;
using System.Diagnostics;
using System.Runtime.Versioning;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Results;
using FedActors.Infrastructure.Hocon;
using FedActors.Node.Configuration;
using FedActors.Simulation.Rehearsals;
using Microsoft.Data.Sqlite;
using Npgsql;

namespace FedActors.EndToEnd.Tests.Resilience;

/// <summary>
/// Runs a hub of one or three nodes, and three hospitals. Each site keeps its journal in its own
/// file, or in its own database on a shared server.
/// </summary>
/// <param name="server">The database server; null to keep the journals in files.</param>
/// <param name="network">A machine for each of the hub's nodes; null: all on this one.</param>
/// <param name="hospitals">The hospitals' names; null for the default three.</param>
[SupportedOSPlatform("linux")]
public sealed class ProcessFederation(
    Postgres? server = null, int hubNodes = 1, MachineNetwork? network = null, string[]? hospitals = null)
    : IAsyncDisposable
{
    /// <summary>
    /// A hub node logs this text once it is up. A node that has only joined does not count towards a majority.
    /// </summary>
    public const string IsUp = "ClusterSingletonManager state change [Start ->";

    // The exit code of a process that SIGKILL ended.
    private const int Killed = 128 + 9;

    // Long enough for a busy machine. A passing test does not wait this long.
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(3);

    private readonly SmallFederation _files = new(hospitals ?? []);
    private readonly Dictionary<string, string> _nodes = [];
    private readonly Lock _starting = new();

    /// <summary>The program that every node runs; null for the <c>fedactors-node</c> beside the tests.</summary>
    public string? Program { get; init; }

    /// <summary>The nodes that are processes; null for all. The others are <see cref="HostedNode"/>s.</summary>
    public string[]? Processes { get; init; }

    /// <summary>The hospitals that are members of the hub's cluster.</summary>
    public string[] Members { get; init; } = [];

    /// <summary>Whether each hospital also has a machine of the network. Those follow the hub's machines.</summary>
    public bool HasHospitalMachines { get; init; }

    /// <summary>The server's replica. The hub then lists both, and hospitals keep their journals in files.</summary>
    public Postgres? Replica { get; init; }

    public string[] Hubs { get; } = hubNodes == 1 ? ["hub"]
        : [.. Enumerable.Range(1, hubNodes).Select(number => $"hub{number}")];

    public IEnumerable<string> Nodes => _nodes.Keys;

    /// <summary>The nodes that have exited, and have not been started again.</summary>
    public string[] Exited => [.. Nodes.Where(node => Running[node].Ended.IsCompleted)];

    public string[] Hospitals => hospitals ?? SmallFederation.Hospitals;

    public Office Office => _files.Office;

    public OpenStudy Study => _files.Study;

    public JobBrake Brake => _files.Brake;

    private IReadOnlyDictionary<string, LocalNode> Running => Office.Local.Nodes;

    private Postgres? Primary => Replica is { IsPrimary: true } ? Replica : server;

    /// <summary>The number of a node's machine in the network; -1 if it runs on the test's own machine.</summary>
    public int MachineOf(string node)
    {
        if (network is null)
            return -1;
        return Array.IndexOf(HasHospitalMachines ? [.. Hubs, .. Hospitals] : Hubs, node);
    }

    /// <summary>The setting <c>cluster.self</c> of a hub node or a member hospital.</summary>
    public HostPort ClusterAddressOf(string node)
    {
        var file = NodeFile.Read(_nodes[node]);
        return (file.Hub?.Cluster ?? file.Hospital!.Cluster!).Self;
    }

    /// <summary>Writes all files.</summary>
    /// <param name="hub">More keys of the hub's section.</param>
    /// <param name="hospital">More keys of every hospital's section.</param>
    /// <param name="hasLedgers">Whether hospitals take part in jobs with noise.</param>
    public void Write(string hub, string hospital = "", bool hasLedgers = false)
    {
        var hubs = "";
        if (hubNodes == 1)
        {
            _nodes["hub"] = _files.WriteHub(hub, StorageOf("hub"));
        }
        else
        {
            var allowlist = $"hospitals = [{string.Join(", ", Members)}]";
            (var files, hubs) = _files.WriteHubNodes(hubNodes, hub, allowlist, StorageOf("hub"), hosts: network?.Hosts);
            for (var i = 0; i < files.Length; i++)
                _nodes[Hubs[i]] = files[i];
        }
        var keys = string.Join('\n', hubs, hospital, hasLedgers ? SmallFederation.PrivacySection : "");
        foreach (var site in Hospitals)
        {
            if (hasLedgers)
                WritePolicy(site);
            _nodes[site] = _files.WriteHospital(site, StorageOf(site), $"{keys}\n{WriteMembership(site)}");
        }
    }

    /// <summary>Writes a policy that allows many jobs, with and without noise.</summary>
    /// <param name="rules">More keys of the policy.</param>
    public void WritePolicy(string hospital, string rules = "") => _files.WritePolicy(
        hospital, $"maximum-access = trusted, epsilon-lifetime = 20\n{rules}", !File.Exists(LedgerFile(hospital)));

    /// <summary>Writes a job file and returns its path.</summary>
    public string WriteJob(string name, string keys = "") => _files.WriteJob(name, keys);

    /// <summary>Signs a new hospital's request, and writes its files.</summary>
    public void Join(string hospital)
    {
        Office.Local.Enrol(hospital);
        _nodes[hospital] = _files.WriteHospital(hospital, StorageOf(hospital));
    }

    /// <summary>Submits a job as its researcher, as soon as the hub answers.</summary>
    public Task SubmitAsync(string job, string keys = "") => Study.SubmitAsync(WriteJob(job, keys));

    /// <summary>Starts a node. A hospital has approved the study before.</summary>
    public void Start(string node)
    {
        _files.Study.Approve(_nodes[node]);
        string[] machine = MachineOf(node) < 0 ? [] : network!.On(MachineOf(node));
        var program = Program ?? Path.Combine(AppContext.BaseDirectory, "fedactors-node.dll");
        var launch = new NodeLaunch(node, _nodes[node])
        {
            Command = [.. machine, "dotnet", program],
            Variables = new Dictionary<string, string>(Fedactors.QuickStart)
            {
                [JobBrake.Variable] = Brake.Folder,
                [LiveHeap.Variable] = "on",
            },
        };
        lock (_starting)
            Office.Local.Start(launch, Processes?.Contains(node) == false ? HostedNode.Start : NodeProcess.Start);
    }

    /// <summary>
    /// Starts each node that does not run, and waits until it is ready. The nodes of a clustered hub start one at a
    /// time, because handshakes take seconds while six processes compile their code at once.
    /// </summary>
    public async Task StartNodesAsync()
    {
        var absent = Nodes.Where(node => !Running.TryGetValue(node, out var one) || one.Ended.IsCompleted).ToList();
        var clustered = hubNodes > 1 ? Hubs : [];
        foreach (var node in absent)
        {
            Start(node);
            if (clustered.Contains(node))
                await WhoSaysAsync("Started up successfully", node);
        }
        foreach (var hub in clustered)
            await WhoSaysAsync(IsUp, hub);
        foreach (var hospital in absent.Except(Hubs))
            await WhoSaysAsync($"{hospital} connected to the hub", hospital);
    }

    /// <summary>Waits until one of the nodes has logged the text, and returns its name. Earlier lines count.</summary>
    public Task<string> WhoSaysAsync(string text, params IEnumerable<string> nodes) =>
        WaitForTextAsync(text, true, nodes);

    /// <summary>Waits until one of the nodes logs the text, and returns its name. Earlier lines do not count.</summary>
    public Task<string> SaysNextAsync(string text, params IEnumerable<string> nodes) =>
        WaitForTextAsync(text, false, nodes);

    /// <summary>The logs of all nodes, each since its last start.</summary>
    public string Heard => string.Join('\n', Running.Keys.Select(node => $"== {node}\n{HeardOf(node)}"));

    /// <summary>The node's log since its last start.</summary>
    public string HeardOf(string node) => string.Join('\n', Running[node].Lines);

    /// <summary>Kills a node, which is never started again.</summary>
    public void Destroy(string node)
    {
        Signal(node, "KILL");
        _nodes.Remove(node);
    }

    /// <summary>Starts each node again that has ended, as systemd would. Returns their number.</summary>
    public int RestartEnded()
    {
        var ended = Exited;
        foreach (var node in ended)
            Start(node);
        return ended.Length;
    }

    /// <summary>Sends a signal to the node: KILL, STOP, CONT or TERM.</summary>
    public void Signal(string node, string signal)
    {
        Assert.That(Running[node], Is.TypeOf<NodeProcess>(), $"Name {node} among the processes.");
        using var kill = Process.Start("kill", [$"-{signal}", $"{Running[node].Id}"]);
        kill.WaitForExit();
    }

    /// <summary>Sends SIGKILL to a hospital's own training program, which must be running.</summary>
    public void KillProgram(string hospital)
    {
        var trainers = Office.PathOf(hospital, "state", "trainers");
        var file = Directory.GetFiles(trainers, "process", SearchOption.AllDirectories).Single();
        using var kill = Process.Start("kill", ["-KILL", File.ReadAllText(file).Split(' ')[0]]);
        kill.WaitForExit();
        Assert.That(kill.ExitCode, Is.Zero, $"The program of {hospital} was not running.");
    }

    /// <summary>Waits until a node ends, and gives its exit code.</summary>
    public async Task<int> EndAsync(string node)
    {
        var ended = Running[node].Ended;
        await Task.WhenAny(ended, Task.Delay(Timeout));
        Assert.That(ended.IsCompleted, $"{node} did not end. Output:\n{Heard}");
        return await ended;
    }

    /// <summary>Sends a signal, waits until the node exits, and returns its exit code.</summary>
    public Task<int> EndAsync(string node, string signal)
    {
        Signal(node, signal);
        return EndAsync(node);
    }

    /// <summary>Ends running nodes with <c>kill -9</c>.</summary>
    public async Task KillAsync(params IEnumerable<string> nodes)
    {
        foreach (var node in nodes)
            Assert.That(await EndAsync(node, "KILL"), Is.EqualTo(Killed), node);
    }

    /// <summary>SHA-256 of a job's model, as its researcher decrypts it. The hub must run.</summary>
    public string? ResultOf(string job) => _files.ResultOf(job);

    /// <inheritdoc cref="SmallFederation.ReadResult"/>
    public JobResult? ReadResult(string job) => _files.ReadResult(job);

    /// <inheritdoc cref="SmallFederation.LedgerFile"/>
    public string LedgerFile(string hospital) => _files.LedgerFile(hospital);

    public PrivacyLedger LedgerOf(string hospital) => _files.LedgerOf(hospital);

    /// <summary>Puts a hospital's ledger back to where it stood before any job.</summary>
    public void RestoreLedger(string hospital)
    {
        File.Delete(_files.LedgerFile(hospital));
        _files.CreateLedger(hospital);
    }

    /// <summary>Deletes what a site keeps of its jobs.</summary>
    public void DeleteState(string site) => Directory.Delete(Office.PathOf(site, "state"), recursive: true);

    /// <summary>Deletes a stopped node's database. A hospital keeps its study log and its release record.
    /// </summary>
    public void DeleteJournal(string site)
    {
        foreach (var file in Directory.GetFiles(Office.PathOf(site, "state"), "state.db*"))
            File.Delete(file);
    }

    /// <summary>Counts the events with this manifest in the hub's journal of a job.</summary>
    public long Count(string manifest, string job)
    {
        using DbConnection connection = server is null
            ? new SqliteConnection(
                $"Data Source={Office.PathOf("hub", "state", "state.db")};Mode=ReadOnly;Pooling=False")
            : new NpgsqlConnection(Primary!.ConnectionString("hub"));
        connection.Open();
        using var command = connection.CreateCommand();
        command.CommandText = $"SELECT count(*) FROM journal WHERE manifest = '{manifest}' "
            + $"AND persistence_id = 'coordinator-{Study.Qualify(job)}'";
        return (long)command.ExecuteScalar()!;
    }

    public async ValueTask DisposeAsync()
    {
        await Office.Local.StopAsync(timeout: TimeSpan.Zero);
        await _files.DisposeAsync();
    }

    private async Task<string> WaitForTextAsync(string text, bool isPastHeard, IEnumerable<string> nodes)
    {
        var found = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        var (asked, committed) = (nodes.ToHashSet(), 0);
        Office.Local.Logged += Receive;
        foreach (var node in asked)
            if (isPastHeard && HeardOf(node).Contains(text, StringComparison.Ordinal))
                found.TrySetResult(node);
        try
        {
            // On a busy machine, a job of many rounds takes long. The test waits while rounds are committed.
            for (var seen = 0; await Task.WhenAny(found.Task, Task.Delay(Timeout)) != found.Task; seen = committed)
                Assert.That(committed, Is.GreaterThan(seen), $"No node said '{text}'. They said:\n{Heard}");
            return await found.Task;
        }
        finally
        {
            Office.Local.Logged -= Receive;
        }

        void Receive(LocalNode node, string line)
        {
            if (line.Contains("Committed aggregation", StringComparison.Ordinal))
                Interlocked.Increment(ref committed);
            if (asked.Contains(node.Name) && line.Contains(text, StringComparison.Ordinal))
                found.TrySetResult(node.Name);
        }
    }

    private string WriteMembership(string hospital)
    {
        if (!Members.Contains(hospital))
            return "";
        var seeds = NodeFile.Read(_nodes[Hubs[0]]).Hub!.Cluster!.Nodes.Select(seed => $"\"{seed}\"");
        var host = HasHospitalMachines ? network!.Hosts[MachineOf(hospital)] : network!.OwnHost;
        return $$"""
            attachment = member
            cluster { nodes = [{{string.Join(", ", seeds)}}], self = "{{host}}:{{FreePorts.Reserve()}}" }
            """;
    }

    private string StorageOf(string site)
    {
        if (Replica is not null && site != "hub")
            return "";
        server?.CreateDatabase(site);
        if (Replica is not null)
            return server!.Section(site, Replica);
        // A simulated machine reaches the server through a Unix socket, which works even when its network is down.
        return server?.Section(site, network is null ? "127.0.0.1" : server.SocketFolder) ?? "";
    }
}
