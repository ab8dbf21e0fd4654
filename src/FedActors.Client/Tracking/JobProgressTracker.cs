using FedActors.Core.Results;
using FedActors.Infrastructure.Api;
using FedActors.Protocol.Text;

namespace FedActors.Client.Tracking;

/// <summary>Derives a job's <see cref="JobProgress"/> from two sources. The hub knows who took part in each aggregation
/// and how long it took. Everything else is in the hospitals' records, which only researchers can read, and which
/// arrive later. Not thread-safe.</summary>
public sealed class JobProgressTracker
{
    internal const string Analysing = "analysing";

    private const double MaxSecondsLeft = 1e9;

    private JobProgress _reported = new();
    private RoundRecord? _newest;
    private bool _hasSimulatedMetric;
    private int _trained;
    private double? _secondsPerRound;

    /// <summary>The progress before the first aggregation.</summary>
    public static JobProgress Start { get; } = new();

    /// <summary>The newest aggregation whose record has been read.</summary>
    internal int Reported => _newest?.Id.Round ?? 0;

    /// <summary>Returns the progress after an aggregation of a simulation, whose record is complete.</summary>
    public JobProgress Add(RoundRecord record)
    {
        Read([record]);
        RecordDuration(record.Iteration, record.Duration.TotalSeconds);
        return Describe(record.Id.Round, record.Iteration, [.. record.Included.Select(hospital => $"{hospital}")]);
    }

    /// <summary>Returns the progress after an aggregation of a real federation.</summary>
    /// <param name="records">Those after <see cref="Reported"/>, up to this aggregation.</param>
    internal JobProgress Add(CommittedRound round, IEnumerable<RoundRecord> records)
    {
        Read(records);
        RecordDuration(round.Iteration, round.DurationMs / 1000);
        return Describe(round.Round, round.Iteration, round.Included);
    }

    /// <summary>The current progress of a job in a real federation.</summary>
    /// <param name="records">Empty for anyone but the study's researchers.</param>
    internal static JobProgress Summarize(JobStatus job, RoundGrid grid, IEnumerable<RoundRecord> records)
    {
        var tracker = new JobProgressTracker { _trained = job.Committed ?? 0, _secondsPerRound = job.SecondsPerRound };
        tracker.Read(records);

        // The status does not say whether the latest aggregation trained, so a running job trains until a record says
        // that it has moved on.
        var hasMovedOn = tracker._newest is { Iteration: 0 } && tracker._reported.TrainingRound == tracker._trained;
        var latest = grid.Columns.LastOrDefault(column => column.Round >= grid.Committed);
        var progress = tracker.Describe(grid.Committed, hasMovedOn ? 0 : tracker._trained,
            latest is null ? [] : [.. grid.Hospitals.Where(hospital => !latest.Missing.ContainsKey(hospital))]);
        return progress with
        {
            Phase = job.Rounds is 0 or null && tracker._newest is null ? Analysing : progress.Phase,
            TotalHospitals = grid.Hospitals.Length,
            TimeLeft = job.State == "running" ? progress.TimeLeft : null,
        };
    }

    // A record is one hospital's word, so it may hold any number.
    private static double? KeepPositive(double value) => value is > 1e-9 and < 1e9 ? value : null;

    private void Read(IEnumerable<RoundRecord> records)
    {
        foreach (var record in records)
        {
            _newest = record;
            _reported = _reported with
            {
                TrainingRound = record.Iteration > 0 ? record.Iteration : _reported.TrainingRound,
                TrainingRounds = record.PlannedIterations > 0 ? record.PlannedIterations : _reported.TrainingRounds,
                TotalHospitals = record.Members > 0 ? record.Members : null,
                SpentEpsilon = KeepPositive(record.SpentEpsilon),
                TotalEpsilon = KeepPositive(record.TotalEpsilon),

                // A hospital whose training failed sends the largest loss, which would distort the mean.
                Loss = double.IsFinite(record.Loss) && record.Failed == 0 ? record.Loss : _reported.Loss,
            };
            foreach (var figure in record.Figures.Where(figure => double.IsFinite(figure.Value)))
                Read(figure);
        }
    }

    // A simulation also evaluates on its own test set. Alternating between the two would make the metric jump.
    private void Read(RoundFigure figure)
    {
        var isSimulated = figure.Key != RoundFigure.ByHospitals;
        _hasSimulatedMetric |= isSimulated;
        if (isSimulated == _hasSimulatedMetric)
            _reported = _reported with { MetricName = UntrustedText.Sanitize(figure.Name), Metric = figure.Value };
    }

    // The same moving average as the hub's, so that a terminal and the console agree.
    private void RecordDuration(int iteration, double seconds)
    {
        if (iteration <= 0)
            return;
        _trained = iteration;
        _secondsPerRound = 0.8 * (_secondsPerRound ?? seconds) + 0.2 * seconds;
    }

    private JobProgress Describe(int aggregation, int iteration, IReadOnlyList<string> hospitals)
    {
        var secondsLeft = (_reported.TrainingRounds - _trained) * _secondsPerRound;
        var phase = iteration > 0 ? "training" : NamePhase();
        return _reported with
        {
            Aggregation = aggregation,
            Phase = phase,
            TrainingRound = iteration > 0 ? iteration : null,
            Fraction = _reported.TrainingRounds is { } rounds ? Math.Clamp((double)_trained / rounds, 0, 1) : null,
            TimeLeft = secondsLeft is > 0 and < MaxSecondsLeft ? TimeSpan.FromSeconds(secondsLeft.Value) : null,
            Hospitals = hospitals,
        };
    }

    // If the aggregation's own record has not arrived yet, the previous one decides.
    private string NamePhase() => _newest switch
    {
        { Step: "test" or "evaluate" } when _trained > 0 || !_newest.Trains => "evaluating",
        { Iteration: 0 } when _trained > 0 => "finishing",
        _ when _trained > 0 => "evaluating",
        { Trains: false } => Analysing,
        _ => "preparing",
    };
}
