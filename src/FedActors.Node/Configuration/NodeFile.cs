using System.Collections.Immutable;
using System.Net;
using System.Text.Json.Nodes;
using FedActors.Core.Faults;
using FedActors.Data;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Policy;
using FedActors.Node.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Runtime.Faults;
using FedActors.Runtime.Hocon;

namespace FedActors.Node.Configuration;

/// <summary>
/// Reads a node file. <c>reference.conf</c> gives the defaults. A node file cannot change Akka's own settings.
/// </summary>
public static class NodeFile
{
    /// <param name="logsAs">Receives the format of the log, also if the file has faults.</param>
    /// <exception cref="FaultException">The file has faults. The exception holds all of them.</exception>
    public static NodePlan Read(string path, Action<LogFormat>? logsAs = null) => Read(path, logsAs, excused: []);

    /// <summary>Reads where a node keeps its files. Its datasets and training programs may be faulty or missing, as
    /// after the loss of a disk. Do not use them.</summary>
    /// <exception cref="FaultException">The file has other faults.</exception>
    public static NodePlan ReadPlaces(string path) =>
        Read(path, logsAs: null, excused: ["node.hospital.datasets", "node.hospital.trainers"]);

    private static NodePlan Read(string path, Action<LogFormat>? logsAs, string[] excused)
    {
        if (!File.Exists(path))
            throw new FaultException(new Fault(NodeFaults.NodeFileMissing, $"There is no file '{path}'.", path,
                "Give the path of a node file. To write a new one, start from hocon/coordinator.conf or "
                    + "hocon/hospital.conf."));
        var faults = new List<Fault>();
        var own = Parse(path);
        var node = HoconReader.Of(own.WithFallback(Reference.Config), "node", path, faults);
        HoconReader.ReportStrayKeys(own, "node", path, faults);
        var role = Names.Read<NodeRole>(node, "role");
        // If the role is misspelled, the file's sections show which role to check.
        if (node.IsFaulty("role"))
            role = own.HasPath("node.hospital") ? NodeRole.Hospital : NodeRole.Hub;
        var plan = new NodePlan(
            path, role, PathOf(node, "data"), PathOf(node, "identity"),
            StorageSection.Read(node.Section("storage")),
            role == NodeRole.Hub ? ReadHub(node.Section("hub")) : null,
            role == NodeRole.Hospital ? ReadHospital(node.Section("hospital")) : null)
        {
            Log = Names.Read<LogFormat>(node, "log"),
            Webhook = SafeAddress.Read(node, "webhook", node.Text("webhook", "")),
        };
        logsAs?.Invoke(plan.Log);
        if (plan is { Hub.Cluster.Nodes.Length: > 1, Storage.Provider: StorageProvider.Sqlite }
            && plan.Hub.Cluster.Roles.Contains(ClusterRole.Coordinating))
            node.Report(NodeFaults.HubNeedsServer,
                "A hub with several nodes needs a database server, because its nodes share one journal.",
                "storage.provider", "Set provider = postgresql, with the same database for every node of the hub.");
        if (plan.Hub is { Address: { } address } hub && hub.PortTakenTwice(address, path) is { } taken)
            faults.Add(taken);
        var other = role == NodeRole.Hub ? "hospital" : "hub";
        if (!node.IsFaulty("role") && own.HasPath($"node.{other}"))
            node.Report(HospitalFaults.SettingOfAnotherRole, $"A {Names.Of(role)} has no section '{other}'.",
                other, "Remove the section, or change node.role.");
        node.Section(other);
        node.Done();
        faults.RemoveAll(fault => excused.Any(section => fault.Where.Contains(section, StringComparison.Ordinal)));
        return faults.Count == 0 ? plan : throw new FaultException(faults);

        static string PathOf(HoconReader reader, string key) => Path.Combine(reader.Folder,
            reader.Filled(key, "The path is empty.", "Write a path. A relative path starts at this file's folder."));

        HubPlan ReadHub(HoconReader reader)
        {
            var address = reader.Text("address", "");
            var hub = new HubPlan(
                ReadListen(reader),
                reader.Duration("patience", TimeSpan.FromSeconds(5), TimeSpan.FromDays(1)),
                ReadManagement(reader.Section("management")),
                address.Length > 0 ? HostPort.Read(reader, "address", address) : null,
                ReadCluster(reader.Section("cluster")),
                (int)reader.Integer("petabridge-port", 1, 65_535))
            {
                StuckAfter = reader.Duration("stuck-after", TimeSpan.FromSeconds(1), TimeSpan.FromDays(30)),
            };
            reader.Done();
            return hub;
        }

        ManagementPlan? ReadManagement(HoconReader reader)
        {
            var listen = reader.Text("listen");
            var isAddress = IPAddress.TryParse(listen == "localhost" ? "127.0.0.1" : listen, out var address);
            if (!reader.IsFaulty("listen") && (!isAddress || !IPAddress.IsLoopback(address!)))
                reader.Report(NodeFaults.EndpointNotProtected,
                    $"The management endpoint cannot listen on '{listen}', because the "
                        + "endpoint has no login.", "listen",
                    "Write 127.0.0.1. From another machine, connect through 'ssh -L 7072:127.0.0.1:7072 HUB'.");
            // A hospital has no other port that auto could refer to.
            int? port = reader.Text("port") switch
            {
                "auto" when role == NodeRole.Hub => null,
                "off" => 0,
                _ => (int)reader.Integer("port", 1, 65_535),
            };
            reader.Done();
            return port == 0 ? null : new ManagementPlan(address ?? IPAddress.Loopback, port);
        }

        ClusterPlan? ReadCluster(HoconReader reader)
        {
            var isHub = role == NodeRole.Hub;
            var nodes = reader.Texts("nodes").Select(text => HostPort.Read(reader, "nodes", text))
                .OfType<HostPort>().Distinct().ToImmutableArray();
            var self = reader.Text("self", "") is { Length: > 0 } text ? HostPort.Read(reader, "self", text) : null;
            var plan = new ClusterPlan(
                nodes, self ?? new HostPort("", 0), ReadListen(reader),
                reader.Duration("stable-after", TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1)),
                isHub ? ReadRoles(reader) : [ClusterRole.Hospital], isHub ? reader.Hospitals("hospitals") : []);
            foreach (var member in plan.Hospitals.Where(member => !HospitalId.IsPlain(member.ToString())))
                reader.Report(InputFaults.ValueOutOfRange, $"'{member}' is not a valid name for a site.",
                    "hospitals", "Write the name in the members file: 1 to 64 letters, digits, '-', '_' or '.'.");
            reader.Done();
            if (nodes.IsEmpty && self is null)
                return null;
            if (nodes.Length is 0 or 2)
                reader.Report(NodeFaults.HubOfTwoNodes,
                    nodes.IsEmpty
                        ? "The list of nodes that may lead the hub is empty."
                        : "A hub of 2 nodes is less reliable than a single node: if one node fails, the other has "
                            + "no majority and stops.",
                    "nodes", "List one node, or at least three.");
            var leads = plan.Roles.Contains(ClusterRole.Coordinating);
            if (leads && (self is null || !nodes.Contains(self)))
                reader.Report(NodeFaults.NodeNotOfHub, $"'{self}' is not in the list of nodes.",
                    "self", "Write this node's own address, exactly as in nodes.");
            else if (!leads && (self is null || nodes.Contains(self)))
                reader.Report(NodeFaults.NodeOfItsOwn,
                    self is null
                        ? "This node has no address in the cluster."
                        : $"'{self}' is the address of a node that may lead the hub, but this node may not.",
                    "self", "Write the host:port where the other nodes can reach this node.");
            return plan;
        }

