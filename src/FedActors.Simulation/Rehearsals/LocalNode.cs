using System.Collections.Concurrent;
using FedActors.Infrastructure.Logs;

namespace FedActors.Simulation.Rehearsals;

/// <summary>Starts a node of a <see cref="LocalFederation"/>.</summary>
/// <param name="folder">New lines are added to its file <c>log</c>.</param>
/// <param name="logged">Is called for each line of the node's log, on another thread.</param>
public delegate LocalNode NodeStarter(NodeLaunch launch, string folder, Action<LocalNode, string> logged);

/// <summary>A running node and its log. Users get a <see cref="NodeProcess"/>. Tests also run nodes in their own
/// process, whose code is compiled already.</summary>
public abstract class LocalNode : IDisposable
{
    private readonly ConcurrentQueue<string> _lines = new();
    private readonly Action<LocalNode, string> _logged;

    /// <inheritdoc cref="NodeStarter" path="/param"/>
    protected LocalNode(string name, string folder, Action<LocalNode, string> logged)
    {
        Name = name;
        LogFile = Path.Combine(folder, "log");
        _logged = logged;
        Directory.CreateDirectory(folder);
        File.AppendAllText(LogFile, "");
    }

    public string Name { get; }

    /// <summary>The number of the process.</summary>
    public abstract int Id { get; }

    public string LogFile { get; }

    /// <summary>The node's log since this start.</summary>
    public IEnumerable<string> Lines => _lines;

    /// <summary>Whether the node has opened its management endpoint.</summary>
    public bool IsListening => _lines.Select(NodeLog.ReadEvent).Contains(LogEvents.Listening);

    /// <summary>The exit code, once the node has ended and <see cref="Lines"/> is complete.</summary>
    public abstract Task<int> Ended { get; }

    /// <summary>Asks the node to stop. Kills a process and its children if they take longer than the
    /// patience.</summary>
    public abstract Task StopAsync(TimeSpan timeout);

    /// <summary>Ends the node if it still runs, and waits for its end.</summary>
    public abstract void Dispose();

    protected void Record(string line)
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
        _logged(this, line);
    }
}
