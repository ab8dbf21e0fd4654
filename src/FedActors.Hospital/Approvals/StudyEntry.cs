using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Approvals;

/// <summary>A study as one hospital knows it.</summary>
public sealed record StudyEntry(SignedStudy Signed, DateTimeOffset ReceivedAt)
{
    public StudyPlan Plan => Signed.Plan;

    /// <summary>The officer's decisions, oldest first. The last one counts.</summary>
    public ImmutableList<StudyEvent> Decisions { get; init; } = [];

    /// <summary>In the order of their arrival.</summary>
    public ImmutableList<JobEntry> Jobs { get; init; } = [];

    /// <summary>The snapshots that are not deleted yet. Jobs use only that of <see cref="Approval"/>.</summary>
    public ImmutableHashSet<Digest> Snapshots { get; init; } = [];

    /// <summary>Whether a backup has brought the study back. Nobody here knows which of its jobs have run since.
    /// </summary>
    public bool IsRestored { get; private init; }

    /// <summary>Null unless the last decision is an approval.</summary>
    public StudyEvent.StudyApproved? Approval => Decisions.LastOrDefault() as StudyEvent.StudyApproved;

    public bool WasApproved => Decisions.Exists(decision => decision is StudyEvent.StudyApproved);

    /// <summary>The keys of the last approval. Before the first approval, the keys at the study's arrival.</summary>
    public ImmutableArray<MemberKey> Keys { get; init; } = [];

    /// <summary>The keys of the study's people and hospitals that the officer has not accepted yet. An approved study
    /// waits while there is such a key, but it keeps its snapshot.</summary>
    public ImmutableArray<MemberKey> ListNewKeys(Roster roster) => [.. MemberKey.List(Plan, roster).Except(Keys)];

    /// <summary>What the decisions and the date say. See also <see cref="ListNewKeys"/>.</summary>
    public Verdict FindVerdict(DateTimeOffset now)
    {
        if (Decisions.LastOrDefault() is StudyEvent.StudyRefused)
            return WasApproved ? Verdict.Withdrawn : Verdict.Refused;
        if (Plan.HasEnded(now))
            return Verdict.Ended;
        return Approval is null ? Verdict.Pending : Verdict.Approved;
    }

    /// <summary>Whether the job waits for the officer only because the study is restored.</summary>
    public bool NeedsNewApproval(JobEntry job) => IsRestored && job is { Decision: null, IsInBackup: false };

    internal StudyEntry Approve(StudyEvent.StudyApproved approval) => this with
    {
        Decisions = Decisions.Add(approval),
        Snapshots = Snapshots.Add(approval.Snapshot),
        Keys = approval.Keys,
    };

    /// <summary>The study without its approvals. Refusals stay.</summary>
    internal StudyEntry Restore(StudyEvent.Restored restore)
    {
        var jobs = Jobs.ConvertAll(job => job with
        {
            Decision = job.Decision is { IsApproved: false } ? job.Decision : null,
            IsInBackup = restore.FinishedJobs.Contains(job.Name),
        });
        var decisions = Approval is null ? Decisions : Decisions.Add(restore);
        return this with { IsRestored = true, Jobs = jobs, Decisions = decisions };
    }

    /// <summary>The snapshots that no job may use any more.</summary>
    /// <param name="confirmed">See <see cref="Agent.ClockRecord.FindConfirmedTime"/>.</param>
    public ImmutableHashSet<Digest> ListUnusedSnapshots(DateTimeOffset confirmed) =>
        FindVerdict(confirmed) == Verdict.Approved ? Snapshots.Remove(Approval!.Snapshot) : Snapshots;
}
