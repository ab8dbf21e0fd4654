using System.Collections.Immutable;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Hospital.Faults;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Approvals;

/// <summary>A hospital's studies, jobs and decisions, rebuilt deterministically from its events. Immutable.</summary>
public sealed record StudyLog
{
    public static StudyLog Empty { get; } = new();

    /// <summary>Why the study log cannot be read; null if it can. A missing entry could be a withdrawal. So the
    /// hospital then releases nothing.</summary>
    public Fault? Damage { get; init; }

    /// <summary>Null if the hospital has never had a ledger.</summary>
    public StudyEvent.ScopeRecorded? Scope { get; private init; }

    /// <summary>The last restore, from a backup or from an old copy; null if there was none.</summary>
    public StudyEvent.Restored? Restore { get; private init; }

    /// <summary>The number of the decisions that name an officer.</summary>
    public long Decisions { get; private init; }

    /// <summary>Each policy and list of opt-outs that the node has noticed, oldest first.</summary>
    public ImmutableList<StudyEvent.RulesNoted> Rules { get; private init; } = [];

    /// <summary>The hashes of the ledger's reconciliations that the study log has noted.</summary>
    public ImmutableHashSet<Digest> Reconciliations { get; private init; } = [];

    /// <summary>The failures of jobs with differential privacy, in all studies.</summary>
    public IncidentLog Incidents { get; private init; } = IncidentLog.Empty;

    /// <summary>The requests that have exceeded the parsing limit, by their hash.</summary>
    public ImmutableDictionary<Digest, StudyEvent.RequestTooCostly> TooCostly { get; private init; } = [];

    /// <summary>By the name of the dataset.</summary>
    public ImmutableDictionary<string, ProfileEntry> Profiles { get; private init; } = [];

    /// <summary>In the order of their arrival.</summary>
    public IEnumerable<StudyEntry> Studies => ByName.Values.OrderBy(study => study.ReceivedAt);

    private ImmutableSortedDictionary<string, StudyEntry> ByName { get; init; } =
        ImmutableSortedDictionary.Create<string, StudyEntry>(StringComparer.Ordinal);

    // The name of each version of a study, and of each job.
    private ImmutableDictionary<Digest, string> Names { get; init; } = [];

    // The index of each job in its study's list, by the job's name.
    private ImmutableDictionary<string, int> JobIndexes { get; init; } = [];

    private ImmutableList<StudyEvent.Restored> Restores { get; init; } = [];

    public StudyEntry? FindStudy(string name) => ByName.GetValueOrDefault(name);

    public StudyEntry? FindStudy(Digest hash) => Names.TryGetValue(hash, out var name) ? FindStudy(name) : null;

    /// <param name="name">STUDY.JOB.</param>
    public JobEntry? FindJob(string name) =>
        JobIndexes.TryGetValue(name, out var index) ? FindStudy(name.Split('.')[0])?.Jobs[index] : null;

    public JobEntry? FindJob(Digest hash) => Names.TryGetValue(hash, out var name) ? FindJob(name) : null;

    public ProfileEntry GetProfile(string dataset) => Profiles.GetValueOrDefault(dataset, ProfileEntry.None);

    public StudyEntry GetStudy(JobEntry job) => FindStudy(job.Signed.Study)!;

    /// <summary>FA-8404 if nobody has reconciled the ledger since a restore; otherwise null.</summary>
    /// <param name="reconciledAt">As <see cref="PrivacyLedger.ReconciledAt"/>; -1 without a ledger.</param>
    public Fault? FindReconciliationFault(long reconciledAt)
    {
        if (Restore?.LedgerRecord is not { } record || reconciledAt > record)
            return null;
        return new Fault(HospitalFaults.LedgerNotReconciled,
            "This hospital was restored from a backup. It releases nothing until its privacy ledger is reconciled.",
            "node.hospital.privacy.ledger",
            $"Stop the node, and run 'fedactors privacy reconcile' with --shared-up-to {record}. See "
                + "docs/deploy/backup.md.");
    }

    /// <summary>
    /// FA-8140 while a study waits for the officer because the node's disk was rolled back; otherwise null.
    /// </summary>
    public Fault? FindRollbackFault(DateTimeOffset now)
    {
        if (Restore is not { Loss: { } loss })
            return null;
        var pendingStudies = Studies.Where(study => study.FindVerdict(now) == Verdict.Pending);
        return pendingStudies.Any(study => IsPendingDueToRollback(study, loss)) ? CreateRollbackFault(loss) : null;
    }

