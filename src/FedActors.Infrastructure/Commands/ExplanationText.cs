using System.Collections.Immutable;
using FedActors.Infrastructure.Api;
using FedActors.Protocol.Messages;

namespace FedActors.Infrastructure.Commands;

/// <summary>Formats the output of <c>rounds explain</c>.</summary>
internal sealed class ExplanationText(RoundExplanation explanation, DateTimeOffset now)
{
    // A newer hub may know more phases and reasons.
    public static string DescribePhase(string name) =>
        Enum.IsDefined(typeof(RoundPhase), name) ? RoundDescriptions.Describe(Enum.Parse<RoundPhase>(name)) : name;

    public static (string What, string Fix) DescribeReason(string name) =>
        Enum.IsDefined(typeof(DropReason), name) ? RoundDescriptions.Describe(Enum.Parse<DropReason>(name)) : ("", "");

    /// <param name="onlyLast">Show only the last failed attempt.</param>
    public IEnumerable<string?> ListLines(bool onlyLast)
    {
        var state = explanation switch
        {
            { Committed: { } round } => Describe(round),
            { Open: { } open } => Describe(open),
            { Stage: "done" or "failed" or "aborted" } =>
                [$"Job {explanation.Job} is {explanation.Stage}: {explanation.Reason}"],
            _ => [explanation.Reason],
        };
        var failures = onlyLast ? [.. explanation.FailedAttempts.TakeLast(1)] : explanation.FailedAttempts;
        var end = explanation.DecryptedReason is { } reason ? $"The reason: {reason}" : null;
        var start = JobStatusText.FormatUnfinishedStartWarning(explanation.UnfinishedStart);
        return [.. state, .. Describe(failures), end, start, explanation.Warning];
    }

    private IEnumerable<string> Describe(CommittedRound round)
    {
        yield return $"Aggregation {round.Round} of {explanation.Job} was committed in attempt {round.Attempt} with "
            + $"{round.Included.Length} hospitals.";
        yield return $"In:  {string.Join(", ", round.Included)}";
        foreach (var drop in round.Dropped)
            yield return Describe(drop);
        if (round.Shortened > 0)
            yield return $"{round.Shortened} hospitals scaled their update down to job.secure-aggregation.range.";
        if (!round.OutOfRangeTensors.IsEmpty)
            yield return $"These tensors exceeded their range: {string.Join(", ", round.OutOfRangeTensors)}.";
        if (round.Failed > 0)
            yield return $"The {RoundText.DescribeFailures(round)}. The log of such a hospital says why.";
        if (round.WeightsSha256 is { } model)
            yield return $"Model {model}";
    }

    private IEnumerable<string> Describe(OpenRound open)
    {
        yield return $"Aggregation {open.Round} of {explanation.Job} is open, in attempt {open.Attempt}. It is "
            + $"{DescribePhase(open.Phase)}.";
        yield return Invariant(
            $"Opened {TimeText.Ago(open.OpenedAt, now)}. Updates are accepted until {open.Deadline:u}.");
        yield return $"Trained: {string.Join(", ", open.Trained.DefaultIfEmpty("none"))}";
        if (open.Phase == nameof(RoundPhase.Training))
        {
            var missing = open.Participants.Except(open.Trained).Except(open.Dropped.Select(drop => drop.Hospital));
            foreach (var hospital in missing)
                yield return $"Waiting for {hospital}, which is {DescribeConnection(hospital)}";
        }
        yield return explanation.Reason;
        foreach (var drop in open.Dropped)
            yield return Describe(drop);
    }

    // Consecutive attempts that failed for the same reason share their lines.
    private IEnumerable<string> Describe(ImmutableArray<FailedAttempt> failures)
    {
        for (var start = 0; start < failures.Length;)
        {
            var first = failures[start];
            var similarFailures = failures.Skip(start).TakeWhile(other => HaveSameCause(first, other)).ToList();
            var last = similarFailures[^1];
            var attemptRange = similarFailures.Count == 1
                ? $"Attempt {last.Attempt}"
                : $"Attempts {first.Attempt} to {last.Attempt}";
            yield return $"{attemptRange} failed, {last.Code} (docs/reference/errors.md): {last.Reason}";
            foreach (var drop in last.Dropped)
                yield return Describe(drop);
            start += similarFailures.Count;
        }
    }

    private static bool HaveSameCause(FailedAttempt attempt, FailedAttempt other) =>
        attempt.Code == other.Code && attempt.Reason == other.Reason
            && attempt.Dropped.Select(drop => (drop.Hospital, drop.Reason))
                .SequenceEqual(other.Dropped.Select(drop => (drop.Hospital, drop.Reason)));

    private string Describe(DroppedHospital drop)
    {
        if (RoundText.WasRestarted(drop))
            return $"Dropped: {drop.Hospital} was restarted.\n     Fix: {DescribeReason(drop.Reason).Fix}";
        var silent = drop.Reason == nameof(DropReason.Silent) ? FindHospital(drop.Hospital) : null;
        var (what, fix) = silent switch
        {
            { Suspended: { } why } =>
                ($"It is suspended: {why}", $"To resume the hospital, run 'hospitals resume {drop.Hospital}'."),
            { Attached: false } => ("The hospital is offline.",
                "Start the hospital's node or repair its connection, and the next aggregation will invite it again."),
            _ => DescribeReason(drop.Reason),
        };
        var detail = drop.Detail.Length > 0 ? $"\n     {drop.Detail}" : "";
        return $"Dropped: {drop.Hospital}, while the aggregation was {DescribePhase(drop.Phase)} ({drop.Reason}). "
            + $"{what}{detail}\n     Fix: {fix}";
    }

    private string DescribeConnection(string name)
    {
        if (FindHospital(name) is not { } hospital)
            return "no longer a member";
        var heard = $"last heard {TimeText.Ago(hospital.LastHeard, now)}";
        if (hospital.Attached)
            return $"connected, {heard}";
        if ((now - hospital.LastHeard)?.TotalSeconds <= explanation.TimeoutSeconds)
            return $"offline, {heard}. If enough other hospitals remain, the aggregation continues without it after "
                + $"{TimeText.WriteDuration(explanation.TimeoutSeconds)}.";
        return $"offline, {heard}. Too few other hospitals remain, so the aggregation waits until its deadline.";
    }

    private HospitalStatus? FindHospital(string name) =>
        explanation.Hospitals.FirstOrDefault(status => status.Name == name);
}
