using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using FedActors.Core.Dictionaries;
using FedActors.Core.Results;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Studies;
using FedActors.Protocol.Text;
using FedActors.Tables.Faults;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Tables.Groups;

/// <summary>The job ends if the condition is true for a row that it uses.</summary>
public sealed record ValueRule(Expression IsViolated, Fault Fault);

/// <summary>Analysis-specific counts that are appended to the first secure sum.</summary>
/// <param name="Count">Gets the used records of one hospital.</param>
public sealed record ExtraCounts(int Length, Func<PatientRecords, double[]> Count);

/// <summary>Changes a job after a count, or returns the same object.</summary>
public delegate ModelChanges PlanRevision(CohortCounts counts, ModelChanges before, int minimum);

/// <summary>Defines which of the filtered rows an analysis uses, and which groups of patients the first secure sum
/// counts. As in R's complete-case analysis, a row needs a value in every required expression.</summary>
public sealed class Selection
{
    // A category with more values holds names or codes. The checks only count who has a value in it.
    private const int MaxWatchedLevels = 50;

    private readonly List<Expression> _needed = [];
    private readonly List<Expression> _accessed = [];
    private readonly HashSet<string> _categories = [];
    private readonly List<RowRule> _rowRules = [];
    private readonly List<ValueRule> _valueRules = [];
    private readonly List<Grouping> _groupings = [];
    private readonly HashSet<string> _countedGroupingKeys = [];
    private readonly Dictionary<string, int> _cellOffsets = [];

    // Caches for one job. An entry is collected together with its key.
    private readonly ConditionalWeakTable<PatientRecords, FilteredRows> _filteredRows = [];
    private readonly ConditionalWeakTable<JobPatients, PatientRecords> _withHeldOut = [];
    private readonly ConditionalWeakTable<JobPatients, double[]> _counts = [];

    private RowRule? _hospitalRule;
    private int _minPatientsPerHospital;

    public IReadOnlyList<Expression> Required => _needed;

    /// <summary>In order. The first rule that a row breaks is its reason.</summary>
    public IReadOnlyList<RowRule> RowRules => _rowRules;

    public IReadOnlyList<ValueRule> ValueRules => _valueRules;

    public IReadOnlyList<Grouping> Groupings => _groupings;

    /// <summary>The groups of all <see cref="Groupings"/>.</summary>
    public int Cells { get; private set; }

    /// <summary>The limit for <see cref="Cells"/>.</summary>
    public int MaxCells { get; init; } = 60_000;

    /// <summary>Is true for a row with an event; null if the outcome is no event.</summary>
    public Expression? Event { get; set; }

    /// <summary>What the job predicts, or groups its patients by; null if there is no such value.</summary>
    public Expression? Outcome { get; set; }

    /// <summary>The time until the <see cref="Outcome"/>; null unless that is an event of survival.</summary>
    public Expression? Time { get; set; }

    /// <summary>The time from which a row is at risk; null if all are at risk from 0 on.</summary>
    public Expression? Entry { get; private set; }

    /// <summary>A category that this selection counts. Its first level means censored, and the others are competing
    /// causes. Null if there is only the <see cref="Event"/>.</summary>
    public Variable? Causes { get; set; }

    /// <summary>What the analysis counts beside the groups.</summary>
    public ExtraCounts AdditionalCounts { get; set; } = new(0, _ => []);

    /// <summary>The values that a used row may lack, although some sum holds only the rows that have them. The first
    /// sum counts the hospitals that have each one, because such a sum needs as many hospitals as any other.</summary>
    public List<Expression> OptionalValues { get; } = [];

    /// <summary>Further rules that change the job. They apply once no grouping has a small group.</summary>
    public List<PlanRevision> ReplanningRules { get; } = [];

    /// <summary>The columns whose missing values the job fills. A row stays if it only lacks one of these.</summary>
    public ImmutableArray<DeclaredColumn> Imputed { get; init; } = [];

    /// <summary>Whether held-out patients count like all others, as in a description.</summary>
    public bool UsesHeldOut { get; init; }

    /// <summary>Whether the job selects its patients by a condition.</summary>
    internal bool HasFilter { get; set; }

