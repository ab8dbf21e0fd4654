namespace FedActors.Data.Programs;

/// <summary>Notices when a program makes no progress on its task.</summary>
internal sealed class ProgressWatch(TimeSpan timeout)
{
    private ProgramMessage? _lastMove;
    private long _movedAt = Environment.TickCount64;

    /// <summary>Whether the program has reported any progress.</summary>
    public bool HasBegun => _lastMove is not null;

    public bool HasStalled
    {
        get
        {
            // At first the program also needs time to start.
            var allowed = HasBegun ? timeout : 2 * timeout;
            return Environment.TickCount64 - _movedAt > allowed.TotalMilliseconds;
        }
    }

    public void Observe(ProgramMessage progress)
    {
        if (!IsMove(progress))
            return;
        _lastMove = progress;
        _movedAt = Environment.TickCount64;
    }

    private bool IsMove(ProgramMessage progress)
    {
        if (_lastMove is null || progress.Done != _lastMove.Done)
            return true;
        if (progress.Done is not null)
            return false;
        // A program that waits still uses some processor time, for example to say that it is there.
        return progress.Cpu - _lastMove.Cpu >= timeout.TotalSeconds / 100;
    }
}
