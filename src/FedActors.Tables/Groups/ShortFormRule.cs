//  The inputs and the target of a training: a small group gets no weight
//      a level of a category:      joins others (LevelJoin.cs).
//      whatever cannot be joined:  the column is left out.
//      the target of a model:      the job ends.
//      held-out patients:          the hospitals test no model.
//  Fixed weights, of an earlier model or of a program, need all their inputs. So a small level keeps its
//  place, and its patients move to another level. A column that cannot be joined stays, and is 0 for every patient.
//  Limits:   docs/disclosure.md.

using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Groups;

/// <summary>Decides from the sizes of a job's groups what the job may still ask. Use each object once.</summary>
/// <param name="counted">The job, with the form that the sum has counted.</param>
public sealed class ShortFormRule(JobInputs counted, GroupSizes sizes)
{
    /// <summary>An input marks the missing values of a column only if at least this many patients have one.</summary>
    public const int EnoughMissing = 10;

    private readonly SmallCounts _small = new(counted.Job.MinimumCount);
    private readonly List<ChangeNote> _notes = [];
    private readonly List<JoinedValues> _joined = [];

    private int Minimum => _small.Minimum;

    private bool IsDescription => counted.Use == InputUse.Description;

    private bool HasFixedWeights => counted.AreFixed || counted.Use == InputUse.Program;

    /// <summary>Whether a further input marks the missing values.</summary>
    /// <param name="missing">The patients who lack the input in at least one row.</param>
    public static bool MarksMissing(InputPlan input, long missing, int minimumCount) =>
        input.Missing == MissingRule.Mean && missing >= Math.Max(EnoughMissing, minimumCount);

    /// <summary>Call this first. If the whole cohort is small, its groups say nothing more.</summary>
    /// <exception cref="FaultException">FA-2076: the job has only a few patients.</exception>
    public void CheckCohort()
    {
        SmallGroupRule.CheckSelected(counted.Job, sizes.Selected);
        if (_small.IsSmall(sizes.Cohort))
            throw SmallGroupRule.RefuseCohort(IsDescription ? "" : "Held-out patients do not count.", Minimum);
    }

    /// <exception cref="FaultException">FA-2076: a class of the target is small.</exception>
    public AllowedGroups Apply()
    {
        var target = counted.Form.Target;
        if (sizes.Unlearnable > 0)
            throw new FaultException(
                InputValues.DescribeUnlearnable(target.Kind ?? OutcomeKind.Binary, target.Name, "job.target"));
        var outcomes = sizes.Outcomes;
        var asked = new AllowedGroups(counted.Form, sizes.Excluded, sizes.Cohort, sizes.Rows)
        {
            OutcomeMakesGroups = outcomes is [{ Others: 0 }],
        };
        // A description has no coefficients.
        if (IsDescription)
            return asked;
        if (outcomes.FirstOrDefault(HasSmallLevel) is { } rare)
            throw SmallGroupRule.RefuseOutcome(DescribeSmall(rare), "job.target", Minimum);

        var inputs = sizes.Inputs.Select(ScreenInput).OfType<ColumnSizes>().ToList();
        var needsRecount = CountDropping(inputs) < CountDropping(sizes.Inputs);
        if (!HasFixedWeights && !needsRecount)
            inputs = inputs.ConvertAll(DropEmptyLevels);
        return asked with
        {
            Form = CreateForm(inputs),
            NeedsRecount = needsRecount,
            HasSmallTest = _small.IsSmall(sizes.HeldOut),
            HasSmallValidation = _small.IsSmall(sizes.Validation),
            RareColumn = outcomes.Concat(inputs).FirstOrDefault(IsRareForRobustErrors)?.Input.Column,
            Joined = [.. _joined],
            Notes = [.. _notes],
        };
    }

    // Such an input selects patients. Without it, they return.
    private static int CountDropping(IEnumerable<ColumnSizes> inputs) =>
        inputs.Count(column => column.Input.Missing == MissingRule.Drop);

    // The next sum explains a column that has one value or none.
    private static ColumnSizes DropEmptyLevels(ColumnSizes column)
    {
        var levels = column.Levels.RemoveAll(patients => patients == 0);
        if (!column.IsCategory || levels.Length < 2 || levels.Length == column.Levels.Length)
            return column;
        var values = column.Input.Values.Where((_, level) => column.Levels[level] > 0);
        return column with { Input = column.Input with { Values = [.. values] }, Levels = levels };
    }

    private static InputPlan CreatePlaceholder(InputPlan input)
    {
        input = input with { IsIgnored = true, Missing = MissingRule.Mean, NeedsCounts = false };
        if (input.Kind == ColumnKind.Category)
            return input with { Values = [.. input.Words.Take(2)], Joined = [] };
        return input with { Centre = input.Centre ?? 0, Scale = input.Scale ?? 1 };
    }

