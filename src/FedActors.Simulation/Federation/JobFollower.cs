using System.Collections.Immutable;
using Akka.Actor;
using FedActors.Hub.Jobs;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Messages;

namespace FedActors.Simulation.Federation;

/// <summary>Receives the scheduler's news of the simulated job, and notices when an actor stops. Parent: the run.
/// Children: none.</summary>
internal sealed class JobFollower : ReceiveActor
{
    private readonly TaskCompletionSource<JobEnding> _end;
    private readonly List<RoundRecord> _rounds = [];
    private JobProtocol.JobFinished? _finished;

    /// <param name="actors">The job cannot go on without one of them.</param>
    /// <param name="watch">Receives the coordinator's reports, one at a time.</param>
    /// <param name="end">Fails if the job cannot go on.</param>
    public JobFollower(
        ImmutableArray<IActorRef> actors, Action<JobProtocol.IJobMessage> watch, TaskCompletionSource<JobEnding> end)
    {
        _end = end;
        Receive<JobProtocol.IJobMessage>(report => watch(Follow(report)));
        Receive<SchedulerEvent.JobEnded>(ended => end.TrySetResult(new JobEnding(ended, _finished, [.. _rounds])));
        // A hub waits for its database. A person who simulates wants to hear of the trouble.
        Receive<SchedulerProtocol.Stalled>(stalled => Fail(LoseJournal(stalled.Reason)));
        Receive<Terminated>(stopped =>
            Fail(LoseJournal($"The {stopped.ActorRef.Path.Name} stopped: its journal cannot be read or written.")));
        foreach (var actor in actors)
            Context.Watch(actor);
    }

    // Without this, an error in the caller's code would leave the run waiting forever.
    protected override void PreRestart(Exception reason, object message) => _end.TrySetException(reason);

    private static Fault LoseJournal(string what) => new(FileFaults.JournalFailed, what, "",
        "See that the folder is writable, has room, and that no other program holds state.db; then run the same "
            + "command again.");

    private JobProtocol.IJobMessage Follow(JobProtocol.IJobMessage report)
    {
        switch (report)
        {
            // After a failed attempt, the job starts again with all its rounds.
            case JobProtocol.JobStarted started:
                _rounds.Clear();
                _rounds.AddRange(started.Committed.Select(UnmaskedAnalysis.AddBytes));
                return started with { Committed = [.. _rounds] };
            case JobProtocol.RoundReported reported:
                _rounds.Add(UnmaskedAnalysis.AddBytes(reported.Record));
                return reported with { Record = _rounds[^1] };
            case JobProtocol.JobFinished finished:
                _finished = finished;
                break;
            case JobProtocol.JobFailed failed when failed.Fault.Number == FileFaults.JournalFailed:
                Fail(LoseJournal(failed.Fault.What));
                break;
        }
        return report;
    }

    private void Fail(Fault fault) => _end.TrySetException(new FaultException(fault));
}

/// <param name="Finished">Null unless the job is done.</param>
internal sealed record JobEnding(
    SchedulerEvent.JobEnded Ended, JobProtocol.JobFinished? Finished, ImmutableArray<RoundRecord> Rounds);
