using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Text;

namespace FedActors.Hub.RoundSupervisors;

/// <summary>
/// Records this process's round counts and timings for Prometheus. No value or label may be derived from patient data,
/// so losses and patient counts do not belong here.
/// </summary>
public static class NodeMetrics
{
    /// <summary>The name of every meter of a node.</summary>
    public const string Name = "FedActors";

    private static readonly RoundPhase[] Phases =
        [.. Enum.GetValues<RoundPhase>().Where(RoundPhases.IsOpen)];

    private static readonly Meter Meter = new(Name);

    private static readonly Counter<long> Rounds = Meter.CreateCounter<long>(
        "fedactors.rounds", null, "Attempts at a round that ended: committed, or failed without a sum.");

    private static readonly Counter<long> Traffic = Meter.CreateCounter<long>(
        "fedactors.round.traffic", "By",
        "Sealed sums to hospitals (down) and updates from hospitals (up) in committed rounds.");

    private static readonly Histogram<double> PhaseDuration = Meter.CreateHistogram(
        "fedactors.round.phase.duration", "s", "How long each phase of a round took.", null,
        new InstrumentAdvice<double>
        {
            HistogramBucketBoundaries = [0.1, 0.5, 1, 5, 10, 30, 60, 300, 1800, 7200, 86400],
        });

    // How many rounds are in each phase. A round can still be closing while the next one begins.
    private static readonly ConcurrentDictionary<RoundPhase, int> OpenRoundsByPhase = new();

    // A hospital has no rounds of its own, so it does not show this gauge.
    static NodeMetrics() =>
        Meter.CreateObservableGauge(
            "fedactors.round.phase", MeasureOpenRounds, unit: null, "The number of open rounds in each phase.");

    /// <summary>Shows the counts of rounds before the first round. Otherwise Prometheus sees no increase at the first
    /// failure.</summary>
    public static void StartAtZero()
    {
        Rounds.Add(0, Label("result", "committed"));
        Rounds.Add(0, Label("result", "failed"));
    }

    /// <summary>A round was committed.</summary>
    public static void RecordCommit(CommittedSum committed)
    {
        Rounds.Add(1, Label("result", "committed"));
        Traffic.Add(committed.BytesUp, Label("direction", "up"));
        Traffic.Add(committed.BytesDown, Label("direction", "down"));
    }

    /// <summary>An attempt at a round ended without a sum.</summary>
    public static void RecordFailure() => Rounds.Add(1, Label("result", "failed"));

    /// <summary>A round changed its phase.</summary>
    /// <param name="ended">The phase before, which took <paramref name="duration"/>.</param>
    public static void RecordPhaseChange(RoundPhase phase, RoundPhase ended, TimeSpan duration)
    {
        OpenRoundsByPhase.AddOrUpdate(phase, 1, (_, count) => count + 1);
        if (ended == RoundPhase.NotOpened)
            return;
        OpenRoundsByPhase.AddOrUpdate(ended, -1, (_, count) => count - 1);
        if (Phases.Contains(ended))
            PhaseDuration.Record(duration.TotalSeconds, Label("phase", ended));
    }

    private static IEnumerable<Measurement<int>> MeasureOpenRounds()
    {
        if (OpenRoundsByPhase.Values.All(count => count == 0))
            return [];
        return Phases.Select(
            phase => new Measurement<int>(OpenRoundsByPhase.GetValueOrDefault(phase), Label("phase", phase)));
    }

    private static KeyValuePair<string, object?> Label(string name, RoundPhase phase) =>
        Label(name, EnumText.Of(phase));

    private static KeyValuePair<string, object?> Label(string name, string value) => new(name, value);
}
