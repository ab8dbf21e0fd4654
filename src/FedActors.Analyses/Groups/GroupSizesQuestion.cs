using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Analyses.Tables;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;

namespace FedActors.Analyses.Groups;

/// <summary>A hospital counts the patients in each group of a job. The answer holds no measurement.</summary>
internal sealed class GroupSizesQuestion : ITableQuestion
{
    private const int SelectedAt = 0, ExcludedAt = 1, CohortAt = 2, RowsAt = 3, HeldOutAt = 4, UnlearnableAt = 5;
    private const int ColumnsAt = 6;

    // Within the counts of one column.
    private const int GapsAt = 0, OthersAt = 1, LevelsAt = 2;

    private readonly ModelPlan _model;
    private readonly Preparation _preparation;
    private readonly ImmutableArray<CountedColumn> _outcomes;
    private readonly ImmutableArray<CountedColumn> _heldOutOutcomes;
    private readonly ImmutableArray<CountedColumn> _inputs;

    public GroupSizesQuestion(ModelPlan model)
    {
        _model = model;
        _preparation = Preparation.Of(model);
        Length = ColumnsAt;
        _outcomes = Place(ListOutcomes(_preparation.Target));
        _heldOutOutcomes = Place(ListOutcomes(_preparation.Target));
        _inputs = Place(model.Kind == ModelKind.External ? [] : _preparation.Inputs);
    }

    public int Length { get; private set; }

    public Readiness Check(JobPatients patients)
    {
        var columns = _preparation.Needed.Concat(_inputs.Select(column => column.Input.Column));
        return new Readiness(PreparedTable.Missing(columns, patients.Train.Table), 1);
    }

    public ValueTask AnswerAsync(JobPatients patients, Memory<double> answer, CancellationToken stop)
    {
        // A description holds nobody out.
        var isDescription = _model.Kind == ModelKind.None;
        var candidates = isDescription ? Records.All([patients.Train, patients.Test]) : patients.Train;
        var cohort = candidates.Usable(_preparation);
        var heldOut = isDescription ? candidates.Where(_ => false) : patients.Test.Usable(_preparation);
        var counts = answer.Span;
        counts[SelectedAt] = patients.Train.Count + patients.Test.Count;
        counts[ExcludedAt] = patients.Excluded;
        counts[CohortAt] = cohort.Count;
        counts[RowsAt] = cohort.Rows.Length;
        counts[HeldOutAt] = heldOut.Count;
        counts[UnlearnableAt] = CountUnlearnable(cohort) + CountUnlearnable(heldOut);
        foreach (var column in _outcomes)
            Count(column, cohort, counts);
        foreach (var column in _heldOutOutcomes)
            Count(column, heldOut, counts);
        Parallel.ForEach(_inputs, column => Count(column, cohort, answer.Span));
        foreach (var (input, at) in _inputs.Where(column => column.Input.Missing == MissingRule.Drop))
        {
            var values = candidates.Table.Find(input.Column)!;
            counts[at + GapsAt] = candidates.Where(row => PreparedTable.IsMissing(input, values, row)).Count;
        }
        return ValueTask.CompletedTask;
    }

    /// <summary>The totals of all hospitals.</summary>
    public GroupSizes Read(ImmutableArray<double> sum)
    {
        ImmutableArray<long> totals = [.. sum.Select(total => (long)total)];
        return new GroupSizes(totals[SelectedAt], totals[ExcludedAt], totals[CohortAt], totals[RowsAt])
        {
            HeldOut = totals[HeldOutAt],
            Unlearnable = totals[UnlearnableAt],
            Outcomes = [.. _outcomes.Select(ReadColumn)],
            HeldOutOutcomes = [.. _heldOutOutcomes.Select(ReadColumn)],
            Inputs = [.. _inputs.Select(ReadColumn)],
        };

        ColumnSizes ReadColumn(CountedColumn column)
        {
            var levels = totals.Slice(column.At + LevelsAt, CountLevels(column.Input));
            return new ColumnSizes(column.Input, totals[column.At + GapsAt], totals[column.At + OthersAt], levels);
        }
    }

    private static IEnumerable<InputPlan> ListOutcomes(TargetPlan target)
    {
        if (target.Kind == OutcomeKind.Labels)
            return target.Columns.Select(label => new InputPlan(label) { Kind = ColumnKind.Number });
        if (target.Column.Length > 0)
            return [target.AsInput()];
        return target.Event.Length > 0 ? [new InputPlan(target.Event) { Kind = ColumnKind.Number }] : [];
    }

    private static int CountLevels(InputPlan input) => input.Kind == ColumnKind.Category ? input.Values.Length : 2;

    private ImmutableArray<CountedColumn> Place(IEnumerable<InputPlan> inputs)
    {
        var columns = ImmutableArray.CreateBuilder<CountedColumn>();
        foreach (var input in inputs)
        {
            columns.Add(new CountedColumn(input, Length));
            Length += LevelsAt + CountLevels(input);
        }
        return columns.ToImmutable();
    }

    private int CountUnlearnable(Records records)
    {
        var target = _preparation.Target;
        // A hospital's own program may understand any value. The first sum of another job can still decide the kind.
        var isOpen = target.Kind is null && _model.Network.Length == 0;
        if (_model.Kind == ModelKind.None || _model.IsUnknownProgram || isOpen || target.Name.Length == 0)
            return 0;
        var column = records.Table.Find(target.Name)!;
        return records.Where(row => !PreparedTable.IsLearnable(target, column, row)).Count;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void Count(CountedColumn counted, Records records, Span<double> answer)
    {
        var input = counted.Input;
        var column = records.Table.Find(input.Column)!;
        var groups = new PatientCounter(LevelsAt + CountLevels(input));
        var levels = input.Values.Index().DistinctBy(value => value.Item)
            .ToDictionary(value => value.Item, value => value.Index);
        // The order of the table is faster. If each row is a patient, any numbers tell the patients apart.
        var rows = records.HasSeveralRows ? records.Rows : records.InTableOrder.Rows;
        for (var i = 0; i < rows.Length; i++)
        {
            var patient = records.Patients[i];
            if (input.Kind != ColumnKind.Category)
                AddNumber(groups, PreparedTable.NumberOf(input, column, rows[i]), patient);
            else if (column.Text(rows[i]) is not { } word)
                groups.Add(GapsAt, patient);
            else if (levels.TryGetValue(word, out var level))
                groups.Add(LevelsAt + level, patient);
        }
        groups.Counts.CopyTo(answer[counted.At..]);
    }

    private static void AddNumber(PatientCounter groups, double number, int patient)
    {
        if (double.IsNaN(number))
        {
            groups.Add(GapsAt, patient);
            return;
        }
        if (number != 1)
            groups.Add(LevelsAt + ColumnSizes.No, patient);
        if (number != 0)
            groups.Add(LevelsAt + ColumnSizes.Yes, patient);
        if (number is not (0 or 1))
            groups.Add(OthersAt, patient);
    }

    /// <param name="At">The place of the column's first count in the answer.</param>
    private sealed record CountedColumn(InputPlan Input, int At);
}
