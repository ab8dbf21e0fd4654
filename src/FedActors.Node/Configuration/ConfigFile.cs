using FedActors.Datasets.Sections;
using FedActors.Hospital.Admin.Setup;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Hocon;
using FedActors.Node.Faults;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Configuration;

/// <summary>
/// Checks a node, policy or dictionary file. The file's only section tells which kind of file it is.
/// </summary>
public static class ConfigFile
{
    /// <summary>Checks the whole file. A node reads no job and no study, so the caller must check those.</summary>
    /// <returns>The kind of file: <c>node</c>, <c>job</c>, <c>study</c>, <c>policy</c> or <c>dictionary</c>.</returns>
    /// <exception cref="FaultException">The file has faults. The exception holds all of them.</exception>
    public static string Check(string path)
    {
        var kind = KindOf(path);
        if (kind == "policy")
            PolicyFile.Read(path);
        else if (kind == DictionaryFile.Key)
            DictionaryFile.Read(path, DictionarySection.Read);
        else if (kind == "node")
            CheckNode(NodeFile.Read(path));
        return kind;
    }

    private static void CheckNode(NodeOptions node)
    {
        foreach (var dataset in node.Hospital?.Datasets ?? [])
            dataset.ReadDictionary();
    }

    private static string KindOf(string path)
    {
        var text = HoconStructure.ReadFile(
            path, InfrastructureFaults.NodeFileMissing, "Specify the path of a node, job or policy file.");
        var keys = HoconReader.Of(HoconFile.Parse(text, path).Root.AtKey("root"), "root", path, []).Keys;
        return keys.FirstOrDefault(key => key is "node" or "job" or "policy" or "study" or DictionaryFile.Key)
            ?? throw new FaultException(new Fault(
            NodeFaults.ConfigOfNoKind, "The file has no section 'node', 'job' or 'policy'.", path,
            $"{(keys.Count == 0 ? "The file is empty" : $"The file has these keys: {string.Join(", ", keys)}")}. Start "
                + "from one of the example files in hocon/."));
    }
}