    /// <summary>FA-8140 for this loss.</summary>
    public Fault CreateRollbackFault(RollbackLoss loss)
    {
        var left = Studies.Where(study => loss.HadLeft(study) && study.Decisions.LastOrDefault()
            is not StudyEvent.StudyRefused).Select(study => study.Plan.Name).ToList();
        var names = left.Count == 0 ? "" : $" The hospital had refused or left: {string.Join(", ", left)}.";
        return new Fault(HospitalFaults.OldCopy,
            "This node has started from an old copy of its disk, so earlier approvals are no longer valid. "
                + loss.Describe() + names,
            "node.data",
            "Restore the current policy and opt-out list. The data officer then approves or leaves each study again. "
                + "See 'After restoring a virtual machine' in docs/deploy/backup.md.");
    }

    /// <summary>Whether a restore has already told the officer that this head is lost.</summary>
    public bool IsKnownLoss(RecordHead head) =>
        Restores.Exists(restore => head.Generation < restore.Generation && restore.Loss?.Covers(head) != false);

    /// <summary>
    /// Chooses the generation number of the next restore. The number is based on the clock, because a backup does not
    /// contain later restores. A wrong clock causes at most one further restore.
    /// </summary>
    /// <param name="lost">The highest generation that a witness has shown.</param>
    public long ChooseGeneration(DateTimeOffset now, long lost = 0) =>
        Math.Max(now.ToUnixTimeMilliseconds(), Math.Max(lost, Restore?.Generation ?? 0) + 1);

    /// <summary>As <see cref="RecordHead.Left"/>.</summary>
    public ImmutableArray<Digest> ListRefusedStudies() =>
    [
        .. Studies.Where(study => study.Decisions.LastOrDefault() is StudyEvent.StudyRefused)
            .OrderBy(study => study.Decisions[^1].At).TakeLast(RecordHead.MaxLeft)
            .Select(study => study.Versions[0].Study.Hash),
    ];

    /// <exception cref="InvalidOperationException">The study log cannot follow this event.</exception>
    public StudyLog Apply(StudyEvent @event)
    {
        var next = ApplyStudyEvent(@event).AddToHistory(@event);
        return DecisionLogEntry.Find(@event, this) is { Officer.Length: > 0 }
            ? next with { Decisions = Decisions + 1 }
            : next;
    }

    // A study that was proposed after the disk copy was made arrives again, and looks like a new study.
    private bool IsPendingDueToRollback(StudyEntry study, RollbackLoss loss)
    {
        var hasNoDecisionSinceRollback = Decisions == loss.Decisions;
        var hasLostRefusal = loss.HadLeft(study) && study.Decisions.IsEmpty;
        return hasNoDecisionSinceRollback || hasLostRefusal || study.Decisions.LastOrDefault() is StudyEvent.Restored;
    }

    private StudyLog ApplyStudyEvent(StudyEvent @event) => @event switch
    {
        StudyEvent.StudyReceived e when IsNewer(e.Study.Plan) => Add(e),
        StudyEvent.JobReceived e when FindJob(e.Name) is { } job && job.Hash == e.Job.Hash =>
            ReplaceJob(job, job with { Signed = e.Job }),
        StudyEvent.JobReceived e when FindJob(e.Name) is null && FindStudy(e.Job.Study) is { } study =>
            Add(study, new JobEntry(e.Name, e.Job, e.At) { Cost = e.Cost }),
        StudyEvent.StudyApproved e when FindStudy(e.Study) is { } study => WithStudy(study.Approve(e)),
        StudyEvent.OptOutsChecked e when FindStudy(e.Study) is { } study => WithStudy(study with { OptOutCheck = e }),
        StudyEvent.StudyRefused e when FindStudy(e.Study) is { } study => WithStudy(study.Refuse(e)),
        StudyEvent.AmendmentRefused e when FindStudy(e.Study) is { } study =>
            WithStudy(study with { RefusedAmendments = study.RefusedAmendments.Add(e) }),
        StudyEvent.ResultHeld e when FindJob(e.Job) is { } job =>
            ReplaceJob(job, job with { Held = e, UnreadResults = job.UnreadResults + 1 }),
        StudyEvent.ResultAccepted e when FindJob(e.Job) is { } job =>
            ReplaceJob(job, job with { Accepted = e, UnreadResults = 0 }),
        StudyEvent.SnapshotDeleted e when FindStudy(e.Study) is { } study =>
            WithStudy(study with { Snapshots = study.Snapshots.Remove(e.Snapshot) }),
        StudyEvent.JobDecided e when FindJob(e.Job) is { } job => ReplaceJob(job, job with { Decision = e }),
        StudyEvent.JobBegun e when FindJob(e.Job) is { Begun: null } job =>
            ReplaceJob(job, job with { Begun = e }),
        _ => ApplyNodeEvent(@event),
    };

