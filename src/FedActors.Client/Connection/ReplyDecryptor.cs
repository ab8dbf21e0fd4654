using FedActors.Client.Tracking;
using FedActors.Client.Verification;
using FedActors.Core.Results;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;
using FedActors.Protocol.Buffers;
using FedActors.Protocol.Faults;

namespace FedActors.Client.Connection;

/// <summary>
/// Completes the hub's replies for a researcher. The hub cannot read a job's losses, test metrics, model hashes and
/// warnings, or a failure that follows from its aggregates, because the hospitals encrypt these for the researchers.
/// This class fetches and decrypts them, and fills them into the reply. Thread-safe.
/// </summary>
internal sealed class ReplyDecryptor(HubEndpoint hub)
{
    // A console stays open for days, and each job may hold a result.
    private const int MaxCachedJobs = 256;

    private readonly LruCache<string, CachedJob> _jobs = new(MaxCachedJobs);

    /// <summary>Returns the reply with its decrypted values. A reply that needs none is returned as it is.</summary>
    public async Task<HubReply> CompleteAsync(HubReply reply, CancellationToken cancellationToken)
    {
        if (FindJobName(reply) is not { } name)
            return reply;
        var (job, gate) = _jobs.GetOrAdd(name, () => new CachedJob(new DecryptedJob(hub, name), new SemaphoreSlim(1)));
        await gate.WaitAsync(cancellationToken);
        try
        {
            if (NeedsRefresh(reply, job))
                await job.RefreshAsync(cancellationToken);
            return Complete(reply, job);
        }
        finally
        {
            gate.Release();
        }
    }

    /// <summary>Describes a completed reply of <c>job watch</c> in the researchers' words.</summary>
    public async Task<VerifiedReply> AddProgressAsync(
        VerifiedReply reply, JobProgressTracker tracker, CancellationToken cancellationToken)
    {
        if (reply.Document is not CommittedRound round)
            return reply;
        var records = await ListRecordsAsync(round.Job, tracker.Reported, round.Round, cancellationToken);
        var progress = tracker.Add(round, records);
        var text = $"{progress}\n{RoundText.DescribeFailures(round)}".TrimEnd();
        return reply with { Progress = progress, Text = text };
    }

    /// <summary>The hospitals' records of these aggregations, as far as earlier replies have decrypted them.</summary>
    public async Task<List<RoundRecord>> ListRecordsAsync(
        string job, int after, int last, CancellationToken cancellationToken)
    {
        if (!_jobs.TryGet(job, out var cached))
            return [];
        await cached.Gate.WaitAsync(cancellationToken);
        try
        {
            return [.. cached.Decrypted.Inbox.Rounds.Where(record =>
                record.Id.Round > after && record.Id.Round <= last)];
        }
        finally
        {
            cached.Gate.Release();
        }
    }

    /// <summary>A job's final result, if it was already decrypted for an earlier reply; otherwise null.</summary>
    public DecryptedResult? FindResult(string job) =>
        FindReleased(job) is { Outcome.IsFinal: true } result ? result : null;

    /// <summary>As <see cref="FindResult"/>, but also the last model of a job that has ended early.</summary>
    public DecryptedResult? FindReleased(string job) =>
        _jobs.TryGet(job, out var cached) ? cached.Decrypted.Result : null;

    // Null if the reply needs no decrypted value.
    private static string? FindJobName(HubReply reply) => reply switch
    {
        CommittedRound round => round.Job,
        FailedAttempt attempt when attempt.Dropped.Any(ProgressInbox.IsSealed) => attempt.Job,
        RoundListing listing => listing.Job,
        RoundGrid grid => grid.Job,
        RoundExplanation explanation => explanation.Job,
        JobStatus status => status.Name,
        _ => null,
    };

