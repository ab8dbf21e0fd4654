using System.Collections.Immutable;
using FedActors.Analyses;
using FedActors.Client.Verification;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Client.Signing;

/// <summary>
/// Recognises a job that a program with another revision of its analysis has already planned or submitted. An approval
/// covers the question and not the program that compiled it, so an unchanged job keeps its signed form after an update.
/// Otherwise it would need the officers again, and would spend its budget twice.
/// </summary>
internal static class KnownJobs
{
    /// <summary>The job as the study knows it; the same job if it is new.</summary>
    public static CompiledJob Recognise(CompiledJob job, VerifiedStudy study) =>
        IsCustom(job) ? job : Find(job, study.Plan.Jobs, study.Jobs);

    /// <summary>The jobs of a study that is proposed again.</summary>
    public static ImmutableArray<CompiledJob> Recognise(ImmutableArray<CompiledJob> jobs, StudyPlan proposed) =>
        [.. jobs.Select(job => IsCustom(job) ? job : Find(job, proposed.Jobs, submitted: []))];

    /// <summary>The jobs of an amendment. A custom analysis runs only with its signed revision, so such a job moves to
    /// the new revision unless it may have begun.</summary>
    public static ImmutableArray<CompiledJob> Recognise(ImmutableArray<CompiledJob> jobs, VerifiedStudy study)
    {
        var begun = study.Jobs.Where(study.MayHaveBegun).Select(job => JobRun.Parse(job.Terms.Name).Job).ToHashSet();
        var planned = study.Plan.Jobs.RemoveAll(job => !begun.Contains(job.Terms.Name));
        return [.. jobs.Select(job => IsCustom(job) ? Find(job, planned, submitted: []) : Recognise(job, study))];
    }

    private static bool IsCustom(CompiledJob job) =>
        AnalysisCatalog.BuiltIn.Find(JobContext.Read(job).Settings.Analysis) is null;

    // The hub lists only the hash of a submitted job, so this compiles the job with each revision that it may have had.
    private static CompiledJob Find(
        CompiledJob job, ImmutableArray<CompiledJob> planned, ImmutableArray<JobHeader> submitted)
    {
        var namesake = planned.FirstOrDefault(other => other.Terms.Name == job.FirstRun.Terms.Name);
        var header = submitted.FirstOrDefault(other => other.Terms.Name == job.Terms.Name);
        if (namesake is null && header is null)
            return job;
        var context = JobContext.Read(job);
        var revisions = Enumerable.Range(1, context.Settings.Revision).Reverse().Concat(ReadRevision(namesake));
        var kind = AnalysisCatalog.BuiltIn.Find(context.Settings.Analysis);
        var forms = revisions.Select(context.WithRevision)
            .Select(earlier => (kind?.ToEarlierForm(earlier) ?? earlier).Compile()).ToList();
        return forms.Find(form => form.FirstRun.Hash == namesake?.Hash)
            ?? forms.Find(form => form.Hash == header?.Plan)
            ?? job;
    }

    // A colleague's program may be newer than this one.
    private static int[] ReadRevision(CompiledJob? job)
    {
        try
        {
            return job is null ? [] : [JobContext.Read(job).Settings.Revision];
        }
        // This program cannot read the job, so more than its revision differs.
        catch (FaultException)
        {
            return [];
        }
    }
}
