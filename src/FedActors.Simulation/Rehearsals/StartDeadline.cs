namespace FedActors.Simulation.Rehearsals;

/// <summary>
/// Tells a slow start from one that hangs. A busy machine can take any time, so the deadline begins anew whenever a
/// node says that it is still starting. Thread-safe.
/// </summary>
internal sealed class StartDeadline(TimeProvider clock)
{
    /// <summary>How long all nodes may be silent.</summary>
    public static readonly TimeSpan MaxSilence = TimeSpan.FromMinutes(5);

    private long _renewed = clock.GetTimestamp();

    public bool HasPassed => clock.GetElapsedTime(Volatile.Read(ref _renewed)) > MaxSilence;

    public void Renew() => Volatile.Write(ref _renewed, clock.GetTimestamp());

    /// <param name="line">From any node's log.</param>
    public void Observe(string line)
    {
        if (NodeLog.IsStarting(line))
            Renew();
    }
}