    // Returns the input as later sums may use it; null if they may not.
    private ColumnSizes? ScreenInput(ColumnSizes column)
    {
        if (column.Input.IsIgnored)
            return column with { Levels = [], Missing = 0 };
        if (JoinSmallLevels(column) is { } joined)
            return ScreenMarker(joined);
        if (!HasFixedWeights)
        {
            NoteLeftOut(column, remark: "");
            return null;
        }
        NoteLeftOut(column, " Its weights stay in the model's files, but its inputs are 0 for every patient.");
        return ScreenInput(column with { Input = column.Input with { IsIgnored = true, Shares = [] } });
    }

    // Only an earlier model has such an input already. It also marks the values that it does not know.
    private ColumnSizes ScreenMarker(ColumnSizes column)
    {
        var unknown = column.IsCategory ? Math.Max(0, column.Known - column.Levels.Sum()) : 0;
        if (column.Input is not { MarksMissing: true, IgnoresMarker: false } input
            || !_small.IsSmall(column.Missing + unknown))
            return column;
        _notes.Add(new ChangeNote(
            $"Fewer than {Minimum} patients lack '{input.Column}'. So the model no longer marks them.", [input.Column]));
        return column with { Input = input with { IgnoresMarker = true } };
    }

    private bool HasSmallLevel(ColumnSizes column) => column.Levels.Any(patients => _small.IsSmall(patients));

    // Returns null if small levels remain.
    private ColumnSizes? JoinSmallLevels(ColumnSizes column)
    {
        if (!HasSmallLevel(column))
            return column;
        if (!column.IsCategory)
            return null;
        var category = ReadVariable(column).Value;
        var join = new LevelJoin(category, column.Levels, Minimum) { Overlaps = sizes.Rows > sizes.Cohort };
        if (join.TryJoin() is not { } levels)
            return null;
        if (HasFixedWeights)
            levels = KeepPlaces(column, levels);
        _joined.AddRange(levels.Where(level => level.Members.Length > 1)
            .Select(level => new JoinedValues(CompiledForm.Key, category.Name, level.Name, level.Members)));
        Note(column, ChangeNotes.DescribeJoin(category.Name, levels));
        var changed = levels.Where(level => level.Members is not [var only] || only != level.Name);
        var input = column.Input with
        {
            Values = [.. levels.Select(level => level.Name)],
            Joined = [.. changed.Select(level => new ValueGroup(level.Name) { Members = level.Members })],
            Shares = [],
        };
        var patients = levels.Select(level => level.Places.Sum(place => column.Levels[place]));
        return column with { Input = input, Levels = [.. patients] };
    }

    // The fullest member of each joined level takes all its values.
    private static ImmutableArray<JoinedLevel> KeepPlaces(ColumnSizes column, ImmutableArray<JoinedLevel> levels)
    {
        var byPlace = levels.ToDictionary(level => level.Places.MaxBy(place => column.Levels[place]));
        return
        [
            .. column.Input.Values.Select((name, place) => byPlace.TryGetValue(place, out var level)
                ? level with { Name = name }
                : new JoinedLevel(name, [], [])),
        ];
    }

    private ShortForm CreateForm(List<ColumnSizes> inputs)
    {
        var form = counted.Form;

        ImmutableArray<InputPlan> plans = [.. inputs.Select(column => column.Input)];
        if (plans.SequenceEqual(sizes.Inputs.Select(column => column.Input)))
            return form;
        if (!plans.IsEmpty)
            return form with { Inputs = plans };
        _notes.Add(new("No input is left, so the model predicts the same for all patients. Choose other inputs.", []));
        return form with { Inputs = [CreatePlaceholder(sizes.Inputs[0].Input)] };
    }

    private bool IsRareForRobustErrors(ColumnSizes column)
    {
        var marked = MarksMissing(column.Input, column.Missing, Minimum) ? column.Missing : 0;
        return column.Levels.Add(marked).Any(count => count is > 0 and < SmallCounts.EnoughForRobustErrors);
    }

    private void NoteLeftOut(ColumnSizes column, string remark) =>
        Note(column, ChangeNotes.DescribeLeftOut(ChangeNotes.Model, ReadVariable(column).Name) + remark);

    private void Note(ColumnSizes column, string consequence) =>
        _notes.Add(new($"{DescribeSmall(column)} {consequence} {SmallCounts.Remedies}", [column.Input.Column]));

    private string DescribeSmall(ColumnSizes column)
    {
        var small = column.Levels.Index().Where(level => _small.IsSmall(level.Item)).Select(level => level.Index);
        return ChangeNotes.DescribeSmall(new Grouping("", ReadVariable(column)), [.. small], Minimum);
    }

    private Variable ReadVariable(ColumnSizes column) => CompiledForm.ReadVariable(column.Input, counted.Job.Columns);
}
