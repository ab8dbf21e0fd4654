using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hub.Scheduling;

/// <summary>An event in the job scheduler's journal.</summary>
public abstract record SchedulerEvent(DateTimeOffset At)
{
    /// <summary>A researcher has proposed a study.</summary>
    public sealed record StudyProposed(DateTimeOffset At, SignedStudy Study) : SchedulerEvent(At);

    /// <summary>A job is new, or it ended and was submitted again.</summary>
    public sealed record JobSubmitted(DateTimeOffset At, string Job, SignedJob Signed) : SchedulerEvent(At)
    {
        /// <summary>As <see cref="ScheduledJob.Readers"/>. Only the job's first submission sets them.</summary>
        public ImmutableArray<Digest> Readers { get; init; } = [];
    }

    /// <summary>The officers have approved a person's new key. It may now read all earlier jobs of the study.</summary>
    public sealed record ReaderApproved(DateTimeOffset At, Digest Study, Digest Key) : SchedulerEvent(At);

    /// <summary>An operator ended the job. Its open round ends first.</summary>
    public sealed record AbortAsked(DateTimeOffset At, string Job, string Reason) : SchedulerEvent(At);

    /// <summary>An operator paused the job.</summary>
    public sealed record JobPaused(DateTimeOffset At, string Job, string Reason) : SchedulerEvent(At);

    /// <summary>An operator resumed the job.</summary>
    public sealed record JobResumed(DateTimeOffset At, string Job) : SchedulerEvent(At);

    /// <summary>A researcher wants the newest model of a job that has failed or was aborted. The job waits until the
    /// hospitals have released that model, and then ends as before.</summary>
    public sealed record NewestModelAsked(DateTimeOffset At, string Job) : SchedulerEvent(At);

    /// <summary>A job with differential privacy gets the sum of the hospitals' public numbers of patients. The journal
    /// keeps it, so that a restart or a changed policy does not change the job.</summary>
    public sealed record PatientsAdded(DateTimeOffset At, string Job, long NominalPatients) : SchedulerEvent(At);

    /// <summary>Rounds do not invite this hospital until an operator resumes it.</summary>
    public sealed record HospitalSuspended(DateTimeOffset At, HospitalId Hospital, string Reason) : SchedulerEvent(At);

    /// <summary>Rounds invite the hospital again.</summary>
    public sealed record HospitalResumed(DateTimeOffset At, HospitalId Hospital) : SchedulerEvent(At);

    /// <summary>The job is done, failed or aborted. Its committed rounds stay.</summary>
    public sealed record JobEnded(DateTimeOffset At, string Job, JobStage Stage, string Reason) : SchedulerEvent(At)
    {
        /// <summary>Why the job has failed; null if it has not.</summary>
        public Fault? Fault { get; init; }

        /// <inheritdoc cref="ScheduledJob.Progress"/>
        public JobPace? Progress { get; init; }

        /// <inheritdoc cref="ScheduledJob.Signers"/>
        public ImmutableArray<HospitalId> Signers { get; init; } = [];
    }

    /// <summary>Hospitals have signed newer heads of their privacy ledgers, in any job.</summary>
    public sealed record LedgersWitnessed(DateTimeOffset At, ImmutableArray<SignedLedgerHead> Ledgers)
        : SchedulerEvent(At);

    /// <summary>Hospitals have signed newer heads of their study log and release records.</summary>
    public sealed record RecordsWitnessed(DateTimeOffset At, ImmutableArray<RecordHead> Heads) : SchedulerEvent(At);

    /// <summary>A hospital of the job's study has said that its officer sees each result first.</summary>
    public sealed record ReviewAnnounced(DateTimeOffset At, string Job) : SchedulerEvent(At);

    /// <summary>A researcher has saved the job's result with its model and its network.</summary>
    public sealed record ModelExported(DateTimeOffset At, string Job) : SchedulerEvent(At);

    /// <summary>The job's study ended long ago, so the hub no longer keeps its final model and its network.</summary>
    public sealed record ModelDeleted(DateTimeOffset At, string Job) : SchedulerEvent(At);

    /// <summary>The whole state. A recovery begins with the newest snapshot instead of the first event.</summary>
    /// <param name="LastEnded">The name of the job that ended last; null if none has.</param>
    public sealed record SchedulerSnapshot(
        DateTimeOffset At, ImmutableArray<ScheduledJob> Jobs, ImmutableArray<HospitalSuspended> Suspended,
        ImmutableArray<SignedLedgerHead> Ledgers, string? LastEnded) : SchedulerEvent(At)
    {
        public ImmutableArray<StudyProposed> Studies { get; init; } = [];

        public ImmutableArray<RecordHead> Records { get; init; } = [];
    }
}

public static class JobStages
{
    /// <summary>Whether the job has ended. It continues only if it is submitted again.</summary>
    public static bool IsOver(this JobStage stage) => stage is JobStage.Done or JobStage.Failed or JobStage.Aborted;
}

/// <summary>A job's lifecycle stage. The numeric values are stored in the scheduler's journal.</summary>
public enum JobStage
{
    /// <summary>The job waits, for example for enough hospitals.</summary>
    Waiting = 1,
    Running = 2,
    Done = 3,
    Failed = 4,
    Aborted = 5,

    /// <summary>The job waits until an operator resumes it. The journal never holds this stage: there, a paused job is
    /// waiting.</summary>
    Paused = 6,
}
