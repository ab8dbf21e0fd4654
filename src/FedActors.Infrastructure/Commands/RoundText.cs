using System.Globalization;
using FedActors.Infrastructure.Api;
using FedActors.Protocol.Faults;

namespace FedActors.Infrastructure.Commands;

/// <summary>Formats rounds for display.</summary>
public static class RoundText
{
    /// <summary>As <see cref="UnderReview"/>, for a job that is over.</summary>
    public const string NeverReleased = "This job has ended without a data officer's release, so its progress stays "
        + "hidden.";

    /// <summary>Stands in place of hidden rounds.</summary>
    public const string UnderReview = "This job is subject to a data officer's review, so its progress is hidden until "
        + "the result is released.";

    public static string FormatLine(FailedAttempt failure) =>
        $"Aggregation {failure.Round}, attempt {failure.Attempt} failed: {failure.Code}, {failure.Reason}";

    public static string WriteLine(OpenRound open) =>
        $"Aggregation {open.Round}, attempt {open.Attempt} is {ExplanationText.DescribePhase(open.Phase)}: "
            + $"{open.Trained.Length} of {open.Participants.Length} trained, {open.Dropped.Length} dropped"
            + PrefixIfNotEmpty(". Not connected: ", string.Join(", ", open.NotConnected));

    /// <summary>One line for <c>job watch</c>.</summary>
    public static string WriteLine(CommittedRound round)
    {
        string[] parts =
        [
            $"Aggregation {round.Round} committed: {round.Included.Length} hospitals included",
            $"{round.Dropped.Length} dropped",
            FormatStep(round),
            DescribeFailures(round),
            PrefixIfNotEmpty("loss ", FormatLoss(round)),
            round.Tested ?? "",
            FormatDuration(round),
        ];
        return JoinNonEmpty(parts);
    }

    /// <summary>The text of <c>rounds show</c>.</summary>
    public static string FormatPage(CommittedRound round)
    {
        var dropped = string.Join(", ", round.Dropped.Select(FormatDropout));
        var loss = round.Loss is null
            ? "unknown" + PrefixIfNotEmpty(", because ", DescribeFailures(round))
            : FormatLoss(round);
        string[] lines =
        [
            $"Aggregation {round.Round} of {round.Job}, attempt {round.Attempt}, "
                + (round.Guarded ? "guarded" : "direct"),
            $"In:       {string.Join(", ", round.Included)}",
            $"Out:      {(round.Dropped.IsEmpty ? "none" : dropped)}",
            round.Step is null ? "" : $"Loss:     {loss}",
            PrefixIfNotEmpty("Tested:   ", round.Tested ?? ""),
            $"Up:       {round.BytesUp} bytes",
            $"Down:     {round.BytesDown} bytes",
            $"Took:     {FormatDuration(round)}",
            PrefixIfNotEmpty("Model:    ", round.WeightsSha256 ?? ""),
        ];
        return string.Join('\n', lines.Where(line => line.Length > 0));
    }

    /// <summary>The table of <c>rounds list</c>.</summary>
    public static string FormatTable(RoundListing listing)
    {
        var committed = listing.Rounds.Select(round => (round.Round, round.Attempt, Cells: ListCells(round)));
        var failed = listing.FailedAttempts.Select(attempt => (attempt.Round, attempt.Attempt,
            Cells: (string[])["", $"{attempt.Dropped.Length}", "", $"failed, {attempt.Code}"]));
        var rows = committed.Concat(failed).OrderBy(row => row.Round).ThenBy(row => row.Attempt);
        return TerminalTable.Of(
            ["AGGREGATION", "ATTEMPT", "IN", "OUT", "LOSS", "RESULT"],
            rows.Select(row => (string[])[$"{row.Round}", $"{row.Attempt}", .. row.Cells]));
    }

    /// <summary>Empty if no training has failed, or if the caller cannot know.</summary>
    public static string DescribeFailures(CommittedRound round) =>
        round.Failed > 0 ? $"training failed at {round.Failed} of {round.Included.Length} hospitals" : "";

    public static string FormatGrid(RoundGrid grid)
    {
        if (grid.Hidden)
            return UnderReview;
        var columns = grid.Columns;
        if (columns.IsEmpty)
            return $"Job {grid.Job} has no aggregations yet.";
        var rows = grid.Hospitals.Select(hospital => (string[])
        [
            hospital,
            string.Concat(columns.Select(column => GetGridSymbol(column, hospital))),
            columns.Select(column => column.Missing.GetValueOrDefault(hospital)).LastOrDefault(why => why is not null)
                ?? "",
        ]);
        return $"Job {grid.Job}. #: took part. x: absent. -: failed attempt.\n"
            + TerminalTable.Of(
                ["HOSPITAL", $"AGGREGATIONS {columns[0].Round} TO {columns[^1].Round}", "LAST REASON"], rows);
    }

    internal static bool WasRestarted(DroppedHospital drop) => drop.Code == SumFaults.SecaggSecretsLost.Code();

    private static string FormatDropout(DroppedHospital drop) =>
        WasRestarted(drop) ? $"{drop.Hospital} was restarted" : $"{drop.Hospital} ({drop.Reason})";

    private static char GetGridSymbol(RoundGrid.Attempt column, string hospital)
    {
        if (column.Missing.ContainsKey(hospital))
            return 'x';
        return column.Failure is null ? '#' : '-';
    }

    private static string[] ListCells(CommittedRound round) =>
    [
        $"{round.Included.Length}",
        $"{round.Dropped.Length}",
        FormatLoss(round),
        JoinNonEmpty(
            ["committed", PrefixIfNotEmpty("model ", round.WeightsSha256?[..12] ?? ""), DescribeFailures(round)]),
    ];

    private static string FormatStep(CommittedRound round) =>
        round.Iteration == 0 ? PrefixIfNotEmpty("step ", round.Step ?? "") : $"training round {round.Iteration}";

    private static string FormatLoss(CommittedRound round) =>
        round.Loss?.ToString("F4", CultureInfo.InvariantCulture) ?? "";

    private static string FormatDuration(CommittedRound round) =>
        string.Create(CultureInfo.InvariantCulture, $"{round.DurationMs / 1000:F1} s");

    private static string PrefixIfNotEmpty(string prefix, string text) => text.Length == 0 ? "" : prefix + text;

    private static string JoinNonEmpty(string[] parts) => string.Join(", ", parts.Where(part => part.Length > 0));
}
