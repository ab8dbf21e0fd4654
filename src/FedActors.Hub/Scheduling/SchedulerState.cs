using System.Collections.Immutable;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Hub.Scheduling;

/// <summary>The scheduler's view of a job.</summary>
/// <param name="Name">STUDY.JOB.</param>
/// <param name="SubmittedAt">When the job was last submitted. Attempts count from this time.</param>
/// <param name="Stage">Never <see cref="JobStage.Running"/>, because the journal does not hold that stage.</param>
/// <param name="Reason">Why the job ended or is about to end; otherwise empty.</param>
/// <param name="IsToEnd">Whether an operator ended the job.</param>
/// <param name="IsPaused">Whether an operator paused the job.</param>
public sealed record ScheduledJob(
    string Name, SignedJob Signed, DateTimeOffset SubmittedAt, JobStage Stage, string Reason, bool IsToEnd,
    bool IsPaused = false)
{
    /// <inheritdoc cref="JobStart.NominalPatients"/>
    public long NominalPatients { get; init; }

    /// <summary>The hospitals that have signed the job's released result; empty if it has none.</summary>
    public ImmutableArray<HospitalId> Signers { get; init; } = [];

    /// <summary>Whether an officer sees the job's result before its researchers do.</summary>
    public bool IsReviewed { get; init; }

    /// <summary>Whether the hub has given up the job's final model and network. A small model stays in the job's
    /// journal.</summary>
    public bool IsModelDeleted { get; init; }

    /// <summary>When a researcher first saved the job's result with its model; null if nobody has.</summary>
    public DateTimeOffset? ExportedAt { get; init; }

    /// <summary>Whether the job has ended, and waits only for the release of its newest model.</summary>
    public bool WantsNewestModel { get; init; }

    /// <summary>The keys that may read the job: those of the study's people at its first submission, and new keys that
    /// the officers have approved since.</summary>
    public ImmutableArray<Digest> Readers { get; init; } = [];

    /// <summary>How often the job was submitted again.</summary>
    public int Repeats { get; init; }

    /// <summary>Why the job has failed; null if it has not.</summary>
    public Fault? Fault { get; init; }

    /// <summary>How far the job came before it ended; null if it has not ended, or if it did not run.</summary>
    public JobPace? Progress { get; init; }

    /// <summary>How often the job has ended.</summary>
    public int CountEnds() => Stage.IsOver() || WantsNewestModel ? Repeats + 1 : Repeats;

    /// <summary>
    /// The attached files that the hub must retain for this job. Once the job has a result, the initial weights are no
    /// longer needed.
    /// </summary>
    public ImmutableArray<AttachedFile> ListNeededFiles(bool hasStudyEnded)
    {
        if (IsModelDeleted)
            return [];
        var terms = Signed.Terms;
        var mayReleaseModel = Stage != JobStage.Done && Progress?.Committed > 0 && !hasStudyEnded;
        if (!Stage.IsOver() || mayReleaseModel)
            return terms.Files;
        return Signers.IsEmpty ? [] : terms.WithoutStart().Files;
    }

    /// <summary>FA-8121 if this key of one of the study's people may not read the job; otherwise null.</summary>
    public Fault? CheckReader(Digest key) => Readers.Contains(key) ? null : new Fault(JobFaults.KeyNotApproved,
        $"Job '{Name}' is older than your key, and not all data officers have approved your key.", "",
        "Ask the officers listed by 'study show'. If a hospital has left the study, or the study has ended, ask "
            + "another researcher in the study for the result.");
}

/// <summary>A hub's jobs, in the order in which their files were first submitted.</summary>
internal sealed record SchedulerState
{
    /// <summary>Stands for the reason that a person has left out.</summary>
    public const string NoReason = "No reason given.";

    public static SchedulerState Empty { get; } = new();

    public ImmutableList<ScheduledJob> Jobs { get; private init; } = [];

    /// <summary>All versions of all studies, in the order of their proposal.</summary>
    public ImmutableList<SchedulerEvent.StudyProposed> Proposals { get; private init; } = [];

    /// <inheritdoc cref="Proposals"/>
    public IEnumerable<SignedStudy> Studies => Proposals.Select(proposal => proposal.Study);

    /// <summary>Suspended hospitals and the reasons. Rounds do not invite them.</summary>
    public ImmutableSortedDictionary<HospitalId, string> Suspended { get; private init; } =
        ImmutableSortedDictionary<HospitalId, string>.Empty;

