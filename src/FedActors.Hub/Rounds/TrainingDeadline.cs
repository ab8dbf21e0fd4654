using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;

namespace FedActors.Hub.Rounds;

/// <summary>
/// The time that hospitals have for their updates in one attempt. A hospital whose program waits for another job gets
/// the whole time once the program starts. So a long round of one job does not make another job fail.
/// </summary>
/// <param name="length">The job's deadline.</param>
internal sealed class TrainingDeadline(TimeSpan length, ReactionBuilder effects)
{
    /// <summary>The timer's message.</summary>
    public sealed record Passed;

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

    /// <summary>A hospital is <see cref="RoundProtocol.Queued"/>, so its time has not begun.</summary>
    public void Postpone(DateTimeOffset now)
    {
        if (now - _first < RoundProtocol.LongestQueue)
            Restart(now);
    }

    public void Cancel() => effects.CancelTimer(new Passed());
}
