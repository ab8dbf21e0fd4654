using System.Collections.Immutable;
using FedActors.Core.Steps;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Tables.Groups;

/// <summary>The first sum of a training or a description: the <see cref="CohortCounts"/> of every job, and then the
/// groups of the target and the inputs. The answer holds no measurement.</summary>
internal sealed class GroupSizesQuestion : ITableQuestion
{
    private readonly InputUse _use;
    private readonly Selection _selection;
    private readonly ShortForm _form;
    private readonly JobInputs _job;
    private readonly int _unlearnableAt;
    private readonly ImmutableArray<CountedColumn> _outcomes;
    private readonly ImmutableArray<CountedColumn> _inputs;

    public GroupSizesQuestion(JobInputs inputs, Selection selection)
    {
        _job = inputs;
        _use = inputs.Use;
        _selection = selection;
        _form = inputs.Form;
        _unlearnableAt = CohortCounts.Measure(selection);
        Length = _unlearnableAt + 1;
        _outcomes = Place(ListOutcomes(_form.Target));
        _inputs = Place(_use == InputUse.Program ? [] : _form.Inputs);
    }

    public int Length { get; private set; }

    public Readiness Check(JobPatients patients)
    {
        var columns = _form.Needed.Concat(_inputs.Select(column => column.Input.Column));
        return new Readiness(TableRules.FindMissing(columns, patients.Train.Table), 1);
    }

    public ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken stop)
    {
        _selection.CountPatients(patients).CopyTo(answer);
        var candidates = _selection.ListCandidates(patients);
        var cohort = _selection.Keep(candidates);
        var heldOut = _selection.Keep(_selection.ListHeldOut(patients));
        var validation = _selection.Keep(patients.Validation);
        answer.Span[_unlearnableAt] = new[] { cohort, heldOut, validation }.Sum(CountUnlearnable);
        Parallel.ForEach(_outcomes.Concat(_inputs), column => Count(column, cohort));
        return ValueTask.CompletedTask;

        void Count(CountedColumn column, Records records) =>
            _selection.CountSizes(column.Input, records, column.Sides).CopyTo(answer[column.At..]);
    }

    /// <summary>The totals of all hospitals.</summary>
    public GroupSizes Read(ImmutableArray<double> totals)
    {
        var counts = new CohortCounts(_selection, [.. totals[.._unlearnableAt]]);
        return new GroupSizes((long)counts.Selected, (long)counts.Excluded, (long)counts.Used, (long)counts.Rows)
        {
            HeldOut = (long)counts.HeldOut,
            Validation = (long)counts.Validation,
            Unlearnable = (long)totals[_unlearnableAt],
            Outcomes = [.. _outcomes.Select(ReadColumn)],
            Inputs = [.. _inputs.Select(ReadColumn)],
        };

        ColumnSizes ReadColumn(CountedColumn column) => ColumnSizes.Read(column.Input, totals.AsSpan()[column.At..]);
    }

    private static IEnumerable<InputPlan> ListOutcomes(TargetPlan target)
    {
        if (target.Kind == OutcomeKind.Labels)
            return target.Columns.Select(label => new InputPlan(label) { Kind = ColumnKind.Number });
        if (target.Column.Length > 0)
            return [target.AsInput()];
        return target.Event.Length > 0 ? [new InputPlan(target.Event) { Kind = ColumnKind.Number }] : [];
    }

    private ImmutableArray<CountedColumn> Place(IEnumerable<InputPlan> inputs)
    {
        var columns = ImmutableArray.CreateBuilder<CountedColumn>();
        foreach (var input in inputs)
        {
            var sides = Grouping.FindSides(CompiledForm.ReadVariable(input, _job.Job.Columns));
            columns.Add(new CountedColumn(input, Length, sides));
            Length += ColumnSizes.Measure(input);
        }
        return columns.ToImmutable();
    }

    private int CountUnlearnable(Records records)
    {
        var target = _form.Target;
        // A hospital's own program may understand any value. The first sum of another job can still decide the kind.
        var isOpen = target.Kind is null;
        if (_use != InputUse.Model || isOpen || target.Name.Length == 0)
            return 0;
        var column = records.Table.Find(target.Name)!;
        return records.Where(row => !target.IsLearnable(column, row)).Count;
    }

    /// <param name="At">The place of the column's first count in the answer.</param>
    private sealed record CountedColumn(InputPlan Input, int At, ValueRange Sides);
}
