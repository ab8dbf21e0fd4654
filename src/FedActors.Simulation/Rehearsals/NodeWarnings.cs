using System.Text.RegularExpressions;

namespace FedActors.Simulation.Rehearsals;

/// <summary>Shows the warnings of a rehearsal's nodes. Hospitals with rows of one table mostly give the same ones, so
/// each is shown once. Thread-safe.</summary>
/// <param name="say">Receives each line.</param>
internal sealed partial class NodeWarnings(Action<string> say)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, string> _firstNodes = [];
    private bool _hasExplained;

    /// <param name="message">From the node's log, without its time and level.</param>
    public void Add(string node, string message)
    {
        // A hospital's note about its own data begins with its name, and has its own counts.
        var isOwn = message.StartsWith($"{node} ", StringComparison.Ordinal);
        var kind = isOwn ? Count().Replace(message[node.Length..], "") : message;
        lock (_gate)
        {
            if (_firstNodes.TryAdd(kind, node))
            {
                say($"  [{node}] {message}");
            }
            else if (_firstNodes[kind] != node && !_hasExplained)
            {
                _hasExplained = true;
                say("  Several nodes reported the same warning. It is shown only once; see their logs for the rest.");
            }
        }
    }

    [GeneratedRegex(@"(?<= )[0-9][0-9,.]*")]
    private static partial Regex Count();
}
