using FedActors.Protocol.Text;

namespace FedActors.Client.Tracking;

/// <summary>The words in which researchers see a job's progress: in a terminal, a notebook, the console or their own
/// program. Each part is null if it does not apply.</summary>
public static class JobProgressText
{
    private const int Width = 80;

    /// <summary>All parts in one line. A line that is too long loses the loss first, and is abbreviated next.</summary>
    public static string FormatLine(JobProgress progress)
    {
        if (progress.WaitingReason is { } reason)
            return $"waiting: {reason}";
        var (step, timeLeft) = (FormatStep(progress), FormatTimeLeft(progress));
        var facts = FormatFacts(progress.Metric is null ? progress : progress with { Loss = null });
        var abbreviated = facts.Replace(" of ", "/", StringComparison.Ordinal);
        string[] forms =
        [
            Join(step, FormatFacts(progress), timeLeft),
            Join(step, facts, timeLeft),
            Join(step, abbreviated, timeLeft),
            Join(step, abbreviated.Replace("epsilon", "ε", StringComparison.Ordinal), timeLeft),
        ];
        var line = Array.Find(forms, form => form.Length <= Width) ?? forms[^1];
        return line.Length <= Width ? line : line[..line.LastIndexOf(',', Width)];
    }

    /// <summary>Such as "preparing" or "training round 3 of 20".</summary>
    public static string FormatStep(JobProgress progress) => progress switch
    {
        { WaitingReason: not null } => "waiting",
        { TrainingRound: { } round, TrainingRounds: { } rounds } => $"training round {round} of {rounds}",
        { TrainingRound: { } round } => $"training round {round}",
        { Phase: JobProgressTracker.Analysing } => $"{progress.Phase}, aggregation {progress.Aggregation}",
        _ => progress.Phase,
    };

    /// <summary>Everything but the step and the time left.</summary>
    public static string FormatFacts(JobProgress progress) => Join(
        FormatHospitals(progress) is { } hospitals ? $"{hospitals} hospitals" : null,
        FormatEpsilon(progress) is { } epsilon ? $"epsilon {epsilon}" : null,
        progress.Metric is { } metric ? $"{progress.MetricName} {FormatValue(metric)}" : null,
        progress.Loss is { } loss ? $"loss {FormatValue(loss)}" : null);

    public static string? FormatTimeLeft(JobProgress progress) => progress.TimeLeft?.TotalSeconds switch
    {
        null => null,
        < 99 and var seconds => Invariant($"{Math.Ceiling(seconds):0} s left"),
        < 99 * 60 and var seconds => Invariant($"{seconds / 60:0} min left"),
        var seconds => Invariant($"{seconds / 3600:0} h left"),
    };

    internal static string? FormatHospitals(JobProgress progress) => progress switch
    {
        { Hospitals.Count: 0 } => null,
        { TotalHospitals: { } total } => $"{progress.Hospitals.Count} of {total}",
        _ => $"{progress.Hospitals.Count}",
    };

    // The guarantee of the whole job, which its report states too. The amount spent so far would be a second epsilon.
    internal static string? FormatEpsilon(JobProgress progress) =>
        progress.TotalEpsilon is { } total ? NumberText.RoundUp(total, 4) : null;

    internal static string FormatValue(double value) =>
        Math.Abs(value) is >= 0.01 and < 10 ? Invariant($"{value:0.000}") : NumberText.Of(value, 4);

    private static string Join(params string?[] parts) =>
        string.Join(", ", parts.Where(part => !string.IsNullOrEmpty(part)));
}
