using System.Globalization;
using FedActors.Reports.Comparisons;
using FedActors.Reports.Wording;
using FedActors.Simulation.Runs;
using FedActors.Statistics.Evaluation.Measures;
using Spectre.Console;

namespace FedActors.Cli.Output;

/// <summary>
/// Shows the rounds of a run when they are committed. A terminal gets a live table. A file or a pipe gets a line for
/// some rounds only: see <see cref="ShouldLogRound"/>. All rounds are in <c>rounds.jsonl</c>.
/// </summary>
internal sealed class RoundProgress : IRunObserver
{
    private const int RowsShown = 12;
    private const int NotesShown = 3;
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromMilliseconds(80);
    private static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly Terminal _terminal;
    private readonly LiveDisplayContext? _live;
    private readonly Queue<string[]> _rows = new();
    private readonly Queue<string> _notes = new();
    private string _title = "";
    private string _metricName = "AUROC";
    private long _startedAt;
    private long _refreshedAt;
    private long _printedAt;
    private string? _pendingLine; // The newest round's log line, if it has not been printed.
    private int _closedRounds;
    private bool _isOpenEnded;

    private RoundProgress(Terminal terminal, LiveDisplayContext? live)
    {
        _terminal = terminal;
        _live = live;
        _startedAt = _refreshedAt = _printedAt = terminal.Clock.GetTimestamp();
    }

    /// <summary>Runs <paramref name="run"/> and shows its progress.</summary>
    public static async Task<RunOutcome> WatchAsync(Terminal terminal, Func<IRunObserver, Task<RunOutcome>> run)
    {
        if (!terminal.IsLive)
            return await new RoundProgress(terminal, null).FollowAsync(run);
        var display = terminal.Progress.Live(new Text(""));
        return await display.StartAsync(live => new RoundProgress(terminal, live).FollowAsync(run));
    }

    public void Started(RunHeader header)
    {
        lock (_gate)
        {
            _startedAt = _terminal.Clock.GetTimestamp();
            _metricName = header.MetricName;
            _isOpenEnded = header.OpenEnd is not null;
            _title = Invariant($"{header.Job}: {header.Algorithm}, {header.Hospitals:#,0} hospitals, ")
                + (header.OpenEnd ?? ResultText.Plural(header.Rounds, "round"));
            if (header.CommittedRounds > 0 && header.CommittedRounds < header.Rounds)
                _title += Invariant($", continuing after round {header.CommittedRounds:#,0}");
            if (_live is null)
                _terminal.ProgressText.WriteLine(_title);
            else
                Refresh(isFinal: false);
        }
    }

    public void RoundClosed(RoundLine line, int totalRounds)
    {
        lock (_gate)
        {
            _closedRounds++;
            if (_live is null)
            {
                _pendingLine = FormatLogLine(line, totalRounds);
                if (ShouldLogRound(line, totalRounds))
                    PrintNewestRound();
                return;
            }
            _rows.Enqueue(CreateTableRow(line, totalRounds));
            if (_rows.Count > RowsShown)
                _rows.Dequeue();
            Refresh(isFinal: false);
        }
    }

    public void Note(string text)
    {
        lock (_gate)
        {
            if (_live is null)
            {
                PrintNewestRound();
                _terminal.ProgressText.WriteLine($"note: {text}");
                return;
            }
            _notes.Enqueue(text);
            if (_notes.Count > NotesShown)
                _notes.Dequeue();
            Refresh(isFinal: false);
        }
    }

    private async Task<RunOutcome> FollowAsync(Func<IRunObserver, Task<RunOutcome>> run)
    {
        try
        {
            return await run(this);
        }
        finally
        {
            // An exact fit, or a run that fails, ends before the planned last round.
            PrintNewestRound();
            Refresh(isFinal: true);
        }
    }

    private string FormatLogLine(RoundLine line, int totalRounds)
    {
        var metric = _metricName.Length == 0 ? "" : $"{_metricName} {ResultText.Number(line.Main)}, ";
        var timeLeft = _isOpenEnded ? "" : $", {FormatTimeLeft(line, totalRounds)} left";
        return string.Create(CultureInfo.InvariantCulture,
            $"round {FormatRound(line, totalRounds)}: {line.Included.Length:#,0} in, {line.Dropped.Length:#,0} out; "
            + $"{FormatLoss(line)}{metric}epsilon {FormatEpsilon(line)}, sent {FormatTraffic(line)}"
            + $"{timeLeft}{FormatDropReasons(line)}{FormatHospitalMetrics(line)}");
    }

