using System.Collections.Immutable;
using FedActors.Core.Identity;
using FedActors.Core.Studies;

namespace FedActors.Core.Approvals;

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

    /// <summary>Null unless the last decision is an approval.</summary>
    public StudyEvent.StudyApproved? Approval => Decisions.LastOrDefault() as StudyEvent.StudyApproved;

    public bool WasApproved => Decisions.Exists(decision => decision is StudyEvent.StudyApproved);

    public Verdict FindVerdict(DateTimeOffset now)
    {
        if (Decisions.LastOrDefault() is StudyEvent.StudyRefused)
            return WasApproved ? Verdict.Withdrawn : Verdict.Refused;
        if (Plan.HasEnded(now))
            return Verdict.Ended;
        return Approval is null ? Verdict.Pending : Verdict.Approved;
    }

    /// <summary>The snapshots that no job may use any more.</summary>
    public ImmutableHashSet<Digest> ListUnusedSnapshots(DateTimeOffset now) =>
        FindVerdict(now) == Verdict.Approved ? Snapshots.Remove(Approval!.Snapshot) : Snapshots;
}
