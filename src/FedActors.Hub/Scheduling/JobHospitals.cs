using System.Collections.Immutable;
using FedActors.Hub.Coordinators;
using FedActors.Hub.Services;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Hub.Scheduling;

/// <summary>
/// Tells a <see cref="JobLauncher"/> which hospitals are online and have approved its job, and whether there are enough
/// of them.
/// </summary>
/// <param name="name">The job's name.</param>
internal sealed class JobHospitals(SchedulerMachine scheduler, string name)
{
    /// <summary>The hospitals of an exact job's first sum. Empty before that sum. Null if only the coordinator knows
    /// them.</summary>
    public ImmutableArray<HospitalId>? Required { get; set; }

    /// <summary>Whether the job is known to have no committed round. If not, only the coordinator knows.</summary>
    public bool HasNoRounds { get; set; }

    /// <summary>Whether the job needs the same hospitals in all its sums.</summary>
    public bool IsExact => Job.Signed.Outline.IsExact;

    public SignedStudy Study => scheduler.State.FindStudy(Job.Signed.Study)!;

    public JobApprovals Approvals => scheduler.Relay.GetConsent(Job);

    /// <summary>The study's hospitals that are still members.</summary>
    public ImmutableArray<HospitalId> Members =>
        Study.Plan.Hospitals.RemoveAll(hospital => !HospitalSet.Contains(View.Members, hospital));

    /// <summary>The answers that decide about revisions. A suspended or revoked hospital holds no job back.</summary>
    public JobApprovals ActiveApprovals
    {
        get
        {
            var approvals = Approvals;
            var inactive = approvals.Hospitals.Except(Members).Union(View.Suspended);
            return approvals with { Answers = approvals.Answers.RemoveRange(inactive) };
        }
    }

    private ScheduledJob Job => scheduler.State.Find(name)!;

    private IHospitalView View => scheduler.Hub.Hospitals;

    public IEnumerable<HospitalId> ListAttached() => Members.Where(hospital => View.ExplainAbsence(hospital) is null);

    /// <summary>The members that are not suspended and have not refused the job.</summary>
    public ImmutableArray<HospitalId> ListWilling() =>
        Members.RemoveAll(View.Suspended.Contains).RemoveRange(Approvals.Refusing);

    /// <summary>Whether all attached hospitals have said if they approve the job.</summary>
    public bool HaveAnswered() => ListAttached().All(Approvals.Answers.ContainsKey);

    /// <summary>The attached hospitals that have approved the job, and are still receiving its files.</summary>
    public List<HospitalId> ListReceiving()
    {
        var answers = Approvals.Answers;
        return [.. ListAttached()
            .Where(hospital => answers.GetValueOrDefault(hospital)?.Number == JobFaults.FilesInTransit)];
    }

    /// <summary>Why no round can open now; null if one can.</summary>
    public Invitation.Blocked? FindObstacle() => FindAwaitedUpdates() ?? FindAbsence();

    /// <summary>Why too few hospitals are available now, whatever their revisions; null if there are enough.</summary>
    public Invitation.Blocked? FindAbsence()
    {
        var approvals = Approvals;
        return InviteWithout(
            hospital => View.ExplainAbsence(hospital) ?? approvals.ExplainAbsence(hospital)) as Invitation.Blocked;
    }

    /// <summary>FA-8136 if an update has ended the job's rounds for good; otherwise null.</summary>
    public Fault? FindInterruption()
    {
        if (!Job.Signed.Outline.HasNoise || ActiveApprovals.Interrupted is not [_, ..] updated)
            return null;
        return new Fault(StudyFaults.JobInterrupted,
            $"The job cannot continue, because {string.Join(", ", updated)} updated to a newer revision of its "
                + "analysis. What it has released stays spent.", "", "To run it again, give it a new name.");
    }

