using System.Diagnostics;
using System.Runtime.InteropServices;

namespace FedActors.Benchmarks;

/// <summary>The processor time of this process, on all its threads.</summary>
internal static class CpuClock
{
    private const int Repetitions = 7;
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(1.5);

    /// <summary>CPU time so far, in milliseconds.</summary>
    public static double Milliseconds => Environment.CpuUsage.TotalTime.TotalMilliseconds;

    /// <summary>
    /// The CPU time of each piece of work in milliseconds: the median of seven repetitions after a warm-up. Each
    /// repetition runs all pieces one after the other.
    /// </summary>
    public static double[] Medians(params Action[] pieces)
    {
        for (var watch = Stopwatch.StartNew(); watch.Elapsed < WarmUp;)
            Array.ForEach(pieces, work => work());
        var times = Enumerable.Range(0, Repetitions).Select(_ => Array.ConvertAll(pieces, TimeOf)).ToList();
        return [.. pieces.Select((_, i) => times.Select(all => all[i]).Order().ElementAt(Repetitions / 2))];

        static double TimeOf(Action work)
        {
            var start = Milliseconds;
            work();
            return Milliseconds - start;
        }
    }

    /// <summary>A clock of Linux, by its number.</summary>
    public static double ReadSeconds(int clock) => clock_gettime(clock, out var time) == 0
        ? time.Seconds + time.Nanoseconds * 1e-9
        : throw new InvalidOperationException("The process has ended.");

    [DllImport("libc")]
    private static extern int clock_gettime(int clock, out Timespec time);

    [StructLayout(LayoutKind.Sequential)]
    private readonly struct Timespec
    {
        public readonly nint Seconds, Nanoseconds;
    }
}