        ImmutableArray<string> ReadRoles(HoconReader reader)
        {
            string[] known = [ClusterRole.Coordinating, ClusterRole.Aggregating];
            var roles = reader.Texts("roles").Distinct().ToImmutableArray();
            foreach (var unknown in roles.Except(known))
                reader.Report(InputFaults.UnknownName, $"'{unknown}' is not a role of a hub node.",
                    "roles", $"Accepted roles: {string.Join(", ", known)}.");
            if (roles.IsEmpty && !reader.IsFaulty("roles"))
                reader.Report(InputFaults.MissingKey, "The list of roles is empty.",
                    "roles", $"Write one or both of {string.Join(", ", known)}.");
            return roles;
        }

        static string ReadListen(HoconReader reader)
        {
            var listen = reader.Text("listen", "");
            if (listen.Any(c => char.IsWhiteSpace(c) || c is '"' or '/' or ':'))
                reader.Report(RuntimeFaults.AddressMalformed, $"'{listen}' is not a valid address.",
                    "listen", "Write a host name or an IPv4 address, without a port.");
            return listen;
        }

        HospitalPlan ReadHospital(HoconReader reader)
        {
            var attachment = Names.Read<Attachment>(reader, "attachment");
            var cluster = ReadCluster(reader.Section("cluster"));
            var privacy = ReadPrivacy(reader.Section("privacy"));
            var hospital = new HospitalPlan(
                [.. reader.Texts("hub").Select(text => HostPort.Read(reader, "hub", text)).OfType<HostPort>()],
                ProxyPlan.Read(reader.Section("proxy")),
                reader.Switch("secure-sums-only"), Names.Read<WithoutNoise>(reader, "without-noise"),
                PatientSection.ReadDatasets(reader.Section("datasets"), privacy is not null), privacy, cluster)
            {
                Trainers = [.. reader.Section("trainers").Keys.Select(name =>
                    TrainerSection.ReadForNode(reader.Section("trainers").Section(name), name))],
                Limits = PolicyFile.DefaultUpdates with
                {
                    AllowsTrainingWithoutNoise = PolicyFile.AllowsTrainingWithoutNoise(reader),
                },
                OptedOut = reader.FilePath("opted-out", "") is { Length: > 0 } optedOut ? optedOut : null,
                ProgramsAtOnce = (int)reader.Integer("programs-at-once", 1, 1_000),
                Management = ReadManagement(reader.Section("management")),
                Console = ConsolePlan.Read(reader.Section("console")),
            };
            reader.Done();
            if (attachment == Attachment.Member && cluster is null)
                reader.Report(InputFaults.MissingKey, "A member of the hub's cluster needs a list of the hub's nodes.",
                    "cluster.nodes",
                        "List the hub's nodes in cluster.nodes, and write this node's address in cluster.self.");
            else if (attachment == Attachment.Outbound && cluster is not null)
                reader.Report(HospitalFaults.SettingOfAnotherRole,
                    "A hospital with attachment = outbound is not in the hub's cluster.",
                    "cluster", "Remove the section, or set attachment = member.");
            return hospital;
        }

