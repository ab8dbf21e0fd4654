//  No sum holds values of a small group
//      A group is small if it has more than 0 and fewer than minimum-count patients at all hospitals together.
//      filter, cohort, outcome class:  the job ends. A description only stops dividing its patients by the outcome.
//      input of a model:               its indicator is left out.
//      column of a description:        its small levels are counted together with others, or the column is not asked.
//      held-out patients:              the hospitals test no model.
//  Limits:   docs/disclosure.md.

using System.Collections.Immutable;
using FedActors.Core.Settings;
using FedActors.Protocol.Faults;
using FedActors.Tables.Faults;
using FedActors.Tables.Inputs;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Groups;

/// <summary>Decides from the sizes of a job's groups what the job may still ask. Use each object once.</summary>
public sealed class SmallGroupRule(JobInputs asked, GroupSizes sizes)
{
    /// <summary>An input marks the missing values of a column only if at least this many patients have one.</summary>
    public const int EnoughMissing = 10;

    // A fault travels with its place and its remedy, in at most PeerText.Longest characters.
    private const int LongestList = 1500;

    private readonly SmallCounts _small = new(asked.Job.MinimumCount);
    private readonly ShortForm _form = asked.Form;
    private readonly List<string> _notes = [];
    private readonly List<HiddenColumn> _hidden = [];
    private readonly List<Fault> _refusals = [];

    private JobContext Job => asked.Job;

    private bool IsDescription => asked.Use == InputUse.Description;

    private string Few => $"fewer than {Job.MinimumCount}";

    /// <summary>Whether a further input marks the missing values.</summary>
    /// <param name="missing">The patients who lack the input in at least one row.</param>
    public static bool MarksMissing(InputPlan input, long missing, int minimumCount) =>
        input.Missing == MissingRule.Mean && missing >= Math.Max(EnoughMissing, minimumCount);

    /// <summary>Call this first. If the whole cohort is small, its groups say nothing more.</summary>
    /// <exception cref="FaultException">FA-2076: the job has only a few patients.</exception>
    public void CheckCohort()
    {
        CheckSelected(Job, sizes.Selected);
        if (_small.IsSmall(sizes.Cohort))
            throw Refuse(Describe($"The job can use {Few} patients.", "job.inputs",
                "Select more patients, hold fewer out, or remove missing = drop from an input "
                    + "with many missing values."));
    }

    /// <exception cref="FaultException">FA-2076: small groups end the job. The fault names all of them.</exception>
    public AllowedGroups Apply()
    {
        _refusals.AddRange(CheckExcluded(Job, sizes.Excluded));
        var hasSmallOutcome = CheckOutcomes();
        var hasSmallTest = CheckTest();
        ImmutableArray<InputPlan> inputs = [.. sizes.Inputs.Select(Screen).OfType<InputPlan>()];
        if (inputs.IsEmpty && !sizes.Inputs.IsEmpty && !IsDescription)
            _refusals.Add(Describe($"No input is left. {string.Join(' ', _notes)}", "job.inputs", "Choose others."));
        if (_refusals.Count > 0)
            throw Refuse(_refusals);
        var isChanged = !inputs.SequenceEqual(sizes.Inputs.Select(column => column.Input));
        var allowed = isChanged ? _form with { Inputs = inputs } : _form;
        return new AllowedGroups(allowed, sizes.Excluded, sizes.Cohort, sizes.Rows)
        {
            OutcomeMakesGroups = !hasSmallOutcome && sizes.Outcomes is [{ Others: 0 }],
            HasSmallTest = hasSmallTest,
            RareColumn = FindRareColumn(allowed),
            Hidden = [.. _hidden],
            Notes = [.. _notes],
        };
    }

    /// <exception cref="FaultException">FA-2076: the job's filter selects a small group.</exception>
    public static void CheckSelected(JobContext job, double selected)
    {
        if (job.Where.Length > 0 && selected < job.MinimumCount)
            throw Refuse(Describe(
                $"The filter selects fewer than {job.MinimumCount} patients, the study's minimum-count.", "job.where",
                    "Select a larger group."));
    }

    /// <summary>One fault if the job's filter excludes a small group; else none.</summary>
    public static IEnumerable<Fault> CheckExcluded(JobContext job, double excluded)
    {
        if (new SmallCounts(job.MinimumCount).IsSmall(excluded))
            yield return Describe(
                $"The filter excludes fewer than {job.MinimumCount} patients, the study's minimum-count. A job without "
                + "it would reveal them.",
                "job.where", "Remove the filter, or exclude a larger group.");
    }

