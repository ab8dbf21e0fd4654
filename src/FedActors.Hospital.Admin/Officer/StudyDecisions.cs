using System.Collections.Immutable;
using FedActors.Core.Studies;
using FedActors.Datasets;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Faults;
using FedActors.Hospital.Records;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Admin.Officer;

/// <summary>
/// The data officer's decisions about a study, its amendments, its jobs and its results. An approval takes a snapshot
/// of the hospital's patients, and all jobs of the study read that snapshot.
/// </summary>
public sealed class StudyDecisions(DataOfficer officer)
{
    private readonly ApprovalChecks _checks = new(officer);

    /// <summary>Approves a study or its amendment, for the keys that its members have now. It also allows exploring
    /// again. An approved study keeps its snapshot, unless the amendment adds a column.</summary>
    /// <param name="acceptsDifference">Whether the snapshot may differ from an earlier one by only a few
    /// patients.</param>
    /// <returns>The study as it is now. It has a candidate if a snapshot was taken.</returns>
    /// <exception cref="FaultException">FA-8108: the study has ended. FA-8112: the snapshot differs too little.
    /// FA-8114: the officer has not named the version that waits.
    /// FA-8121: the officer has not seen a new key. FA-8132: the policy does not allow the study's access level.
    /// FA-6090: the policy declares far too few patients. FA-20nn: the dataset gives no snapshot.</exception>
    public StudyReview Approve(string name, bool acceptsDifference = false)
    {
        var review = officer.ReviewWithoutSnapshot(name);
        var plan = review.RequestedVersion.Plan;
        if (review.Verdict != Verdict.Ended)
        {
            _checks.RequireVersion(plan);
            _checks.RequireAccess(review.Study, review.RequestedVersion);
            _checks.RequireReadable(review.ReadSources());
        }
        var keys = _checks.AcceptKeys(review);
        if (review.NeedsSnapshot)
            return TakeSnapshot(review, plan, keys, acceptsDifference, isRenewal: false);
        if (review.Amendment is not null)
            SnapshotCandidate.RequireColumns(officer.Node, plan);
        _checks.RequireSeen(review);
        if (review.MayApprove)
            RecordIfUnchanged(review.Study, () => review.Study.Approval! with
            {
                At = officer.Now,
                Officer = officer.Name,
                Version = plan.Version,
                StopsExploring = false,
                NominalPatients = _checks.GetVerifiedNominalPatients(plan, review.Study.Approval.Patients),
                Warnings = "",
                Keys = keys,
                UnknownJobs = ListUnshownJobs(review.Study, review.RequestedVersion),
                Access = StudyAccess.DeriveLevel(plan, review.Planned),
                ExcludesNetworks = review.LacksEnvironment,
            });
        return officer.Review(plan.Name);
    }

    /// <summary>Gives an approved study today's patients. If they differ, the jobs that have begun end, and exploring
    /// stops until the next approval.</summary>
    /// <inheritdoc cref="Approve" path="/param|/returns|/exception"/>
    public StudyReview Renew(string name, bool acceptsDifference = false)
    {
        var study = officer.RequireApproved(name);
        _checks.RequireSeen(officer.ReviewWithoutSnapshot(name));
        return TakeSnapshot(
            officer.ReviewWithoutSnapshot(name), study.Plan, study.Keys, acceptsDifference, isRenewal: true);
    }

    /// <summary>Refuses the amendment that waits. The version in force stays approved.</summary>
    /// <param name="reason">The researchers read it.</param>
    /// <returns>Whether an amendment has waited, or was refused already.</returns>
    public bool RefuseAmendment(string name, string reason)
    {
        officer.AppendEvent(
            studyLog => officer.Find(studyLog, name) is { Approval: not null, Amendment.Plan.Version: var version }
            ? new StudyEvent.AmendmentRefused(officer.Now, name, version, officer.Name, reason)
            : null);
        return officer.Find(officer.StudyLog.Read(), name).RefusedAmendment is not null;
    }

    /// <summary>Lets the hospital sign the result that it holds for its officer.</summary>
    /// <exception cref="FaultException">FA-8114: no result of this job waits, or its copy is not the held one.
    /// </exception>
    public void Release(string name, string job)
    {
        var review = officer.ReviewWithoutSnapshot(name);
        var entry = review.HeldJobs.FirstOrDefault(held => held.Name == $"{name}.{job}");
        if (entry?.Held is null || new ResultStore(officer.Node.Data).ComputeHash(entry.Name) != entry.Held.Result)
            throw new FaultException(new Fault(HospitalFaults.DecisionImpossible,
                $"No result of job '{job}' is awaiting review, or this hospital's copy is missing.", name,
                "'study show' lists the pending results. If a copy is missing, check the disk and the node's log."));
        _checks.RequireSeen(review, entry);
        officer.AppendEvent(
            _ => new StudyEvent.ResultAccepted(officer.Now, entry.Name, entry.Held.Result, officer.Name));
    }

    /// <summary>
    /// Refuses a study, or withdraws from it. It counts before the next release. The snapshot is deleted.
    /// </summary>
    /// <param name="reason">The researchers read it.</param>
    /// <returns>Refused or withdrawn.</returns>
    public Verdict Refuse(string name, string reason)
    {
        officer.AppendEvent(
            studyLog => officer.Find(studyLog, name).Decisions.LastOrDefault() is StudyEvent.StudyRefused
            ? null
            : new StudyEvent.StudyRefused(officer.Now, name, officer.Name, reason));
        officer.Retention.DeleteUnusedSnapshots();
        return officer.Find(officer.StudyLog.Read(), name).FindVerdict(officer.Now);
    }

