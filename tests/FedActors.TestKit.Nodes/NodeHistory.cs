using System.Runtime.CompilerServices;
using System.Threading.Channels;
using FedActors.Node.Hosting;

namespace FedActors.TestKit;

/// <summary>
/// The first log lines of a node. A test gets its node only after the start, when such a line may already be past.
/// <see cref="LogLine.Of"/> would then wait in vain.
/// </summary>
public sealed class NodeHistory
{
    private static readonly ConditionalWeakTable<NodeHost, NodeHistory> Histories = [];

    private readonly Channel<string> _lines = Channel.CreateBounded<string>(capacity: 1000);

    /// <summary>Completes when the node has logged a line with this text, now or earlier. It uses up the lines before.
    /// </summary>
    internal static async Task WaitFor(NodeHost node, string text)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(120));
        var lines = Histories.GetValue(node, _ => throw new ArgumentException("Use SmallFederation.StartNode."))._lines;
        await foreach (var line in lines.Reader.ReadAllAsync(timeout.Token))
        {
            if (line.Contains(text, StringComparison.Ordinal))
                return;
        }
    }

    internal void AttachTo(NodeHost node) => Histories.Add(node, this);

    public LogListener Listen() => new(line => _lines.Writer.TryWrite(line));
}
