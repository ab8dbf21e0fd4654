using System.Runtime.CompilerServices;
using FedActors.Hub.Faults;
using FedActors.Hub.Jobs;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Faults;
using FedActors.Runtime.Api;
using static FedActors.Runtime.Commands.OperatorRequest;

namespace FedActors.Hub.Api;

/// <summary>The hub's commands about rounds.</summary>
internal static class RoundCommands
{
    private static readonly TimeSpan MaxHoldTime = TimeSpan.FromSeconds(3);

    public static async Task<HubReply> ListAsync(
        OperatorHub hub, ListRounds request, CancellationToken cancellationToken)
    {
        var job = ReviewFilter.RequireRounds(await hub.JobAsync(request.Job, cancellationToken));
        var records = await hub.RecordsAsync(job, cancellationToken);
        return new RoundListing(job.Job.Name,
            [.. records.Committed.Select(RoundReport.Document)], [.. records.Failures.Select(RoundReport.Document)]);
    }

    public static async Task<HubReply> ShowAsync(
        OperatorHub hub, ShowRound request, CancellationToken cancellationToken)
    {
        var job = ReviewFilter.RequireRounds(await hub.JobAsync(request.Job, cancellationToken));
        var committed = (await hub.RecordsAsync(job, cancellationToken)).Committed;
        var round = request.Round;
        if (round < 1 || round > committed.Length)
            throw new FaultException(new Fault(HubFaults.RoundUnknown,
                $"Job '{job.Job.Name}' has committed no round '{request.Round}'.",
                job.Job.Name,
                    $"The job has committed {committed.Length} rounds. 'rounds explain' shows the open round."));
        return RoundReport.Document(committed[round - 1]);
    }

    public static async Task<HubReply> ExplainAsync(
        OperatorHub hub, ExplainRound request, CancellationToken cancellationToken)
    {
        var view = await hub.ViewAsync(cancellationToken);
        var job = ReviewFilter.RequireRounds(await hub.JobAsync(request.Job, cancellationToken));
        var asked = request.Round;
        // The rounds are in the database that has failed.
        if (asked is null && !job.Stage.IsOver() && hub.Storage() is { } storage)
            return RoundReport.Blocked(view, job, storage);
        var records = await hub.RecordsAsync(job, cancellationToken);
        var open = await hub.RoundAsync(job, cancellationToken);
        var newest = records.Committed.Length + (job.Stage == JobStage.Done ? 0 : 1);
        var round = asked ?? open?.Id.Round ?? newest;
        if (asked is not null && (round < 1 || round > records.Committed.Length + 1))
            throw new FaultException(new Fault(HubFaults.RoundUnknown,
                $"Job '{job.Job.Name}' has no round '{asked}'.", job.Job.Name,
                $"The job has committed {records.Committed.Length} rounds. The next round is "
                    + $"{records.Committed.Length + 1}."));
        return RoundReport.Explain(view, job, round, records, open);
    }

    public static async IAsyncEnumerable<HubReply> WatchAsync(
        OperatorHub hub, string? name, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var job = await hub.JobAsync(name, cancellationToken);
        var committed = 0;
        var failures = 0;
        var told = "";
        DateTimeOffset? heldSince = null;
        while (true)
        {
            job = await hub.JobAsync(job.Job.Name, cancellationToken);
            var records = await hub.RecordsAsync(job, cancellationToken);
            for (; failures < records.Failures.Length; failures++)
                yield return RoundReport.Document(records.Failures[failures]);
            heldSince = committed < records.Committed.Length ? heldSince ?? hub.Clock.GetUtcNow() : null;
            var isHolding = hub.Caller.MayReadResults && job.Stage == JobStage.Running;
            var shown = isHolding
                ? CountReported(records, hub.Clock.GetUtcNow() - heldSince)
                : records.Committed.Length;
            if (shown > committed)
                heldSince = null;
            for (; committed < shown; committed++)
                yield return RoundReport.Document(records.Committed[committed]);
            if (job.Stage.IsOver())
            {
                var start = JobResults.FindUnfinishedStart(await hub.ViewAsync(cancellationToken), job);
                yield return JobCommands.Describe(job, job.Job.Reason) with { UnfinishedStart = start };
                yield break;
            }
            var open = await hub.RoundAsync(job, cancellationToken);
            var view = await hub.ViewAsync(cancellationToken);
            var now = RoundReport.Now(view, job, open, hub.Storage());
            var json = now.ToJson().GetRawText();
            var isNews = json != told && (open is not null || !RoundReport.RunsFreely(view, job, hub.Storage()));
            var isInOrder = committed >= records.Committed.Length || hub.Clock.GetUtcNow() - heldSince > MaxHoldTime;
            if (isInOrder && isNews)
            {
                told = json;
                yield return now;
            }
            await hub.AwaitUpdatesAsync(job.Job.Name, cancellationToken);
        }
    }

    // A researcher's line waits for the letter about its round. The last round has none: the result describes it.
    private static int CountReported(JobProtocol.JobRecords records, TimeSpan? held)
    {
        var reported = records.Progress.Select(progress => progress.Round).DefaultIfEmpty().Max();
        var overdue = held > MaxHoldTime ? records.Committed.Length - 1 : 0;
        return Math.Min(records.Committed.Length, Math.Max(reported, overdue));
    }
}
