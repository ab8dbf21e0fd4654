using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;
using FedActors.Infrastructure.Transport;

namespace FedActors.Node.Tests.Scheduling;

/// <summary>A node's timers, until a test stops them. Only the actors that keep idle connections alive go on.</summary>
public sealed class StoppedTimers(Config config, ILoggingAdapter log) : SchedulerBase(config, log), IDisposable
{
    public static readonly string Settings =
        $"akka.scheduler.implementation = \"{typeof(StoppedTimers).FullName}, FedActors.Node.Tests\"";

    private readonly HashedWheelTimerScheduler _timers = new(config, log);
    private volatile bool _isStopped;

    public override TimeSpan MonotonicClock => _timers.MonotonicClock;

    public override TimeSpan HighResMonotonicClock => _timers.HighResMonotonicClock;

    protected override DateTimeOffset TimeNow => DateTimeOffset.UtcNow;

    private IAdvancedScheduler Actions => _timers;

    public void Stop() => _isStopped = true;

    public void Dispose() => _timers.Dispose();

    protected override void InternalScheduleTellOnce(
        TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        Actions.ScheduleOnce(delay, () => Tell(receiver, message, sender), cancelable);

    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender,
        ICancelable cancelable) =>
        Actions.ScheduleRepeatedly(initialDelay, interval, () => Tell(receiver, message, sender), cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable cancelable) =>
        Actions.ScheduleOnce(delay, action, cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable cancelable) =>
        Actions.ScheduleOnce(delay, action.Run, cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable cancelable) =>
        Actions.ScheduleRepeatedly(initialDelay, interval, action, cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, IRunnable action, ICancelable cancelable) =>
        Actions.ScheduleRepeatedly(initialDelay, interval, action.Run, cancelable);

    private void Tell(ICanTell receiver, object message, IActorRef sender)
    {
        if (!_isStopped || receiver is IActorRef { Path.Name: HubCluster.GatewayName or "connection" })
            receiver.Tell(message, sender);
    }
}
