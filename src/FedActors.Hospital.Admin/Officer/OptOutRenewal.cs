using FedActors.Hospital.Approvals;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Admin.Officer;

/// <summary>
/// Applies a changed list of opt-outs to an approved study, where that needs no officer. Two snapshots that differ by
/// one patient can reveal that patient, so the node renews a snapshot only if no result could be compared with it.
/// </summary>
public sealed class OptOutRenewal(DataOfficer officer)
{
    /// <summary>Runs the dataset's query, and returns whether the study's new jobs can now begin.</summary>
    /// <exception cref="FaultException">The list, the dataset or the study log cannot be used now.</exception>
    public bool TryApply(string name)
    {
        var study = officer.RequireApproved(name);
        var approval = study.Approval!;
        var studyLog = officer.StudyLog.ReadOrThrow();
        var today = SnapshotCandidate.Take(officer.Node, studyLog, study, study.Plan, officer.Snapshots);
        if (today.Snapshot.HasAllPatientsOf(officer.Snapshots.Open(approval.Snapshot)))
        {
            officer.AppendEvent(
                _ => new StudyEvent.OptOutsChecked(officer.Now, name, approval.Snapshot, today.OptOuts.Hash));
            return true;
        }

        if (study.MayHaveReleased || CanCompareWithAnother(study, studyLog)
            || SnapshotCandidate.HasLostMost(today.Snapshot, approval.Patients))
            return false;
        var patients = today.Snapshot.Patients;
        // Nobody has seen a result of the former snapshot, so the new one takes its number.
        officer.Decisions.RecordSnapshot(study, today.Snapshot, approval with
        {
            At = officer.Now,
            Officer = officer.Name,
            Version = study.Plan.Version,
            Patients = patients,
            NominalPatients = new ApprovalChecks(officer).GetVerifiedNominalPatients(study.Plan, patients),
            Warnings = "",
            OptOuts = today.OptOuts.Hash,
        });
        return true;
    }

    // An exact result of this study could be compared with an exact result that another study already has.
    private bool CanCompareWithAnother(StudyEntry study, StudyLog studyLog)
    {
        var jobs = study.ListJobsForAccessLevel(study.Signed, officer.Reader);
        if (study.Plan.Explore.Jobs == 0 && jobs.All(job => job.IsProvablyPrivate))
            return false;
        var others = studyLog.Studies.Where(other => other.Plan.Dataset == study.Plan.Dataset);
        return others.SelectMany(other => other.Jobs).Any(job => job.Begun is not null && !job.Signed.Outline.HasNoise);
    }
}
