using System.Collections.Immutable;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;

namespace FedActors.Core.Rounds;

/// <summary>A job as the scheduler knows it.</summary>
/// <param name="SubmittedAt">When the job was last submitted. Attempts count from this time.</param>
/// <param name="Stage">Never <see cref="JobStage.Running"/>, because the journal does not hold that stage.</param>
/// <param name="Reason">Why the job ended or is about to end; else empty.</param>
/// <param name="IsToEnd">Whether an operator ended the job.</param>
/// <param name="IsPaused">Whether an operator paused the job. It keeps its turn.</param>
public sealed record ScheduledJob(
    string Name, string Text, DateTimeOffset SubmittedAt, JobStage Stage, string Reason, bool IsToEnd,
    bool IsPaused = false)
{
    /// <summary>The model that the job starts from; null if it is not chosen yet, or if the job's seed gives
    /// it.</summary>
    public Digest? Start { get; init; }

    /// <summary>
    /// What statistics decided; null if the job's text decides everything, or nothing is decided yet.
    /// </summary>
    public SchedulerEvent.JobPrepared? Prepared { get; init; }

    /// <inheritdoc cref="SchedulerEvent.JobEnded.Result"/>
    public Digest? Result { get; init; }

    /// <summary>The job's plan with the decided inputs; the same plan if none are recorded.</summary>
    public JobPlan Prepare(JobPlan plan)
    {
        if (Prepared is not { } decided)
            return plan;
        var inputs = Preparation.Of(plan.Model with { Meaning = [.. decided.Meaning.Split('\n')] });
        return plan.With(inputs) with { Patients = decided.Patients, DistinctPatients = decided.DistinctPatients };
    }
}

/// <summary>The jobs of a hub, in the order in which their files were first submitted. One trains at a time.</summary>
public sealed record SchedulerState
{
    /// <summary>The longest job file in characters. The journal holds the whole text.</summary>
    public const int LongestText = 1 << 20;

    public static SchedulerState Empty { get; } = new();

    public ImmutableList<ScheduledJob> Jobs { get; private init; } = [];

    /// <summary>Suspended hospitals and the reasons. Rounds do not invite them.</summary>
    public ImmutableSortedDictionary<HospitalId, string> Suspended { get; private init; } =
        ImmutableSortedDictionary<HospitalId, string>.Empty;

    /// <summary>The job whose turn it is: the first that has not ended; null if all have.</summary>
    public ScheduledJob? Current => Jobs.Find(job => job.Stage == JobStage.Waiting);

    public ScheduledJob? Find(string name) => Jobs.Find(job => job.Name == name);

    /// <summary>
    /// Accepts a new job. If the same text is submitted again, a failed or aborted job continues. A job that waits,
    /// runs or is done does not change.
    /// </summary>
    /// <param name="isAtStart">Whether the text is the hub's own job file, which it reads at every start. A job that an
    /// operator ended stays ended then.</param>
    public Decision<SchedulerEvent> DecideSubmit(string job, string text, bool isAtStart, DateTimeOffset now)
    {
        if (text.Length > LongestText)
            return Decision<SchedulerEvent>.Reject(
                $"The job file has {text.Length} characters; the limit is {LongestText}.");
        if (Find(job) is not { } known)
            return Decision<SchedulerEvent>.Accept(new SchedulerEvent.JobSubmitted(now, job, text));
        if (known.Text != text)
            return Decision<SchedulerEvent>.Reject($"There is a job '{job}' already, with another text.");
        return known.Stage == JobStage.Failed || known.Stage == JobStage.Aborted && !isAtStart
            ? Decision<SchedulerEvent>.Accept(new SchedulerEvent.JobSubmitted(now, job, text))
            : Decision<SchedulerEvent>.Accept();
    }

    /// <summary>Ends a job. If the job is already ending, this agrees and writes nothing.</summary>
    public Decision<SchedulerEvent> DecideAbort(string job, string reason, DateTimeOffset now) => Find(job) switch
    {
        null => Decision<SchedulerEvent>.Reject($"There is no job '{job}'."),
        { Stage: JobStage.Waiting, IsToEnd: true } or { Stage: JobStage.Aborted } => Decision<SchedulerEvent>.Accept(),
        { Stage: JobStage.Waiting } => Decision<SchedulerEvent>.Accept(new SchedulerEvent.AbortAsked(now, job, reason)),
        var over => Decision<SchedulerEvent>.Reject($"The job '{job}' is over: {over.Stage}."),
    };

    /// <summary>Pauses a job. If it is already paused, this agrees and writes nothing.</summary>
    public Decision<SchedulerEvent> DecidePause(string job, string reason, DateTimeOffset now) => Find(job) switch
    {
        null => Decision<SchedulerEvent>.Reject($"There is no job '{job}'."),
        { Stage: JobStage.Waiting, IsToEnd: true } =>
            Decision<SchedulerEvent>.Reject($"The job '{job}' is about to end."),
        { Stage: JobStage.Waiting, IsPaused: true } => Decision<SchedulerEvent>.Accept(),
        { Stage: JobStage.Waiting } => Decision<SchedulerEvent>.Accept(new SchedulerEvent.JobPaused(now, job, reason)),
        var over => Decision<SchedulerEvent>.Reject($"The job '{job}' is over: {over.Stage}."),
    };

