using FedActors.Client.Tracking;

namespace FedActors.Cli.Output;

/// <summary>Shows a job's progress on standard error. A terminal gets a live bar of two lines, which disappears at the
/// end. A file or a pipe gets occasional lines instead. Thread-safe.</summary>
internal sealed class ProgressBar(Terminal terminal) : IDisposable
{
    private const int StepWidth = 26;
    private const int BarWidth = 36;
    private const string EraseTwoLines = "\r\e[2K\e[1A\e[2K";

    // A round may take only a millisecond, and drawing every one would slow the terminal down.
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromMilliseconds(80);
    private static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private JobProgress? _latest;
    private JobProgress? _shown;
    private long _shownAt = terminal.Clock.GetTimestamp();
    private bool _isDrawn;

    public void Show(JobProgress progress)
    {
        lock (_gate)
        {
            var previous = _latest;
            _latest = progress;
            if (terminal.IsLive ? ShouldDraw(progress) : ShouldPrint(progress, previous))
                ShowLatest();
        }
    }

    /// <summary>Prints a line that stays, above the bar.</summary>
    public void WriteLine(string text)
    {
        lock (_gate)
        {
            Erase();
            terminal.ProgressText.WriteLine(text);
            if (terminal.IsLive)
                ShowLatest();
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            Erase();
            if (!terminal.IsLive && !ReferenceEquals(_latest, _shown))
                ShowLatest();
            _latest = _shown = null;
        }
    }

    // 1, 2, 5, 10, 20, 30, ..., 100, 200, 300, ... A model changes most in its first rounds.
    private static bool IsMilestone(int round)
    {
        if (round < 10)
            return round is 1 or 2 or 5;
        while (round % 10 == 0)
            round /= 10;
        return round < 10;
    }

    // A long pause can follow the last round or a wait, so these are always drawn.
    private bool ShouldDraw(JobProgress progress) => !_isDrawn || progress.Fraction == 1
        || progress.WaitingReason is not null || terminal.Clock.GetElapsedTime(_shownAt) >= RefreshInterval;

    private bool ShouldPrint(JobProgress progress, JobProgress? previous)
    {
        var hasOtherHospitals = previous?.Hospitals.Count > 0 && previous.Hospitals.Count != progress.Hospitals.Count;
        var isMilestone = progress.TrainingRound is { } round
            && (_shown?.TrainingRound is null || IsMilestone(round) || round == progress.TrainingRounds);
        return hasOtherHospitals || isMilestone || terminal.Clock.GetElapsedTime(_shownAt) >= MaxSilence;
    }

    private void ShowLatest()
    {
        if (_latest is null)
            return;
        (_shown, _shownAt) = (_latest, terminal.Clock.GetTimestamp());
        if (terminal.IsLive)
            Draw(_latest);
        else
            terminal.ProgressText.WriteLine(_latest);
    }

    private void Draw(JobProgress progress)
    {
        var headline = JobProgressText.FormatStep(progress);
        if (progress.Fraction is { } fraction)
        {
            var bar = new string('█', (int)(fraction * BarWidth)).PadRight(BarWidth, '░');
            headline = $"{headline,-StepWidth} {bar}  {JobProgressText.FormatTimeLeft(progress)}";
        }
        var erase = _isDrawn ? EraseTwoLines : "";
        terminal.Redraw(erase, $"{Fit(headline)}\n{Fit(JobProgressText.FormatFacts(progress))}");
        _isDrawn = true;
    }

    // A line that wraps could not be erased.
    private string Fit(string line) => line[..Math.Min(line.Length, terminal.Progress.Profile.Width - 1)];

    private void Erase()
    {
        if (_isDrawn)
            terminal.Redraw(EraseTwoLines);
        _isDrawn = false;
    }
}
