using Microsoft.Extensions.Hosting;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// A host lifetime that ignores signals, for web servers embedded in a node. Signals are handled by the node's own
/// host, because ports must stay open until the node has handed over its work.
/// </summary>
public sealed class NoSignalsLifetime : IHostLifetime
{
    /// <inheritdoc/>
    public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <inheritdoc/>
    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
