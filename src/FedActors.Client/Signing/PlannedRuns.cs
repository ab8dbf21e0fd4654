using FedActors.Client.Connection;
using FedActors.Client.Verification;
using FedActors.Core.Settings;
using FedActors.Protocol.Studies;

namespace FedActors.Client.Signing;

/// <summary>A job runs only once. So a planned job gets the name of its next run when its last run no longer answers
/// the study's question.</summary>
internal static class PlannedRuns
{
    /// <summary>The job under the name of its current run. A job that is not planned keeps its name.</summary>
    public static CompiledJob Choose(CompiledJob job, VerifiedStudy study, ProgressLog progress)
    {
        if (!study.Plan.Jobs.Any(planned => planned.Hash == job.Hash))
            return job;
        var last = study.Jobs.Where(known => FindRun(known).Job == job.Terms.Name)
            .MaxBy(known => FindRun(known).Number);
        if (last is null)
            return job;
        var run = FindRun(last);
        if (ExplainNewRun(job.Rename(run.Name), last, study) is not { } reason)
            return job.Rename(run.Name);
        var next = run with { Number = run.Number + 1 };
        progress.Note($"Job {last.Terms.FullName} is outdated: {reason}. Running the job again as {next.Name}.");
        return job.Rename(next.Name);
    }

    private static JobRun FindRun(JobHeader job) => JobRun.Parse(job.Terms.Name);

    // Only a person may spend budget a second time, or choose the model that a new run starts from.
    private static string? ExplainNewRun(CompiledJob job, JobHeader last, VerifiedStudy study)
    {
        if (last.Plan != job.Hash)
            return "an amendment changed it";
        var mayHaveSpent = JobContext.Read(job).HasNoise && study.MayHaveBegun(last);
        if (mayHaveSpent || job.Terms.StartFrom is not null)
            return null;
        if (study.ListRenewals(last.Terms.FullName) is [_, ..] renewals)
            return $"{string.Join(", ", renewals)} replaced its data";
        var hasSameHospitals = study.FindVersion(last.Study)!.Plan.Hospitals.SequenceEqual(study.Plan.Hospitals);
        return hasSameHospitals ? null : "an amendment changed the hospitals";
    }
}
