using FedActors.Client.Sealed;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Numerics;
using FedActors.Runtime.Api;

namespace FedActors.Client.Connection;

/// <summary>Adds to the hub's replies what only a job's researchers can read: losses, tests, models, warnings, and the
/// reasons that follow from sums. Thread-safe.</summary>
internal sealed class ReplyOpener(HubEndpoint hub)
{
    // A console stays open for days, and each job may hold a result.
    private const int MostJobs = 256;

    private readonly LimitedCache<string, (SealedJob Job, SemaphoreSlim Turn)> _jobs = new(MostJobs);

    /// <summary>The reply as a researcher sees it.</summary>
    public async Task<HubReply> CompleteAsync(HubReply reply, CancellationToken cancel)
    {
        if (NameJob(reply) is not { } name)
            return reply;
        var (job, turn) = _jobs.GetOrAdd(name, () => (new SealedJob(hub, name), new SemaphoreSlim(1)));
        await turn.WaitAsync(cancel);
        try
        {
            // A stream has many lines for each letter.
            if (reply is not CommittedRound round || round.Round > job.Letters.Newest && !IsPast(round, job))
                await job.RefreshAsync(cancel);
            return Complete(reply, job);
        }
        finally
        {
            turn.Release();
        }
    }

    /// <summary>The result that an earlier reply has needed; null if none has.</summary>
    public OpenResult? FindResult(string job) =>
        _jobs.TryGet(job, out var known) && known.Job.Result is { Outcome.IsFinal: true } result ? result : null;

    // The last refresh came after a later round. So this one gets no letter.
    private static bool IsPast(CommittedRound round, SealedJob job) => round.Round < job.Committed - JobNews.MostRounds;

    private static string? NameJob(HubReply reply) => reply switch
    {
        CommittedRound round => round.Job,
        FailedAttempt attempt when attempt.Dropped.Any(LetterBox.IsSealed) => attempt.Job,
        RoundListing listing => listing.Job,
        RoundGrid grid => grid.Job,
        RoundExplanation explanation => explanation.Job,
        JobStatus status => status.Name,
        _ => null,
    };

    private static HubReply Complete(HubReply reply, SealedJob job) => reply switch
    {
        CommittedRound round => RoundFigures.Complete(round, job.Letters),
        FailedAttempt attempt => job.Letters.Reveal(attempt),
        RoundListing listing =>
            listing with { Rounds = [.. listing.Rounds.Select(round => RoundFigures.Complete(round, job.Letters))] },
        RoundGrid grid => grid with { Curves = RoundFigures.ListCurves(job.Letters.Rounds) },
        RoundExplanation explanation => explanation with
        {
            Committed = explanation.Committed is { } round ? RoundFigures.Complete(round, job.Letters) : null,
            FailedAttempts = [.. explanation.FailedAttempts.Select(job.Letters.Reveal)],
            DecryptedReason = job.Result?.Outcome.Fault?.ToString(),
            Warning = JoinWarnings(job),
        },
        JobDetails details => RevealEnd(AddModel(details, job), job),
        JobStatus status => RevealEnd(status, job),
        _ => reply,
    };

    private static JobStatus RevealEnd(JobStatus status, SealedJob job)
    {
        status = status with { Warning = JoinWarnings(job) };
        if (status.Fault?.ToFault() is not { } known)
            return status;
        var fault = known.Number == SumFaults.EndedBySum ? job.Result?.Outcome.Fault : job.Letters.Reveal(known);
        if (fault is null || fault == known)
            return status;
        return status with
        {
            Reason = $"{fault}",
            Code = fault.Code,
            Refused = fault.Number.IsRefusal(),
            Fault = FailureReply.Reason.From(fault),
        };
    }

    private static JobDetails AddModel(JobDetails details, SealedJob job)
    {
        var rounds = job.Letters.Rounds.ToList();
        var trained = rounds.FindAll(round => round.Iteration > 0);
        if (trained.Count > 0)
            details = details with { WeightsSha256 = $"{rounds[^1].Model}", ReportedRound = trained[^1].Iteration };

        var weights = job.Result?.Result?.WeightsSha256;
        if (trained.FindLast(round => $"{round.Model}" == weights) is { } kept && kept != trained[^1])
            details = details with { ModelRound = kept.Iteration, KeepsEarlierModel = true };

        var tests = rounds.Where(round => round.FindFigure(RoundFigure.ByHospitals)?.Round <= details.ModelRound)
            .Select(RoundFigures.DescribeEvaluation);
        return details with { Tested = tests.LastOrDefault(test => test is not null) };
    }

    private static string? JoinWarnings(SealedJob job) =>
        job.Result?.Result?.Warnings is [_, ..] warnings ? string.Join('\n', warnings) : null;
}
