using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Scheduling;

/// <summary>
/// Reads the studies and jobs that people send to a hub. Reading can take seconds, so a command reads its request on
/// its own thread first. The scheduler then gets the job or the faults at once. The reader remembers them only as long
/// as the request exists, so a refused request leaves nothing in memory. Thread-safe.
/// </summary>
public sealed class RequestReader(AnalysisFactory analyses)
{
    private readonly ConditionalWeakTable<SignedStudy, Lazy<ImmutableArray<Fault>>> _studies = [];
    private readonly ConditionalWeakTable<SignedJob, Lazy<AnalysisRun>> _jobs = [];

    /// <summary>Checks a study and its planned jobs.</summary>
    /// <exception cref="FaultException">The study has faults, or its hospitals cannot carry out a job.</exception>
    public void Check(SignedStudy study)
    {
        if (_studies.GetValue(study, _ => new(() => FindMisfits(study))).Value is [_, ..] faults)
            throw new FaultException(faults);
    }

    /// <summary>Reads a job of this study.</summary>
    /// <param name="where">The job's file, for faults.</param>
    /// <exception cref="FaultException">The job has faults, or exceeds the study.</exception>
    public AnalysisRun Read(SignedStudy study, SignedJob job, string where) =>
        _jobs.GetValue(job, _ => new(() => new StudyReader(analyses).ReadJob(study, job.Job, where).Run)).Value;

    // The faults of the first planned job that the hub or the study's hospitals cannot carry out.
    private ImmutableArray<Fault> FindMisfits(SignedStudy study)
    {
        var planned = new StudyReader(analyses).ReadPlanned(study);
        if (planned.Unknown is [var unknown, ..])
            return [unknown.Why];
        foreach (var job in planned.Known)
        {
            if (job.Run.FindFaults(study.Plan.Hospitals, $"job {job.Job.ShortName}") is [_, ..] faults)
                return faults;
        }
        return [];
    }
}
