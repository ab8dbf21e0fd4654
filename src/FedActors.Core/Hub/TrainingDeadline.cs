using FedActors.Core.Identity;
using FedActors.Core.Machines;
using FedActors.Core.Rounds;

namespace FedActors.Core.Hub;

/// <summary>
/// The time that hospitals have for their updates in one attempt. A hospital whose program waits for another job gets
/// the whole time once the program starts. So a long round of one job does not make another job fail.
/// </summary>
/// <param name="length">The job's deadline.</param>
internal sealed class TrainingDeadline(TimeSpan length, ReactionBuilder effects)
{
    /// <summary>The timer's message.</summary>
    public sealed record Passed;

    private readonly HashSet<HospitalId> _queued = [];
    private readonly HashSet<HospitalId> _started = [];
    private DateTimeOffset? _first;

    /// <summary>When the time ends; null before <see cref="Set"/>.</summary>
    public DateTimeOffset? At { get; private set; }

    public void Set(DateTimeOffset at, DateTimeOffset now)
    {
        _first ??= at;
        At = at;
        effects.StartTimer(new Passed(), at > now ? at - now : TimeSpan.FromMilliseconds(1));
    }

    /// <summary>Gives the hospitals their whole time, from now on.</summary>
    public void Restart(DateTimeOffset now) => Set(now + length, now);

    public void Cancel() => effects.CancelTimer(new Passed());

    public void Receive(RoundProtocol.Queued queued, DateTimeOffset now)
    {
        if (_started.Contains(queued.Hospital))
            return;
        if (!queued.HasStarted)
        {
            _queued.Add(queued.Hospital);
            return;
        }
        _queued.Remove(queued.Hospital);
        _started.Add(queued.Hospital);
        Restart(now);
    }

    /// <summary>Moves a deadline that has passed, if a hospital still waits for its turn.</summary>
    /// <param name="isAwaited">Whether the attempt still expects this hospital's update.</param>
    public bool TryExtend(Func<HospitalId, bool> isAwaited, DateTimeOffset now)
    {
        if (!_queued.Any(isAwaited) || now - _first > RoundProtocol.LongestQueue)
            return false;
        Restart(now);
        return true;
    }
}