    /// <summary>The newest heads of the hospitals' privacy ledgers, from all jobs.</summary>
    public LedgerWitness Witness { get; private init; } = LedgerWitness.Empty;

    /// <summary>The heads of the hospitals' study log and release records.</summary>
    public RecordWitness Records { get; private init; } = RecordWitness.Empty;

    /// <summary>The job that ended last; null if none has.</summary>
    public ScheduledJob? LastEnded => LastEndedName is null ? null : Find(LastEndedName);

    private string? LastEndedName { get; init; }

    private ImmutableDictionary<string, int> JobIndexes { get; init; } = [];

    public ScheduledJob? Find(string name) => JobIndexes.TryGetValue(name, out var position) ? Jobs[position] : null;

    public SignedStudy? FindStudy(Digest hash) => Studies.FirstOrDefault(study => study.Hash == hash);

    /// <summary>Oldest first; empty if no study has this name.</summary>
    public List<SignedStudy> ListVersions(string name) => [.. Studies.Where(study => study.Plan.Name == name)];

    /// <summary>The files that the hub takes and keeps for a known study.</summary>
    public IEnumerable<AttachedFile> ListNeededFiles(string study, DateTimeOffset now)
    {
        var plan = ListVersions(study)[^1].Plan;
        var hasEnded = plan.HasEnded(now);
        var jobs = Jobs.Where(job => job.Signed.Terms.Study == study);
        return jobs.SelectMany(job => job.ListNeededFiles(hasEnded)).Concat(hasEnded ? [] : plan.ListFiles());
    }

    /// <summary>The ended jobs that still have their models, although their studies ended before this time. A released
    /// model that nobody has exported is not among them, because the hub has its only copy.</summary>
    public List<ScheduledJob> ListJobsWithModelsToDelete(DateTimeOffset endedBefore)
    {
        var newestVersions = Proposals.GroupBy(proposal => proposal.Study.Plan.Name).Select(Enumerable.Last);
        var studies = newestVersions.Where(HadEnded).Select(proposal => proposal.Study.Plan.Name).ToHashSet();
        var candidates = Jobs.Where(job => job.Stage.IsOver() && !job.IsModelDeleted)
            .Where(job => job.Signers.IsEmpty || job.ExportedAt is not null);
        return [.. candidates.Where(job => studies.Contains(job.Signed.Terms.Study))];

        bool HadEnded(SchedulerEvent.StudyProposed version) => version.Study.Plan.IsRetracted
            ? version.At < endedBefore
            : version.Study.Plan.IsPastLastDay(endedBefore);
    }

    /// <summary>The newest version of a job's study.</summary>
    public SignedStudy GetNewestStudyVersion(SignedJob job) => ListVersions(FindStudy(job.Study)!.Plan.Name)[^1];

    /// <summary>
    /// Accepts a new job. Resubmitting a failed or aborted job continues it. Resubmitting changes nothing if the job
    /// waits, runs or is done, or if it has ended more often than <paramref name="knownEnds"/>, which is the count that
    /// the author has seen.
    /// </summary>
    public Decision<SchedulerEvent> DecideSubmit(SchedulerEvent.JobSubmitted submitted, int? knownEnds = null)
    {
        var (_, job, signed) = submitted;
        if (Find(job) is not { } existing)
            return Decision<SchedulerEvent>.Accept(submitted);
        if (!existing.Signed.ToHeader().IsSameIgnoringAuthor(signed.ToHeader()))
            return Decision<SchedulerEvent>.Reject($"A job '{job}' already exists with different settings.");
        if (existing.Stage is not (JobStage.Failed or JobStage.Aborted) || knownEnds < existing.CountEnds())
            return Decision<SchedulerEvent>.Accept();
        if (!existing.Signers.IsEmpty && !existing.Signed.Outline.HasNoise
            && existing.Fault?.Number != SumFaults.EndedBySum)
            return Decision<SchedulerEvent>.Reject(
                $"The hospitals have released a model of job '{job}'. Without differential privacy, only a new job "
                + "with start-from can continue from it.");
        // The hospitals know the job under its first author.
        return existing.Signed.Author == signed.Author
            ? Decision<SchedulerEvent>.Accept(submitted)
            : Decision<SchedulerEvent>.Reject($"Only {existing.Signed.Author} can submit the job '{job}' again.");
    }

