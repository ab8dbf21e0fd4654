using System.Collections.Concurrent;
using System.Diagnostics;

namespace FedActors.Simulation.Rehearsals;

/// <summary>
/// One node as a child process. The node stops when its standard input closes. So it also stops if this process is
/// killed.
/// </summary>
public sealed class NodeProcess : IDisposable
{
    private readonly Process _process;
    private readonly ConcurrentQueue<string> _lines = new();

    /// <param name="folder">Receives <c>pid</c>. New lines are added to its <c>log</c>.</param>
    /// <param name="logged">Is called for each line of the node's log, on another thread.</param>
    internal NodeProcess(NodeLaunch launch, string folder, Action<NodeProcess, string> logged)
    {
        Name = launch.Name;
        LogFile = Path.Combine(folder, "log");
        string[] arguments = [.. launch.Command[1..], "--config", launch.NodeFile, "--stop-with-input"];
        var start = new ProcessStartInfo(launch.Command[0], arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach (var (name, value) in launch.Variables)
            start.Environment[name] = value;
        Directory.CreateDirectory(folder);
        File.AppendAllText(LogFile, "");
        _process = Process.Start(start)!;
        _process.ErrorDataReceived += OnLine;
        _process.OutputDataReceived += OnLine;
        _process.BeginErrorReadLine();
        _process.BeginOutputReadLine();
        Id = _process.Id;
        Ended = WaitForExitAsync();
        File.WriteAllText(Path.Combine(folder, "pid"), $"{Id}\n");

        void OnLine(object sender, DataReceivedEventArgs received)
        {
            if (received.Data is not { } line)
                return;
            Record(line);
            logged(this, line);
        }
    }

    public string Name { get; }

    /// <summary>The number of the process.</summary>
    public int Id { get; }

    public string LogFile { get; }

    /// <summary>The node's log since this start.</summary>
    public IEnumerable<string> Lines => _lines;

    /// <summary>Whether the node has opened its management endpoint.</summary>
    public bool IsListening =>
        _lines.Any(line => line.Contains("The management endpoint listens", StringComparison.Ordinal));

    /// <summary>The exit code, once the node has ended and <see cref="Lines"/> is complete.</summary>
    public Task<int> Ended { get; }

    /// <summary>Asks the node to stop. Kills the node and its children if they take longer than the patience.</summary>
    public async Task StopAsync(TimeSpan patience)
    {
        _process.StandardInput.BaseStream.Close();
        await Task.WhenAny(Ended, Task.Delay(patience));
        if (!Ended.IsCompleted)
            _process.Kill(entireProcessTree: true);
        await Ended;
    }

    /// <summary>Kills the node if it still runs, and waits for its end.</summary>
    public void Dispose()
    {
        if (!Ended.IsCompleted)
            _process.Kill();
        Ended.Wait();
        _process.Dispose();
    }

    private async Task<int> WaitForExitAsync()
    {
        await _process.WaitForExitAsync();
        // Never run the callers' code on the thread that reads the log.
        await Task.Yield();
        return _process.ExitCode;
    }

    private void Record(string line)
    {
        _lines.Enqueue(line);
        try
        {
            File.AppendAllLines(LogFile, [line]);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The node uses the same disk and reports the trouble. Its report is still in Lines.
        }
    }
}
