using FedActors.Infrastructure.Api;
using FedActors.Protocol.Faults;
using static FedActors.Infrastructure.Commands.OperatorRequest;

namespace FedActors.Infrastructure.Commands;

/// <summary>Formats job status for display.</summary>
internal static class JobStatusText
{
    public static string Write(JobAccepted accepted) => accepted.New
        ? $"Job '{accepted.Job}' was accepted. {accepted.Notice}".TrimEnd()
        : $"Job '{accepted.Job}' was already accepted. Nothing was changed.";

    public static string Write(OperatorRequest request, JobChanged changed)
    {
        var outcome = (request, changed.New) switch
        {
            (AbortJob, true) => "will end. The hub first closes any open aggregation",
            (AbortJob, false) => "has already ended or is about to end. Nothing was changed",
            (PauseJob, true) => "will pause. The hub first closes any open aggregation",
            (PauseJob, false) => "is already paused. Nothing was changed",
            (_, true) => "is resumed",
            (_, false) => "is not paused. Nothing was changed",
        };
        return $"Job '{changed.Job}' {outcome}.";
    }

    public static string Format(JobListing listing, DateTimeOffset now)
    {
        if (listing.Jobs.IsEmpty)
            return "There are no jobs.";
        var rows = listing.Jobs.Select(string[] (job) =>
            [job.Name, job.State, DescribeProgress(job, now),
                Invariant($"{job.SubmittedAt:u}"), job.SubmittedBy, job.Reason]);
        return TerminalTable.Of(["JOB", "STAGE", "PROGRESS", "SUBMITTED", "BY", "REASON"], rows);
    }

    public static IEnumerable<string?> ListLines(JobDetails job)
    {
        yield return $"Job {job.Name}: {job.State}";
        yield return job.Reason;
        yield return job.Result?.Describe(job.IsOver);
        yield return Invariant($"Submitted {job.SubmittedAt:u} by {job.SubmittedBy}");
        var requiredHospitals = job.MinimumHospitals is { } minimum ? $"at least {minimum}" : "all of its";
        yield return $"Analysis: {job.Method}, with {requiredHospitals} hospitals in each aggregation";
        yield return $"Privacy: {job.Privacy}";
        yield return $"Plan hash {job.PlanHash}";
        var whyHidden = job.IsOver ? RoundText.NeverReleased : RoundText.UnderReview;
        yield return job.CommittedRounds is null
            ? whyHidden
            : $"Committed: {job.CommittedRounds} aggregations. Failed attempts: {job.FailedAttempts}";
        // Progress comes at most once a second. So an export can have a later model.
        if (job.WeightsSha256 is { } model)
            yield return $"Newest model: {model}, reported after training round {job.ReportedRound}";
        if (job.KeepsEarlierModel)
            yield return $"The job keeps the model of training round {job.ModelRound}.";
        if (job.Tested is { } tested)
            yield return $"Evaluated by the hospitals: {tested}";
        yield return FormatUnfinishedStartWarning(job.UnfinishedStart);
        yield return job.Warning;
    }

    public static string? FormatUnfinishedStartWarning(string? unfinishedJob) => unfinishedJob is null
        ? null
        : $"{JobFaults.JobNotDone.Code()}: This job starts from the model of job {unfinishedJob}, which is not done.";

    private static string DescribeProgress(JobStatus job, DateTimeOffset now)
    {
        if (job is not { Committed: { } committed, Since: { } since, Rounds: > 0 })
            return "";
        var perRound = job.SecondsPerRound is { } seconds ? $", {TimeText.WriteDuration(seconds)} per round" : "";
        var ofTotal = job.Exact || job.Stage == "done" ? "" : $" of at most {job.Rounds}";
        if (job.State == "running" && committed < job.Rounds)
            return $"training round {committed + 1}{ofTotal} for "
                + $"{TimeText.WriteDuration((now - since).TotalSeconds)}{perRound}";
        return $"{committed}{ofTotal} training rounds{perRound}";
    }
}