    /// <summary>Lets a person's key read the study's earlier jobs, if each officer who has ever approved the study has
    /// approved this key. So a hospital that is silent, or that has left, keeps the earlier results closed.</summary>
    /// <param name="answers">What each hospital of the study says about it; null if it has not answered.</param>
    public ImmutableArray<SchedulerEvent> DecideReader(
        Digest study, Digest key, IEnumerable<StudyProtocol.RequestVerdict?> answers, DateTimeOffset now)
    {
        // Check the cheap condition first, because this method runs for every answer of every hospital.
        if (!Jobs.Exists(job => LacksReader(job, study, key)))
            return [];
        if (!answers.Any(HasApproved) || !answers.All(answer => HasApproved(answer) || HasNeverApproved(answer)))
            return [];
        return [new SchedulerEvent.ReaderApproved(now, study, key)];

        bool HasApproved(StudyProtocol.RequestVerdict? answer) => answer?.Readers.Contains(key) == true;

        static bool HasNeverApproved(StudyProtocol.RequestVerdict? answer) =>
            answer is { Readers.IsEmpty: true, Number: { } number }
            && number.IsAnyOf(JobFaults.ApprovalPending, StudyFaults.ApprovalRefused);
    }

    /// <summary>
    /// Requests the newest model of a job that has failed or was aborted without a result. For any other job, the
    /// command succeeds without an event.
    /// </summary>
    public Decision<SchedulerEvent> DecideNewestModel(string job, DateTimeOffset now) => Find(job) switch
    {
        { Stage: JobStage.Failed or JobStage.Aborted, Signers.IsEmpty: true } =>
            Decision<SchedulerEvent>.Accept(new SchedulerEvent.NewestModelAsked(now, job)),
        _ => Decision<SchedulerEvent>.Accept(),
    };

    /// <summary>Notes the first export of a released result.</summary>
    public Decision<SchedulerEvent> DecideExport(string job, DateTimeOffset now) => Find(job) switch
    {
        { Signers.IsEmpty: false, ExportedAt: null } =>
            Decision<SchedulerEvent>.Accept(new SchedulerEvent.ModelExported(now, job)),
        _ => Decision<SchedulerEvent>.Accept(),
    };

    /// <summary>Ends a job. If the job is already ending, the command succeeds without an event.</summary>
    public Decision<SchedulerEvent> DecideAbort(string job, string reason, DateTimeOffset now) => Find(job) switch
    {
        null => Decision<SchedulerEvent>.Reject($"There is no job '{job}'."),
        { Stage: JobStage.Waiting, IsToEnd: true } or { Stage: JobStage.Aborted } => Decision<SchedulerEvent>.Accept(),
        { Stage: JobStage.Waiting } => Decision<SchedulerEvent>.Accept(new SchedulerEvent.AbortAsked(now, job, reason)),
        var endedJob => Decision<SchedulerEvent>.Reject($"The job '{job}' has ended: {endedJob.Stage}."),
    };

    /// <summary>Pauses a job. A second pause only adds its reason, if that is new.</summary>
    public Decision<SchedulerEvent> DecidePause(string job, string reason, DateTimeOffset now) => Find(job) switch
    {
        null => Decision<SchedulerEvent>.Reject($"There is no job '{job}'."),
        { Stage: JobStage.Waiting, IsToEnd: true } =>
            Decision<SchedulerEvent>.Reject($"The job '{job}' is about to end."),
        { Stage: JobStage.Waiting, IsPaused: true } paused => AddReason(paused.Reason, reason) is { } both
            ? Decision<SchedulerEvent>.Accept(new SchedulerEvent.JobPaused(now, job, both))
            : Decision<SchedulerEvent>.Accept(),
        { Stage: JobStage.Waiting } => Decision<SchedulerEvent>.Accept(new SchedulerEvent.JobPaused(now, job, reason)),
        var endedJob => Decision<SchedulerEvent>.Reject($"The job '{job}' has ended: {endedJob.Stage}."),
    };

