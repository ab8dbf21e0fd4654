using System.Text.RegularExpressions;
using FedActors.Hospital.Faults;
using FedActors.Infrastructure.Faults;
using FedActors.Infrastructure.Logs;
using FedActors.Protocol.Faults;
using FedActors.Simulation.Faults;

namespace FedActors.Simulation.Rehearsals;

/// <summary>Reads a node's log in the text format, to tell the user why the node failed.</summary>
internal static partial class NodeLog
{
    private const int ShownLines = 3;

    // A process that a signal ended has this exit code plus the signal's number.
    private const int Signalled = 128;

    /// <summary>Splits a line. A line without a level, such as the fault that ends a start, has an empty one.</summary>
    public static (string Level, string Message) Split(string line)
    {
        var prefix = TimeAndLevel().Match(line);
        return (prefix.Groups["level"].Value, line[prefix.Length..]);
    }

    /// <summary>Whether a node says in this line that its start goes on.</summary>
    public static bool IsStarting(string line) => ReadEvent(line) == LogEvents.Starting;

    /// <summary>One of the <see cref="LogEvents"/>; empty if the line has none.</summary>
    public static string ReadEvent(string line) => TimeAndLevel().Match(line).Groups["event"].Value;

    /// <summary>Whether Akka reports on connections or cluster members in this line.</summary>
    public static bool IsFromAkka(string line) =>
        TimeAndLevel().Match(line).Groups["component"].Value == LogRecord.AkkaComponent;

    /// <summary>Whether a node has stopped itself, for example because its cluster has removed it.</summary>
    public static bool AsksForRestart(IEnumerable<string> lines) =>
        lines.Any(line => line.StartsWith(InfrastructureFaults.NodeEnded.Code(), StringComparison.Ordinal));

    /// <summary>Whether SIGTERM or SIGKILL has ended a node, and not a fault of its own.</summary>
    public static bool WasEndedFromOutside(int exitCode) => exitCode is 0 or Signalled + 9 or Signalled + 15;

    /// <summary>Whether the node did not start because another process has its folder.</summary>
    public static bool IsAlreadyRunning(IEnumerable<string> lines) =>
        lines.Any(line => line.Contains(HospitalFaults.NodeFolderInUse.Code(), StringComparison.Ordinal));

    /// <summary>FA-8001 for a node that has ended.</summary>
    public static Fault ExplainEnd(string node, int exitCode, IEnumerable<string> lines, string logFile)
    {
        var how = exitCode switch
        {
            0 or Signalled + 15 => "was stopped externally.",
            Signalled + 9 => "was killed (SIGKILL). The system does this if memory runs out.",
            _ => $"ended with exit code {exitCode}. {LastProblems(lines)}",
        };
        return CreateFault($"Node {node} {how}", logFile);
    }

    /// <summary>FA-8001 for a node that has logged an error.</summary>
    public static Fault ExplainError(string node, IEnumerable<string> lines, string logFile) =>
        CreateFault($"Node {node} failed. {LastProblems(lines)}", logFile);

    private static Fault CreateFault(string what, string logFile) => new(SimulationFaults.RehearsalNodeFailed,
        what.TrimEnd(), logFile, "Read the node's log, correct the cause, and rehearse again.");

    private static string LastProblems(IEnumerable<string> lines)
    {
        var problems = lines.Select(Split)
            .Where(line => line.Level != "info" && !line.Message.StartsWith(' '))       // a stack trace is indented
            .Select(line => line.Message.TrimEnd('.') + ".");
        return string.Join(' ', problems.Distinct().TakeLast(ShownLines));
    }

    [GeneratedRegex(@"^\d{4}-\d\d-\d\d [\d:.]+ (?<level>[a-z]+) (\[(?<component>\w+)\] )?((?<event>#[a-z]+) )?")]
    private static partial Regex TimeAndLevel();
}