    /// <summary>The columns of images and masks that a network reads.</summary>
    public ImmutableArray<string> Files { get; private set; } = [];

    /// <summary>Every column of values that the job reads, as the dictionary declares it.</summary>
    public ImmutableArray<DeclaredColumn> Watched { get; private set; } = [];

    /// <summary>Every column of files that the job reads, also through a script.</summary>
    public ImmutableArray<string> WatchedFiles { get; private set; } = [];

    /// <summary>The columns among <see cref="WatchedFiles"/> that the node decodes itself.</summary>
    public ImmutableArray<WatchedImages> Images { get; set; } = [];

    public ImmutableArray<string> Columns => [.. _accessed.SelectMany(value => value.Columns).Distinct()];

    /// <summary>The <see cref="RowRule.Reason"/> for the rows that lack a needed value.</summary>
    public static string DescribeMissing(Expression value) => value.ExclusionReason ?? $"no value in '{value.Name}'";

    /// <param name="key">The key of the job that reads these values.</param>
    public void Require(string key, params IEnumerable<Expression> values)
    {
        foreach (var value in values)
        {
            if (!_needed.Exists(known => known.Name == value.Name))
            {
                _needed.Add(value);
                Keep(DescribeMissing(value), CreatePresenceCondition(value));
            }
            Read(key, value);
        }
    }

    /// <summary>As <see cref="Require(string, IEnumerable{Expression})"/>, but a row stays without this
    /// value.</summary>
    public void Read(string key, Expression value)
    {
        ParsingBudget.Check();
        _accessed.Add(value);
        // One text can be a number in one place of a job, and a category in another.
        if (value.Kind == ValueKind.Category && _categories.Add(value.Name))
            AddValueRule(value.ToCondition(level => level == Expression.NoLevel), key,
                $"'{value.Name}' counts as a category, but has values between the multiples of its step.",
                "Use it as a number, or correct the step in the dictionary.");
    }

    /// <summary>Needs the right side of a formula, and counts the groups of each of its terms.</summary>
    public void RequireFormula(Formula formula)
    {
        Require(formula.Key, formula.Inputs);
        CountTerms(formula);
    }

    /// <summary>Counts the groups of each term. A row stays without their values.</summary>
    public void CountTerms(Formula formula)
    {
        var key = formula.Key;
        foreach (var variable in formula.Variables)
            CountPredictor(new Grouping(key, variable), formula.Changes);
        foreach (var term in formula.Terms.Where(term => term.Variables.Length > 1))
            Count(new Grouping(key, term.Variables));
    }

    /// <summary>Counts the groups of one variable that gets coefficients. If it is a category, this also leaves out the
    /// patients of the small levels that earlier counts have found.</summary>
    public void CountPredictor(Grouping grouping, ModelChanges changes)
    {
        var value = grouping.Variables.Single().Value;
        if (value.Kind != ValueKind.Category)
        {
            Count(grouping);
            return;
        }
        Count(grouping with { Role = GroupRole.Levels });
        var smallLevels = changes.ListLeftOut(LeftOutLevels.WholeJob, value.Name);
        if (smallLevels.Count > 0)
            LeaveOutLevels(value, smallLevels);
    }

    /// <summary>Leaves out the rows that have one of these small levels of a category.</summary>
    public void LeaveOutLevels(Expression value, IReadOnlyList<string> smallLevels)
    {
        var levelIndices = smallLevels.Select(double (name) => value.Levels.IndexOf(name)).ToHashSet();
        var isKept = Expression.Combine(ValueKind.Condition, level => levelIndices.Contains(level[0]) ? 0 : 1, value);
        Keep($"a small level of '{value.Name}' ({TruncatedList.Quote(smallLevels)})", isKept);
    }

    /// <summary>Needs a time and an event, and counts the patients of each cause.</summary>
    public void RequireFormula(string key, SurvivalOutcome outcome)
    {
        RequireTimes(key, outcome);
        Count(new Grouping(key, new Variable(outcome.Event)) { Role = GroupRole.Outcome });
    }

