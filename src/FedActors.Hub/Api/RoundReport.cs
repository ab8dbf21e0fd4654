using System.Collections.Immutable;
using FedActors.Hub.Coordinators;
using FedActors.Hub.RoundSupervisors;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;

namespace FedActors.Hub.Api;

/// <summary>Builds the replies that describe rounds and explain why a job is waiting.</summary>
internal static class RoundReport
{
    /// <summary>The job's open round, or the reason why the job waits.</summary>
    public static HubReply DescribeCurrentState(
        SchedulerProtocol.View view, SchedulerProtocol.JobView job, RoundStatus? open, Fault? storage) =>
        open is null ? CreateWaitingReply(view, job, storage) : ToReply(open, view);

    /// <summary>The reason why a job waits.</summary>
    public static JobWaiting CreateWaitingReply(
        SchedulerProtocol.View view, SchedulerProtocol.JobView job, Fault? storage) =>
        new(job.Name, Waiting: true, DescribeWait(view, job, storage));

    public static RoundExplanation Explain(
        SchedulerProtocol.View view, SchedulerProtocol.JobView job, int round, JobProtocol.JobRecords records,
        RoundStatus? open)
    {
        var committed = records.Committed.Select(ToReply).ElementAtOrDefault(round - 1);
        var current = open?.Id.Round == round ? ToReply(open, view) : null;
        var failures = records.Failures.Where(failure => failure.Id.Round == round).Select(ToReply);
        var waits = current is null && !job.Stage.IsOver();
        return new RoundExplanation(
            job.Name, JobCommands.FormatStage(job.Stage), round, committed, current, [.. failures],
            JobResults.FindUnfinishedStart(view, job))
        {
            Reason = waits ? DescribeWait(view, job, storage: null) : job.Scheduled.Reason,
            Hospitals = [.. view.Hospitals.Select(NodeCommands.Describe)],
            TimeoutSeconds = view.Timeout.TotalSeconds,
        };
    }

    public static CommittedRound ToReply(CommittedSum record) => new()
    {
        Job = record.Id.Job,
        Round = record.Id.Round,
        Attempt = record.Id.Attempt,
        Iteration = record.Iteration,
        Guarded = record.IsGuarded,
        Included = Replies.ListNames(record.Included),
        Dropped = [.. record.Dropped.Select(ToReply)],
        BytesUp = record.BytesUp,
        BytesDown = record.BytesDown,
        DurationMs = record.Duration.TotalMilliseconds,
    };

    public static FailedAttempt ToReply(FederationEvent.AttemptFailed failure) => new(
        failure.Id.Job, failure.Id.Round, failure.Id.Attempt, failure.Number.Code(), failure.Reason,
        [.. failure.Dropped.Select(ToReply)]);

    private static OpenRound ToReply(RoundStatus open, SchedulerProtocol.View view) => new(
        open.Id.Round, open.Id.Attempt, open.Phase.ToString(), open.OpenedAt, open.Deadline,
        Replies.ListNames(open.Participants), Replies.ListNames(open.Ready), [.. open.Dropped.Select(ToReply)],
        ListAbsent(view));

    private static DroppedHospital ToReply(Dropout drop) =>
        new(drop.Hospital.ToString(), drop.Phase.ToString(), drop.Reason.ToString(), drop.Detail, drop.Number?.Code());

    /// <summary>Why a job waits or how it ended. Empty while the job trains without problems.</summary>
    /// <param name="storage">The fault of the hub's database, or null.</param>
    public static string DescribeReason(SchedulerProtocol.View view, SchedulerProtocol.JobView job, Fault? storage)
    {
        if (job.Stage.IsOver())
            return job.Scheduled.Reason;
        if (job.Stage != JobStage.Running || storage is not null)
            return DescribeWait(view, job, storage);
        if (job.Scheduled.Reason.Length == 0 && ListAbsent(view) is [_, ..] absent)
            return $"Not connected: {string.Join(", ", absent)}";
        return job.Scheduled.Reason;
    }

    // An open round waits for a lost hospital until its deadline.
    private static ImmutableArray<string> ListAbsent(SchedulerProtocol.View view) => Replies.ListNames(
        view.Hospitals.Where(hospital => hospital is { IsAttached: false, Suspended: null })
            .Select(hospitalView => hospitalView.Hospital));

    /// <summary>Why a job does not train now, and what to do.</summary>
    /// <param name="storage">The fault of the hub's database, or null.</param>
    public static string DescribeWait(SchedulerProtocol.View view, SchedulerProtocol.JobView job, Fault? storage)
    {
        var name = job.Name;
        job = Refresh(view, job);
        if (job.Stage == JobStage.Paused)
            return $"Job {name} is paused until the hub's operator resumes it. Reason: {job.Scheduled.Reason}";
        if (storage is not null)
            return $"Job {name} is waiting. {storage.What} {storage.Fix}";
        if (job is { Stage: JobStage.Running, HidesRounds: true })
            return $"Job {name} is running or awaiting release. {RoundText.UnderReview}";
        if (job.Stage == JobStage.Running)
            return $"Job {name} is running.";
        if (DescribeMissingHospitals(view, job) is { } shortage)
            return shortage;
        if (job.Scheduled.Reason.Length > 0)
            return $"Job {name} is waiting. {job.Scheduled.Reason}";
        return $"Job {name} will start soon. If its inputs need statistics, the hospitals count their patients first.";
    }

    /// <summary>Whether nothing holds the job up. It still has no open round while it prepares the next one, and while
    /// the hospitals sign its result.</summary>
    public static bool IsUnblocked(SchedulerProtocol.View view, SchedulerProtocol.JobView job, Fault? storage) =>
        storage is null && Refresh(view, job) is { Stage: JobStage.Running, HidesRounds: false };

    // The caller may have asked for the job before it began, and for the view afterwards.
    private static SchedulerProtocol.JobView Refresh(SchedulerProtocol.View view, SchedulerProtocol.JobView job) =>
        view.Jobs.FirstOrDefault(jobView => jobView.Name == job.Name && jobView.Stage == JobStage.Running)
            ?? job;

    // Null if the hospitals that the job needs are connected.
    private static string? DescribeMissingHospitals(SchedulerProtocol.View view, SchedulerProtocol.JobView job)
    {
        var away = view.Hospitals.Where(hospital => !hospital.IsAttached).Select(hospitalView => hospitalView.Hospital)
            .ToImmutableArray();
        var attached = view.Hospitals.Length - away.Length;
        var participation = job.Signed.Terms.Participation;
        var minimum = view.CountMinimum(job.Signed);
        if (attached >= minimum && !participation.Require.Any(away.Contains))
            return null;
        var required = participation.Require.IsEmpty ? "" : $" and {JoinNames(participation.Require)}";
        ImmutableArray<HospitalId> suspended =
            [.. view.Hospitals.Where(hospital => hospital.Suspended is not null)
                .Select(hospitalView => hospitalView.Hospital)];
        return $"Job {job.Name} is waiting for hospitals: {attached} are connected, but it needs {minimum}{required}."
            + (suspended.IsEmpty ? "" : $" Suspended by the hub's operator: {JoinNames(suspended)}.")
            + (away.RemoveRange(suspended) is [_, ..] others ? $" Offline: {JoinNames(others)}" : "");
    }

    private static string JoinNames(ImmutableArray<HospitalId> hospitals) => string.Join(", ", hospitals);
}
