namespace FedActors.Data.Processes;

/// <summary>Holds a semaphore until it is disposed.</summary>
internal sealed class Turn : IDisposable
{
    private readonly SemaphoreSlim _turns;

    private Turn(SemaphoreSlim turns) => _turns = turns;

    public static async Task<Turn> TakeAsync(SemaphoreSlim turns, CancellationToken stop)
    {
        await turns.WaitAsync(stop);
        return new Turn(turns);
    }

    /// <summary>Null if another caller has the turn.</summary>
    public static Turn? TryTake(SemaphoreSlim turns) => turns.Wait(0) ? new Turn(turns) : null;

    public void Dispose() => _turns.Release();
}
