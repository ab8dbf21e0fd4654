namespace FedActors.Data.Processes;

/// <summary>One <see cref="Turn"/> at a time for each name. A name takes no memory between its turns.
/// Thread-safe.</summary>
internal sealed class NamedTurns
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, TaskCompletionSource> _taken = [];      // each completes when its turn ends

    public async Task<Turn> TakeAsync(string name, CancellationToken stop)
    {
        while (true)
        {
            stop.ThrowIfCancellationRequested();
            if (TryTake(name, out var other) is { } turn)
                return turn;
            await other.WaitAsync(stop);
        }
    }

    /// <summary>Null if another caller has the turn.</summary>
    public Turn? TryTake(string name) => TryTake(name, out _);

    private Turn? TryTake(string name, out Task ended)
    {
        using var scope = _gate.EnterScope();
        var isFree = _taken.TryAdd(name, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        ended = _taken[name].Task;
        return isFree ? new Turn(() => End(name)) : null;
    }

    private void End(string name)
    {
        using var scope = _gate.EnterScope();
        if (_taken.Remove(name, out var turn))
            turn.SetResult();
    }
}
