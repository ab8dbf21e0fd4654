using Akka.Configuration;
using FedActors.Protocol.Faults;
using FedActors.Runtime.Faults;

namespace FedActors.Runtime.Hocon;

/// <summary>What the readers of a hub's and a hospital's node file share.</summary>
public static class NodeText
{
    /// <summary>The file's own settings, without defaults.</summary>
    /// <exception cref="FaultException">The file is missing, cannot be read, or is not HOCON.</exception>
    public static Config Parse(string path)
    {
        if (!File.Exists(path))
            throw new FaultException(new Fault(RuntimeFaults.NodeFileMissing, $"There is no file '{path}'.", path,
                "Give the path of a node file. To write a new one, start from hocon/coordinator.conf or "
                    + "hocon/hospital.conf."));
        var text = HoconStructure.ReadFile(
            path, RuntimeFaults.NodeFileUnreadable, "Check that this user may read the file.");
        try
        {
            return HoconFile.Parse(text, path);
        }
        catch (FaultException e) when (e.Faults[0].Number == RuntimeFaults.JobFileUnreadable)
        {
            throw new FaultException(e.Faults[0] with { Number = RuntimeFaults.NodeFileUnreadable });
        }
    }

    /// <summary>The absolute path of the folder that a key of the section <c>node</c> names.</summary>
    public static string ReadFolder(HoconReader node, string key)
    {
        var path = node.Filled(key, "The path is empty.",
            "Write a path. A relative path starts at this file's folder.");
        return Path.Combine(node.Folder, path);
    }
}