    // The events that belong to no single study.
    private StudyLog ApplyNodeEvent(StudyEvent @event) => @event switch
    {
        StudyEvent.ReadingFailed e => this with { Incidents = Incidents.Add(e) },
        StudyEvent.IncidentAcknowledged e when Incidents.Find(e.Incident) is { } incident =>
            this with { Incidents = Incidents.Acknowledge(incident, e) },
        // A new privacy scope covers other patients, so its ledger needs no reconciliation after the restore.
        StudyEvent.ScopeRecorded e when Restore is not null && e.Officer.Length > 0 =>
            this with { Scope = e, Restore = Restore with { LedgerRecord = GetRecordToReconcile(e) } },
        StudyEvent.ScopeRecorded e => this with { Scope = e },
        StudyEvent.RequestTooCostly e => this with { TooCostly = TooCostly.SetItem(e.Request, e) },
        StudyEvent.RulesNoted e => this with { Rules = Rules.Add(e) },
        StudyEvent.ProfileApproved e =>
            this with { Profiles = Profiles.SetItem(e.Dataset, GetProfile(e.Dataset).Approve(e)) },
        StudyEvent.ProfileFinished e =>
            this with { Profiles = Profiles.SetItem(e.Dataset, GetProfile(e.Dataset).Finish(e)) },
        StudyEvent.LedgerReconciled e => this with { Reconciliations = Reconciliations.Add(e.Record) },
        StudyEvent.Restored e => Studies.Aggregate(
            this with { Restore = e, Restores = Restores.Add(e) }, (studyLog, study) =>
                studyLog.WithStudy(study.Restore(e))),
        _ => throw new InvalidOperationException($"The study log cannot follow a {@event.GetType().Name}."),
    };

    private StudyLog AddToHistory(StudyEvent @event)
    {
        var study = @event switch
        {
            StudyEvent.StudyReceived e => FindStudy(e.Study.Plan.Name),
            StudyEvent.StudyApproved e => FindStudy(e.Study),
            StudyEvent.StudyRefused e => FindStudy(e.Study),
            StudyEvent.AmendmentRefused e => FindStudy(e.Study),
            StudyEvent.JobDecided e => GetStudy(FindJob(e.Job)!),
            StudyEvent.ResultHeld e => GetStudy(FindJob(e.Job)!),
            StudyEvent.ResultAccepted e => GetStudy(FindJob(e.Job)!),
            _ => null,
        };
        return study is null ? this : WithStudy(study with { History = study.History.Add(@event) });
    }

    private long? GetRecordToReconcile(StudyEvent.ScopeRecorded recorded) =>
        recorded.Scope == Scope?.Scope ? Restore!.LedgerRecord : null;

    private StudyLog WithStudy(StudyEntry study) => this with { ByName = ByName.SetItem(study.Plan.Name, study) };

    private bool IsNewer(StudyPlan plan) => plan.Version > (FindStudy(plan.Name)?.Newest.Plan.Version ?? 0);

    private StudyLog Add(StudyEvent.StudyReceived received)
    {
        var name = received.Study.Plan.Name;
        var study = FindStudy(name) ?? new StudyEntry(received.Study, received.At, received.Hospital);
        return WithStudy(study.Receive(received)) with { Names = Names.Add(received.Study.Hash, name) };
    }

    private StudyLog Add(StudyEntry study, JobEntry job) => WithStudy(study with { Jobs = study.Jobs.Add(job) }) with
    {
        Names = Names.Add(job.Hash, job.Name),
        JobIndexes = JobIndexes.Add(job.Name, study.Jobs.Count),
    };

    private StudyLog ReplaceJob(JobEntry job, JobEntry changed)
    {
        var study = GetStudy(job);
        return WithStudy(study with { Jobs = study.Jobs.SetItem(JobIndexes[job.Name], changed) });
    }
}
