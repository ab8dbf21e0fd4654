using System.Collections.Immutable;
using Akka.Actor;
using FedActors.Core.Results;
using FedActors.Core.Steps;
using FedActors.Hub.Coordinators;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Messages;

namespace FedActors.Simulation.Federation;

/// <summary>Joins the hub's news of the simulated job with the hospitals' records of its rounds. It also notices when
/// an actor stops. Parent: the run. Children: none.</summary>
internal sealed class JobFollower : ReceiveActor
{
    /// <summary>Run → follower. The job cannot go on without one of these actors.</summary>
    public sealed record WatchAll(ImmutableArray<IActorRef> Actors);

    /// <summary>Run → follower. The run stops this agent on purpose.</summary>
    public sealed record Replaced(IActorRef Crashed, IActorRef Restarted);

    private readonly Action<FederationProgress> _watch;
    private readonly TaskCompletionSource<SchedulerEvent.JobEnded> _end;
    private readonly List<CommittedSum> _committed = [];
    private ImmutableList<RoundRecord> _folded = [];
    private int? _committedBefore;
    private int? _reported;                                                         // null before the first news

    /// <param name="watch">Receives the news, one at a time.</param>
    /// <param name="end">Fails if the job cannot go on.</param>
    public JobFollower(Action<FederationProgress> watch, TaskCompletionSource<SchedulerEvent.JobEnded> end)
    {
        _watch = watch;
        _end = end;
        Receive<WatchAll>(all =>
        {
            foreach (var actor in all.Actors)
                Context.Watch(actor);
        });
        Receive<Replaced>(agent =>
        {
            Context.Unwatch(agent.Crashed);
            Context.Watch(agent.Restarted);
        });
        Receive<JobProtocol.IJobMessage>(Follow);
        Receive<JobHistory>(history =>
        {
            _folded = history.Rounds;
            ReportRounds();
        });
        Receive<SchedulerEvent.JobEnded>(ended => end.TrySetResult(ended));

        // A hub waits for its database. A person who simulates wants to hear of the trouble.
        Receive<SchedulerProtocol.Stalled>(stalled => FailWithLostJournal(stalled.Reason));
        Receive<Terminated>(stopped =>
            FailWithLostJournal($"The {stopped.ActorRef.Path.Name} stopped: its journal cannot be read or written."));
    }

    // Without this, an error in the caller's code would leave the run waiting forever.
    protected override void PreRestart(Exception reason, object message) => _end.TrySetException(reason);

    private void Follow(JobProtocol.IJobMessage report)
    {
        switch (report)
        {
            // After a failed attempt, the job starts again with all its rounds.
            case JobProtocol.JobStarted started:
                _committedBefore ??= started.Committed.Length;
                _committed.Clear();
                _committed.AddRange(started.Committed);
                break;
            case JobProtocol.RoundReported reported:
                _committed.Add(reported.Record);
                break;
            case JobProtocol.AttemptReported attempt:
                _watch(new FederationProgress.AttemptLost(attempt.Id, attempt.Number, attempt.Reason));
                break;
            case JobProtocol.JobFailed failed when failed.Fault.Number == FileFaults.JournalFailed:
                FailWithLostJournal(failed.Fault.What);
                break;
        }
        ReportRounds();
    }

    private void ReportRounds()
    {
        var known = Math.Min(_committed.Count, _folded.Count);
        if (_reported is null && known >= _committedBefore)
        {
            _reported = _committedBefore;
            _watch(new FederationProgress.Started([.. Enumerable.Range(0, _reported.Value).Select(Describe)]));
        }
        for (; _reported < known; _reported++)
            _watch(new FederationProgress.RoundEnded(Describe(_reported.Value)));
    }

    private RoundRecord Describe(int index) => _folded[index].Complete(_committed[index]);

    private void FailWithLostJournal(string what) => _end.TrySetException(new FaultException(new Fault(
        FileFaults.JournalFailed, what, "",
        "Check that the folder is writable and has free space, and that no other program is using state.db. Then run "
            + "the same command again.")));
}
