using FedActors.Client.Connection;
using FedActors.Client.Tracking;
using FedActors.Client.Verification;
using FedActors.Infrastructure.Api;
using FedActors.Infrastructure.Commands;

namespace FedActors.Client.Signing;

/// <summary>Chooses the lines of <c>job watch</c> that a waiting researcher sees.</summary>
internal sealed class JobWatchFilter(ProgressLog progress)
{
    // A brief log shows progress only after this time.
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(10);

    private readonly HashSet<string> _seen = [];
    private long _lastLoggedAt = progress.Clock.GetTimestamp();
    private JobProgress _latest = JobProgressTracker.Start;

    // The hub first tells the job's past, and then its open round or why it waits.
    private bool _hasReachedPresent;

    /// <summary>Passes on the progress after an aggregation, unless the hub repeats it after a reconnection.</summary>
    public void Report(JobProgress update, CommittedRound round)
    {
        if (update.Aggregation <= _latest.Aggregation)
            return;
        _latest = update;
        var isDue = !progress.IsBrief || progress.Clock.GetElapsedTime(_lastLoggedAt) >= Silence;
        if (isDue)
            LogOnce($"note: {UnverifiedReply.FormatNotice("The job's progress")}");
        if (RoundText.DescribeFailures(round) is [_, ..] failures)
            LogOnce($"warning: {failures}");
        if (progress.OnProgress is { } receive)
            receive(update);
        else if (isDue)
            LogOnce($"{update}");
    }

    /// <summary>Says the hub's text, unless it is a repeat, or a brief log does not need it.</summary>
    public void Report(HubReply reply, string text)
    {
        _hasReachedPresent |= reply is OpenRound or JobWaiting;
        if (reply is JobWaiting waiting && waiting.Reason != _latest.WaitingReason)
        {
            _latest = _latest with { WaitingReason = waiting.Reason, TimeLeft = null };
            progress.OnProgress?.Invoke(_latest);
        }
        var lines = string.Join('\n', text.Split('\n').Select(line => UnverifiedReply.LinePrefix + line));
        if (progress.IsBrief && reply is FailedAttempt && !_hasReachedPresent)
            _seen.Add(lines);
        if (reply is not OpenRound)
            LogOnce(lines);
    }

    private void LogOnce(string text)
    {
        if (!_seen.Add(text))
            return;
        foreach (var line in text.Split('\n'))
            progress.WriteLine(line);
        _lastLoggedAt = progress.Clock.GetTimestamp();
    }
}
