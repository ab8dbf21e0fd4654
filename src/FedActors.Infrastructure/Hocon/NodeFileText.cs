using Akka.Configuration;
using FedActors.Infrastructure.Faults;
using FedActors.Protocol.Faults;

namespace FedActors.Infrastructure.Hocon;

/// <summary>Helpers shared by the readers of hub and hospital node files.</summary>
public static class NodeFileText
{
    // The data officer's commands read these keys from the file. A withdrawal in another folder would have no effect.
    private static readonly string[] OfficerKeys =
    [
        "node.data", "node.identity", "node.hospital.datasets", "node.hospital.opted-out", "node.hospital.privacy",
        "node.hospital.maximum-access", "node.hospital.trainers", "node.hospital.environments",
    ];

    /// <summary>The node's own settings, without defaults.</summary>
    /// <param name="overrides">Each is <c>KEY=VALUE</c>, and wins over the file and over earlier ones.</param>
    /// <exception cref="FaultException">The file is missing, or it or an override cannot be read.</exception>
    public static Config Parse(string path, params IEnumerable<string> overrides)
    {
        var settings = ParseFile(path);
        var fixedKeys = settings.HasPath("node.hospital") ? OfficerKeys : [];
        foreach (var assignment in overrides)
            settings = ParseOverride(assignment, fixedKeys).WithFallback(settings);
        return settings;
    }

    /// <summary>The absolute path of the folder that a key of the section <c>node</c> names.</summary>
    public static string ReadFolder(HoconReader node, string key)
    {
        var path = node.NonEmptyText(key, "The path is empty.",
            "Specify a path. Relative paths start from this file's folder.");
        return Path.Combine(node.Folder, path);
    }

    private static Config ParseOverride(string assignment, string[] fixedKeys)
    {
        if (assignment.Split('=', 2, StringSplitOptions.TrimEntries) is not [var key, var value]
            || !key.StartsWith("node.", StringComparison.Ordinal))
            throw new FaultException(new Fault(InputFaults.Usage, "An override must have the form node.KEY=VALUE.",
                "--set", "Write, for example, --set node.hub.address=hub2.example.org:7071."));
        // An address or a path needs no quotes of its own.
        var hocon = value is ['[' or '{' or '"', ..] ? value : HoconWriter.FormatValue(value);
        var setting = HoconFile.Parse($"{key} = {hocon}", $"--set {key}");
        if (fixedKeys.FirstOrDefault(setting.HasPath) is { } shared)
            throw new FaultException(new Fault(InputFaults.Usage,
                $"The data officer's commands read {shared} from the node file, and would not see this value.",
                $"--set {key}", "Set the value in the node file."));
        return setting;
    }

    private static Config ParseFile(string path)
    {
        if (!File.Exists(path))
            throw new FaultException(
                new Fault(InfrastructureFaults.NodeFileMissing, $"There is no file '{path}'.", path,
                "Specify the path of a node file. To write a new one, start from hocon/coordinator.conf or "
                    + "hocon/hospital.conf."));
        var text = HoconStructure.ReadFile(
            path, InfrastructureFaults.NodeFileUnreadable, "Check that this user can read the file.");
        try
        {
            return HoconFile.Parse(text, path);
        }
        catch (FaultException e) when (e.Faults[0].Number == InfrastructureFaults.JobFileUnreadable)
        {
            throw new FaultException(e.Faults[0] with { Number = InfrastructureFaults.NodeFileUnreadable });
        }
    }
}
