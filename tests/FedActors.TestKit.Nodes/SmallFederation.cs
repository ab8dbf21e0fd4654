using System.Data;
using Akka.Actor;
using FedActors.Client.JobFiles;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Privacy.Sampling;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Hospital.Records;
using FedActors.Hub.Cluster;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Membership;
using FedActors.Learning.Trainers;
using FedActors.Node.Configuration;
using FedActors.Node.Hosting;
using FedActors.Protocol.Identity;
using FedActors.Runners.Patients;
using FedActors.Simulation.Federation;
using FedActors.Simulation.Rehearsals;
using FedActors.Tables.Patients;

namespace FedActors.TestKit;

/// <summary>
/// A hub and three hospitals with eight patients each, all in one process. Each node has its own actor system and
/// certificate. The nodes connect over TLS on loopback.
/// </summary>
/// <param name="hospitals">The hospitals' names; empty for the default three.</param>
public sealed class SmallFederation(params string[] hospitals) : IAsyncDisposable
{
    public static readonly string[] Hospitals = ["berlin", "madrid", "paris"];

    /// <summary>The rounds before the training of a job without noise: groups and prepare.</summary>
    public const int FirstRounds = 2;

    /// <summary>The rounds after the training of a job without noise: check, patients, and evaluate twice.</summary>
    public const int FinalRounds = 4;

    /// <summary>The settings that name a hospital's policy and ledger.</summary>
    public const string PrivacySection = "privacy { policy = policy.conf, ledger = ward.ledger }";

    /// <summary>The section that declares the columns of the dataset <c>ward</c>.</summary>
    public const string Dictionary =
        "dictionary { x { type = number, minimum = 0, maximum = 10, step = 1 }, y { type = boolean } }";

    private readonly Dictionary<string, NodeHost> _nodes = [];

    public Office Office { get; } = new(hospitals.Length > 0 ? hospitals : Hospitals);

    /// <summary>The study of all jobs. <see cref="StartAsync"/> approves it.</summary>
    public OpenStudy Study => field ??= new OpenStudy(Office);

