using Akka.Actor;
using Akka.TestKit;

namespace FedActors.TestKit;

/// <summary>
/// An <see cref="ActorTest"/> with virtual time. Only <see cref="Advance"/> moves the timers and <see cref="Clock"/>.
/// The TestKit's own waits (ExpectMsg, Ask) use real time.
/// </summary>
public abstract class VirtualTimeTest(string hocon = "")
    : ActorTest($"akka.scheduler.implementation = \"Akka.TestKit.TestScheduler, Akka.TestKit\"\n{hocon}")
{
    private SchedulerClock? _clock;

    /// <summary>Begins at 2026-01-01 00:00 UTC and moves with the timers; hand it to the actors under test.</summary>
    protected TimeProvider Clock => _clock ??= new SchedulerClock((TestScheduler)Sys.Scheduler);

    /// <summary>
    /// Moves time on and fires the timers that fall due. A timer set by a message counts only once that message has
    /// been handled: wait for the actor's reply first, or for <see cref="Received"/> where it sends none.
    /// </summary>
    protected void Advance(TimeSpan by)
    {
        _ = Clock;
        ((TestScheduler)Sys.Scheduler).Advance(by);
    }

    /// <summary>
    /// Completes when <paramref name="actor"/> has received all earlier messages from this test. A persistent actor may
    /// still be writing, or have stashed messages. In that case, wait for a reply instead.
    /// </summary>
    protected static async Task Received(IActorRef actor) =>
        await actor.Ask<ActorIdentity>(new Identify(null), TimeSpan.FromSeconds(10));

    /// <summary>A clock that tells the scheduler's time, from a fixed day on.</summary>
    private sealed class SchedulerClock(TestScheduler scheduler) : TimeProvider
    {
        private static readonly DateTimeOffset Generation = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
        private readonly DateTimeOffset _start = scheduler.Now;

        public override DateTimeOffset GetUtcNow() => Generation + (scheduler.Now - _start);

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => (scheduler.Now - _start).Ticks;
    }
}
