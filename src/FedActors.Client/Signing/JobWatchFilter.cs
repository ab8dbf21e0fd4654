using FedActors.Client.Connection;
using FedActors.Client.Verification;
using FedActors.Runtime.Api;

namespace FedActors.Client.Signing;

/// <summary>Chooses the lines of <c>job watch</c> that a waiting researcher sees.</summary>
internal sealed class JobWatchFilter(ProgressLog progress)
{
    // A brief log shows a round only after this time.
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(10);

    private readonly HashSet<string> _seen = [];
    private long _saidAt = progress.Clock.GetTimestamp();

    // The hub first tells the job's past, and then its open round or why it waits.
    private bool _hasReachedPresent;

    /// <summary>Says the text, unless it is a repeat, or a brief log does not need it.</summary>
    public void Tell(HubReply reply, string text)
    {
        _hasReachedPresent |= reply is OpenRound or JobWaiting;
        if (reply is OpenRound || !_seen.Add(text))
            return;
        var isRoutine = reply is CommittedRound && progress.Clock.GetElapsedTime(_saidAt) < Silence;
        var isOldFailure = reply is FailedAttempt && !_hasReachedPresent;
        if (progress.IsBrief && (isRoutine || isOldFailure))
            return;
        foreach (var line in text.Split('\n'))
            progress.Say(UnverifiedReply.LinePrefix + line);
        _saidAt = progress.Clock.GetTimestamp();
    }
}
