using FedActors.Analyses;
using FedActors.Core.Studies;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Records;
using FedActors.Hospital.Site;
using FedActors.Node.Configuration;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Node.Diagnostics;

/// <summary>Lists a hospital's unfinished jobs that this program would interrupt, because an older revision of their
/// analysis has begun them. It only reads, so it can run before the update.</summary>
internal sealed class UpdateDiagnostics(DoctorReport report, NodeOptions options, TimeProvider clock)
{
    private readonly StudyReader _reader = new(AnalysisCatalog.BuiltIn.Create);
    private readonly ReleaseFile _releases = new(options.Data, clock);
    private readonly JobFolder _files = new(Path.Combine(options.Data, JobFolder.Name));

    public void Check(StudyLog studyLog)
    {
        var ended = new EndedJobsFile(options.Data).Read();
        foreach (var study in studyLog.Studies.Where(study => study.FindVerdict(clock.GetUtcNow()) == Verdict.Approved))
        {
            foreach (var job in study.Jobs.Where(job => !ended.Contains(job.Name) && IsInterrupted(study, job)))
                report.Warn($"job {job.Name}", Describe(job.Signed.Outline));
        }
    }

    private static Fault Describe(JobOutline job)
    {
        var consequence = job switch
        {
            { HasNoise: false } => "starts again when all its hospitals have updated",
            { IsExact: false, Rounds: > 0 } => "ends with its last model, and its releases stay spent",
            _ => "ends without a result, and its releases stay spent",
        };
        return new Fault(StudyFaults.JobInterrupted,
            $"This version has a newer revision of the job's analysis. Once it runs here, the job {consequence}.", "",
            "If the node still has its previous version, let the job finish before you update.");
    }

    // The hospital deletes a job's keys when the job is done.
    private bool IsInterrupted(StudyEntry study, JobEntry job)
    {
        if (!File.Exists(_files.NameFile(job.Name, JobFileKind.Keys)))
            return false;
        try
        {
            return _releases.FindLast(job.Name).IsBefore(study.TryRead(job, _reader)?.NewerRevision);
        }
        // The disclosure log has a check of its own.
        catch (FaultException)
        {
            return false;
        }
    }
}
