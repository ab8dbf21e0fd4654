using System.Collections.Immutable;
using FedActors.Analyses.Training;
using FedActors.Core.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;

namespace FedActors.Client.JobFiles;

/// <summary>
/// Reads a job at a real node. The node ignores the data section: each hospital has a query of its own.
/// </summary>
public static class FederationJob
{
    /// <param name="text">The text of a job file.</param>
    /// <param name="path">The path that faults name.</param>
    /// <param name="members">The hospitals of the federation.</param>
    /// <exception cref="FaultException">The job has faults. The exception holds all of them.</exception>
    public static JobPlan Parse(string text, string path, ImmutableArray<HospitalId> members) =>
        Read(OpenText(text, path), members);

    /// <summary>Reads a job without asking whether its hospitals can carry it out.</summary>
    /// <exception cref="FaultException">The job has faults. The exception holds all of them.</exception>
    public static JobPlan Parse(string text, string path) => Read(OpenText(text, path));

    private static JobPlan Read(JobFile file, ImmutableArray<HospitalId> members)
    {
        var plan = Read(file);
        var faults = PlanCheck.FindFaults(plan, members, file.Path).ToList();
        return faults.Count == 0 ? plan : throw new FaultException(faults);
    }

    private static JobPlan Read(JobFile file)
    {
        var (path, faults) = (file.Path, new List<Fault>());
        var plan = file.ReadOrThrow();
        if (ListMissingKeys(plan, path).ToList() is [_, ..] missing)
            throw new FaultException(missing);
        plan = DeclaredInputs.Bind(plan, path);
        if (ModelRules.LengthFault(plan, path) is { } tooLong)
            throw new FaultException(tooLong);
        var preparation = Preparation.Of(plan.Model);
        if (plan.Model.Kind == ModelKind.External)
        {
            plan = plan.With(preparation);
            faults.AddRange(ExternalFaults(plan, path));
        }
        else if (!plan.IsSum && preparation.IsDecided)
        {
            plan = plan.With(preparation);
            faults.AddRange(ModelRules.Faults(plan, path));
        }
        return faults.Count == 0 ? plan : throw new FaultException(faults);
    }

    // A hub has no files of a job: 'fedactors job submit' sends what the start file and the program say.
    private static IEnumerable<Fault> ExternalFaults(JobPlan plan, string path)
    {
        if (plan.Model.IsProgram && plan.Model.Program.Length == 0)
            yield return new Fault(JobFaults.JobNotForFederation,
                "The job does not say which version of the program the hospitals run.", $"{path}: job.model.sha256",
                "Describe the program in job.data.trainer, as for a simulation. 'fedactors job submit' then adds the "
                + "SHA-256 of its files. Or copy the SHA-256 that the hospitals' nodes log at their start.");
        foreach (var fault in ModelRules.Faults(plan, path))
            yield return fault;
    }

    // The journal keeps only the text. A file on the hub's machine could change while the job runs.
    private static JobFile OpenText(string text, string path)
    {
        var file = JobFile.Of(text, path, []);
        file.MayOpenFiles = false;
        return file;
    }

    private static IEnumerable<Fault> ListMissingKeys(JobPlan plan, string path)
    {
        if (plan.Dataset.Length == 0)
            yield return new Fault(JobFaults.JobNotForFederation, "The job names no dataset.", $"{path}: job.dataset",
                "Write dataset = NAME, with the name that the hospitals use in node.hospital.datasets.");
        if (plan.Dictionary.IsEmpty)
            yield return new Fault(JobFaults.JobNotForFederation, "The job has no dictionary.",
                $"{path}: job.dictionary",
                "Write dictionary = FILE. 'fedactors datasets show NAME --write FILE' fetches "
                    + "the hospitals' dictionary.");
    }
}
