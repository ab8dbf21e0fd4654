using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;

namespace FedActors.Runners.Processes;

/// <summary>Starts and ends the other programs that a node needs.</summary>
internal static class ChildProcess
{
    private const int SigKill = 9;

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

    /// <summary>Adds both redirected outputs to a file, on a system without a shell that does so.</summary>
    public static void AppendOutput(Process process, string file)
    {
        var writing = new Lock();
        process.OutputDataReceived += Append;
        process.ErrorDataReceived += Append;
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();

        void Append(object sender, DataReceivedEventArgs line)
        {
            try
            {
                lock (writing)
                    File.AppendAllLines(file, line.Data is null ? [] : [line.Data]);
            }
            catch (IOException)
            {
                // The node is shortening the file, or has deleted its folder.
            }
        }
    }

    /// <summary>Ends a process and its children at once.</summary>
    /// <param name="leadsGroup">Whether it is the first of a process group, as a sandbox is.</param>
    public static void Kill(Process process, bool leadsGroup)
    {
        // One signal ends a whole group. The walk through a tree stops each process first, and would leave it stopped
        // if the node ended in between.
        if (leadsGroup)
            Kill(-process.Id);
        try
        {
            process.Kill(entireProcessTree: true);
        }
        catch (Exception e) when (e is InvalidOperationException or Win32Exception or AggregateException)
        {
            // The program ended by itself.
        }
    }

    /// <summary>Ends one process of Linux at once.</summary>
    public static void Kill(int process) => _ = Signal(process, SigKill);

    [DllImport("libc", EntryPoint = "kill")]
    private static extern int Signal(int process, int signal);
}