    /// <summary>Resumes a job. If it is not paused, this agrees and writes nothing.</summary>
    public Decision<SchedulerEvent> DecideResume(string job, DateTimeOffset now) => Find(job) switch
    {
        null => Decision<SchedulerEvent>.Reject($"There is no job '{job}'."),
        { Stage: JobStage.Waiting, IsPaused: true } =>
            Decision<SchedulerEvent>.Accept(new SchedulerEvent.JobResumed(now, job)),
        { Stage: JobStage.Waiting } => Decision<SchedulerEvent>.Accept(),
        var over => Decision<SchedulerEvent>.Reject($"The job '{job}' is over: {over.Stage}."),
    };

    /// <summary>Suspends a hospital. If it is already suspended, this agrees and writes nothing.</summary>
    public Decision<SchedulerEvent> DecideSuspend(HospitalId hospital, string reason, DateTimeOffset now) =>
        Suspended.ContainsKey(hospital)
            ? Decision<SchedulerEvent>.Accept()
            : Decision<SchedulerEvent>.Accept(new SchedulerEvent.HospitalSuspended(now, hospital, reason));

    /// <summary>Resumes a hospital. If it is not suspended, this agrees and writes nothing.</summary>
    public Decision<SchedulerEvent> DecideResume(HospitalId hospital, DateTimeOffset now) =>
        Suspended.ContainsKey(hospital)
            ? Decision<SchedulerEvent>.Accept(new SchedulerEvent.HospitalResumed(now, hospital))
            : Decision<SchedulerEvent>.Accept();

    /// <summary>
    /// Records that the current job has ended. If it had already ended, this agrees and writes nothing.
    /// </summary>
    public Decision<SchedulerEvent> DecideEnd(
        string job, JobStage stage, string reason, DateTimeOffset now, int committed = 0, Digest? result = null) =>
        Find(job) is { Stage: JobStage.Waiting }
            ? Decision<SchedulerEvent>.Accept(
                new SchedulerEvent.JobEnded(now, job, stage, reason, committed) { Result = result })
            : Decision<SchedulerEvent>.Accept();

    /// <exception cref="InvalidOperationException">The journal holds an event this state cannot follow.</exception>
    public SchedulerState Apply(SchedulerEvent @event) => @event switch
    {
        SchedulerEvent.JobSubmitted e when Find(e.Job) is { } known && known.Stage != JobStage.Waiting =>
            Change(known with
            {
                SubmittedAt = e.At,
                Stage = JobStage.Waiting,
                Reason = "",
                IsToEnd = false,
                IsPaused = false,
            }),
        SchedulerEvent.JobSubmitted e when Find(e.Job) is null => this with
        {
            Jobs = Jobs.Add(new ScheduledJob(e.Job, e.Text, e.At, JobStage.Waiting, "", false)),
        },
        SchedulerEvent.AbortAsked e when Find(e.Job) is { Stage: JobStage.Waiting } known =>
            Change(known with { Reason = e.Reason, IsToEnd = true }),
        SchedulerEvent.JobPaused e when Find(e.Job) is { Stage: JobStage.Waiting } known =>
            Change(known with { Reason = e.Reason, IsPaused = true }),
        SchedulerEvent.JobResumed e when Find(e.Job) is { Stage: JobStage.Waiting, IsPaused: true } known =>
            Change(known with { Reason = "", IsPaused = false }),
        SchedulerEvent.JobPrepared e when Find(e.Job) is { } known =>
            Change(known with { Prepared = e }),
        SchedulerEvent.StartChosen e when Find(e.Job) is { Stage: JobStage.Waiting } known =>
            Change(known with { Start = e.Start }),
        SchedulerEvent.HospitalSuspended e => this with { Suspended = Suspended.SetItem(e.Hospital, e.Reason) },
        SchedulerEvent.HospitalResumed e => this with { Suspended = Suspended.Remove(e.Hospital) },
        SchedulerEvent.JobEnded e when Find(e.Job) is { Stage: JobStage.Waiting } known
            && e.Stage is (JobStage.Done or JobStage.Failed or JobStage.Aborted) =>
            Change(known with { Stage = e.Stage, Reason = e.Reason, Result = e.Result, IsToEnd = false, IsPaused = false }),
        _ => throw new InvalidOperationException(
            $"The scheduler's journal holds a {@event.GetType().Name} that cannot follow."),
    };

    private SchedulerState Change(ScheduledJob job) =>
        this with { Jobs = Jobs.SetItem(Jobs.FindIndex(known => known.Name == job.Name), job) };
}