    /// <summary>Needs a time and an event. The analysis has its own rule for few events.</summary>
    public void RequireTimes(string key, SurvivalOutcome outcome)
    {
        var (start, time, status) = outcome;
        Require(key, outcome.Values);
        KeepAtRisk(start, time);
        Event = status.ToCondition(level => level > 0);
        Outcome = status;
        Time = time;
    }

    /// <summary>Leaves out the rows whose times make no period of observation.</summary>
    /// <param name="start">Null if every row is at risk from the beginning.</param>
    public void KeepAtRisk(Expression? start, Expression time)
    {
        _rowRules.Add(new RowRule($"'{time.Name}' is below 0", time.ToCondition(value => value >= 0), Warns: true));
        Entry = start;
        if (start is null)
            return;
        var isAtRisk = Expression.Combine(ValueKind.Condition, times => times[0] < times[1] ? 1 : 0, start, time);
        _rowRules.Add(new RowRule($"'{start.Name}' is not before '{time.Name}'", isAtRisk, Warns: true));
    }

    /// <summary>Adds a rule that excludes the rows for which the condition is not true.</summary>
    public void Keep(string reason, Expression condition, bool warns = false) =>
        _rowRules.Add(new RowRule(reason, condition, warns));

    /// <summary>Excludes the rows that lack a usable file in one of these columns.</summary>
    public void RequireFiles(ImmutableArray<string> columns)
    {
        Files = columns;
        _rowRules.AddRange(columns.SelectMany(SkippedFiles.ListRules));
    }

    /// <summary>Leaves out the patients of each hospital at which the other rules keep only a small group.</summary>
    public void LeaveOutSmallHospitals(int minimum)
    {
        _minPatientsPerHospital = minimum;
        _hospitalRule = new RowRule($"their hospital has fewer than {minimum} usable patients",
            Expression.Combine(ValueKind.Condition, _ => 1), Warns: true)
        {
            Advice = $"To keep them in {Formula.RandomIntercept}, ask for minimum-count = 1 in the study.",
        };
        _rowRules.Add(_hospitalRule);
    }

    /// <summary>Sets <see cref="Watched"/> and <see cref="WatchedFiles"/>. Patterns are left out. So is the hospital,
    /// which differs by nature.</summary>
    public void Watch(DataDictionary dictionary, IEnumerable<string> columns)
    {
        var declared = columns.Select(dictionary.Find).OfType<DeclaredColumn>().DistinctBy(column => column.Name)
            .Where(column => !column.IsPattern && !StudyPlan.IsHospital(column.Name)).ToList();
        WatchedFiles = [.. declared.Where(column => column.Type == ColumnType.File).Select(column => column.Name)];
        Watched =
        [
            .. declared.Where(column => column.Type != ColumnType.File)
                .Select(column => column.Values.Length <= MaxWatchedLevels ? column : column with { Values = [] }),
        ];
    }

    /// <summary>Adds a rule that ends the job if the condition is true for any used row.</summary>
    public void AddValueRule(Expression isWrong, string key, string what, string fix) => _valueRules.Add(
        new ValueRule(
            isWrong, new Fault(AnalysisFaults.ValueNotAllowed, UntrustedText.Sanitize(what), $"job.{key}", fix)));

    /// <summary>Leaves out the rows that break a <see cref="ValueRule"/>. With differential privacy, no row may end a
    /// job.</summary>
    public void LeaveOutWrongValues()
    {
        foreach (var rule in _valueRules)
        {
            var keeps = rule.IsViolated.ToCondition(isWrong => isWrong == 0);
            _rowRules.Add(new(rule.Fault.What, keeps) { Advice = rule.Fault.Fix, Setting = rule.Fault.Where });
        }
    }

    /// <exception cref="FaultException">FA-4100: the job has too many groups.</exception>
    public void Count(Grouping grouping)
    {
        ParsingBudget.Check();
        // Groupings are counted per settings key, because each formula drops its small terms independently.
        if (!_countedGroupingKeys.Add($"{grouping.Key} {grouping.Role} {grouping.Signature}"))
            return;
        if (Cells + grouping.Cells > MaxCells)
            throw new FaultException(new Fault(JobFaults.TableTooLarge,
                $"The formula divides the patients into more than {MaxCells} groups.", $"job.{grouping.Key}",
                "Use fewer interactions, or categories with fewer values."));
        _groupings.Add(grouping);
        _cellOffsets.TryAdd(grouping.Signature, Cells);
        Cells += (int)grouping.Cells;
    }

