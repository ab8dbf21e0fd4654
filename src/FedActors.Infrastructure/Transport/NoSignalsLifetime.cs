using Microsoft.Extensions.Hosting;

namespace FedActors.Infrastructure.Transport;

/// <summary>The lifetime of a web server inside a node. Signals belong to the node's host: a port must stay open until
/// the node has handed over its work.</summary>
public sealed class NoSignalsLifetime : IHostLifetime
{
    /// <inheritdoc/>
    public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <inheritdoc/>
    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
