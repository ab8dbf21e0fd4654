using FedActors.Hub.Coordinators;
using FedActors.Hub.Faults;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Commands;
using FedActors.Protocol.Faults;

namespace FedActors.Hub.Api;

/// <summary>
/// Hides a job's rounds from its researchers until the reviewing officers have released its result. A small group ends
/// a job early, so the number of rounds could reveal what an officer may want to withhold. The
/// <see cref="OperatorHub"/> passes everything that a researcher's command reads through this filter.
/// </summary>
internal static class ReviewFilter
{
    /// <summary>The job as its researchers may see it.</summary>
    public static SchedulerProtocol.JobView Apply(SchedulerProtocol.JobView view)
    {
        if (view.Scheduled is not { IsReviewed: true, Signers.IsEmpty: true } job)
            return view;
        var hasBegun = (view.Progress ?? job.Progress) is not null;
        job = HideReason(job, hasBegun) with { Progress = null };
        return view with { Scheduled = job, Progress = null, HidesRounds = true };
    }

    /// <summary>The records of a job that hides its rounds. A hospital's sealed refusal stays.</summary>
    public static JobProtocol.JobRecords Apply(JobProtocol.JobRecords records) =>
        new([], []) { Progress = records.Progress.RemoveAll(progress => progress.Round != 0) };

    /// <summary>For a command that shows nothing but rounds.</summary>
    /// <exception cref="FaultException">FA-8142: the job hides them.</exception>
    internal static SchedulerProtocol.JobView RequireRounds(SchedulerProtocol.JobView job) => job.HidesRounds
        ? throw new FaultException(new Fault(HubFaults.RoundsHidden, RoundText.UnderReview, job.Name,
            "'job show' says where the job stands. The hub's operator can see the aggregations."))
        : job;

    // Any party can name a round in its reason, in any words. So only the fault's number stays. A refusal before the
    // first round can name none. Nor does a pause, an abort or an officer's refusal, whose reason is a person's own.
    private static ScheduledJob HideReason(ScheduledJob job, bool hasBegun)
    {
        const string Advice = "Ask the hub's operator, who can read the reason.";
        var isOfPerson = job.Fault is null && (job.IsPaused || job.IsToEnd || job.Stage == JobStage.Aborted);
        var isEarly = !hasBegun && job.Fault?.ExitCode is null or ExitCode.Refused or ExitCode.BadInput;
        if (isOfPerson || isEarly || job.Fault?.Number == StudyFaults.ApprovalRefused || job.Reason.Length == 0)
            return job;
        if (job.Fault is null)
            return job with { Reason = $"{RoundText.UnderReview} {Advice}" };
        var fault = new Fault(job.Fault.Number, $"The job has failed. {RoundText.NeverReleased}", "", Advice);
        return job with { Reason = $"{fault}", Fault = fault };
    }
}