    /// <summary>Holds the jobs of this federation.</summary>
    public JobBrake Brake => field ??= AttachBrake();

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes.Values)
            await node.DisposeAsync();
        Office.Dispose();
    }

    /// <summary>The setting that lets a hospital run scripts.</summary>
    public const string PythonEnvironment = $"environments.default.python = \"{Needs.Python}\"";

    /// <summary>All sums of a job without noise. A test follows each fifth round of training but the last.</summary>
    public static long CountSums(int rounds) => FirstRounds + rounds + (rounds - 1) / 5 + FinalRounds;

    /// <summary>Writes the file of a three-round job and returns its path.</summary>
    public string WriteJob(string name = "small", string keys = "")
    {
        var file = Office.PathOf("hub", $"{name}.conf");
        File.WriteAllText(file, JobText(name, keys));
        return file;
    }

    /// <summary>The text of a job file.</summary>
    public static string JobText(string name, string keys = "") => $$"""
        job {
          name = {{name}}, patients = 24
          target = y
          dataset = ward
          {{Dictionary}}
          inputs { x {} }
          {{ChooseTraining(keys)}}
          {{keys}}
        }
        """;

    // A setting without effect is an error.
    private static string ChooseTraining(string keys)
    {
        if (Has("analysis = describe") || Has("newton"))
            return "";
        if (Has("kind = script") || Has("dp-auto"))
            return "training.rounds = 3";
        return "training { algorithm = fedavg, rounds = 3, local-steps = 2 }";

        bool Has(string text) => keys.Contains(text, StringComparison.Ordinal);
    }

    /// <summary>The data folder of a hub with one node.</summary>
    public string HubData => NodeFile.ReadPaths(Office.PathOf("hub", "node.conf")).Data;

    public ManagementToken ReadManagementToken() => ManagementToken.Find(HubData)!;

    /// <summary>Writes the hub's node file and returns its path.</summary>
    /// <param name="section">The settings in the hub's section.</param>
    /// <param name="node">More sections of the node.</param>
    public string WriteHub(string section, string node = "") =>
        Office.NodeFile("hub", $"hub {{ {section} }}\n{node}");

    /// <summary>
    /// Writes the node files of a clustered hub. The nodes share one identity. Each has its own folder.
    /// </summary>
    /// <param name="section">The settings in each node's hub section.</param>
    /// <param name="node">More sections of every node.</param>
    /// <param name="addresses">The nodes' cluster addresses; null to use free ports.</param>
    /// <param name="hosts">The nodes' machines, in ascending order; left out: this one.</param>
    /// <returns>The files, and the setting that gives a hospital the hub's addresses.</returns>
    public (string[] Files, string Hub) WriteHubNodes(
        int count, string section, string cluster, string node, string[]? addresses = null,
        string[]? hosts = null)
    {
        var (nodes, gateways) = (addresses ?? Addresses(), Addresses());
        // People find the hub's nodes in the members file.
        Office.Federation.MoveHub([.. gateways.Select(address => HostPort.TryParse(address)!)]);
        Office.Local.Publish(Office.Federation.State.List.Members.Select(member => member.Name));
        var files = new string[count];
        for (var i = 0; i < count; i++)
        {
            files[i] = Office.PathOf("hub", $"hub{i + 1}.conf");
            File.WriteAllText(files[i], $$"""
                node {
                  role = hub, data = "state{{i + 1}}"
                  hub {
                    {{section}}
                    address = "{{gateways[i]}}"
                    cluster { nodes = [{{List(nodes)}}], self = "{{nodes[i]}}"
                      {{cluster}} }
                  }
                {{node}}
                }
                """);
        }
        return (files, $"hub = [{List(gateways)}]");

        // The first listed node starts the cluster. Among nodes that join together, the lowest address leads. Sorting
        // makes these the same node.
        string[] Addresses() =>
        [
            .. Enumerable.Range(0, count).Select(_ => FreePorts.Reserve()).Order()
                .Select((port, node) => $"{hosts?[node] ?? "127.0.0.1"}:{port}"),
        ];

        static string List(string[] addresses) => string.Join(", ", addresses.Select(address => $"\"{address}\""));
    }

    /// <summary>Writes a hospital's node file and its patients.</summary>
    /// <param name="node">More sections of the node.</param>
    /// <param name="section">More keys of the hospital's section.</param>
    /// <param name="heldOut">An SQL condition for the held-out patients. nr numbers the patients from 0 to 7.</param>
    public string WriteHospital(string hospital, string node = "", string section = "", string heldOut = "false")
    {
        File.WriteAllLines(Office.PathOf(hospital, "p.csv"),
            [.. Rows(hospital).Select((row, nr) => $"{nr},{row.X},{row.Y}").Prepend("nr,x,y")]);
        return Office.NodeFile(hospital, $$"""
            hospital {
              maximum-access = trusted
              {{section}}
              datasets.ward {
                query = "SELECT x, y = 'a' AS y, {{heldOut}} AS held_out FROM 'p.csv'"
                one-row-per-patient = true
                {{Dictionary}}
              }
            }
            {{node}}
            """);
    }

    /// <summary>
    /// Writes a hospital's policy, and creates its holdout key and ledger. To use them, add
    /// <see cref="PrivacySection"/> to the hospital's section.
    /// </summary>
    /// <param name="rules">More keys of the policy.</param>
    public void WritePolicy(string hospital, string rules = "", bool hasLedger = true)
    {
        // A running node must never see half a file.
        var file = Office.PathOf(hospital, "policy.conf");
        File.WriteAllText($"{file}.new",
            $"policy {{ scope = ward, nominal-patients = 8, maximum-access = trusted\n{rules} }}");
        File.Move($"{file}.new", file, overwrite: true);
        var key = HoldoutKeyFile.BesideLedger(LedgerFile(hospital));
        if (!File.Exists(key))
            HoldoutKeyFile.Write(key, HoldoutKeyFile.GenerateKey());
        if (hasLedger)
            CreateLedger(hospital);
    }

    /// <summary>
    /// Creates an empty ledger, always with the same bytes. Creating it again is like restoring a backup from before
    /// the first job.
    /// </summary>
    public void CreateLedger(string hospital) => PrivacyLedgerFile.Create(
        LedgerFile(hospital), "ward", new CompositionRule(null, 0), true, DateTimeOffset.UnixEpoch).Dispose();

    /// <summary>Where that hospital's ledger is.</summary>
    public string LedgerFile(string hospital) => Office.PathOf(hospital, "ward.ledger");

    /// <summary>Reads the hospital's ledger, which records the privacy budget spent so far.</summary>
    public PrivacyLedger LedgerOf(string hospital) => LedgerContents.Of(LedgerFile(hospital)).Ledger!;

    /// <inheritdoc cref="WriteHub"/>
    /// <returns>The hub's node, once it leads and accepts hospitals.</returns>
    internal async Task<NodeHost> StartHub(string section, string node = "")
    {
        var hub = await StartAsync(WriteHub(section, node));
        await hub.Scheduler.Ask<LeaderProtocol.Leading>(new LeaderProtocol.WhenLeading(), TimeSpan.FromSeconds(60));
        return hub;
    }

    /// <summary>Starts the hub, and submits a job that <see cref="WriteJob"/> has written.</summary>
    /// <inheritdoc cref="StartHub"/>
    internal async Task<NodeHost> StartHubWith(string job, string section = "", string node = "")
    {
        var hub = await StartHub(section, node);
        await SubmitAsync(job);
        return hub;
    }

    /// <summary>Submits a job that <see cref="WriteJob"/> has written, as its researcher would.</summary>
    public Task SubmitAsync(string job) => Study.SubmitAsync(Office.PathOf("hub", $"{job}.conf"));

    internal Task<NodeHost> StartHospital(string hospital, string section = "", string heldOut = "false") =>
        StartAsync(WriteHospital(hospital, section: section, heldOut: heldOut));

    /// <summary>Starts a hospital that holds patients out. Only seven patients of all hospitals have the outcome, so
    /// the study needs <c>minimum-count = 1</c>.</summary>
    internal Task<NodeHost> StartHoldingOut(string hospital, string heldOut)
    {
        WritePolicy(hospital, hasLedger: !File.Exists(LedgerFile(hospital)));
        return StartHospital(hospital, PrivacySection, heldOut);
    }

    /// <summary>A job's result; null unless the job is done. The hub must run.</summary>
    public JobResult? ReadResult(string job) => Task.Run(() => Study.FetchResultAsync(job)).Result;

    /// <summary>SHA-256 of the model that the federation has trained.</summary>
    public string? ResultOf(string job) => ReadResult(job)?.WeightsSha256;

    /// <summary>SHA-256 of the model that the simulation trains with this job.</summary>
    /// <param name="names">The hospitals; null for the default three.</param>
    public static async Task<string> Simulated(string job, string[]? names = null)
    {
        var hospitals = (names ?? Hospitals)
            .ToDictionary(name => new HospitalId(name), IHospitalData (name) => Open(name));
        return $"{(await InProcessFederation.AnalyseAsync(JobFile.Open(job, []).Compile(), hospitals)).Weights.Hash}";
    }

    private JobBrake AttachBrake()
    {
        using var researcher = Office.Open(LocalFederation.Researcher);
        var brake = new JobBrake(Office.PathOf("brake"));
        brake.Attach(researcher.Roster.Federation);
        return brake;
    }

    // The same patients in the same order as at the hospital's node.
    private static ModelPatients Open(string hospital)
    {
        var rows = Rows(hospital);
        var table = new Table(
        [
            new Column("x", [.. rows.Select(row => (double)row.X)]),
            new Column("y", [.. rows.Select(row => row.Y == "a" ? 1.0 : 0)]),
            new Column("held_out", new double[rows.Length]),
        ], rows.Length);
        var own = Cohort.Of(table, new HospitalId(hospital), new KeyedHoldout([]), "").Hospitals[0];
        return new ModelPatients(own.Train, own.Test, new TabularTrainer(own));
    }

    public async Task StopAsync(string site)
    {
        _nodes.Remove(site, out var node);
        await node!.DisposeAsync();
    }

    public async Task StartHospitals()
    {
        foreach (var hospital in Hospitals)
            await StartHospital(hospital);
    }

    internal async Task<NodeHost> StartAsync(string file, DatasetLoader? load = null)
    {
        Study.Approve(file);
        var node = await StartNode(NodeFile.Read(file), load: load);
        _nodes.Add(Path.GetFileName(Path.GetDirectoryName(file))!, node);
        return node;
    }

    /// <summary>Starts a node as its program does.</summary>
    internal static async Task<NodeHost> StartNode(
        NodeOptions options, TimeProvider? clock = null, DatasetLoader? load = null)
    {
        var log = new NodeHistory();
        var node = await NodeHost.StartAsync(
            options, clock ?? TimeProvider.System, load ?? LoadedDatasets.Load, log.Listen());
        log.AttachTo(node);
        return node;
    }

    /// <summary>A hospital's patients, in the order of its file.</summary>
    public static (int X, string Y)[] Rows(string hospital) =>
    [
        .. Enumerable.Range(0, 8).Select(i => ((i * 7 + hospital.Length) % 11, (i + hospital[0]) % 3 == 0 ? "a" : "b")),
    ];
}
