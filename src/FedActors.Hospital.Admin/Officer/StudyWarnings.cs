using FedActors.Core.Steps;
using FedActors.Core.Studies;
using FedActors.Datasets.Faults;
using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Policy;
using FedActors.Hospital.Records;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Runners.Patients;
using FedActors.Web.Components;

namespace FedActors.Hospital.Admin.Officer;

/// <summary>The warnings that a data officer reads before a decision.</summary>
internal sealed class StudyWarnings(StudyReview review)
{
    private StudyEntry Study => review.Study;

    private bool AwaitsFirstDecision => review.Verdict == Verdict.Pending && !review.HasApproval;

    /// <inheritdoc cref="StudyReview.ListWarnings"/>
    public IEnumerable<string> List(JobEntry? job)
    {
        var warnings = new List<string>();
        if (review.ExplainAccess() is { } accessProblem)
            warnings.Add(accessProblem);
        var minPatients = Math.Max(review.RequestedVersion.Plan.MinimumCount, StudyPlan.DefaultMinimumCount);
        if (review.Patients < minPatients && review.Level > AccessLevel.Private)
            warnings.Add($"This hospital has fewer than {minPatients} patients, so any figure for this hospital alone "
                + "describes individual patients.");
        warnings.AddRange(review.Incidents.Select(incident => incident.Summarise()));
        warnings.AddRange(review.Unknown.Select(DescribeUnknown));
        warnings.AddRange(DescribeOtherRevisions());
        var arrived = Study.Jobs.Select(entry => entry.Signed.Compiled);
        warnings.AddRange(ListFileObstacles(review.RequestedVersion.Plan.Jobs.Concat(arrived)));
        if (review.MayApprove && review.ReadSources().FindObstacle() is { } sourceObstacle)
            warnings.Add($"The study cannot be approved now. {sourceObstacle}");
        warnings.AddRange(review.Obstacles.Select(fault => $"The study cannot be approved now. {FormatFault(fault)}"));
        if (review.Verdict != Verdict.Ended)
            warnings.AddRange(DescribeNewKeys());
        warnings.AddRange(review.Candidate?.Warnings ?? []);
        warnings.AddRange(ListHospitalChangeWarnings());
        if (review.ExplainKeptSnapshot() is { } snapshotNote)
            warnings.Add(snapshotNote);
        if (review.StudyLog.Restore is { } restore)
            warnings.AddRange(ListRestoreWarnings(restore));
        if (review.HasApproval)
            warnings.AddRange(ListSnapshotWarnings());
        AddPolicyWarnings(warnings, job);
        return warnings;
    }

    private void AddPolicyWarnings(List<string> warnings, JobEntry? decided)
    {
        try
        {
            var policy = review.Node.ReadPolicy();
            // Each further waiting job gets its warning on its own page.
            var waiting = review.WaitingJobs
                .Where((job, index) => index < PageFrame.UsualItems || job.Name == decided?.Name);
            foreach (var job in review.Planned.Concat(waiting.Select(review.Read)))
            {
                var name = job.Context.ShortName;
                warnings.AddRange(FindRefusals(job, policy).Select(why => $"The node will refuse job {name}. {why}"));
            }
            if (review.RequestedVersion.Plan.Budget is not null && policy is not null)
                warnings.AddRange(ListBudgetWarnings(policy));
        }
        catch (FaultException e)
        {
            warnings.Add(
                "Nothing leaves this hospital until its policy file is corrected, and the study's access level may "
                    + $"then turn out higher. {FormatFault(e.Faults[0])}");
        }
    }

    /// <summary>Why the node could not run these jobs when it last checked their files and environments.</summary>
    public IEnumerable<string> ListFileObstacles(params IEnumerable<CompiledJob> jobs)
    {
        var obstacles = new Lazy<Dictionary<string, string>>(new FileStore(review.Node.Data).ReadObstacles);
        foreach (var job in jobs.Where(job => !job.Terms.Files.IsEmpty).DistinctBy(job => job.Hash))
        {
            if (obstacles.Value.TryGetValue($"{job.Hash}", out var obstacle))
                yield return $"The node cannot run job {job.Terms.Name} now. {obstacle}";
        }
    }

    private static string DescribeUnknown(UnknownJob job) =>
        $"The node will decline the planned job {job.Name}, because it cannot read it. {job.Why.Code}: {job.Why.What} "
        + $"{job.Why.Fix} An approval covers only the other jobs. "
        + "If a later version can read the job, it counts as not planned.";

    private IEnumerable<string> DescribeOtherRevisions()
    {
        foreach (var job in review.Planned)
        {
            if (!Study.HasBegun(job) && job.RevisionFault is { } revisionFault)
                yield return $"The node cannot run the planned job {job.ShortName}. "
                    + $"{revisionFault.Code}: {revisionFault.What} {revisionFault.Fix}";
        }
    }

    private string FormatFault(Fault fault) => $"{(review.IsInBrowser ? BrowserAdvice.Adapt(fault) : fault)}";

