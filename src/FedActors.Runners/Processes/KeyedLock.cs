namespace FedActors.Runners.Processes;

/// <summary>One <see cref="SemaphoreLease"/> at a time for each name. A name takes no memory between its turns.
/// Thread-safe.</summary>
internal sealed class KeyedLock
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, TaskCompletionSource> _taken = [];      // each completes when its turn ends

    public async Task<SemaphoreLease> TakeAsync(string name, CancellationToken cancellationToken)
    {
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (TryTake(name, out var other) is { } lease)
                return lease;
            await other.WaitAsync(cancellationToken);
        }
    }

    /// <summary>Null if another caller has the turn.</summary>
    public SemaphoreLease? TryTake(string name) => TryTake(name, out _);

    private SemaphoreLease? TryTake(string name, out Task ended)
    {
        using var scope = _gate.EnterScope();
        var isFree = _taken.TryAdd(name, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        ended = _taken[name].Task;
        return isFree ? new SemaphoreLease(() => End(name)) : null;
    }

    private void End(string name)
    {
        using var scope = _gate.EnterScope();
        if (_taken.Remove(name, out var turn))
            turn.SetResult();
    }
}
