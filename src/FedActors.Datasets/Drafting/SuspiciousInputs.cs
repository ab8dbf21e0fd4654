using System.Text.RegularExpressions;
using FedActors.Protocol.Studies;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Drafting;

/// <summary>
/// Finds columns that a person must confirm before they become inputs. A model that learns from another outcome, or
/// from another time of the follow-up, looks excellent and is useless.
/// </summary>
public sealed partial class SuspiciousInputs(Table table, TargetPlan target)
{
    private const string Question = "Is it known before the outcome?";
    private const int MinRows = 20;

    private readonly int[] _rows = [.. Enumerable.Range(0, table.Rows)];
    private List<Column>? _otherTimes;

    private Column? Time => table.Find(target.Time);

    // Two times of one follow-up are equal for every patient without an event.
    private List<Column> OtherTimes => _otherTimes ??= Time is { } time
        ? [.. table.Columns.Where(column => column != time && !column.IsCategorical && IsOftenEqual(column, time))]
        : [];

    /// <summary>Whether a column may be the time of a follow-up, by its name.</summary>
    public static bool MayBeTime(DeclaredColumn column) =>
        column.Type == ColumnType.Number && TimeNamePattern().IsMatch(column.Name);

    /// <summary>The question about a column; null if there is none.</summary>
    public string? FindQuestion(DeclaredColumn entry)
    {
        var column = table.Find(entry.Name)!;
        if (MayBeTime(entry) || OtherTimes.Contains(column))
            return $"'{entry.Name}' may be a follow-up time. {Question}"
                + (Time is null ? " For a survival model, pass --time." : "");
        if (OutcomeNamePattern().IsMatch(entry.Name) || entry.Type == ColumnType.Boolean && IsEventOfOtherTime(column))
            return $"'{entry.Name}' may be another outcome. {Question}";
        var suspicion = ColumnChecks.FindSuspicion(column, target, table, _rows)
            ?? ColumnChecks.FindNearLeakage(column, target, table, _rows);
        return suspicion is null ? null : $"'{entry.Name}' {suspicion}. Is it an input?";
    }

    private bool IsOftenEqual(Column column, Column time)
    {
        var equalRows = _rows.Where(row => column.Number(row) == time.Number(row)).ToList();
        return equalRows.Count > table.Rows / 5 && equalRows.DistinctBy(time.Number).Count() >= MinRows / 2;
    }

    // Whether the column looks like the event indicator of another follow-up time: it is mostly 1 where that time is
    // shorter than the target's time, and mostly 0 elsewhere.
    private bool IsEventOfOtherTime(Column column)
    {
        var time = Time!;
        return OtherTimes.Exists(other =>
        {
            var earlierRows = _rows.Where(row => other.Number(row) < time.Number(row)).ToList();
            return earlierRows.Count >= MinRows && ProportionOfOnes(earlierRows) > 0.9
                && ProportionOfOnes(_rows.Except(earlierRows)) < 0.5;
        });

        double ProportionOfOnes(IEnumerable<int> rows) => rows.Average(row => column.Number(row) == 1 ? 1 : 0);
    }

    // Typical names of a follow-up time: survival_days, futime, tstop, and CDISC's AVAL or endpoints such as PFS.
    [GeneratedRegex("(?i)time|days|months|surv|follow|^(t?start|t?stop|aval|os|pfs|dfs|rfs)$")]
    private static partial Regex TimeNamePattern();

    [GeneratedRegex("(?i)outcome|death|dead|died|mortal|surviv|relaps|recur|progress|(?<!pr)event|censor"
        + "|^(status|cnsr)$")]
    private static partial Regex OutcomeNamePattern();
}