    // The earlier result may be that of another study, so it does not matter whether this one has run a job.
    private IEnumerable<string> ListHospitalChangeWarnings()
    {
        var hasMissedVersion = Study.Versions[0].Study.Plan.Version > 1
            || Study.Versions.Exists(version => !version.Study.Plan.Hospitals.Contains(Study.Hospital));
        if (hasMissedVersion && AwaitsFirstDecision && review.Level > AccessLevel.Private)
            yield return "An amendment has added this hospital. The study's jobs may have run without it. Two results "
                + "without differential privacy, with and without this hospital, reveal its own totals.";
        if (review.Amendment?.Plan.Hospitals is not { } next)
            yield break;
        var differing = next.Except(review.Plan.Hospitals).Concat(review.Plan.Hospitals.Except(next)).ToList();
        if (differing.Count > 0)
            yield return "The amendment changes the hospitals, and each planned job may then run once more. Two "
                + "results without differential privacy, of this study or of another, can reveal the totals of "
                + $"{string.Join(", ", differing)}.";
    }

    /// <summary>Which members have a new key, and what an approval then means. Empty if no member has one.</summary>
    public IEnumerable<string> DescribeNewKeys()
    {
        var since = Study.WasApproved ? "the last approval" : "the study arrived";
        foreach (var key in review.NewKeys)
            yield return $"{key.Name} has received a new key since {since}. Its SHA-256 begins with "
                + $"{key.Key.ToString()[..16]}.";
        if (!review.NewKeys.IsEmpty)
            yield return "Nothing will be released for this study until you approve it with the new keys. "
                + "A person's new key can then also read the study's earlier results. Ask each owner first, for "
                + "example by telephone, whether the new key is theirs. 'fedactors members list' shows them the same "
                + "digits.";
    }

    private IEnumerable<string> ListRestoreWarnings(StudyEvent.Restored restore)
    {
        var start = restore.BackupAt is { } taken ? Invariant($"{taken:u}") : "the day of that copy";
        var gap = Invariant($"between {start} and {restore.At:u}");
        // A study from the gap arrives again, and looks new.
        if (AwaitsFirstDecision && restore.Loss?.HadLeft(Study) == true)
            yield return "This hospital refused or left this study, but the old copy lacks that decision. Do not "
                + "approve it unless the hospital wants to return.";
        if (AwaitsFirstDecision)
            yield return $"This node {restore.Describe()} and has lost everything {gap}. Check in your own files that "
                + "the hospital has not refused or left this study, or run its jobs, in that time. Also check that the "
                + "policy and the opt-out list are current.";
        if (AwaitsFirstDecision && restore.Loss is { } loss)
            yield return loss.Describe();
        if (Study.IsRestored)
            yield return $"Each job of this study needs your approval, because it may have run {gap}. A job that runs "
                + "again on different patients reveals the difference. A new study needs only one approval.";
        if (review.StudyLog.FindReconciliationFault(review.ReadLedger()?.ReconciledAt ?? -1) is { } unreconciled)
            yield return FormatFault(unreconciled);
    }

    private IEnumerable<string> ListSnapshotWarnings()
    {
        if (review.LacksSnapshot)
            yield return $"{DataFaults.SnapshotLost.Code()}: The study's snapshot is missing, so no job can run. "
                + "Restore the snapshots folder, or renew the snapshot in the console or with 'study renew "
                + $"{review.Plan.Name}'.";
        if (review.OptOutFault is { } change)
            yield return FormatFault(change);
        if (UnidentifiedSnapshot.Find(review.Node, Study, () => review.Node.Settings.Datasets) is { } unidentified)
            yield return FormatFault(unidentified);
        if (Study.Jobs.Exists(Study.IsOutdated))
            yield return "Earlier jobs of this study used an earlier snapshot. Each planned job may run once more. A "
                + "similar job without differential privacy reveals the patients who differ between the snapshots.";
        if (review.HasStoppedExploring)
            yield return "Exploratory jobs have stopped because the snapshot was renewed. "
                + "Approve the study again to allow them.";
    }

    private IEnumerable<string> ListBudgetWarnings(HospitalPolicy policy)
    {
        if (review.NeedsCount)
            yield return "The policy's nominal-patients is new, or lower than at the last approval. The study's jobs "
                + "with differential privacy wait until you approve it again.";
        if (review.Patients is { } patients && policy.CheckNominalPatients(patients) is { } misjudged)
            yield return FormatFault(misjudged);
        if (review.ReadLedger() is not { } ledger)
            yield break;
        if (review.StudyLog.Scope?.Scope.FindChange(ledger) is { } change)
            yield return FormatFault(change);
        if (review.IsUndecided && review.Forecast(ledger.OpenAccount(policy.Lifetime)).Refused is { } refused)
            yield return $"The node will refuse job {refused.ShortName}, because your lifetime privacy budget cannot "
                + "pay for it after the jobs before it.";
    }

    private IEnumerable<string> FindRefusals(StudyJob job, HospitalPolicy? policy)
    {
        if (FindMismatch(job.Run) is { } mismatch)
            yield return $"{mismatch}";
        if (policy is not null)
        {
            foreach (var refusal in PolicyTest.ListRefusals(policy, job, review.RequestedVersion.Plan.Hospitals.Length))
                yield return $"{refusal}";
            yield break;
        }
        if (PolicyRules.CheckSize(review.Node.Settings.Limits, job.Limits).Refusal is { } tooLarge)
            yield return $"{tooLarge}";
        if (job.HasNoise)
            yield return "This hospital has no policy file that allows it.";
    }

    private Fault? FindMismatch(AnalysisRun run)
    {
        try
        {
            if (review.Candidate is not null)
                JobColumns.Admit(run, review.Candidate.Snapshot.Dictionary);
            return null;
        }
        catch (FaultException e)
        {
            return e.Faults[0];
        }
    }
}
