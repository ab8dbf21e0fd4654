using System.Diagnostics;
using System.Runtime.InteropServices;

namespace FedActors.Benchmarks;

/// <summary>Starts the programs that lie beside this one, and measures processes. It needs Linux.</summary>
internal static class Programs
{
    /// <summary>Debian's Python, which has NumPy and pandas.</summary>
    public const string Python = "/usr/bin/python3";

    private const int ChildrenUsage = -1;                                       // RUSAGE_CHILDREN

    public static string Locate(string name) => Path.Combine(AppContext.BaseDirectory, name);

    public static ProcessStartInfo Plan(string program, params IEnumerable<string> arguments)
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        // .NET need not be installed in its usual place.
        start.Environment["DOTNET_ROOT"] = Path.GetFullPath("../../..", RuntimeEnvironment.GetRuntimeDirectory());
        return start;
    }

    /// <summary>Runs a program to its end. No other child of this process may end meanwhile.</summary>
    /// <returns>Its processor time in seconds, and its output.</returns>
    public static async Task<(double CpuSeconds, string Output)> RunAsync(
        ProcessStartInfo start, CancellationToken cancellationToken)
    {
        start.RedirectStandardError = true;
        var before = MeasureEndedChildren();
        using var process = Process.Start(start)!;
        var error = process.StandardError.ReadToEndAsync(cancellationToken);
        var output = await process.StandardOutput.ReadToEndAsync(cancellationToken);
        await process.WaitForExitAsync(cancellationToken);
        if (process.ExitCode != 0)
            throw new InvalidOperationException($"{start.FileName} has failed: {output}{await error}");
        return (MeasureEndedChildren() - before, output);
    }

    /// <summary>The processor time of a running process in seconds, without that of its children.</summary>
    public static double MeasureCpu(int process) => CpuClock.ReadSeconds(~process << 3 | 2);

    /// <summary>A number from a file in /proc, such as VmHWM in kilobytes from "status".</summary>
    public static long ReadCounter(int process, string file, string name)
    {
        var line = File.ReadLines($"/proc/{process}/{file}").First(line => line.StartsWith($"{name}:"));
        return long.Parse(line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries)[1]);
    }

    /// <summary>Does some work in a temporary folder.</summary>
    public static async Task<T> InFolderAsync<T>(Func<string, Task<T>> work)
    {
        var folder = Directory.CreateTempSubdirectory("fedactors-bench-").FullName;
        try
        {
            return await work(folder);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private static double MeasureEndedChildren()
    {
        // The record begins with the time in user mode and in the kernel, each as seconds and microseconds.
        var usage = new long[18];
        _ = getrusage(ChildrenUsage, usage);
        return usage[0] + usage[2] + (usage[1] + usage[3]) / 1e6;
    }

    [DllImport("libc")]
    private static extern int getrusage(int who, [Out] long[] usage);
}
