using System.Diagnostics;

namespace FedActors.Simulation.Rehearsals;

/// <summary>
/// One node as a child process. The node stops when its standard input closes. So it also stops if this process is
/// killed.
/// </summary>
public sealed class NodeProcess : LocalNode
{
    private readonly Process _process;

    private NodeProcess(NodeLaunch launch, string folder, Action<LocalNode, string> logged)
        : base(launch.Name, folder, logged)
    {
        string[] arguments = [.. launch.ListArguments()[1..], "--stop-with-input"];
        var start = new ProcessStartInfo(launch.Command[0], arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach (var (name, value) in launch.Variables)
            start.Environment[name] = value;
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
            if (received.Data is { } line)
                Record(line);
        }
    }

    public override int Id { get; }

    public override Task<int> Ended { get; }

    /// <summary>A <see cref="NodeStarter"/>. The folder also receives the file <c>pid</c>.</summary>
    public static LocalNode Start(NodeLaunch launch, string folder, Action<LocalNode, string> logged) =>
        new NodeProcess(launch, folder, logged);

    public override async Task StopAsync(TimeSpan timeout)
    {
        _process.StandardInput.BaseStream.Close();
        await Task.WhenAny(Ended, Task.Delay(timeout));
        if (!Ended.IsCompleted)
            _process.Kill(entireProcessTree: true);
        await Ended;
    }

    public override void Dispose()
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
}
