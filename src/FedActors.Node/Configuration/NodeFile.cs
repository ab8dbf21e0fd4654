using System.Net;
using System.Text.Json.Nodes;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Faults;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Logs;
using FedActors.Infrastructure.Transport;
using FedActors.Node.Faults;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Configuration;

/// <summary>
/// Reads a node file. <c>reference.conf</c> gives the defaults. A node file cannot change Akka's own settings.
/// </summary>
public static class NodeFile
{
    /// <param name="overrides">The values of <c>--set</c>, each as KEY=VALUE.</param>
    /// <param name="onLogFormat">Receives the format of the log, also if the file has faults.</param>
    /// <exception cref="FaultException">The file has faults. The exception holds all of them.</exception>
    public static NodeOptions Read(
        string path, IEnumerable<string>? overrides = null, Action<LogFormat>? onLogFormat = null) =>
        Read(path, [.. overrides ?? []], onLogFormat, ignoredSections: []);

    /// <summary>Reads where a node keeps its files. Its datasets and environments may be faulty or missing, as
    /// after the loss of a disk. Do not use them.</summary>
    /// <exception cref="FaultException">The file has other faults.</exception>
    public static NodeOptions ReadPaths(string path) =>
        Read(path, overrides: [], onLogFormat: null,
            ignoredSections: ["node.hospital.datasets", "node.hospital.environments"]);

    private static NodeOptions Read(
        string path, string[] overrides, Action<LogFormat>? onLogFormat, string[] ignoredSections)
    {
        var faults = new List<Fault>();
        var fileConfig = NodeFileText.Parse(path, overrides);
        var node = HoconReader.Of(fileConfig.WithFallback(ReferenceConfig.Config), "node", path, faults);
        HoconReader.ReportStrayKeys(fileConfig, "node", path, faults);
        var role = EnumNames.Read<NodeRole>(node, "role");
        // If the role is misspelled, the file's sections show which role to check.
        if (node.IsFaulty("role"))
            role = fileConfig.HasPath("node.hospital") ? NodeRole.Hospital : NodeRole.Hub;
        var options = new NodeOptions(
            path, role, NodeFileText.ReadFolder(node, "data"), NodeFileText.ReadFolder(node, "identity"),
            StorageSection.Read(node.Section("storage")),
            role == NodeRole.Hub ? ReadHub(node.Section("hub")) : null,
            role == NodeRole.Hospital ? HospitalSection.Read(node.Section("hospital")) : null)
        {
            Overrides = overrides,
            Log = EnumNames.Read<LogFormat>(node, "log"),
            Webhook = SecureUrl.Read(node, "webhook", node.Text("webhook", "")),
            Monitoring = ReadMonitoring(node),
        };
        onLogFormat?.Invoke(options.Log);
        CheckHubResources(options, node, faults);
        var otherSection = role == NodeRole.Hub ? "hospital" : "hub";
        if (!node.IsFaulty("role") && fileConfig.HasPath($"node.{otherSection}"))
            node.Report(HospitalFaults.SettingOfAnotherRole, $"A {EnumNames.Of(role)} has no section '{otherSection}'.",
                otherSection, "Remove the section, or change node.role.");
        // Mark the section as read, so that it is not also reported as an unknown key.
        node.Section(otherSection);
        node.ReportUnknownKeys();
        faults.RemoveAll(
            fault => ignoredSections.Any(section => fault.Where.Contains(section, StringComparison.Ordinal)));
        return faults.Count == 0 ? options : throw new FaultException(faults);
    }

    private static void CheckHubResources(NodeOptions options, HoconReader node, List<Fault> faults)
    {
        if (options is { Hub.Cluster.Nodes.Length: > 1, Storage.Provider: StorageProvider.Sqlite }
            && options.Hub.Cluster.Roles.Contains(ClusterRole.Coordinating))
            node.Report(NodeFaults.HubNeedsServer,
                "A hub with several nodes needs a database server, because its nodes share one journal.",
                "storage.provider", "Set provider = postgresql, with the same database for every node of the hub.");
        if (options.Hub is { Address: { } address } hub
            && hub.FindPortConflict(address, options.File) is { } portConflict)
            faults.Add(portConflict);
    }

    private static IPEndPoint? ReadMonitoring(HoconReader node)
    {
        var text = node.Text("monitoring", "");
        if (text.Length == 0)
            return null;
        if (IPEndPoint.TryParse(text, out var address) && address.Port > 0)
            return address;
        node.Report(InfrastructureFaults.AddressMalformed, $"'{text}' is not an IP address with a port.", "monitoring",
            "Write an address of this machine in quotes, such as \"10.0.0.5:7076\". \"0.0.0.0:7076\" listens on all "
                + "addresses.");
        return null;
    }

    private static HubNodeOptions ReadHub(HoconReader reader)
    {
        var address = reader.Text("address", "");
        var hub = new HubNodeOptions(
            ClusterSection.ReadListen(reader),
            reader.Duration("patience", TimeSpan.FromSeconds(5), TimeSpan.FromDays(1)),
            ManagementOptions.Read(reader.Section("management"), isHub: true),
            address.Length > 0 ? HostPort.Read(reader, "address", address) : null,
            ClusterSection.Read(reader.Section("cluster"), isHub: true),
            reader.Text("petabridge-port") == "off" ? null : (int)reader.Integer("petabridge-port", 1, 65_535))
        {
            StuckAfter = reader.Duration("stuck-after", TimeSpan.FromSeconds(1), TimeSpan.FromDays(30)),
            // The setting is in MiB.
            KeptSumBytes = reader.Integer("kept-sums", 0, 1 << 24) << 20,
            RoundPause = reader.Duration("round-pause", TimeSpan.Zero, TimeSpan.FromSeconds(10)),
        };
        reader.ReportUnknownKeys();
        return hub;
    }

    /// <summary>Each key that the file itself sets, with its value as text.</summary>
    /// <exception cref="FaultException">The file cannot be read.</exception>
    internal static List<KeyValuePair<string, string>> ListSettings(string path) =>
        [.. Flatten("node", HoconReader.Of(NodeFileText.Parse(path), "node", path, []).ToTree())];

    private static IEnumerable<KeyValuePair<string, string>> Flatten(string key, JsonNode? value) =>
        value is JsonObject section
            ? section.SelectMany(inner => Flatten($"{key}.{inner.Key}", inner.Value))
            : [KeyValuePair.Create(key, $"{value}")];
}
