using System.Collections.Concurrent;
using FedActors.Hub.Scheduling;
using FedActors.Infrastructure.Faults;
using FedActors.Node.Configuration;
using FedActors.Node.Roles;
using FedActors.Protocol.Faults;

namespace FedActors.Node.Monitoring;

/// <summary>A hub's jobs that wait, or whose round takes very long. A paused job needs nobody.</summary>
internal sealed class StuckJobs(NodeOptions node, HubRole hub, TimeProvider clock) : IAlertSource
{
    private const string Job = "job";

    private readonly ConcurrentDictionary<string, (DateTimeOffset At, bool HasRun)> _starts = [];

    public IReadOnlyList<string> Kinds => [Job];

    public async Task<IReadOnlyList<Alert>> ListAsync(CancellationToken cancellationToken)
    {
        try
        {
            var view = await hub.Operators.AskAsync<SchedulerProtocol.View>(
                new SchedulerProtocol.ViewRequested(), cancellationToken);
            return [.. view.Jobs.Select(Describe).OfType<Alert>()];
        }
        catch (FaultException e) when (e.Faults[0].Number == InfrastructureFaults.NodeNotLeading)
        {
            return [];
        }
    }

    private Alert? Describe(SchedulerProtocol.JobView job)
    {
        if (job.Stage.IsOver())
        {
            _starts.TryRemove(job.Name, out _);
            return null;
        }
        var since = FindLastMove(job);
        var isDue = clock.GetUtcNow() - since >= node.Hub!.StuckAfter;
        if (job.Stage != JobStage.Waiting && !(job.Stage == JobStage.Running && isDue))
            return null;
        var name = job.Name;
        return new Alert(Job, name, since,
            Invariant($"Job {name} has committed no aggregation since {since:u}. 'fedactors rounds explain --job ")
            + Invariant($"{name}' shows why."))
        {
            IsDue = isDue,
        };
    }

    // A job moves when it is submitted, resumed, first runs, or commits a round. Failed attempts are no move.
    private DateTimeOffset FindLastMove(SchedulerProtocol.JobView job)
    {
        var start = _starts.GetValueOrDefault(job.Name);
        if (job.Stage == JobStage.Paused || job.Stage == JobStage.Running && !start.HasRun)
        {
            start = (clock.GetUtcNow(), HasRun: job.Stage == JobStage.Running);
            _starts[job.Name] = start;
        }
        var committed = job.Progress is { Committed: > 0 } progress ? progress.Since : default;
        return new[] { job.Scheduled.SubmittedAt, start.At, committed }.Max();
    }
}
