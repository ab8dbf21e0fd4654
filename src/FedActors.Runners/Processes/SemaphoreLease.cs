namespace FedActors.Runners.Processes;

/// <summary>Holds a semaphore until it is disposed.</summary>
internal sealed class SemaphoreLease(Action end) : IDisposable
{
    public static async Task<SemaphoreLease> TakeAsync(SemaphoreSlim turns, CancellationToken cancellationToken)
    {
        await turns.WaitAsync(cancellationToken);
        return new SemaphoreLease(() => turns.Release());
    }

    /// <summary>Null if another caller has the turn.</summary>
    public static SemaphoreLease? TryTake(SemaphoreSlim turns) =>
        turns.Wait(0) ? new SemaphoreLease(() => turns.Release()) : null;

    public void Dispose() => end();
}
