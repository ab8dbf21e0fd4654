using System.Collections.Immutable;
using FedActors.Hub.Coordinators;
using FedActors.Protocol.Machines;

namespace FedActors.Hub.Scheduling;

/// <summary>
/// Holds the unfinished jobs and decides when each one starts. Jobs run concurrently, each with its own
/// <see cref="JobLauncher"/> and coordinator, and leave the queue when they end. The queue checks waiting jobs on every
/// timer tick, and on an early tick after any message that might allow one to start.
/// </summary>
internal sealed class JobQueue(SchedulerMachine scheduler)
{
    /// <summary>The message of the periodic timer.</summary>
    public sealed record Tick;

    /// <summary>The scheduler's message to itself: check the waiting jobs without waiting for the timer.</summary>
    public sealed record EarlyTick;

    // Early ticks begin most jobs. The timer only notices deadlines and hospitals that return, and paces the news.
    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(200);

    private readonly OrderedDictionary<string, JobLauncher> _launchers = [];
    private readonly Dictionary<Peer, JobLauncher> _byChild = [];
    private readonly PendingRequests _awaitingEnd = new(scheduler.Effects);
    private readonly PendingRequests _awaitingNews = new(scheduler.Effects);
    private bool _isEarlyTickPending;

    /// <summary>The unfinished jobs, oldest first.</summary>
    public IEnumerable<JobLauncher> Unfinished => _launchers.Values;

    private SchedulerState State => scheduler.State;

    private ReactionBuilder Effects => scheduler.Effects;

    public JobLauncher this[string job] => _launchers[job];

    /// <summary>Null if the job is not in the queue.</summary>
    public JobLauncher? Find(string job) => _launchers.GetValueOrDefault(job);

    /// <param name="isNew">Whether the job has never begun.</param>
    public JobLauncher Add(string job, bool isNew)
    {
        if (_launchers.Count == 0)
            Effects.Repeat(new Tick(), TickInterval);
        var launcher = new JobLauncher(scheduler, job, isNew);
        _launchers[job] = launcher;
        return launcher;
    }

    /// <summary>Call this when a waiting job may have become ready. The tick queues behind the messages that have
    /// already arrived, so many answers cause one tick.</summary>
    public void RequestEarlyTick()
    {
        if (_isEarlyTickPending || Unfinished.All(launcher => launcher.IsActive))
            return;
        _isEarlyTickPending = true;
        Effects.Send(Peer.Self, new EarlyTick());
    }

    public void OnEarlyTick()
    {
        _isEarlyTickPending = false;
        BeginWaitingJobs(isEarly: true);
    }

    public void OnTick()
    {
        BeginWaitingJobs(isEarly: false);
        _awaitingNews.Reply(new SchedulerProtocol.JobUpdates());
    }

    public Peer.Child StartCoordinatorFor(JobLauncher launcher)
    {
        var child = scheduler.NameChild($"{ActorNames.Coordinator}-{launcher.Name}");
        _byChild[child] = launcher;
        Effects.Add(new SchedulerMachine.StartCoordinator(child, launcher.Name));
        return child;
    }

    public void OnReport(JobProtocol.IJobMessage report, Peer coordinator) =>
        _byChild.GetValueOrDefault(coordinator)?.OnReport(report, coordinator);

    public void OnChildStopped(Peer child)
    {
        if (_byChild.Remove(child, out var launcher))
            launcher.OnChildStopped(child);
    }

    /// <summary>Records the end of a job, and removes the job from the queue.</summary>
    public void End(SchedulerEvent.JobEnded ended)
    {
        scheduler.Record(ended);
        _launchers.Remove(ended.Job, out var launcher);
        foreach (var child in _byChild.Where(pair => pair.Value == launcher).ToArray())
            _byChild.Remove(child.Key);
        scheduler.DeleteUnneeded([State.Find(ended.Job)!]);
        LogEnd(ended);
        Effects.Send(scheduler.Follower, ended);
        foreach (var other in Unfinished.ToArray())
            other.OnOtherEnded(ended);
        if (_launchers.Count == 0)
            Effects.CancelTimer(new Tick());
        scheduler.Relay.OnJobEnded(State.Find(ended.Job)!.Signed);
        ReplyIfAllEnded();
        _awaitingNews.Reply(new SchedulerProtocol.JobUpdates());
        RequestEarlyTick();
    }

    public void NotifyWhenAllEnded(Peer sender)
    {
        _awaitingEnd.Add(sender);
        ReplyIfAllEnded();
    }

    /// <summary>Replies at the next tick or at the next end of a job; at once if this job has ended.</summary>
    public void NotifyOfNews(string job, Peer sender)
    {
        if (_launchers.ContainsKey(job))
            _awaitingNews.Add(sender);
        else
            Effects.Send(sender, new SchedulerProtocol.JobUpdates());
    }

    // Jobs with differential privacy begin one after the other, so that all hospitals give their last budget to the
    // same job.
    private void BeginWaitingJobs(bool isEarly)
    {
        var running = Unfinished.Count(launcher => launcher.IsActive);
        var hasPrivateJobBegun = Unfinished.Any(launcher => HoldsBackPrivateJobs(launcher, isEarly));
        foreach (var launcher in Unfinished.Where(launcher => !launcher.IsActive).ToArray())
        {
            // A job that has just failed has also ended the jobs that start from it.
            if (!_launchers.ContainsKey(launcher.Name))
                continue;
            if (!launcher.TakeTick(isEarly))
                continue;
            if (!launcher.CheckReadyToBegin(isHubFull: running >= SchedulerMachine.MaxRunning))
                continue;
            if (launcher.HasNoise && hasPrivateJobBegun)
                continue;

            hasPrivateJobBegun |= launcher.HasNoise;
            running++;
            launcher.Begin();
        }
    }

    // The next job waits for the first attempt of this one. If that attempt is slow, a head start is enough.
    private bool HoldsBackPrivateJobs(JobLauncher launcher, bool isEarly)
    {
        if (!launcher.HasNoise || !launcher.IsBeginning)
            return false;
        return isEarly || scheduler.Now - launcher.BegunAt < TickInterval;
    }

    private void ReplyIfAllEnded()
    {
        if (_launchers.Count == 0 && State.LastEnded is { } last)
            _awaitingEnd.Reply(new SchedulerProtocol.Ended(last.Stage, last.Reason));
    }

    private void LogEnd(SchedulerEvent.JobEnded ended)
    {
        var rounds = ended.Progress?.Committed ?? 0;
        if (ended.Stage == JobStage.Done && rounds > 0)
            Effects.Info("Job {Job} finished after training round {Rounds}: {Reason}", ended.Job, rounds, ended.Reason);
        else if (ended.Stage == JobStage.Done)
            Effects.Info("Job {Job} finished: {Reason}", ended.Job, ended.Reason);
        else if (ended.Stage == JobStage.Aborted)
            Effects.Warn("Job {Job} was aborted: {Reason}", ended.Job, ended.Reason);
        else
            Effects.Error("Job {Job} cannot continue: {Reason}", ended.Job, ended.Reason);
    }
}
