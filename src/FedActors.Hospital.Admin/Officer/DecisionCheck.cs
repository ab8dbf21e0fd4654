using FedActors.Hospital.Approvals;
using FedActors.Hospital.Faults;
using FedActors.Protocol.Faults;

namespace FedActors.Hospital.Admin.Officer;

internal enum DecisionKind { Approve, Renew, Release, Refuse, Withdraw }

/// <summary>
/// The check that every decision about a study or a job passes, in the console and on the command line. A decision
/// counts only if the officer has seen each entry of the <see cref="StudyEntry.History"/> that concerns it. A command
/// that does not say what its officer has seen may not reverse a colleague's decision.
/// </summary>
/// <param name="job">STUDY.JOB; null for a decision about the study.</param>
/// <param name="reason">Null unless the decision is a refusal or a withdrawal.</param>
internal sealed class DecisionCheck(DataOfficer officer, DecisionKind kind, string? job = null, string? reason = null)
{
    /// <summary>Carries out the decision, unless the same officer has just done so.</summary>
    /// <param name="decide">Ends with <see cref="Record"/>.</param>
    /// <exception cref="FaultException">FA-8114: the decision is stale.</exception>
    public void Run(string name, Action<StudyReview> decide)
    {
        var review = officer.ReviewWithoutSnapshot(name);
        var seen = officer.SeenEntries ?? review.Study.History.Count;
        try
        {
            RequireSeen(review.Study, seen);
            if (officer.SeenEntries is null)
                RequireNoReversal(review.Study);
            decide(review);
        }
        // A query can take minutes, so the second of two clicks may notice the first one at any point.
        catch (FaultException e) when (e.Faults[0].Number == HospitalFaults.DecisionImpossible)
        {
            var study = officer.ReadStudy(name);
            if (IsRepeat(study, seen))
                return;
            RequireSeen(study, seen);
            throw;
        }
    }

    /// <summary>Appends the decision under the study log's lock, unless it has become stale since the review.</summary>
    public void Record(StudyEntry reviewed, Func<StudyEvent> decide) => officer.AppendEvent(studyLog =>
    {
        RequireSeen(officer.Find(studyLog, reviewed.Plan.Name), reviewed.History.Count);
        return decide();
    });

    /// <summary>The newest entry about the decision's own subject; null for a job without one.</summary>
    public StudyEvent? FindLast(StudyEntry study) => study.History.FindLast(entry => HistoryText.FindJob(entry) == job);

    /// <summary>FA-8114, for a decision that these entries rule out.</summary>
    public static FaultException Refuse(StudyEntry study, IEnumerable<StudyEvent> entries, string fix)
    {
        var news = entries.Select(entry => HistoryText.Describe(entry, study));
        return new FaultException(new Fault(
            HospitalFaults.DecisionImpossible, string.Join(' ', news.Prepend("Nothing was changed.")), "", fix));
    }

    private void RequireSeen(StudyEntry study, int seen)
    {
        var unseen = ListUnseen(study, seen);
        if (unseen.Count > 0 || seen < 0 || seen > study.History.Count)
            throw Refuse(study, unseen, "What you read is out of date. Run 'study show' and decide again.");
    }

    private void RequireNoReversal(StudyEntry study)
    {
        var last = FindLast(study);
        var isColleague = HistoryText.FindOfficer(last) is { } decider && decider != officer.Name;
        var isReversal = (kind, last) is (DecisionKind.Approve, StudyEvent.StudyRefused)
            or (DecisionKind.Approve, StudyEvent.JobDecided { IsApproved: false })
            or (DecisionKind.Refuse, StudyEvent.JobDecided { IsApproved: true });
        if (isColleague && isReversal)
            throw Refuse(study, [last!], $"To overrule this, repeat the command with --seen {study.History.Count}.");
    }

    private List<StudyEvent> ListUnseen(StudyEntry study, int seen) => [.. study.History.Skip(seen).Where(Concerns)];

    // No researcher may keep an officer from a withdrawal, or from a decision about a job, by sending amendments.
    private bool Concerns(StudyEvent entry)
    {
        if (HistoryText.FindJob(entry) is { } subject)
            return subject == job;
        if (job is not null)
            return entry is not (StudyEvent.StudyReceived or StudyEvent.AmendmentRefused);
        return kind != DecisionKind.Withdraw || HistoryText.FindOfficer(entry) is not null;
    }

    // Whether this very decision is the first news since the officer looked, and nobody has decided after it.
    private bool IsRepeat(StudyEntry study, int seen)
    {
        if (seen < 0 || ListUnseen(study, seen) is not [var first, .. var later])
            return false;
        if (later.Exists(entry => HistoryText.FindOfficer(entry) is not null))
            return false;
        var isOwn = HistoryText.FindOfficer(first) == officer.Name && HistoryText.FindJob(first) == job;
        return isOwn && HistoryText.FindReason(first) == reason && IsOfKind(first, study);
    }

    private bool IsOfKind(StudyEvent entry, StudyEntry study) => (kind, entry) switch
    {
        (DecisionKind.Approve, StudyEvent.StudyApproved e) => !e.StopsExploring && study.Amendment is null,
        (DecisionKind.Renew, StudyEvent.StudyApproved e) =>
            study.Approvals.Count(approval => approval.Version == e.Version) > 1,
        (DecisionKind.Approve or DecisionKind.Refuse, StudyEvent.JobDecided) => true,
        (DecisionKind.Release, StudyEvent.ResultAccepted) => true,
        (DecisionKind.Refuse, StudyEvent.AmendmentRefused) => true,
        (DecisionKind.Refuse or DecisionKind.Withdraw, StudyEvent.StudyRefused) => true,
        _ => false,
    };
}
