using System.Runtime.InteropServices;
using FedActors.Protocol.Studies;

namespace FedActors.Infrastructure.Monitoring;

/// <summary>
/// Measures the calling thread's CPU time, which does not advance while a busy machine is doing other work.
/// </summary>
public static class ThreadClock
{
    // CLOCK_THREAD_CPUTIME_ID.
    private const int LinuxClock = 3, MacClock = 16;

    // What GetCurrentThread returns on Windows.
    private const nint CurrentThread = -2;

    [ThreadStatic]
    private static long _lastTick;

    [ThreadStatic]
    private static TimeSpan _lastTime;

    /// <summary>The usual parsing limit, measured by this clock.</summary>
    public static ParsingLimit Limit { get; } = ParsingLimit.Default with { Clock = Read };

    /// <summary>Is cheap enough for a loop, because it asks the system at most once in a millisecond.</summary>
    public static TimeSpan Read()
    {
        var tick = Environment.TickCount64;
        if (tick != _lastTick)
            _lastTime = AskSystem();
        _lastTick = tick;
        return _lastTime;
    }

    private static TimeSpan AskSystem()
    {
        if (OperatingSystem.IsWindows())
        {
            if (GetThreadTimes(CurrentThread, out _, out _, out var kernel, out var user) != 0)
                return TimeSpan.FromTicks(kernel + user);
        }
        else if (GetClockTime(OperatingSystem.IsMacOS() ? MacClock : LinuxClock, out var time) == 0)
        {
            return TimeSpan.FromSeconds(time.Seconds + time.Nanoseconds / 1e9);
        }
        throw new PlatformNotSupportedException("The system does not tell the processor time of a thread.");
    }

    [DllImport("libc", EntryPoint = "clock_gettime")]
    private static extern int GetClockTime(int clock, out ClockTime time);

    [DllImport("kernel32")]
    private static extern int GetThreadTimes(nint thread, out long start, out long end, out long kernel, out long user);

    private readonly record struct ClockTime(nint Seconds, nint Nanoseconds);
}
