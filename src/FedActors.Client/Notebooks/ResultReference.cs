using System.Text.Json.Nodes;
using FedActors.Client.JobFiles;
using FedActors.Learning.Export;
using FedActors.Protocol.Faults;

namespace FedActors.Client.Notebooks;

/// <summary>A result of Python or R within a request: <c>{ "$result": { "name", "folder", "job" } }</c>. It stands for
/// its job, or for its model.</summary>
/// <param name="Job">Null for the result of a report.</param>
internal sealed record ResultReference(string Name, string Folder, JsonNode? Job)
{
    /// <summary>Null if the value is no result.</summary>
    public static ResultReference? Find(JsonNode? value)
    {
        if (value is not JsonObject keys || keys["$result"] is not JsonObject result)
            return null;
        return new ResultReference($"{result["name"]}", $"{result["folder"]}", result["job"]);
    }

    /// <summary>The keys of a job, in which each result is named as in a job file.</summary>
    /// <exception cref="FaultException">FA-4008: the job starts from an adapted model.</exception>
    public static JsonObject NameModels(JsonObject job)
    {
        var keys = job.DeepClone().AsObject();
        if (Find(keys["model"]) is { } whole)
            keys["model"] = new JsonObject { [ModelFolder.Key] = whole.Folder };
        if (keys["model"] is JsonObject model && Find(model[ModelFolder.Key]) is { } tested)
            model[ModelFolder.Key] = tested.Folder;
        foreach (var (key, value) in job)
        {
            if (key.Replace('_', '-') == JobSource.CompareKey && Find(value) is { } compared)
                keys[key] = new JsonObject { [ModelFolder.Key] = compared.Folder };
            if (key.Replace('_', '-') != JobSource.StartKey || Find(value) is not { } earlier)
                continue;
            PatientDataMark.ThrowIfMarked(Path.Combine(earlier.Folder, "model.safetensors"), key);
            keys[key] = earlier.Name;
        }
        return keys;
    }

    /// <summary>The job that gave the result.</summary>
    public JobSource ReadJob()
    {
        if (Job is null)
            throw NotebookRequest.CreateUsageFault(
                "This result comes from a report. Pass its job's keys or job file instead.");
        var job = NotebookRequest.ReadJob(Job);
        return job with { Aliases = [.. job.Aliases, Name, Folder] };
    }
}