    /// <summary>FA-2076, with exit code 2. A job ends with one fault, so this fault names all the groups.</summary>
    public static FaultException Refuse(params IReadOnlyList<Fault> groups)
    {
        var what = Join(" ", group => group.What);
        if (what.Length > LongestList)
            what = $"{what[..LongestList]}... Further groups are small too.";
        var fault = Describe(PeerText.Safe(what), Join(", ", group => group.Where), Join(" ", group => group.Fix));
        return new FaultException(fault);

        string Join(string separator, Func<Fault, string> part) =>
            string.Join(separator, groups.Select(part).Distinct());
    }

    /// <summary>FA-2076 for one group.</summary>
    public static FaultException Refuse(string what, string where, string fix) => Refuse(Describe(what, where, fix));

    /// <summary>FA-2076 for a job whose patients are a small group.</summary>
    /// <param name="reasons">A sentence about those who are left out, or nothing.</param>
    public static FaultException RefuseCohort(string reasons, int minimum) => Refuse(
        $"The job can use fewer than {minimum} patients, the study's minimum-count. {reasons}".TrimEnd(),
        "job", "Select more patients, or leave out a column with many missing values.");

    /// <summary>FA-2076 for an outcome that is left with fewer than two classes.</summary>
    /// <param name="finding">A sentence that names the small class.</param>
    public static FaultException RefuseOutcome(string finding, string where, int minimum) => Refuse(
        $"{finding} So the outcome has no two classes that reach the study's minimum-count of {minimum}.",
        where, "Select more patients, or choose a more frequent outcome.");

    private static Fault Describe(string what, string where, string fix) =>
        new(AnalysisFaults.GroupTooSmall, what, where, fix);

    // Returns whether a description must not divide its patients by the outcome.
    private bool CheckOutcomes()
    {
        var target = _form.Target;
        if (sizes.Unlearnable > 0)
            throw new FaultException(
                InputValues.DescribeUnlearnable(target.Kind ?? OutcomeKind.Binary, target.Name, "job.target"));
        var small = sizes.Outcomes.RemoveAll(outcome => !HasSmallLevel(outcome));
        foreach (var outcome in small)
        {
            var what = $"The target '{outcome.Input.Column}' {DescribeSmallLevel(outcome)}.";
            // Without a division, a description only counts the classes. It would still add up the values of a number.
            if (IsDescription && outcome.Others == 0)
                _notes.Add($"{what} So no figure is given by this target.");
            else
                _refusals.Add(Describe(what, "job.target", "Select more patients, or choose a more frequent outcome. "
                    + "In the query, correct misspelt classes, join rare ones, or make them NULL."));
        }
        return !small.IsEmpty;
    }

    // Returns whether the hospitals must not test a model.
    private bool CheckTest()
    {
        var isSmall = _small.IsSmall(sizes.HeldOut);
        if (sizes.HeldOutOutcomes is [{ IsCategory: false, Others: 0 } outcome])
        {
            isSmall |= _small.IsSmall(outcome.Levels[ColumnSizes.Yes]);
            // A test of survival describes the events, and not the patients without one.
            isSmall |= _form.Target.Time.Length == 0 && _small.IsSmall(outcome.Levels[ColumnSizes.No]);
        }
        if (isSmall && asked.SelectsByTest)
            _refusals.Add(Describe(
                $"The job chooses its model by a test, but {Few} test patients have one of the outcomes.",
                "job.evaluation.held-out",
                "Hold out more patients, or set evaluation.keep = last and patience = off."));
        return isSmall;
    }

    // Returns the input as later sums may use it; null if they may not.
    private InputPlan? Screen(ColumnSizes column)
    {
        var input = column.Input;
        if (input.MarksMissing && _small.IsSmall(column.Missing))
            return RefuseFixedInput(input, $"is missing for {Few} patients");
        if (!HasSmallLevel(column))
            return column.IsCategory && !IsDescription && !asked.AreFixed ? KeepLargeLevels(column) : input;
        if (asked.AreFixed)
            return RefuseFixedInput(input, DescribeSmallLevel(column));
        if (!column.IsCategory)
            return LeaveOut(column, DescribeSmallLevel(column));
        return IsDescription ? PoolSmallLevels(column) : KeepLargeLevels(column);
    }

