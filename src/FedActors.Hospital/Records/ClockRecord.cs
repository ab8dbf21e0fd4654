//  The confirmed time
//      A clock that is ahead must delete nothing. So a deletion that is due at some time waits for the confirmed time.
//  Rule:     a time is confirmed if the hub's clock has shown it too, or if the node's clock has stayed beyond it
//            for 30 days of running time. Nothing is confirmed while the two clocks are known to differ.
//  Not for:  releases. They stop by the node's own clock, because stopping too early destroys nothing.

using System.Collections.Immutable;

namespace FedActors.Hospital.Records;

/// <summary>What a hospital node knows about its own clock. Immutable.</summary>
public sealed record ClockRecord
{
    /// <summary>The running time after which the node believes its own clock.</summary>
    public static readonly TimeSpan ProbationPeriod = TimeSpan.FromDays(30);

    /// <summary>What the node's clock has shown.</summary>
    /// <param name="Age">The node's running time since then. No change of the clock affects it.</param>
    public sealed record ClockReading(DateTimeOffset At, TimeSpan Age);

    /// <summary>Whether the clock differed from the hub's at the last comparison.</summary>
    public bool IsWrong { get; init; }

    /// <summary>The last time on which both clocks agreed; 1970 if they never did.</summary>
    public DateTimeOffset Agreed { get; init; } = DateTimeOffset.UnixEpoch;

    /// <summary>The first reading of each day, oldest first. Only the first one may have passed its probation.
    /// </summary>
    public ImmutableArray<ClockReading> Readings { get; init; } = [];

    /// <summary>The latest time that has certainly come; 1970 if none is known.</summary>
    /// <param name="now">By the node's clock.</param>
    public DateTimeOffset FindConfirmedTime(DateTimeOffset now)
    {
        if (IsWrong)
            return DateTimeOffset.UnixEpoch;
        var proven = Readings.Where(reading => reading.Age >= ProbationPeriod).Select(reading => reading.At);
        return Earlier(now, proven.Append(Agreed).Max());
    }

    /// <summary>The record after a comparison with the hub's clock.</summary>
    /// <param name="tolerance">By how much two right clocks may differ.</param>
    public ClockRecord Compare(DateTimeOffset now, DateTimeOffset hub, TimeSpan tolerance)
    {
        if ((hub - now).Duration() > tolerance)
            return this with { IsWrong = true, Readings = [] };
        return this with { IsWrong = false, Agreed = Earlier(now, hub) };
    }

    /// <summary>The record after the node has run for some more time.</summary>
    /// <param name="elapsed">Since the last call, by a monotonic clock. Zero at the node's start.</param>
    public ClockRecord Run(DateTimeOffset now, TimeSpan elapsed)
    {
        if (IsWrong)
            return this;
        // A clock that was set back has disowned its later readings.
        var readings = Readings.Where(reading => reading.At <= now)
            .Select(reading => reading with { Age = reading.Age + elapsed }).ToList();
        if (readings.Count == 0 || readings[^1].At.UtcDateTime.Date < now.UtcDateTime.Date)
            readings.Add(new ClockReading(now, TimeSpan.Zero));
        var lastProven = readings.FindLastIndex(reading => reading.Age >= ProbationPeriod);
        return this with { Readings = [.. readings.Skip(lastProven)] };
    }

    private static DateTimeOffset Earlier(DateTimeOffset offset, DateTimeOffset other) =>
        offset < other ? offset : other;
}
