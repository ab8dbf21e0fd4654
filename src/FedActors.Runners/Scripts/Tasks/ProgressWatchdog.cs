namespace FedActors.Runners.Scripts.Tasks;

/// <summary>Notices when a script makes no progress on its task.</summary>
internal sealed class ProgressWatchdog(TimeSpan timeout)
{
    private ScriptMessage? _lastMove;
    private long _movedAt = Environment.TickCount64;

    public bool HasStalled
    {
        get
        {
            // At first the script also needs time to start.
            var allowed = _lastMove is null ? 2 * timeout : timeout;
            return Environment.TickCount64 - _movedAt > allowed.TotalMilliseconds;
        }
    }

    public void Observe(ScriptMessage progress)
    {
        if (!IsMove(progress))
            return;
        _lastMove = progress;
        _movedAt = Environment.TickCount64;
    }

    private bool IsMove(ScriptMessage progress)
    {
        if (_lastMove is null || progress.Done != _lastMove.Done)
            return true;
        if (progress.Done is not null)
            return false;
        // A script that waits still uses some processor time, for example to say that it is there.
        return progress.Cpu - _lastMove.Cpu >= timeout.TotalSeconds / 100;
    }
}
