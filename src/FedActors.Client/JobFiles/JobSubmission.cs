using System.Text.Json;
using FedActors.Analyses.Training;
using FedActors.Client.Faults;
using FedActors.Core.VectorCodes;
using FedActors.Data;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Runtime.Hocon;

namespace FedActors.Client.JobFiles;

/// <summary>A job as it is sent to a hub. A hub cannot read the files that a job file names.</summary>
/// <param name="Text">The job file without its data section. If a program of the hospitals trains, the text also says
/// what its files contain.</param>
/// <param name="Start">The weights that the job starts from; null if the text is enough.</param>
public sealed record JobSubmission(string Text, GlobalModel? Start)
{
    /// <exception cref="FaultException">The job file cannot be read.</exception>
    public static string ReadText(string path) => HoconStructure.ReadFile(path, ClientFaults.JobFileMissing,
        "Give the path of a job file, for example samples/breast-tumour/job.conf.");

    /// <summary>The same job, with this dataset unless it names another.</summary>
    /// <exception cref="FaultException">No hub would accept the job.</exception>
    public JobSubmission Reading(string dataset, string path)
    {
        var text = Text;
        if (JobFile.Of(text, path, []).Dataset.Length == 0)
            text += $"\n# Added at submission.\njob.dataset = {JsonSerializer.Serialize(dataset)}\n";
        FederationJob.Parse(text, path);
        return this with { Text = text };
    }

    /// <param name="text">The text of the job file.</param>
    /// <param name="path">Its path. The files that it names are looked for beside it.</param>
    /// <param name="versionOf">The SHA-256 of a program's files.</param>
    /// <exception cref="FaultException">The job has faults, or a file cannot be read.</exception>
    public static JobSubmission Of(string text, string path, Func<TrainerProgram, Digest> versionOf)
    {
        text = IncludeDictionary(text, path);
        var file = JobFile.Of(text, path, []);
        var faults = new List<Fault>();
        var plan = file.Read(faults);
        if (file.Finished is { } finished)
            return Include(finished, file, plan, versionOf);
        // The hub reports the faults of the job. Here, only the files matter.
        if (file.Start is not { } start)
            return faults.Count > 0 && plan.Model.Kind == ModelKind.External
                ? throw new FaultException(faults)
                : new JobSubmission(file.WriteWithoutData(), null);
        faults.Clear();
        var program = file.ReadTrainer(plan.Model.Trainer, faults);
        if (faults.Count > 0)
            throw new FaultException(faults);
        var tensors = string.Join(", ", start.Tensors.Select(line => $"\"{line}\""));
        var version = program is null || plan.Model.Program.Length > 0 ? "" : $"\n  sha256 = \"{versionOf(program)}\"";
        return new JobSubmission(
            $$"""
            {{file.WriteWithoutData()}}

            # Added at submission: what the job's files contain.
            job.model {
              start = "{{start.Model.Hash}}"
              numbers = {{Names.Of(start.Model.Element)}}
              tensors = [{{tensors}}]{{version}}
            }

            """, start.Model);
    }

    private static JobSubmission Include(
        FinishedModel finished, JobFile file, JobPlan plan, Func<TrainerProgram, Digest> versionOf)
    {
        var faults = new List<Fault>();
        var program = file.ReadTrainer(plan.Model.Trainer, faults);
        if (faults.Count > 0)
            throw new FaultException(faults);
        var text = $"{file.WriteWithoutData()}\n# Added at submission.\n{finished.WriteLine()}\n";
        if (program is not null && plan.Model is { IsProgram: true, Program: "" })
            text += $"job.model.sha256 = \"{versionOf(program)}\"\n";
        return new JobSubmission(text, finished.Weights?.Model);
    }

    /// <summary>The text with the content of the dictionary that it names.</summary>
    /// <exception cref="FaultException">The job or its dictionary has faults.</exception>
    public static string IncludeDictionary(string text, string path)
    {
        var file = JobFile.Of(text, path, []);
        if (!file.NamesDictionary)
            return text;
        return $"{text}\n# Added at submission.\njob.{DictionaryFile.Write(file.ReadOrThrow().Dictionary)}";
    }
}
