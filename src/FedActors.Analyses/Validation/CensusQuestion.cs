using FedActors.Analyses.Tables;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;

namespace FedActors.Analyses.Validation;

/// <summary>Counts who trained a model, who is held out and who is left out, and describes their columns.</summary>
internal sealed class CensusQuestion : ITableQuestion
{
    public const int UsedAt = 0, HeldOutAt = 1, RowsAt = 2, EventsAt = 3, EventRowsAt = 4, ReasonsAt = 5;

    // Nobody reads a longer table.
    public const int MostInputs = 100;

    private readonly Preparation _preparation;
    private readonly bool _isOfProgram;
    private readonly int _counts;

    /// <inheritdoc cref="ColumnDoubts(JobPlan, JobPlan)"/>
    public CensusQuestion(JobPlan job, JobPlan plan)
    {
        _preparation = Preparation.Of(plan.Model);
        _isOfProgram = plan.Model.IsUnknownProgram;
        HasEvents = plan.Model.Outcome is OutcomeKind.Binary or OutcomeKind.Survival;
        Reasons = [.. ListReasons()];
        _counts = PatientsWithLostRowsAt + Reasons.Count;
        foreach (var input in ListColumns())
        {
            Columns.Add(new ColumnTally(input, _counts, 2 * Columns.Count));
            _counts += Columns[^1].Counts;
        }
        Doubts = new ColumnDoubts(job, plan);
        _counts += Doubts.Length;
    }

    /// <summary>Their counts are the last ones of the tally.</summary>
    public ColumnDoubts Doubts { get; }

    public bool HasEvents { get; }

    /// <summary>Why patients can be left out. The first reason is the filter; the last stands for all others.</summary>
    public List<string> Reasons { get; }

    /// <summary>For each reason: the rows that are left out although their patient stays.</summary>
    public int LostRowsAt => ReasonsAt + Reasons.Count;

    /// <summary>For each reason: the patients of these rows.</summary>
    public int PatientsWithLostRowsAt => LostRowsAt + Reasons.Count;

    /// <summary>The first one is the outcome, or the time of survival.</summary>
    public List<ColumnTally> Columns { get; } = [];

    public int InputsLeftOut => Math.Max(0, _preparation.Inputs.Length - MostInputs);

    public int Length => CreateTally().Length;

    public Tally CreateTally() => Tally.Create(_counts, 2 * Columns.Count);

    public Readiness Check(JobPatients patients) =>
        new(PreparedTable.Missing(ListNeededColumns(), patients.Train.Table), 1);

    public ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken stop)
    {
        var tally = CreateTally();
        tally.Counts[ReasonsAt] = patients.Excluded;
        var used = KeepUsable(patients.Train, tally);
        var heldOut = KeepUsable(patients.Test, tally);
        tally.Counts[UsedAt] = used.Count;
        tally.Counts[HeldOutAt] = heldOut.Count;
        tally.Counts[RowsAt] = used.Rows.Length;
        if (HasEvents && used.Table.Find(_preparation.Target.Name) is { } outcome)
        {
            var events = used.Where(row => outcome.Number(row) == 1);
            tally.Counts[EventsAt] = events.Count;
            tally.Counts[EventRowsAt] = events.Rows.Length;
        }
        var values = new double[used.Rows.Length];
        foreach (var column in Columns)
            column.Count(used, values, tally);
        Doubts.Count(used, heldOut, tally.Counts.AsSpan(^Doubts.Length));
        tally.Write(answer.Span);
        return ValueTask.CompletedTask;
    }

    // Counts the patients and rows that it does not keep.
    private Records KeepUsable(Records records, Tally tally)
    {
        var leftOut = new Dictionary<string, int>();
        var lostRows = new List<(int Patient, string Reason)>();
        var usable = records.Usable(_preparation, leftOut, lostRows: lostRows);
        foreach (var (reason, count) in leftOut)
            tally.Counts[ReasonsAt + FindReason(reason)] += count;
        foreach (var rows in lostRows.GroupBy(row => FindReason(row.Reason), row => row.Patient))
        {
            tally.Counts[LostRowsAt + rows.Key] += rows.Count();
            tally.Counts[PatientsWithLostRowsAt + rows.Key] += rows.Distinct().Count();
        }
        return usable;
    }

    private int FindReason(string reason)
    {
        var place = Reasons.FindIndex(known => known.Equals(reason, StringComparison.OrdinalIgnoreCase));
        return place < 0 ? Reasons.Count - 1 : place;
    }

    // These are the words of Records.Usable.
    private IEnumerable<string> ListReasons()
    {
        yield return "where";
        yield return "no readable image";
        foreach (var column in _preparation.Target.Columns)
            yield return $"no value in the target '{column}'";
        foreach (var input in _preparation.Inputs.Where(input => input.Missing == MissingRule.Drop))
            yield return $"no value in '{input.Column}'";
        yield return "no valid time of observation";
    }

    private IEnumerable<string> ListNeededColumns() =>
        _isOfProgram ? _preparation.Target.Columns : _preparation.ListColumns();

    private IEnumerable<InputPlan> ListColumns()
    {
        var target = _preparation.Target;
        if (target.Time.Length > 0)
            yield return new InputPlan(target.Time);
        foreach (var label in target.Kind == OutcomeKind.Labels ? target.Columns : [])
            yield return new InputPlan(label);
        if (target.Kind == OutcomeKind.Class)
            yield return new InputPlan(target.Name) { Kind = ColumnKind.Category, Values = target.Classes };
        else if (target.Name.Length > 0)
            yield return new InputPlan(target.Name) { Centre = target.Centre };
        // Only a program knows what its columns mean.
        if (_isOfProgram)
            yield break;
        foreach (var input in _preparation.Inputs.Take(MostInputs))
            yield return input with { Transform = Transform.None };
    }
}
