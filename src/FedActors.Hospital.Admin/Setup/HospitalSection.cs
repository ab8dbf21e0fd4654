using System.Collections.Immutable;
using FedActors.Core.Studies;
using FedActors.Datasets;
using FedActors.Datasets.Sections;
using FedActors.Hospital.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Faults;
using FedActors.Runners.Jobs;

namespace FedActors.Hospital.Admin.Setup;

/// <summary>Reads the section <c>node.hospital</c>.</summary>
public static class HospitalSection
{
    /// <param name="reader">The section. Receives the faults.</param>
    public static HospitalOptions Read(HoconReader reader)
    {
        var attachment = EnumNames.Read<HubConnectionMode>(reader, "attachment");
        var cluster = ClusterSection.Read(reader.Section("cluster"), isHub: false);
        var privacy = ReadPrivacy(reader.Section("privacy"));
        var hospital = new HospitalOptions(
            [.. reader.Texts("hub").Select(text => HostPort.Read(reader, "hub", text)).OfType<HostPort>()],
            ProxyOptions.Read(reader.Section("proxy")),
            ReadDatasets(reader.Section("datasets"), privacy is not null), privacy, cluster)
        {
            Environments = EnvironmentSection.ReadAll(reader.Section("environments")),
            Limits = PolicyFile.DefaultUpdates with
            {
                MaximumAccess = EnumNames.Read<AccessLevel>(reader, "maximum-access"),
            },
            OptedOut = reader.FilePath("opted-out", "") is { Length: > 0 } optedOut ? optedOut : null,
            ProgramsAtOnce = (int)reader.Integer("programs-at-once", 1, 1_000),
            Management = ManagementOptions.Read(reader.Section("management"), isHub: false),
            Console = ConsoleOptions.Read(reader.Section("console")),
        };
        reader.ReportUnknownKeys();
        if (attachment == HubConnectionMode.Member && cluster is null)
            reader.Report(InputFaults.MissingKey, "A member of the hub's cluster needs a list of the hub's nodes.",
                "cluster.nodes",
                    "List the hub's nodes in cluster.nodes, and write this node's address in cluster.self.");
        else if (attachment == HubConnectionMode.Outbound && cluster is not null)
            reader.Report(HospitalFaults.SettingOfAnotherRole,
                "A hospital with attachment = outbound is not in the hub's cluster.",
                "cluster", "Remove the section, or set attachment = member.");
        return hospital;
    }

    private static PrivacyFiles? ReadPrivacy(HoconReader reader)
    {
        var policy = reader.FilePath("policy", "");
        var ledger = reader.FilePath("ledger", "");
        reader.ReportUnknownKeys();
        if (policy.Length == 0 != (ledger.Length == 0))
            reader.Report(HospitalFaults.PolicyWithoutLedger,
                "A privacy policy needs a ledger, and a ledger needs a policy.",
                policy.Length == 0 ? "policy" : "ledger",
                "Specify both files or neither. Without them, the hospital declines every job with differential "
                    + "privacy.");
        return policy.Length == 0 || ledger.Length == 0 ? null : new PrivacyFiles(policy, ledger);
    }

    private static ImmutableArray<DatasetOptions> ReadDatasets(HoconReader section, bool hasLedger)
    {
        if (section.Keys.Count == 0)
            section.Report(InputFaults.MissingKey, "The hospital has no dataset.", "",
                "Write datasets { NAME { query = \"SELECT * FROM 'patients.csv'\", dictionary = FILE } }.");
        return [.. section.Keys.Select(name => ReadDataset(section.Section(name), name, hasLedger))];
    }

    private static DatasetOptions ReadDataset(HoconReader dataset, string name, bool hasLedger)
    {
        var dictionary = DictionaryFile.Locate(dataset, DictionarySection.Read);
        var source = PatientSection.Read(dataset) with { KeepsPatientsApart = hasLedger };
        return new DatasetOptions(name, source, dictionary);
    }
}
