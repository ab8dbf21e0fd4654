using System.Diagnostics;

namespace FedActors.Data.Programs;

/// <summary>Starts the other programs that a node needs.</summary>
internal static class ChildProcess
{
    /// <summary>Starts a program with an empty standard input. The node's own input can tell it when to stop.</summary>
    public static Process Start(ProcessStartInfo start)
    {
        start.RedirectStandardInput = true;
        var process = Process.Start(start)!;
        process.StandardInput.BaseStream.Close();
        return process;
    }
}