    /// <summary>The index of a grouping's first group among all <see cref="Cells"/>.</summary>
    /// <exception cref="InvalidOperationException">The selection does not count these groups.</exception>
    public int GetCellOffset(Grouping grouping) => _cellOffsets.TryGetValue(grouping.Signature, out var index)
        ? index
        : throw new InvalidOperationException($"The first sum has not counted '{grouping.Name}'.");

    /// <summary>The rows that the analysis uses.</summary>
    public PatientRecords Apply(JobPatients patients) => Keep(ListCandidates(patients));

    /// <summary>The usable rows of the training, validation and held-out patients together.</summary>
    public PatientRecords ListUsable(JobPatients patients) =>
        PatientRecords.All([Apply(patients), Keep(patients.Validation), Keep(ListHeldOut(patients))]);

    /// <summary>The rows that the filter has kept, and that the analysis uses unless they break a rule.</summary>
    public PatientRecords ListCandidates(JobPatients patients)
    {
        if (!UsesHeldOut || patients.Test.Count == 0)
            return patients.Train;
        return _withHeldOut.GetValue(patients, all => PatientRecords.All([all.Train, all.Test]));
    }

    /// <summary>The rows that the filter has kept, and that are reserved for evaluation.</summary>
    public PatientRecords ListHeldOut(JobPatients patients) =>
        UsesHeldOut ? new PatientRecords(patients.Test.Table, [], []) : patients.Test;

    /// <summary>The rows that break no rule. All sums of a job share them, so add no rule afterwards.</summary>
    public PatientRecords Keep(PatientRecords records) => FilterRows(records).Kept;

    /// <summary>One hospital's <see cref="CohortCounts"/>. All sums of a job share them, so add no group afterwards.
    /// </summary>
    public double[] CountPatients(JobPatients patients) =>
        [.. _counts.GetValue(patients, hospitalPatients => CohortCounts.Count(this, hospitalPatients))];

    /// <summary>The patients whom one rule alone would keep.</summary>
    public int CountKept(PatientRecords records, RowRule rule)
    {
        if (!ReferenceEquals(rule, _hospitalRule))
            return rule.Keeps.Filter(records).Count;
        var isSmall = ListReasons(records)?.Contains(_rowRules.IndexOf(rule)) ?? false;
        return isSmall ? 0 : records.Count;
    }

    /// <summary>The patients without a usable row, by the first rule that one of their rows breaks.</summary>
    public IEnumerable<KeyValuePair<string, int>> CountLeftOut(PatientRecords records) =>
        records.Patients.Zip(ListReasons(records) ?? [])
            .GroupBy(row => row.First, (_, rows) => rows.Min(row => row.Second))
            .Where(reason => reason >= 0)
            .CountBy(reason => _rowRules[reason].Reason);

    /// <inheritdoc cref="FilteredRows.Reasons"/>
    internal int[]? ListReasons(PatientRecords records) => FilterRows(records).Reasons;

    private FilteredRows FilterRows(PatientRecords records) => _filteredRows.GetValue(records, all =>
    {
        var filtered = FilteredRows.ApplyRules(all, _rowRules);
        if (_hospitalRule is null || !new SmallCounts(_minPatientsPerHospital).IsSmall(filtered.Kept.Count))
            return filtered;
        return filtered.LeaveOutAll(_rowRules.IndexOf(_hospitalRule));
    });

    // Creates the condition that keeps a row: the value exists, or one of its columns is missing and will be imputed. A
    // value that is undefined for another reason, such as log(0), excludes the row.
    private Expression CreatePresenceCondition(Expression value)
    {
        var missing = Imputed.Where(column => value.Columns.Contains(column.Name)).Select(Expression.FromColumn);
        return Expression.Combine(ValueKind.Condition, HasValueOrIsMissing, [value, .. missing]);

        static double HasValueOrIsMissing(double[] parts) =>
            !double.IsNaN(parts[0]) || Array.FindIndex(parts, startIndex: 1, double.IsNaN) > 0 ? 1 : double.NaN;
    }
}
