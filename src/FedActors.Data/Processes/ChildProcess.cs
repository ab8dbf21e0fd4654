using System.Diagnostics;

namespace FedActors.Data.Processes;

/// <summary>Starts the other programs that a node needs.</summary>
internal static class ChildProcess
{
    /// <summary>Held during each start. Otherwise a process could inherit the GPU lock of another job.</summary>
    public static Lock Starting { get; } = new();

    /// <summary>Starts a program with an empty standard input. The node's own input can tell it when to stop.</summary>
    public static Process Start(ProcessStartInfo start)
    {
        var process = StartWithInput(start);
        process.StandardInput.BaseStream.Close();
        return process;
    }

    /// <summary>Starts a program whose standard input the caller writes and closes.</summary>
    public static Process StartWithInput(ProcessStartInfo start)
    {
        start.RedirectStandardInput = true;
        lock (Starting)
            return Process.Start(start)!;
    }
}
