using FedActors.Analyses.Groups;
using FedActors.Analyses.Inputs;
using FedActors.Analyses.Questions;
using FedActors.Analyses.Scoring;
using FedActors.Analyses.Tables;
using FedActors.Analyses.Trainers;
using FedActors.Core.Steps;

namespace FedActors.Analyses.Evaluation;

/// <summary>Describes the columns of the patients who trained a model.</summary>
internal sealed class PatientTableQuestion : ITableQuestion
{
    public const int UsedAt = 0, HeldOutAt = 1, RowsAt = 2, EventRowsAt = 3;

    // Nobody reads a longer table.
    public const int MostInputs = 100;

    private const int ColumnsAt = 4;

    private readonly ShortForm _form;
    private readonly bool _isOfProgram;
    private readonly int _counts = ColumnsAt;

    /// <inheritdoc cref="FilledValues(TrainingJob, TrainingJob)"/>
    public PatientTableQuestion(TrainingJob job, TrainingJob decided)
    {
        _form = decided.Model.Form;
        _isOfProgram = decided.Model.IsProgram;
        HasEvents = decided.Model.Outcome is OutcomeKind.Binary or OutcomeKind.Survival;
        foreach (var input in ListColumns())
        {
            Columns.Add(new ColumnTally(input, _counts, 2 * Columns.Count));
            _counts += Columns[^1].Counts;
        }
        Filled = new FilledValues(job, decided);
        _counts += Filled.Length;
    }

    /// <summary>Their counts are the last ones of the tally.</summary>
    public FilledValues Filled { get; }

    public bool HasEvents { get; }

    /// <summary>The first one is the outcome, or the time of survival.</summary>
    public List<ColumnTally> Columns { get; } = [];

    public int InputsLeftOut => Math.Max(0, _form.Inputs.Length - MostInputs);

    public int Length => CreateTally().Length;

    /// <summary>The most <see cref="Length"/>. If sums remove inputs, later ones with more values enter the table.
    /// </summary>
    public static long MeasureLongest(TrainingJob job)
    {
        var later = job.Model.IsProgram ? [] : job.Model.Form.Inputs.Skip(MostInputs);
        return new PatientTableQuestion(job, job).Length + later.Sum(input => input.Values.Length + 1L);
    }

    public Tally CreateTally() => Tally.Create(_counts, 2 * Columns.Count);

    public Readiness Check(JobPatients patients) =>
        new(TableRules.FindMissing(ListNeededColumns(), patients.Train.Table), 1);

    public ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken stop)
    {
        var tally = CreateTally();
        var used = patients.Train.Usable(_form);
        var heldOut = patients.Test.Usable(_form);
        tally.Counts[UsedAt] = used.Count;
        tally.Counts[HeldOutAt] = heldOut.Count;
        tally.Counts[RowsAt] = used.Rows.Length;
        if (HasEvents && used.Table.Find(_form.Target.Name) is { } outcome)
            tally.Counts[EventRowsAt] = used.Rows.Count(row => outcome.Number(row) == 1);
        var values = new double[used.Rows.Length];
        foreach (var column in Columns)
            column.Count(used, values, tally);
        Filled.Count(Records.All([used, heldOut]), tally.Counts.AsSpan(^Filled.Length));
        tally.Write(answer.Span);
        return ValueTask.CompletedTask;
    }

    private IEnumerable<string> ListNeededColumns() =>
        _isOfProgram ? _form.Target.Columns : _form.ListColumns();

    private IEnumerable<InputPlan> ListColumns()
    {
        var target = _form.Target;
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
        foreach (var input in _form.Inputs.Take(MostInputs))
            yield return input with { Transform = Transform.None };
    }
}
