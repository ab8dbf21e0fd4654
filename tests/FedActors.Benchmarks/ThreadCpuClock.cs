using System.Diagnostics;
using System.Runtime.InteropServices;

namespace FedActors.Benchmarks;

/// <summary>CPU time of the calling thread. If the system cannot measure single threads, CPU time of the
/// process.</summary>
internal static class ThreadCpuClock
{
    private const int Repetitions = 7;
    private const int ThreadCpuTime = 3;                                        // CLOCK_THREAD_CPUTIME_ID of Linux
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(1.5);

    /// <summary>CPU time so far, in milliseconds.</summary>
    public static double Milliseconds =>
        OperatingSystem.IsLinux() && clock_gettime(ThreadCpuTime, out var time) == 0
            ? time.Seconds * 1e3 + time.Nanoseconds * 1e-6
            : Process.GetCurrentProcess().TotalProcessorTime.TotalMilliseconds;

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

    [DllImport("libc")]
    private static extern int clock_gettime(int clock, out Timespec time);

    [StructLayout(LayoutKind.Sequential)]
    private readonly struct Timespec
    {
        public readonly nint Seconds, Nanoseconds;
    }
}
