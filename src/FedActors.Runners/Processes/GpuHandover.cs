//  When a script or runner gives up its GPUs
//      It keeps them until another program waits. Then it ends as soon as it has no work, and its next work begins by
//      waiting behind that program. It always finishes the work for which it has started, so both make progress.

using AsyncKeyedLock;

namespace FedActors.Runners.Processes;

/// <summary>Ends one job's program between two pieces of work, if another program waits for a GPU. Thread-safe.
/// </summary>
internal sealed class GpuHandover : IAsyncDisposable
{
    private readonly GpuPool _pool;
    private readonly Func<Task> _endProgram;
    private readonly Timer? _timer;                                             // null if the program uses no GPU
    private readonly AsyncNonKeyedLocker _gate = new();                         // no work begins during a handover
    private int _reservations;

    /// <param name="endProgram">Does nothing if no program runs.</param>
    public GpuHandover(PythonEnvironment environment, GpuPool pool, Func<Task> endProgram)
    {
        _pool = pool;
        _endProgram = endProgram;
        if (environment.Gpus > 0)
            _timer = new Timer(_ => _ = OfferWhileIdleAsync(), null, GpuLock.Interval, GpuLock.Interval);
    }

    /// <summary>Lets a waiting program go first, and then allows no handover until the result is disposed.
    /// Reservations may be nested.</summary>
    /// <returns>Null if the program uses no GPU.</returns>
    public async ValueTask<IDisposable?> ReserveAsync(CancellationToken cancellationToken)
    {
        if (_timer is null)
            return null;
        using var lease = await _gate.LockAsync(cancellationToken);
        await OfferAsync();
        Interlocked.Increment(ref _reservations);
        return new Reservation(this);
    }

    /// <summary>Waits for a handover that has begun.</summary>
    public async ValueTask DisposeAsync()
    {
        await (_timer?.DisposeAsync() ?? default);
        using var lease = await _gate.LockAsync(CancellationToken.None);
    }

    private async Task OfferWhileIdleAsync()
    {
        using var lease = _gate.LockOrNull(millisecondsTimeout: 0);
        if (lease is not null)
            await OfferAsync();
    }

    private async Task OfferAsync()
    {
        if (Volatile.Read(ref _reservations) == 0 && GpuLock.IsWanted(_pool))
            await _endProgram();
    }

    private sealed class Reservation(GpuHandover owner) : IDisposable
    {
        public void Dispose() => Interlocked.Decrement(ref owner._reservations);
    }
}
