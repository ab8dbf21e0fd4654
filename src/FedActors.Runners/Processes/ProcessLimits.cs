//  The limits of a training program on Linux
//      Once a second, the node adds up the memory and the threads of the program's processes.
//  Why:      a limit on the address space breaks CUDA and .NET, which reserve far more than they use. A control group
//            needs rights that a node seldom has.
//  Gaps:     a program can exceed a limit between two checks. Memory that no process maps does not count. So the kernel
//            also refuses further processes in the sandbox, unless the node runs as root, and it ends the program first
//            if the machine has no memory left.

using System.Globalization;
using FedActors.Datasets.Faults;
using FedActors.Protocol.Faults;

namespace FedActors.Runners.Processes;

/// <summary>Compares the memory and the processes of a training program with the hospital's settings.</summary>
internal static class ProcessLimits
{
    /// <summary>The time between two checks.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private const string Limiter = "/usr/bin/prlimit";

    /// <summary>The memory that the program may use, in bytes.</summary>
    public static long ChooseMemory(PythonEnvironment environment) => environment.Memory ?? ReadMachineMemory() / 4 * 3;

    /// <summary>The start of a command line that lets the kernel refuse further processes. Use it only inside a user
    /// namespace, where the node's own threads do not count.</summary>
    public static string[] LimitProcesses(PythonEnvironment environment)
    {
        // The kernel's limit is the higher one, so that the node notices a program above the setting, and can say so.
        var limit = 2L * environment.Processes;
        // No process can raise its own limit.
        var own = ReadNumber("/proc/self/limits", "Max processes") ?? long.MaxValue;
        return File.Exists(Limiter) && limit < own ? [Limiter, $"--nproc={limit}", "--"] : [];
    }

    /// <summary>Tells the hospital which limits hold on this machine.</summary>
    public static string Describe(PythonEnvironment environment)
    {
        if (!OperatingSystem.IsLinux())
            return $"The node does not limit memory or processes in the environment '{environment.Name}', because it "
                + "can do so only on Linux.";
        var limits = $"The node stops a job's program in the environment '{environment.Name}' if it uses more than "
            + Invariant(
                $"{ChooseMemory(environment) >> 20:#,0} MB of memory or {environment.Processes:#,0} processes and ")
            + "threads. It checks once a second, and does not limit disk space or GPU memory.";
        if (Sandbox.IsAvailable && File.Exists(Limiter) && !Environment.IsPrivilegedProcess)
            return limits;
        return $"{limits} Between checks, nothing limits the number of processes; that would require bubblewrap, "
            + "prlimit and a user other than root.";
    }

    /// <summary>FA-4057 if these processes exceed a limit; otherwise null.</summary>
    public static Fault? Check(PythonEnvironment program, List<ProcessStatus> processes)
    {
        if (processes.Sum(process => process.Threads) > program.Processes)
            return Report(Invariant($"{program.Processes:#,0} processes and threads"), "processes");
        var memory = ChooseMemory(program);
        // The first sum costs nothing, but it counts shared memory several times.
        if (processes.Sum(process => process.ResidentBytes) > memory && processes.Sum(MeasureShare) > memory)
            return Report(Invariant($"{memory >> 20:#,0} MB of memory"), "memory");
        return null;

        Fault Report(string limit, string key) => new(DataFaults.TrainerOverLimit,
            $"The node stopped the script because it used more than {limit}.", program.Where,
            $"Use smaller batches or fewer workers in the script, or raise the environment's setting {key}.");
    }

    // The workers of a data loader share most of their memory. Mapped files do not count: the kernel can drop them.
    private static long MeasureShare(ProcessStatus process)
    {
        var file = $"/proc/{process.Id}/smaps_rollup";
        var kilobytes = ReadNumber(file, "Pss_Anon:") + ReadNumber(file, "Pss_Shmem:") ?? ReadNumber(file, "Pss:");
        // A process may hide this file, or it may have ended just now.
        return kilobytes * 1024 ?? ProcessStatus.Read($"/proc/{process.Id}/stat")?.ResidentBytes ?? 0;
    }

    private static long ReadMachineMemory() =>
        ReadNumber("/proc/meminfo", "MemTotal:") * 1024 ?? GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    // The first number after the label in a file of /proc; null if there is none.
    private static long? ReadNumber(string file, string label)
    {
        try
        {
            var line = File.ReadLines(file).FirstOrDefault(line => line.StartsWith(label, StringComparison.Ordinal));
            var word = line?[label.Length..].TrimStart().Split(' ')[0];
            return long.TryParse(word, CultureInfo.InvariantCulture, out var number) ? number : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