    /// <summary>Approves or refuses one job that has arrived. A refusal also stops a running job.</summary>
    /// <exception cref="FaultException">FA-8114: the study is not approved.
    /// FA-7093: no such job has arrived.</exception>
    public void DecideJob(string name, string job, bool isApproved, string reason)
    {
        var study = officer.RequireApproved(name);
        var entry = study.Jobs.Find(candidate => candidate.Name == $"{name}.{job}")
            ?? throw new FaultException(new Fault(
            JobFaults.UnknownJob, $"No job '{job}' has arrived for this study.", name,
            "'study show' lists its jobs."));
        if (isApproved)
        {
            _checks.RequireAccess(study, study.Signed, study.Read(entry, officer.Reader));
            _checks.RequireReadable(officer.ReviewWithoutSnapshot(name).ReadSources(entry.Signed.Compiled));
            _checks.RequireSeen(officer.ReviewWithoutSnapshot(name), entry);
        }
        officer.AppendEvent(_ => new StudyEvent.JobDecided(officer.Now, entry.Name, officer.Name, isApproved, reason));
        if (!isApproved)
            officer.Retention.DeleteJobFiles(officer.ReadStudy(name), confirmed: DateTimeOffset.UnixEpoch);
    }

    /// <summary>Stores a snapshot, records the approval with its hash, and deletes the snapshot that it replaces.
    /// </summary>
    internal void RecordSnapshot(StudyEntry reviewed, Snapshot snapshot, StudyEvent.StudyApproved approval)
    {
        using var draft = WriteSnapshotDraft(snapshot);
        RecordIfUnchanged(reviewed, () =>
        {
            draft.Publish();
            return approval with { Snapshot = draft.Hash, HasOneRowPerPatient = !snapshot.HasPatientIds };
        });
        officer.Retention.DeleteUnusedSnapshots();
    }

    private StudyReview TakeSnapshot(
        StudyReview review, StudyPlan plan, ImmutableArray<MemberKey> keys, bool acceptsDifference, bool isRenewal)
    {
        var study = review.Study;
        var name = plan.Name;
        if (plan.HasEnded(officer.Now) || study.FindVerdict(officer.Now) == Verdict.Ended)
            throw new FaultException(new Fault(
                StudyFaults.StudyEnded, study.DescribeEnd(), name, "The researchers can propose a new one."));
        var studyLog = officer.StudyLog.ReadOrThrow();
        var candidate = SnapshotCandidate.Take(officer.Node, studyLog, study, plan, officer.Snapshots);
        // Only the approval page shows the warnings about today's patients.
        if (!isRenewal)
            _checks.RequireSeen(officer.ReviewWithoutSnapshot(name) with { Candidate = candidate });
        var howToAccept =
            officer.IsInBrowser ? "go back and tick the box." : "repeat the command with --accept-difference.";
        if (!acceptsDifference && !candidate.Refusals.IsEmpty)
            throw new FaultException(new Fault(HospitalFaults.SnapshotsDiffer,
                $"Nothing was changed. {string.Join(' ', candidate.Refusals)}", name,
                $"Check the data, or wait until more patients differ. If you accept the risk, {howToAccept}"));
        var patients = candidate.Snapshot.Patients;
        var nominalPatients = _checks.GetVerifiedNominalPatients(plan, patients);
        var approval = new StudyEvent.StudyApproved(officer.Now, name, officer.Name, Snapshot: default, patients)
        {
            Version = plan.Version,
            Number = Math.Max(1, study.Snapshot.Number + (candidate.IsRenewal ? 1 : 0)),
            // The same job on other patients reveals the difference.
            StopsExploring = isRenewal && (candidate.IsRenewal || study.Approval!.StopsExploring),
            NominalPatients = nominalPatients,
            Warnings = string.Join(' ', candidate.Warnings),
            OptOuts = candidate.OptOuts.Hash,
            Keys = keys,
            UnknownJobs = ListUnshownJobs(study, isRenewal ? study.Signed : review.RequestedVersion),
            Access = isRenewal ? study.Approval!.Access : StudyAccess.DeriveLevel(plan, review.Planned),
            ExcludesNetworks = isRenewal ? study.Approval!.ExcludesNetworks : review.LacksEnvironment,
        };
        RecordSnapshot(study, candidate.Snapshot, approval);
        return officer.ReviewWithoutSnapshot(name) with { Candidate = candidate };
    }

    // A renewal or an amendment shows no earlier job. So a job that no approval could show still counts as not planned.
    private ImmutableArray<string> ListUnshownJobs(StudyEntry study, SignedStudy version)
    {
        var unknown = officer.Reader.ReadPlanned(version).Unknown.Select(job => job.Name);
        return [.. unknown.Union(study.Approval?.UnknownJobs ?? [])];
    }

    private SnapshotStore.Draft WriteSnapshotDraft(Snapshot snapshot)
    {
        try
        {
            return officer.Snapshots.Write(snapshot);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw DataOfficer.RefuseUnwritable("The snapshot", e);
        }
    }

    // A query can take minutes. An approval must not undo a colleague's withdrawal from that time.
    private void RecordIfUnchanged(StudyEntry reviewed, Func<StudyEvent> decide) => officer.AppendEvent(studyLog =>
    {
        var current = officer.Find(studyLog, reviewed.Plan.Name);
        if (current.Decisions.Count == reviewed.Decisions.Count && current.Newest.Hash == reviewed.Newest.Hash)
            return decide();
        throw new FaultException(new Fault(HospitalFaults.DecisionImpossible,
            "Someone else has just amended this study or made a decision on it.", reviewed.Plan.Name,
            "Run 'study show', and decide again."));
    });
}