    /// <summary>Why the job can never begin, even if all absent hospitals return and all pending ones approve it. Null
    /// if it can still begin.</summary>
    public Fault? FindRefusal()
    {
        var approvals = Approvals;
        if (CheckAuthor() is { } fault)
            return fault;
        var lostHospitals = approvals.Refusing.Union(approvals.Hospitals.Except(Members)).ToHashSet();
        if (lostHospitals.Count == 0
            || InviteWithout(hospital => lostHospitals.Contains(hospital) ? "" : null) is Invitation.Complete)
            return null;
        var reasons = lostHospitals.Order()
            .GroupBy(id => approvals.Answers.GetValueOrDefault(id)?.Reason ?? "It is revoked.",
            (reason, hospitals) => $"{string.Join(", ", hospitals)}: {reason}");
        var rule = Job.Signed.NeedsAll ? "Every sum without differential privacy must include all hospitals of the "
            + "study."
            : "The job needs them.";
        var number = approvals.Refusing.Select(id => approvals.Answers[id].Number)
            .FirstOrDefault(faultNumber => faultNumber?.IsRefusal() == true);
        var fix = lostHospitals.Count < approvals.Hospitals.Length ? JobApprovals.WithoutThem
            : "Ask for less in a job with a new name, or ask the data officers.";
        if (number == JobFaults.CannotRunNetwork)
            fix = "Nothing was charged. Once the cause is fixed, submit the job again.";
        if (number == StudyFaults.OtherRevision)
            fix = "See docs/deploy/update.md.";
        if (approvals.Refusing.Any(id => approvals.Answers[id].Number == JobFaults.UnknownAnalysis))
            fix = $"Submit the job again when these hospitals have its analysis ({JobFaults.UnknownAnalysis.Code()}).";
        return new Fault(number ?? StudyFaults.ApprovalRefused,
            $"Some hospitals are not taking part in this job. {string.Join(' ', reasons)} {rule}", "", fix);
    }

    /// <summary>A sentence for the submitter; null if no hospital has refused and none is pending.</summary>
    public string? DescribeUnapproved()
    {
        var approvals = Approvals;
        var unapproved = approvals.Refusing.Union(approvals.Pending).Order()
            .Select(hospital => $"{hospital} ({approvals.ExplainAbsence(hospital)})");
        return unapproved.Any() ? $"It will start without {string.Join(", ", unapproved)}." : null;
    }

    // Even a job that tolerates dropouts waits, because it would lack these hospitals' patients from start to end.
    private Invitation.Blocked? FindAwaitedUpdates()
    {
        if (ActiveApprovals.Outdated is not [_, ..] outdated)
            return null;
        var names = outdated.Select(hospital => $"{hospital} (version {View.Describe(hospital).Version})");
        var number = StudyFaults.OtherRevision;
        return new Invitation.Blocked(number, $"{number.Code()}: The job starts when these hospitals have updated "
            + $"FedActors: {UntrustedText.Sanitize(string.Join(", ", names))}. Waiting costs no privacy budget.");
    }

    private Fault? CheckAuthor()
    {
        var signed = Job.Signed;
        if (scheduler.Hub.Identity.Roster.FindPerson(signed.Author) is not { } author)
            return new Fault(JobFaults.SignerUnknown, $"{signed.Author} is no longer a member.", "",
                "Another researcher in the study can submit the job under another name.");
        if (!author.Key.VerifyOnce(signed.Hash, signed.Signature))
            return new Fault(JobFaults.SignerUnknown, $"{signed.Author} signed the job with a previous key.", "",
                "Submit the job again when the officers have approved the new key. The job then continues.");
        return null;
    }

    private Invitation InviteWithout(Func<HospitalId, string?> explainAbsence)
    {
        // Only the coordinator knows the hospitals of an exact job that has begun. It names them when it has to wait.
        if (IsExact && Required is null && !Job.Signed.NeedsAll)
            return new Invitation.Complete([]);
        var candidates = new EligibleHospitals(Members, Approvals, View.Suspended, explainAbsence)
        {
            AwaitsAll = HasNoRounds && Job.Signed.Terms.Participation.StartsWithAll(),
        };
        return candidates.Invite(Job.Signed, Job.Signed.DrawsHospitals ? 1 : 0, Required ?? []);
    }
}
