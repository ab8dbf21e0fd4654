namespace FedActors.Hospital.Approvals;

/// <summary>
/// An officer's decision as it appears in the node's log. It omits the reason, which is free text that could identify a
/// patient.
/// </summary>
/// <param name="Kind">One of the words in docs/deploy/monitoring.md.</param>
/// <param name="Officer">Empty if the node cannot know who has decided.</param>
/// <param name="Subject">The study, the job as STUDY.JOB, or whatever else the decision is about.</param>
public sealed record DecisionLogEntry(string Kind, string Officer, string Subject)
{
    /// <summary>The decision in an entry of the study log; null if the entry is no decision.</summary>
    /// <param name="before">The study log without this entry.</param>
    public static DecisionLogEntry? Find(StudyEvent entry, StudyLog before) => entry switch
    {
        StudyEvent.StudyApproved e => new(GetApprovalKind(e, before), e.Officer, $"{e.Study} version {e.Version}"),
        StudyEvent.StudyRefused e when before.FindStudy(e.Study) is { WasApproved: true } =>
            new("study-withdrawn", e.Officer, e.Study),
        StudyEvent.StudyRefused e => new("study-refused", e.Officer, e.Study),
        StudyEvent.AmendmentRefused e => new("amendment-refused", e.Officer, $"{e.Study} version {e.Version}"),
        StudyEvent.SnapshotDeleted { ClosedBy.Length: > 0 } e => new("study-closed", e.ClosedBy, e.Study),
        StudyEvent.JobDecided e => new(e.IsApproved ? "job-approved" : "job-refused", e.Officer, e.Job),
        StudyEvent.ResultAccepted e => new("result-released", e.Officer, e.Job),
        StudyEvent.IncidentAcknowledged e => new("incident-acknowledged", e.Officer, $"incident {e.Incident}"),
        StudyEvent.ScopeRecorded { Officer.Length: > 0 } e => new("new-population", e.Officer, e.Scope.Scope),
        StudyEvent.ProfileApproved e => new("profile-approved", e.Officer, $"dataset {e.Dataset}"),
        StudyEvent.LedgerReconciled e => new("ledger-reconciled", e.Officer, "privacy ledger"),
        StudyEvent.Restored { BackupAt: { } taken } => new("backup-restored", "", Invariant($"backup of {taken:u}")),
        StudyEvent.RulesNoted { IsNewPolicy: true, AreNewOptOuts: true } =>
            new("rules-changed", "", "policy and opt-outs"),
        StudyEvent.RulesNoted { IsNewPolicy: true } => new("rules-changed", "", "policy"),
        StudyEvent.RulesNoted { AreNewOptOuts: true } => new("rules-changed", "", "opt-outs"),
        _ => null,
    };

    private static string GetApprovalKind(StudyEvent.StudyApproved approval, StudyLog before)
    {
        var last = before.FindStudy(approval.Study)?.Approval;
        var isRenewal = last?.Version == approval.Version && last.Snapshot != approval.Snapshot;
        return isRenewal ? "snapshot-renewed" : "study-approved";
    }
}
