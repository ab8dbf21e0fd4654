using System.Data.Common;

namespace FedActors.Datasets.Queries;

/// <summary>Cancels a command until it ends. A database ignores a cancellation that comes before its query has begun.
/// </summary>
internal sealed class QueryInterrupter : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    private readonly Timer _timer;
    private readonly CancellationTokenRegistration _registration;

    public QueryInterrupter(DbCommand command, CancellationToken end)
    {
        _timer = new Timer(_ => command.Cancel());
        _registration = end.Register(() => _timer.Change(TimeSpan.Zero, Interval));
    }

    /// <summary>Waits for a running cancellation, so that the caller may close the connection.</summary>
    public void Dispose()
    {
        _registration.Dispose();
        _timer.DisposeAsync().AsTask().GetAwaiter().GetResult();
    }
}