    // One refresh fetches the progress of many rounds. So a stream of rounds does not need a request for each.
    private static bool NeedsRefresh(HubReply reply, DecryptedJob job)
    {
        if (reply is not CommittedRound round)
            return true;
        var isDecrypted = round.Round <= job.Inbox.Newest;
        // The last refresh came long after this round, so no report about it will follow.
        var isTooOld = round.Round < job.Committed - JobProgressReport.MaxRounds;
        return !isDecrypted && !isTooOld;
    }

    private static HubReply Complete(HubReply reply, DecryptedJob job) => reply switch
    {
        CommittedRound round => WithMetrics(round, job),
        FailedAttempt attempt => job.Inbox.Reveal(attempt),
        RoundListing listing => listing with { Rounds = [.. listing.Rounds.Select(round => WithMetrics(round, job))] },
        RoundGrid grid => grid with { Curves = RoundRecordFormatter.ListCurves(job.Inbox.Rounds) },
        RoundExplanation explanation => CompleteExplanation(explanation, job),
        JobDetails details => CompleteStatus(WithModelDetails(details, job), job),
        JobStatus status => CompleteStatus(status, job),
        _ => reply,
    };

    private static CommittedRound WithMetrics(CommittedRound round, DecryptedJob job) =>
        RoundRecordFormatter.WithReportedMetrics(round, job.Inbox);

    private static RoundExplanation CompleteExplanation(RoundExplanation explanation, DecryptedJob job) =>
        explanation with
        {
            Committed = explanation.Committed is { } round ? WithMetrics(round, job) : null,
            FailedAttempts = [.. explanation.FailedAttempts.Select(job.Inbox.Reveal)],
            DecryptedReason = job.Result?.Outcome.Fault?.ToString(),
            Warning = JoinWarnings(job),
        };

    // Adds the warnings. If the job has failed, the decrypted reason replaces the hub's placeholder.
    private static JobStatus CompleteStatus(JobStatus status, DecryptedJob job)
    {
        status = status with { Warning = JoinWarnings(job) };
        if (status.Fault?.ToFault() is not { } hubFault)
            return status;
        var isInResult = hubFault.Number == SumFaults.EndedBySum;
        var fault = isInResult ? job.Result?.Outcome.Fault : job.Inbox.Reveal(hubFault);
        if (fault is null || fault == hubFault)
            return status;
        return status with
        {
            Reason = $"{fault}",
            Code = fault.Code,
            Refused = fault.Number.IsRefusal(),
            Fault = FailureReply.Reason.From(fault),
        };
    }

    // Adds the newest model's hash, the round whose model the result holds, and the last evaluation up to that round.
    private static JobDetails WithModelDetails(JobDetails details, DecryptedJob job)
    {
        var rounds = job.Inbox.Rounds.ToList();
        var trainingRounds = rounds.FindAll(round => round.Iteration > 0);
        if (trainingRounds.Count > 0)
            details = details with
            {
                WeightsSha256 = $"{rounds[^1].Model}",
                ReportedRound = trainingRounds[^1].Iteration,
            };

        // A job can keep its best model instead of its last one.
        var resultHash = job.Result?.Result?.WeightsSha256;
        var keptRound = trainingRounds.FindLast(round => $"{round.Model}" == resultHash);
        if (keptRound is not null && keptRound != trainingRounds[^1])
            details = details with { ModelRound = keptRound.Iteration, KeepsEarlierModel = true };

        var evaluations = rounds
            .Where(round => round.FindFigure(RoundFigure.ByHospitals)?.Round <= details.ModelRound)
            .Select(RoundRecordFormatter.DescribeEvaluation);
        return details with { Tested = evaluations.LastOrDefault(evaluation => evaluation is not null) };
    }

    private static string? JoinWarnings(DecryptedJob job) =>
        job.Result?.Result?.Warnings is [_, ..] warnings ? string.Join('\n', warnings) : null;

    /// <param name="Gate">Admits one call at a time, because <see cref="DecryptedJob"/> is not thread-safe.</param>
    private sealed record CachedJob(DecryptedJob Decrypted, SemaphoreSlim Gate);
}