    /// <summary>Resumes a job. If it is not paused, the command succeeds without an event.</summary>
    public Decision<SchedulerEvent> DecideResume(string job, DateTimeOffset now) => Find(job) switch
    {
        null => Decision<SchedulerEvent>.Reject($"There is no job '{job}'."),
        { Stage: JobStage.Waiting, IsPaused: true } =>
            Decision<SchedulerEvent>.Accept(new SchedulerEvent.JobResumed(now, job)),
        { Stage: JobStage.Waiting } => Decision<SchedulerEvent>.Accept(),
        var endedJob => Decision<SchedulerEvent>.Reject($"The job '{job}' has ended: {endedJob.Stage}."),
    };

    /// <summary>Suspends a hospital. If it is already suspended, the command succeeds without an event.</summary>
    public Decision<SchedulerEvent> DecideSuspend(HospitalId hospital, string reason, DateTimeOffset now) =>
        Suspended.ContainsKey(hospital)
            ? Decision<SchedulerEvent>.Accept()
            : Decision<SchedulerEvent>.Accept(new SchedulerEvent.HospitalSuspended(now, hospital, reason));

    /// <summary>Resumes a hospital. If it is not suspended, the command succeeds without an event.</summary>
    public Decision<SchedulerEvent> DecideResume(HospitalId hospital, DateTimeOffset now) =>
        Suspended.ContainsKey(hospital)
            ? Decision<SchedulerEvent>.Accept(new SchedulerEvent.HospitalResumed(now, hospital))
            : Decision<SchedulerEvent>.Accept();

    /// <summary>
    /// The event that records those ledger heads that are newer than the known heads; empty if none is newer.
    /// </summary>
    /// <param name="heads">Their signatures are checked.</param>
    public ImmutableArray<SchedulerEvent> DecideLedgerHeads(ImmutableArray<SignedLedgerHead> heads, DateTimeOffset now)
    {
        var newerHeads = heads.RemoveAll(head => !Witness.IsNewer(head));
        return newerHeads.IsEmpty ? [] : [new SchedulerEvent.LedgersWitnessed(now, newerHeads)];
    }

    /// <summary>The events that put a study's jobs under review, unless their results are released.</summary>
    public ImmutableArray<SchedulerEvent> DecideReview(string study, DateTimeOffset now) =>
    [
        .. Jobs.Where(job => job is { IsReviewed: false, Signers.IsEmpty: true } && job.Signed.Terms.Study == study)
            .Select(job => new SchedulerEvent.ReviewAnnounced(now, job.Name)),
    ];

    public SchedulerEvent.SchedulerSnapshot ToSnapshot(DateTimeOffset now)
    {
        var suspended = Suspended.Select(pair => new SchedulerEvent.HospitalSuspended(now, pair.Key, pair.Value));
        var snapshot =
            new SchedulerEvent.SchedulerSnapshot(now, [.. Jobs], [.. suspended], Witness.ListAll(), LastEndedName);
        return snapshot with { Studies = [.. Proposals], Records = Records.ListAll() };
    }

    /// <exception cref="InvalidOperationException">The journal holds an event this state cannot follow.</exception>
    public SchedulerState Apply(SchedulerEvent @event) => @event switch
    {
        SchedulerEvent.JobSubmitted e when Find(e.Job) is { } existing && existing.Stage != JobStage.Waiting =>
            WithJob(existing with
            {
                Signed = e.Signed,
                SubmittedAt = e.At,
                Stage = JobStage.Waiting,
                Reason = "",
                IsToEnd = false,
                IsPaused = false,
                Fault = null,
                Progress = null,
                Signers = [],
                IsModelDeleted = false,
                ExportedAt = null,
                Repeats = existing.Repeats + 1,
            }),
        SchedulerEvent.JobSubmitted e when Find(e.Job) is null =>
            WithNewJob(new ScheduledJob(e.Job, e.Signed, e.At, JobStage.Waiting, "", false) { Readers = e.Readers }),
        SchedulerEvent.ReaderApproved e => this with { Jobs = Jobs.ConvertAll(job => AddReader(job, e)) },
        SchedulerEvent.StudyProposed e => this with { Proposals = Proposals.Add(e) },
        SchedulerEvent.AbortAsked e when Find(e.Job) is { Stage: JobStage.Waiting } existing =>
            WithJob(existing with { Reason = e.Reason, IsToEnd = true }),
        SchedulerEvent.JobPaused e when Find(e.Job) is { Stage: JobStage.Waiting } existing =>
            WithJob(existing with { Reason = e.Reason, IsPaused = true }),
        SchedulerEvent.JobResumed e when Find(e.Job) is { Stage: JobStage.Waiting, IsPaused: true } existing =>
            WithJob(existing with { Reason = "", IsPaused = false }),
        SchedulerEvent.NewestModelAsked e when Find(e.Job) is { Stage: JobStage.Failed or JobStage.Aborted } existing =>
            WithJob(existing with { Stage = JobStage.Waiting, WantsNewestModel = true }),
        SchedulerEvent.PatientsAdded e when Find(e.Job) is { } existing =>
            WithJob(existing with { NominalPatients = e.NominalPatients }),
        SchedulerEvent.HospitalSuspended e => this with { Suspended = Suspended.SetItem(e.Hospital, e.Reason) },
        SchedulerEvent.HospitalResumed e => this with { Suspended = Suspended.Remove(e.Hospital) },
        SchedulerEvent.JobEnded e when Find(e.Job) is { Stage: JobStage.Waiting } existing
            && e.Stage is (JobStage.Done or JobStage.Failed or JobStage.Aborted) =>
            WithEndedJob(existing, e),
        SchedulerEvent.LedgersWitnessed e => this with { Witness = Witness.Remember(e.Ledgers) },
        SchedulerEvent.RecordsWitnessed e => this with { Records = Records.Remember(e.Heads) },
        SchedulerEvent.SchedulerSnapshot e when Jobs.IsEmpty => Restore(e),
        _ => MarkJob(@event),
    };

