using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Client.JobFiles;

/// <summary>A job that is compiled for a study, and ready to be signed.</summary>
internal sealed record JobSubmission(CompiledJob Compiled)
{
    /// <summary>The job's files with their contents. They stay if the hub's copy of the job replaces this one.
    /// </summary>
    public ImmutableArray<AttachedFile> Files { get; } = Compiled.Terms.Files;

    /// <summary>Whether the job spells out a finished model or its initial weights. The hub can read them.</summary>
    public bool ShowsModel { get; private init; }

    /// <summary>Puts a job into a study. The job reads the study's dataset, unless it names another.</summary>
    /// <exception cref="FaultException">No hub would accept the job, or a file cannot be read.</exception>
    /// <param name="federation">The fingerprint of the study's federation; default if the study is not signed yet.
    /// </param>
    public static JobSubmission Prepare(JobFile file, StudyPlan study, Digest federation = default)
    {
        var job = file.Read();
        if (job.Dictionary.IsEmpty)
            throw new FaultException(new Fault(JobFaults.JobNotForFederation, "The job has no dictionary.",
                $"{file.Path}: job.dictionary",
                "Write dictionary = FILE. 'fedactors datasets show NAME --write FILE' fetches the hospitals' "
                    + "dictionary."));
        if (job.Settings.Dataset.Length == 0)
            job = job with { Settings = job.Settings with { Dataset = study.Dataset } };
        job = job with { Terms = job.Terms with { Study = study.Name } };
        var compiled = file.Check(job, study.ListHospitalNames()).Compiled;
        var showsSecond = file.Compared is not null;
        if (file.Finished?.Conceal(job, federation) is not { } named)
            return new JobSubmission(compiled) { ShowsModel = showsSecond || file.Finished is { PlannedJob: null } };
        return new JobSubmission(file.Check(named, study.ListHospitalNames()).Compiled) { ShowsModel = showsSecond };
    }
}
