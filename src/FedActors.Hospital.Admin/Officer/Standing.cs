using FedActors.Hospital.Approvals;
using FedActors.Hospital.Records;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;

namespace FedActors.Hospital.Admin.Officer;

/// <summary>Where a study or a job stands at this hospital. Every page and command takes it from here.</summary>
/// <param name="Word">For a badge or a table.</param>
/// <param name="Text">Why, in whole sentences.</param>
public sealed record Standing(string Word, string Text)
{
    /// <summary>The standing of the version that an approval would approve, and of the one in force.</summary>
    internal static Standing Find(StudyReview review)
    {
        var study = review.Study;
        var word = review switch
        {
            { NeedsDecision: true } => EnumText.Of(Verdict.Pending),
            { ExceedsPolicy: true } => EnumText.Of(Verdict.Refused),
            _ => study.Newest.Plan.FormatVerdict(review.Verdict),
        };
        if (review.Verdict == Verdict.Ended)
            return new(word, study.DescribeEnd());
        var last = study.Decisions.LastOrDefault() ?? study.Versions[^1];
        var entries = new[] { last, study.RefusedAmendment }.OfType<StudyEvent>().OrderByDescending(entry => entry.At);
        var sentences = entries.Select(entry => HistoryText.Describe(entry, study)).Prepend(DescribeOpenIssue(review));
        return new(word, string.Join(' ', sentences.OfType<string>()));
    }

    /// <param name="job">Null for a planned job that has not arrived.</param>
    public static Standing Find(StudyReview review, JobEntry? job)
    {
        if (job is null)
            return new("not submitted", "The researchers have not submitted it.");
        var (word, text) = FindOutcome(review, job) ?? FindEnd(review, job) ?? FindProgress(review, job);
        var decisions = review.Study.History
            .Where(entry => HistoryText.FindJob(entry) == job.Name && HistoryText.FindOfficer(entry) is not null);
        var sentences = decisions.Select(entry => HistoryText.Describe(entry, review.Study));
        return new(word, string.Join(' ', sentences.Prepend(text)));
    }

    private static string? DescribeOpenIssue(StudyReview review)
    {
        var inForce = $"Version {review.Plan.Version} stays approved.";
        return review switch
        {
            { IsAbovePolicy: true } => "The study needs a higher access level than your policy allows.",
            { Amendment: { } next, AccessFault: not null } =>
                $"Version {next.Plan.Version} needs a higher access level than your policy allows. {inForce}",
            { Amendment: { } next } => $"Version {next.Plan.Version} is awaiting a decision. {inForce}",
            { HasApproval: true, NewKeys.IsEmpty: false } => "The approval does not cover a member's new key.",
            { NeedsCount: true } => "The policy's nominal-patients has changed, so the study needs a new approval.",
            { IsUndecided: true } => $"Version {review.Plan.Version} is awaiting a decision.",
            { HasApproval: true, Study.RefusedAmendment: not null } => inForce,
            _ => null,
        };
    }

    // What the job has produced, or the officer's refusal. A result that has left stays so, whatever came afterwards.
    private static Standing? FindOutcome(StudyReview review, JobEntry job)
    {
        var results = new ResultStore(review.Node.Data);
        var isUnreleased = job.Held is not null && job.Held.Result != job.Accepted?.Result;
        var isRefused = job.Decision is { IsApproved: false };
        if (isUnreleased && isRefused)
            return new("withheld", "The researchers will not receive its result.");
        if (review.HeldJobs.Contains(job))
            return new("waiting", "Its result is awaiting your review.");
        if (!isUnreleased && results.FindFailure(job.Name) is { } failure)
            return new("failed", $"An aggregate caused the job to end. {failure}");
        if (!isUnreleased && results.Holds(job.Name))
            return review.Study.IsOutdated(job)
                ? new("outdated", "Its result is based on patients that you have since replaced.")
                : new("signed", "This hospital has signed its result. The researchers receive it unless another "
                    + "hospital's officer withholds it, which this node is not told.");
        return isRefused ? new("refused", "This hospital takes no further part in it.") : null;
    }

    private static Standing? FindEnd(StudyReview review, JobEntry job)
    {
        if (review.Verdict is Verdict.Withdrawn or Verdict.Refused)
            return new("stopped", review.Verdict == Verdict.Withdrawn
                ? "It was stopped by your withdrawal, without a result."
                : "It cannot run, because you have refused the study.");
        if (review.Verdict == Verdict.Ended)
            return new("ended", "The study ended before the job released a result.");
        if (review.Study.IsOutdated(job))
            return new("outdated", "It cannot continue, because you have replaced its patients.");
        if (review.HasEnded(job) && !review.IsWaiting(job))
            return new("ended", job.Begun is null
                ? "It ended at the hub before it began here."
                : "It failed or was aborted at the hub, without a result.");
        return null;
    }

    private static Standing FindProgress(StudyReview review, JobEntry job)
    {
        if (review.IsWaiting(job))
            return new("waiting", "It is awaiting your decision.");
        if (review.Verdict == Verdict.Pending)
            return new("waiting", "It is waiting for your decision about the study.");
        if (review.Study.TryRead(job, review.Reader) is not { } read)
            return new("blocked", "This node cannot read the job.");
        if (review.CheckAccess(read) is not null)
            return new("refused", "It needs a higher access level than your policy allows.");
        if (review.Limits is null)
            return new("blocked", "It is waiting until the policy file is corrected.");
        if (read.HasNoise && !review.StudyLog.Incidents.Stopping.IsEmpty)
            return new("blocked", "It is waiting until you have acknowledged an incident.");
        if (job.Begun is { } begun)
            return new("running", Invariant($"It started on {begun.At.UtcDateTime:yyyy-MM-dd HH:mm} UTC, ")
                + "and is running unless the hub has paused it.");
        var status = new JobApprovalStatus(review.Reader, review.Study, job, review.Roster);
        if (status.AwaitsAmendment && (status.FindExcess() is not null || status.ExplainRequiredDecision() is not null))
            return new("waiting", "It is waiting for your decision about the amendment.");
        if (review.OptOutFault is not null)
            return new("blocked", "It is waiting until the snapshot follows the opt-out list.");
        return new("not started", "It has not read any patient's data yet.");
    }
}