    private InputPlan? KeepLargeLevels(ColumnSizes column)
    {
        var input = column.Input;
        ImmutableArray<string> large = [.. input.Values.Where((_, k) => column.Levels[k] >= Job.MinimumCount)];
        var rare = input.Values.Where((_, k) => _small.IsSmall(column.Levels[k])).ToList();
        if (large.Length < 2 && rare.Count > 0)
            return LeaveOut(column, $"has no two values with at least {Job.MinimumCount} patients each");
        // The next sum explains a column that has one value or none.
        if (large.Length < 2 || large.Length == input.Values.Length)
            return input;
        var isMarked = MarksMissing(input, column.Missing, Job.MinimumCount);
        if (rare.Count > 0)
            _notes.Add($"Values of '{input.Column}' with {Few} patients get no input: {Name(rare)}. "
                + $"They count as {(isMarked ? "missing" : $"'{large[0]}'")}.");
        if (rare.Contains(input.Values[0]))
            _notes.Add($"Too few patients have '{input.Values[0]}' in '{input.Column}', so the reference is "
                + $"'{large[0]}'.");
        return input with { Values = large, Shares = [] };
    }

    // The other levels would reveal a small level that is only left out. So the smallest levels become one group that
    // is large enough. A patient can have several of them, so only a large level makes that certain.
    private InputPlan? PoolSmallLevels(ColumnSizes column)
    {
        var input = column.Input;
        var isLarge = false;
        var patients = 0L;
        var pooled = new HashSet<string>();
        foreach (var (k, count) in column.Levels.Index().Where(level => level.Item > 0).OrderBy(level => level.Item))
        {
            if (isLarge && !_small.IsSmall(count))
                break;
            pooled.Add(input.Values[k]);
            patients += count;
            isLarge = (sizes.Rows > sizes.Cohort ? count : patients) >= Job.MinimumCount;
        }
        if (!isLarge)
            return LeaveOut(column, $"has no value with at least {Job.MinimumCount} patients");
        _hidden.Add(new HiddenColumn(input.Column, [.. input.Values.Where(pooled.Contains)]));
        return input with { Values = input.Values.RemoveAll(pooled.Contains) };
    }

    private InputPlan? LeaveOut(ColumnSizes column, string why)
    {
        var input = column.Input;
        // The column selects patients, as a filter does. Without it, they would silently return.
        if (input.Missing == MissingRule.Drop && column.Missing > 0)
        {
            _refusals.Add(
                Describe($"The input '{input.Column}' {why}.", "job.inputs", "Remove it, or its missing = drop."));
            return input;
        }
        _notes.Add($"'{input.Column}' {why}. {(IsDescription ? "Its figures are hidden." : "It is not an input.")}");
        if (IsDescription)
            _hidden.Add(new HiddenColumn(input.Column, Values: []));
        return null;
    }

    private bool HasSmallLevel(ColumnSizes column) => column.Levels.Any(count => _small.IsSmall(count));

    private string DescribeSmallLevel(ColumnSizes column)
    {
        if (column.IsCategory)
        {
            var rare = column.Input.Values.Where((_, k) => _small.IsSmall(column.Levels[k]));
            return $"has {Few} patients with {Name(rare)}";
        }
        if (column.Levels.Max() < Job.MinimumCount)
            return $"has {Few} patients for each of its values";
        return $"has the same value for all but {Few} patients";
    }

    private static string Name(IEnumerable<string> values) =>
        HospitalChecks.Some([.. values.Select(one => $"'{one}'")]);

    private InputPlan RefuseFixedInput(InputPlan input, string why)
    {
        _refusals.Add(Describe($"The input '{input.Column}' {why}.", "job.start-from",
            "The earlier model needs this input. Select more patients, or train a new model."));
        return input;
    }

    private string? FindRareColumn(ShortForm allowed)
    {
        var used = allowed.ListColumns().ToHashSet();
        var rare = from column in sizes.Outcomes.Concat(sizes.Inputs)
                   where used.Contains(column.Input.Column)
                   let marked = MarksMissing(column.Input, column.Missing, Job.MinimumCount) ? column.Missing : 0
                   where column.Levels.Add(marked).Any(count => count is > 0 and < SmallCounts.EnoughForRobustErrors)
                   select column.Input.Column;
        return rare.FirstOrDefault();
    }
}