    // Null if the reason adds nothing, or if there is no room for it.
    private static string? AddReason(string known, string reason)
    {
        var both = known == NoReason ? reason : $"{Sentence.Complete(known)} {reason}";
        var isNew = reason != NoReason && !known.Contains(reason, StringComparison.Ordinal);
        return isNew && both.Length <= UntrustedText.MaxLength ? both : null;
    }

    private SchedulerState MarkJob(SchedulerEvent @event) => @event switch
    {
        SchedulerEvent.ReviewAnnounced e when Find(e.Job) is { } existing =>
            WithJob(existing with { IsReviewed = true }),
        SchedulerEvent.ModelExported e when Find(e.Job) is { } existing =>
            WithJob(existing with { ExportedAt = e.At }),
        SchedulerEvent.ModelDeleted e when Find(e.Job) is { } existing =>
            WithJob(existing with { IsModelDeleted = true }),
        _ => throw new InvalidOperationException(
            $"The scheduler's journal holds a {@event.GetType().Name} that cannot follow."),
    };

    private static SchedulerState Restore(SchedulerEvent.SchedulerSnapshot snapshot) => new()
    {
        Jobs = [.. snapshot.Jobs],
        Proposals = [.. snapshot.Studies],
        JobIndexes = snapshot.Jobs.Index().ToImmutableDictionary(job => job.Item.Name, job => job.Index),
        Suspended = snapshot.Suspended.ToImmutableSortedDictionary(
            suspended => suspended.Hospital, suspended => suspended.Reason),
        Witness = LedgerWitness.Empty.Remember(snapshot.Ledgers),
        Records = RecordWitness.Empty.Remember(snapshot.Records),
        LastEndedName = snapshot.LastEnded,
    };

    private bool LacksReader(ScheduledJob job, Digest study, Digest key) =>
        !job.Readers.Contains(key) && job.Signed.Terms.Study == FindStudy(study)?.Plan.Name;

    private ScheduledJob AddReader(ScheduledJob job, SchedulerEvent.ReaderApproved approved) =>
        LacksReader(job, approved.Study, approved.Key) ? job with { Readers = job.Readers.Add(approved.Key) } : job;

    private SchedulerState WithNewJob(ScheduledJob job) =>
        this with { Jobs = Jobs.Add(job), JobIndexes = JobIndexes.Add(job.Name, Jobs.Count) };

    private SchedulerState WithEndedJob(ScheduledJob job, SchedulerEvent.JobEnded end)
    {
        var ended = job with
        {
            Stage = end.Stage,
            Reason = end.Reason,
            Fault = end.Fault,
            Progress = end.Progress,
            Signers = end.Signers,
            WantsNewestModel = false,
            IsToEnd = false,
            IsPaused = false,
        };
        return WithJob(ended) with { LastEndedName = job.Name };
    }

    private SchedulerState WithJob(ScheduledJob job) => this with { Jobs = Jobs.SetItem(JobIndexes[job.Name], job) };
}
