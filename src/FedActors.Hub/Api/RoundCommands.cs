using System.Runtime.CompilerServices;
using FedActors.Hub.Coordinators;
using FedActors.Hub.Faults;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Api;
using FedActors.Protocol.Faults;
using static FedActors.Infrastructure.Commands.OperatorRequest;

namespace FedActors.Hub.Api;

/// <summary>The hub's commands for rounds.</summary>
internal static class RoundCommands
{
    private static readonly TimeSpan MaxHoldTime = TimeSpan.FromSeconds(3);

    public static async Task<HubReply> ListAsync(
        OperatorHub hub, ListRounds request, CancellationToken cancellationToken)
    {
        var job = ReviewFilter.RequireRounds(await hub.GetJobAsync(request.Job, cancellationToken));
        var records = await hub.GetRecordsAsync(job, cancellationToken);
        return new RoundListing(job.Name,
            [.. records.Committed.Select(RoundReport.ToReply)], [.. records.Failures.Select(RoundReport.ToReply)]);
    }

    public static async Task<HubReply> ShowAsync(
        OperatorHub hub, ShowRound request, CancellationToken cancellationToken)
    {
        var job = ReviewFilter.RequireRounds(await hub.GetJobAsync(request.Job, cancellationToken));
        var committed = (await hub.GetRecordsAsync(job, cancellationToken)).Committed;
        var round = request.Round;
        if (round < 1 || round > committed.Length)
            throw new FaultException(new Fault(HubFaults.RoundUnknown,
                $"Job '{job.Name}' has committed no aggregation '{request.Round}'.",
                job.Name,
                    $"The job has committed {committed.Length} aggregations. 'rounds explain' shows the open one."));
        return RoundReport.ToReply(committed[round - 1]);
    }

    public static async Task<HubReply> ExplainAsync(
        OperatorHub hub, ExplainRound request, CancellationToken cancellationToken)
    {
        var view = await hub.GetViewAsync(cancellationToken);
        var job = ReviewFilter.RequireRounds(await hub.GetJobAsync(request.Job, cancellationToken));
        var requestedRound = request.Round;
        // The rounds are in the database that has failed.
        if (requestedRound is null && !job.Stage.IsOver() && hub.Storage() is { } storage)
            return RoundReport.CreateWaitingReply(view, job, storage);
        var records = await hub.GetRecordsAsync(job, cancellationToken);
        var open = await hub.GetRoundStatusAsync(job, cancellationToken);
        var newest = records.Committed.Length + (job.Stage == JobStage.Done ? 0 : 1);
        var round = requestedRound ?? open?.Id.Round ?? newest;
        if (requestedRound is not null && (round < 1 || round > records.Committed.Length + 1))
            throw new FaultException(new Fault(HubFaults.RoundUnknown,
                $"Job '{job.Name}' has no aggregation '{requestedRound}'.", job.Name,
                $"The job has committed {records.Committed.Length} aggregations. The next aggregation is "
                    + $"{records.Committed.Length + 1}."));
        return RoundReport.Explain(view, job, round, records, open);
    }

    public static async IAsyncEnumerable<HubReply> WatchAsync(
        OperatorHub hub, string? name, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var job = await hub.GetJobAsync(name, cancellationToken);
        var shownRounds = 0;
        var shownFailures = 0;
        var lastStatusJson = "";
        DateTimeOffset? heldSince = null;
        while (true)
        {
            job = await hub.GetJobAsync(job.Name, cancellationToken);
            var records = await hub.GetRecordsAsync(job, cancellationToken);
            // A job starts again after an update.
            shownRounds = Math.Min(shownRounds, records.Committed.Length);
            for (; shownFailures < records.Failures.Length; shownFailures++)
                yield return RoundReport.ToReply(records.Failures[shownFailures]);
            if (shownRounds < records.Committed.Length)
                heldSince ??= hub.Clock.GetUtcNow();
            else
                heldSince = null;
            var isHolding = hub.Caller.MayReadResults && job.Stage == JobStage.Running;
            var showableRounds = isHolding
                ? CountReported(records, hub.Clock.GetUtcNow() - heldSince)
                : records.Committed.Length;
            if (showableRounds > shownRounds)
                heldSince = null;
            for (; shownRounds < showableRounds; shownRounds++)
                yield return RoundReport.ToReply(records.Committed[shownRounds]);
            if (job.Stage.IsOver())
            {
                var start = JobResults.FindUnfinishedStart(await hub.GetViewAsync(cancellationToken), job);
                yield return JobCommands.Describe(job, job.Scheduled.Reason) with { UnfinishedStart = start };
                yield break;
            }
            var open = await hub.GetRoundStatusAsync(job, cancellationToken);
            var view = await hub.GetViewAsync(cancellationToken);
            var status = RoundReport.DescribeCurrentState(view, job, open, hub.Storage());
            var json = status.ToJson().GetRawText();
            var hasChanged = json != lastStatusJson
                && (open is not null || !RoundReport.IsUnblocked(view, job, hub.Storage()));
            var isInOrder = shownRounds >= records.Committed.Length || hub.Clock.GetUtcNow() - heldSince > MaxHoldTime;
            if (isInOrder && hasChanged)
            {
                lastStatusJson = json;
                yield return status;
            }
            await hub.WaitForUpdatesAsync(job.Name, cancellationToken);
        }
    }

    // The number of rounds that a researcher may be shown now. A round is held back until its encrypted progress report
    // arrives, or for at most MaxHoldTime. The last round has no report, because the result describes it.
    private static int CountReported(JobProtocol.JobRecords records, TimeSpan? heldFor)
    {
        var reported = records.Progress.Select(progress => progress.Round).DefaultIfEmpty().Max();
        var overdue = heldFor > MaxHoldTime ? records.Committed.Length - 1 : 0;
        return Math.Min(records.Committed.Length, Math.Max(reported, overdue));
    }
}