        PrivacyFiles? ReadPrivacy(HoconReader reader)
        {
            var (policy, ledger) = (reader.FilePath("policy", ""), reader.FilePath("ledger", ""));
            reader.Done();
            if (policy.Length == 0 != (ledger.Length == 0))
                reader.Report(NodeFaults.PolicyWithoutLedger,
                    "A privacy policy needs a ledger, and a ledger needs a policy.",
                    policy.Length == 0 ? "policy" : "ledger",
                    "Name both files or neither. Without them, the hospital declines every job with noise.");
            return policy.Length == 0 || ledger.Length == 0 ? null : new PrivacyFiles(policy, ledger);
        }
    }

    /// <summary>Each key that the file itself sets, with its value as text.</summary>
    /// <exception cref="FaultException">The file cannot be read.</exception>
    internal static List<KeyValuePair<string, string>> ListSettings(string path) =>
        [.. Flatten("node", HoconReader.Of(Parse(path), "node", path, []).ToTree())];

    private static IEnumerable<KeyValuePair<string, string>> Flatten(string key, JsonNode? value) =>
        value is JsonObject section
            ? section.SelectMany(inner => Flatten($"{key}.{inner.Key}", inner.Value))
            : [KeyValuePair.Create(key, $"{value}")];

    private static Akka.Configuration.Config Parse(string path)
    {
        var text = HoconStructure.ReadFile(path, NodeFaults.NodeFileUnreadable,
            "Check that this user may read the file.");
        try
        {
            return HoconFile.Parse(text, path);
        }
        catch (FaultException e) when (e.Faults[0].Number == RuntimeFaults.JobFileUnreadable)
        {
            throw new FaultException(e.Faults.Select(fault => fault with { Number = NodeFaults.NodeFileUnreadable }));
        }
    }
}
