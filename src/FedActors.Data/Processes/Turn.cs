namespace FedActors.Data.Processes;

/// <summary>Holds a semaphore until it is disposed.</summary>
internal sealed class Turn(Action end) : IDisposable
{
    public static async Task<Turn> TakeAsync(SemaphoreSlim turns, CancellationToken stop)
    {
        await turns.WaitAsync(stop);
        return new Turn(() => turns.Release());
    }

    /// <summary>Null if another caller has the turn.</summary>
    public static Turn? TryTake(SemaphoreSlim turns) => turns.Wait(0) ? new Turn(() => turns.Release()) : null;

    public void Dispose() => end();
}
