using FedActors.Analyses.Training;
using FedActors.Core.Dictionaries;
using FedActors.Core.Faults;
using FedActors.Data;
using FedActors.Hospital.Policy;
using FedActors.Node.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Runtime.Hocon;

namespace FedActors.Node.Configuration;

/// <summary>
/// Checks a node, job, study, policy or dictionary file. The file's only section tells which of them it is.
/// </summary>
public static class ConfigFile
{
    /// <summary>Checks the whole file.</summary>
    /// <param name="versionOf">The SHA-256 of a program's files.</param>
    /// <returns>The kind of file: <c>node</c>, <c>job</c>, <c>study</c>, <c>policy</c> or <c>dictionary</c>.</returns>
    /// <exception cref="FaultException">The file has faults. The exception holds all of them.</exception>
    public static string Check(string path, Func<TrainerProgram, Digest> versionOf)
    {
        var kind = KindOf(path);
        if (kind == "policy")
            PolicyFile.Read(path);
        else if (kind == DictionaryFile.Key)
            DictionaryFile.Read(path);
        else if (kind == StudyFile.Key)
            StudyFile.Read(path, versionOf);
        else if (kind == "job")
            CheckJob(path);
        else
            CheckNode(NodeFile.Read(path));
        return kind;
    }

    private static void CheckNode(NodePlan node)
    {
        foreach (var dataset in node.Hospital?.Datasets ?? [])
            dataset.ReadDictionary();
    }

    private static void CheckJob(string path)
    {
        var faults = new List<Fault>();
        var file = JobFile.Open(path, []);
        var plan = file.Read(faults);
        if (file.HasData)
            file.ReadPatients(faults);
        if (faults.Count == 0 && plan.Model.IsDecided)
            faults.AddRange(ModelRules.Faults(plan.With(Preparation.Of(plan.Model)), path));
        if (faults.Count > 0)
            throw new FaultException(faults);
    }

    private static string KindOf(string path)
    {
        var text = HoconStructure.ReadFile(
            path, NodeFaults.NodeFileMissing, "Give the path of a node, job or policy file.");
        var keys = HoconReader.Of(HoconFile.Parse(text, path).Root.AtKey("root"), "root", path, []).Keys;
        return keys.FirstOrDefault(key => key is "node" or "job" or "policy" or StudyFile.Key or DictionaryFile.Key)
            ?? throw new FaultException(new Fault(
            NodeFaults.ConfigOfNoKind, "The file has no section 'node', 'job' or 'policy'.", path,
            $"{(keys.Count == 0 ? "The file is empty" : $"The file has these keys: {string.Join(", ", keys)}")}. Start "
                + "from one of the example files in hocon/."));
    }
}
