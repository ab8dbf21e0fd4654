using FedActors.Hospital.Admin.Setup;
using FedActors.Hospital.Approvals;
using FedActors.Node.Roles;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace FedActors.Node.Hosting;

/// <summary>
/// Follows a hospital's records, which the officer's commands write from other processes. It logs each decision, also
/// those from the time when the node was stopped, and lets the agent announce each new head.
/// </summary>
internal sealed class StudyLogWatcher(HospitalRole hospital, TimeProvider clock, ILogger<StudyLogWatcher> log)
    : IHostedService, IAsyncDisposable
{
    // A running job adds releases continuously. They are announced after IdlePolls polls without a new release, or at
    // the latest after MaxPollsForReleases. An announcement between two rounds could delay the next offer by a round
    // trip.
    private const int IdlePolls = 8;
    private const int MaxPollsForReleases = 20;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private readonly RuleChangeMonitor _rules = new(hospital.Started, hospital.StudyLog, clock);
    private readonly Lock _pollLock = new();
    private Timer? _timer;
    private FileSystemWatcher? _watcher;
    private StudyLog? _studyLog;
    private long _releasedBytes;
    private int _unannouncedPolls;
    private int _quietPolls;
    private long _lastLoggedEntry;
    private long _savedBookmark;
    private FaultNumber? _problem;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        _lastLoggedEntry = _savedBookmark = hospital.StudyLog.Logged.Read();
        Poll();
        // This timer measures no time of the federation, so it does not follow the node's clock.
        _timer = new Timer(_ => Poll(), null, Interval, Interval);
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        if (_timer is null)
            return;
        await _timer.DisposeAsync();
        _watcher?.Dispose();
        SaveBookmark();
    }

    // A job may wait for the officer, so the hub hears of each entry at once. The timer finds the entries that the
    // operating system does not report, as on a network drive.
    private FileSystemWatcher? TryWatch(string file)
    {
        var watcher = new FileSystemWatcher { Filter = Path.GetFileName(file), NotifyFilter = NotifyFilters.Size };
        watcher.Changed += (_, _) => hospital.AnnounceRecordHeads();
        try
        {
            watcher.Path = Path.GetDirectoryName(file)!;
            watcher.EnableRaisingEvents = true;
            return watcher;
        }
        catch (Exception e) when (e is IOException or ArgumentException or UnauthorizedAccessException)
        {
            watcher.Dispose();
            return null;
        }
    }

    // Skips this poll if the previous one still runs, so that a hanging disk does not block more and more threads.
    private void Poll()
    {
        if (!_pollLock.TryEnter())
            return;
        try
        {
            SaveBookmark();
            RecordRuleChanges();
            var studyLog = hospital.StudyLog.Read();
            var isNewStudyLog = !ReferenceEquals(studyLog, _studyLog);
            _studyLog = studyLog;
            if (isNewStudyLog)
            {
                // The first entry creates the folder.
                _watcher ??= TryWatch(hospital.StudyLog.LinesPath);
                LogDecisions();
            }
            if (AreReleasesDue() || isNewStudyLog)
                hospital.AnnounceRecordHeads();
        }
        finally
        {
            _pollLock.Exit();
        }
    }

    // The logger writes later, on its own thread. So the bookmark follows one poll behind: a crash may repeat a line.
    private void SaveBookmark()
    {
        if (_savedBookmark != _lastLoggedEntry && hospital.StudyLog.Logged.TryWrite(_lastLoggedEntry))
            _savedBookmark = _lastLoggedEntry;
    }

    private void RecordRuleChanges()
    {
        try
        {
            _rules.NoteChange();
            _problem = null;
        }
        catch (FaultException e)
        {
            if (_problem != e.Faults[0].Number)
                log.LogWarning("Could not yet record a change to the policy or the opt-outs: {Fault}", e.Faults[0]);
            _problem = e.Faults[0].Number;
        }
    }

    private void LogDecisions()
    {
        var decisions = hospital.StudyLog.ListDecisions().ToList();
        if (_lastLoggedEntry != 0 && decisions.Count > 0
            && !decisions.Exists(notedDecision => notedDecision.Entry == _lastLoggedEntry))
        {
            log.LogWarning("The study log has no decision in entry {Entry}, which was logged last, so all decisions "
                + "will be logged again", _lastLoggedEntry);
            _lastLoggedEntry = 0;
        }
        foreach (var (entry, at, account, note) in decisions.Where(
            notedDecision => notedDecision.Entry > _lastLoggedEntry))
        {
            log.LogInformation(
                "Decision {Decision}: {Subject}. Officer: {Officer}. Account: {Account}. Decided at {DecidedAt}, in "
                    + "entry {Entry} of the study log",
                note.Kind, UntrustedText.Sanitize(note.Subject), FormatName(note.Officer), FormatName(account),
                    Invariant($"{at:u}"),
                entry);
            _lastLoggedEntry = entry;
        }

        static string FormatName(string? text) => string.IsNullOrEmpty(text) ? "none" : UntrustedText.Sanitize(text);
    }

    private bool AreReleasesDue()
    {
        var bytes = hospital.Releases.CountBytes();
        var hasGrown = bytes != _releasedBytes;
        _releasedBytes = bytes;
        if (!hasGrown && _unannouncedPolls == 0)
            return false;
        _unannouncedPolls++;
        _quietPolls = hasGrown ? 0 : _quietPolls + 1;
        if (_quietPolls < IdlePolls && _unannouncedPolls < MaxPollsForReleases)
            return false;
        _unannouncedPolls = 0;
        return true;
    }
}
