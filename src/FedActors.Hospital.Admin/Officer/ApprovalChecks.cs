using System.Collections.Immutable;
using FedActors.Core.Studies;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Admin.Officer;

/// <summary>
/// The preconditions of an approval: the officer has seen what is approved, and the hospital's policy allows it. Each
/// check throws a <see cref="FaultException"/> before anything is changed.
/// </summary>
internal sealed class ApprovalChecks(DataOfficer officer)
{
    private const int MaxSourcePolls = 600;

    // An amendment must not slip in between reading and deciding. The history that the officer has seen covers it too.
    public void RequireVersion(StudyReview review)
    {
        var plan = review.RequestedVersion.Plan;
        if (plan.Version == (officer.SeenVersion ?? (officer.SeenEntries is null ? 1 : plan.Version)))
            return;
        var why = officer.SeenVersion is { } seen
            ? $"You have read version {seen}, but the study is at version {plan.Version}."
            : "The study has been amended, so your decision must specify the version that you read.";
        var last = review.Study.History.FindLast(entry => HistoryText.FindJob(entry) is null)!;
        throw DecisionCheck.Refuse(review.Study, [last],
            $"{why} Read 'fedactors study show {plan.Name} --config {officer.Node.File}', then repeat this command "
                + "with --study-version N, where N is the version in that page's first line.");
    }

    // A page can stay open for an hour. Its button must not accept an unread warning.
    public void RequireSeen(StudyReview review, JobEntry? job = null)
    {
        if (officer.ReviewedPageHash?.EndsWith(review.HashWarnings(job), StringComparison.Ordinal) == false)
            throw new FaultException(new Fault(HospitalFaults.DecisionImpossible,
                "Nothing was changed. The warnings have changed since you opened the page.", "",
                "Open the page again, and read them."));
    }

    // Returns the keys of the approval. The stamp of a page covers the warnings, which name each new key.
    public ImmutableArray<MemberKey> AcceptKeys(StudyReview review)
    {
        var keys = review.NewKeys;
        var isSeen = officer.ReviewedPageHash is not null || officer.SeenKeys == review.NewKeysCode;
        if (!keys.IsEmpty && !isSeen && review.Verdict != Verdict.Ended)
            throw new FaultException(new Fault(JobFaults.KeyNotApproved,
                $"Nothing was changed. {string.Join(' ', review.Warnings.DescribeNewKeys())}", review.Plan.Name,
                $"To accept these keys, repeat the command with --new-keys {review.NewKeysCode}."));
        return [.. keys.UnionBy(review.Study.Keys, key => key.Name)];
    }

    // The node refuses such a job anyway. But the approval must not take effect later, when the policy is relaxed.
    public void RequireAccess(StudyEntry study, SignedStudy version, params StudyJob[] more)
    {
        var limits = officer.Node.ReadLimits();
        var jobs = study.ListJobsForAccessLevel(version, officer.Reader).Concat(more);
        var access = StudyAccess.Derive(version.Plan, jobs, limits.MinimumCount);
        if (access.Check(limits.MaximumAccess) is { } accessFault)
            throw new FaultException(accessFault with
            {
                What = $"Nothing was changed. {accessFault.What}",
                Where = officer.Node.Settings.Privacy?.Policy ?? officer.Node.File,
                Fix = "The researchers will see this reason and can request less access. Only if your hospital accepts "
                    + $"the risks on the study's page, {access.DescribePolicyChange(limits.MaximumAccess)}.",
            });
    }

    // Otherwise a researcher could hold a script back until the approval. A study arrives shortly before its files.
    public void RequireReadable(ScriptSources sources)
    {
        var mayWait = !officer.IsInBrowser && sources.FindMissing() is not null
            && OfficerLoginLink.IsRunning(officer.Node);
        for (var poll = 0; mayWait && poll < MaxSourcePolls && sources.FindMissing() is not null; poll++)
            Thread.Sleep(DataOfficer.PollInterval);
        if (sources.FindObstacle() is { } unread)
            throw new FaultException(new Fault(HospitalFaults.DecisionImpossible, $"Nothing was changed. {unread}", "",
                "You can approve only source code that your page shows. Its warnings say why the files are delayed. "
                    + "After a refusal, they are sent again with the researchers' next amendment."));
    }

    // Only an approval compares the true number of patients with the public one. A job's refusal would reveal it.
    public long GetVerifiedNominalPatients(StudyPlan plan, int patients)
    {
        if (plan.Budget is null)
            return 0;
        if (officer.Node.ReadPolicy() is not { } policy)
            return HospitalFacts.NoPolicy;
        if (policy.Understates(patients) is not { } fault)
            return policy.NominalPatients;
        throw new FaultException(fault with { Where = $"{officer.Node.Settings.Privacy!.Policy}: {fault.Where}" });
    }
}