    private string[] CreateTableRow(RoundLine line, int totalRounds) =>
    [
        FormatRound(line, totalRounds),
        Invariant($"{line.Included.Length:#,0}"),
        FormatDroppedHospitals(line),
        ResultText.Number(line.Loss),
        _metricName.Length == 0 ? "" : ResultText.Number(line.Main),
        line.ByHospitals is { } metrics ? FormatPrimaryMetric(metrics) : "",
        FormatEpsilon(line),
        FormatTraffic(line),
        _isOpenEnded ? "" : FormatTimeLeft(line, totalRounds),
    ];

    private string FormatRound(RoundLine line, int totalRounds) =>
        _isOpenEnded ? Invariant($"{line.Round:#,0}") : Invariant($"{line.Round:#,0}/{totalRounds:#,0}");

    private string FormatTimeLeft(RoundLine line, int totalRounds) =>
        ResultText.Duration(EstimateTimeLeft(totalRounds - line.Round));

    private static string FormatEpsilon(RoundLine line) =>
        line.Epsilon > 0 ? ResultText.PrivacyBound(line.Epsilon) : "none";

    private static string FormatTraffic(RoundLine line) => ResultText.Bytes(line.BytesUp + line.BytesDown);

    private bool ShouldLogRound(RoundLine line, int totalRounds)
    {
        var isFirstOrLast = _closedRounds == 1 || line.Round == totalRounds;
        var hasProblem = !line.Dropped.IsEmpty || line.Failed > 0 || line.Shortened > 0;
        var isOverdue = _terminal.Clock.GetElapsedTime(_printedAt) >= MaxSilence;
        return isFirstOrLast || hasProblem || isOverdue || IsMilestone(line.Round);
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

    private void PrintNewestRound()
    {
        lock (_gate)
        {
            if (_pendingLine is null)
                return;
            _terminal.ProgressText.WriteLine(_pendingLine);
            _pendingLine = null;
            _printedAt = _terminal.Clock.GetTimestamp();
        }
    }

    private TimeSpan EstimateTimeLeft(int rounds) =>
        _terminal.Clock.GetElapsedTime(_startedAt) / _closedRounds * rounds;

    // A round may take only a millisecond. Drawing every one would slow the terminal down.
    private void Refresh(bool isFinal)
    {
        lock (_gate)
        {
            if (_live is null || _title.Length == 0 && _notes.Count == 0)
                return;
            if (!isFinal && _terminal.Clock.GetElapsedTime(_refreshedAt) < RefreshInterval)
                return;
            _refreshedAt = _terminal.Clock.GetTimestamp();
            var table = new Table().Border(TableBorder.Simple).Title(new TableTitle(Markup.Escape(_title)));
            string[] columns =
                ["Round", "In", "Out", "Loss", _metricName, "Before, by hospitals", "Epsilon", "Sent", "Time left"];
            foreach (var column in columns)
                table.AddColumn(new TableColumn(column) { Alignment = column == "Out" ? Justify.Left : Justify.Right });
            foreach (var row in _rows)
                table.AddRow(row.Select(cell => new Text(cell)));
            _live.UpdateTarget(new Rows([table, .. _notes.Select(note => new Text($"note: {note}"))]));
        }
    }

    private static string FormatHospitalMetrics(RoundLine line) => line.ByHospitals is not { } metrics
        ? ""
        : string.Concat(metrics.ListLeading().Select(metric =>
            Invariant($"; {MetricInfo.Of(metric).Name} measured by the hospitals for round {line.Round - 1:#,0}: ")
                + FormatMetric(metrics, metric)));

    // For a researcher's own program, the table has no metric column, so the cell itself names the metric.
    private string FormatPrimaryMetric(Metrics metrics)
    {
        var primaryMetric = metrics.List()[0];
        return _metricName.Length > 0 ? FormatMetric(metrics, primaryMetric)
            : $"{MetricInfo.Of(primaryMetric).Name} {FormatMetric(metrics, primaryMetric)}";
    }

    private static string FormatMetric(Metrics metrics, Metric metric)
    {
        var value = ResultText.Number(metrics.GetValue(metric));
        var interval = ResultText.FormatInterval(metrics.FindInterval(metric), end => ResultText.Number(end));
        return interval.Length > 0 ? $"{value} ({interval})" : value;
    }

    private static string FormatLoss(RoundLine line) =>
        double.IsFinite(line.Loss) ? $"loss {ResultText.Number(line.Loss)}, " : "";

    private static string FormatDroppedHospitals(RoundLine line) => line.Dropped.Length switch
    {
        0 => "0",
        <= 2 => string.Join(", ", line.Dropped.Select(dropped => dropped.Hospital)),
        _ => Invariant($"{line.Dropped[0].Hospital} and {line.Dropped.Length - 1:#,0} more"),
    };

    private static string FormatDropReasons(RoundLine line) => line.Dropped.Length == 0
        ? ""
        : "; without "
            + string.Join(", ",
                line.Dropped.Select(dropped => $"{dropped.Hospital} ({dropped.Phase}: {dropped.Reason})"));
}
