using System.Collections.Immutable;
using FedActors.Core.Studies;
using FedActors.Datasets;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Admin.Officer;

/// <summary>
/// The data officer's decisions about a study, its amendments, its jobs and its results. An approval takes a snapshot
/// of the hospital's patients, and all jobs of the study read that snapshot. Each decision passes a
/// <see cref="DecisionCheck"/>, and fails with FA-8114 if it is stale.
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
        var check = new DecisionCheck(officer, DecisionKind.Approve);
        SnapshotCandidate? taken = null;
        check.Run(name, review => taken = Approve(review, check, acceptsDifference));
        return taken is null ? officer.Review(name) : officer.ReviewWithoutSnapshot(name) with { Candidate = taken };
    }

    /// <summary>Gives an approved study today's patients. If they differ, the jobs that have begun end, and exploring
    /// stops until the next approval.</summary>
    /// <inheritdoc cref="Approve(string, bool)" path="/param|/returns|/exception"/>
    public StudyReview Renew(string name, bool acceptsDifference = false)
    {
        SnapshotCandidate? taken = null;
        new DecisionCheck(officer, DecisionKind.Renew).Run(name, review =>
        {
            var study = officer.RequireApproved(name);
            _checks.RequireSeen(review);
            taken = TakeSnapshot(review, study.Plan, study.Keys, acceptsDifference, isRenewal: true);
        });
        return officer.ReviewWithoutSnapshot(name) with { Candidate = taken };
    }

    /// <summary>Refuses the version that waits. If that is an amendment, the version in force stays approved.</summary>
    /// <param name="reason">The researchers read it.</param>
    /// <returns>The study as it is now.</returns>
    /// <exception cref="FaultException">FA-8114: no version waits, or the officer has not named it.</exception>
    public StudyReview Refuse(string name, string reason)
    {
        var check = new DecisionCheck(officer, DecisionKind.Refuse, reason: reason);
        check.Run(name, review =>
        {
            var last = check.FindLast(review.Study)!;
            if (review.Amendment is null && HistoryText.FindReason(last) is not null)
            {
                NoteUnchanged(review, last);
                return;
            }
            if (!review.IsUndecided)
                throw DecisionCheck.Refuse(review.Study, [last], "No version is awaiting a decision. "
                    + (review.HasApproval ? "To leave the study, withdraw from it." : review.Study.DescribeEnd()));
            _checks.RequireVersion(review);
            check.Record(review.Study, () => review.Amendment is { Plan.Version: var version }
                ? new StudyEvent.AmendmentRefused(officer.Now, name, version, officer.Name, reason)
                : new StudyEvent.StudyRefused(officer.Now, name, officer.Name, reason));
        });
        officer.Retention.DeleteUnusedSnapshots();
        return officer.ReviewWithoutSnapshot(name);
    }

    /// <summary>Leaves a study, whatever its state. It counts before the next release. The snapshot is deleted.
    /// </summary>
    /// <inheritdoc cref="Refuse" path="/param|/returns"/>
    public StudyReview Withdraw(string name, string reason)
    {
        var check = new DecisionCheck(officer, DecisionKind.Withdraw, reason: reason);
        check.Run(name, review =>
        {
            if (review.Study.Decisions.LastOrDefault() is StudyEvent.StudyRefused earlier)
                NoteUnchanged(review, earlier);
            else
                check.Record(review.Study, () => new StudyEvent.StudyRefused(officer.Now, name, officer.Name, reason));
        });
        officer.Retention.DeleteUnusedSnapshots();
        return officer.ReviewWithoutSnapshot(name);
    }

    /// <summary>Lets the hospital sign the result that it holds for its officer.</summary>
    /// <exception cref="FaultException">FA-8114: no result of this job waits, or its copy is not the held one.
    /// </exception>
    public void Release(string name, string job)
    {
        var check = new DecisionCheck(officer, DecisionKind.Release, $"{name}.{job}");
        check.Run(name, review =>
        {
            var entry = RequireJob(review, job);
            var last = check.FindLast(review.Study);
            if (last is StudyEvent.ResultAccepted)
            {
                NoteUnchanged(review, last);
                return;
            }
            if (!review.MayRelease(entry))
                throw RefuseInState(review, entry, "Only a result that awaits review can be released. If this "
                    + "hospital's copy is missing, check the disk and the node's log.");
            _checks.RequireSeen(review, entry);
            check.Record(review.Study,
                () => new StudyEvent.ResultAccepted(officer.Now, entry.Name, entry.Held!.Result, officer.Name));
        });
    }

    /// <summary>Approves or refuses one job that has arrived. A refusal also stops a running job, and withholds a
    /// result that awaits review.</summary>
    /// <exception cref="FaultException">FA-8114: the study is not approved, or the result has left already.
    /// FA-7093: no such job has arrived.</exception>
    public void DecideJob(string name, string job, bool isApproved, string reason)
    {
        var check = isApproved
            ? new DecisionCheck(officer, DecisionKind.Approve, $"{name}.{job}")
            : new DecisionCheck(officer, DecisionKind.Refuse, $"{name}.{job}", reason);
        check.Run(name, review =>
        {
            var study = officer.RequireApproved(name);
            var entry = RequireJob(review, job);
            if (entry.Decision?.IsApproved == isApproved)
            {
                NoteUnchanged(review, entry.Decision);
                return;
            }
            if (isApproved)
            {
                _checks.RequireAccess(study, study.Signed, review.Read(entry));
                _checks.RequireReadable(review.ReadSources(entry.Signed.Compiled));
                _checks.RequireSeen(review, entry);
            }
            else if (!review.MayRefuse(entry))
                throw RefuseInState(review, entry, "A result that has left cannot be recalled. To stop further jobs, "
                    + "withdraw from the study.");
            check.Record(review.Study,
                () => new StudyEvent.JobDecided(officer.Now, entry.Name, officer.Name, isApproved, reason));
        });
        if (!isApproved)
            officer.Retention.DeleteJobFiles(officer.ReadStudy(name), confirmed: DateTimeOffset.UnixEpoch);
    }

    /// <summary>Stores a snapshot, records the approval with its hash, and deletes the snapshot that it replaces.
    /// </summary>
    internal void RecordSnapshot(StudyEntry reviewed, Snapshot snapshot, StudyEvent.StudyApproved approval)
    {
        using var draft = WriteSnapshotDraft(snapshot);
        new DecisionCheck(officer, DecisionKind.Approve).Record(reviewed, () =>
        {
            draft.Publish();
            return approval with { Snapshot = draft.Hash, HasOneRowPerPatient = !snapshot.HasPatientIds };
        });
        officer.Retention.DeleteUnusedSnapshots();
    }

    // Returns the snapshot that the approval has taken, if any.
    private SnapshotCandidate? Approve(StudyReview review, DecisionCheck check, bool acceptsDifference)
    {
        var plan = review.RequestedVersion.Plan;
        if (review.Verdict != Verdict.Ended)
        {
            _checks.RequireVersion(review);
            _checks.RequireAccess(review.Study, review.RequestedVersion);
            _checks.RequireReadable(review.ReadSources());
        }
        var keys = _checks.AcceptKeys(review);
        if (review.NeedsSnapshot)
            return TakeSnapshot(review, plan, keys, acceptsDifference, isRenewal: false);
        if (review.Amendment is not null)
            SnapshotCandidate.RequireColumns(officer.Node, plan);
        _checks.RequireSeen(review);
        if (!review.MayApprove)
        {
            NoteUnchanged(review, check.FindLast(review.Study)!);
            return null;
        }
        check.Record(review.Study, () => review.Study.Approval! with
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
        return null;
    }

    // A repeated command succeeds. The console's log is the node's, which must not quote a reason.
    private void NoteUnchanged(StudyReview review, StudyEvent standing)
    {
        if (officer.IsInBrowser)
            throw DecisionCheck.Refuse(review.Study, [standing], "There is nothing left to decide.");
        officer.Log($"Nothing was changed. {HistoryText.Describe(standing, review.Study)}");
    }

    private static JobEntry RequireJob(StudyReview review, string job) =>
        review.StudyLog.FindJob($"{review.Plan.Name}.{job}") ?? throw new FaultException(new Fault(
            JobFaults.UnknownJob, $"No job '{job}' has arrived for this study.", review.Plan.Name,
            "'study show' lists its jobs."));

    private static FaultException RefuseInState(StudyReview review, JobEntry job, string fix) => new(new Fault(
        HospitalFaults.DecisionImpossible, $"Nothing was changed. {Standing.Find(review, job).Text}", job.Name, fix));

    private SnapshotCandidate TakeSnapshot(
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
        return candidate;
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
}
