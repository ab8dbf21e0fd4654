using System.Collections.Immutable;
using FedActors.Core.Results;
using FedActors.Tables.Formulas;
using FedActors.Tables.Patients;
using FedActors.Tables.Questions;

namespace FedActors.Tables.Groups;

/// <summary>What one rule for rows has left out.</summary>
/// <param name="Patients">The patients left without a usable row.</param>
/// <param name="LostRows">The rows of patients who stay with other rows.</param>
/// <param name="Hospitals">The hospitals left without a patient.</param>
public sealed record RuleExclusions(
    RowRule Rule, double Patients, double LostRows, double PatientsWithLostRows, double Hospitals);

/// <summary>Who has a value in one watched column.</summary>
/// <param name="Used">Its groups among the used patients.</param>
/// <param name="PatientsWithValue">The candidates with a value, also if a rule leaves them out.</param>
/// <param name="EmptyHospitals">The hospitals that have candidates, but no value.</param>
public sealed record WatchedCounts(ColumnSizes Used, double PatientsWithValue, double EmptyHospitals)
{
    public string Name => Used.Input.Name;
}

/// <summary>The counts of a <see cref="Selection"/>, at one hospital or at all. Every job without differential privacy
/// begins with their sum. They hold no measurement. They count patients, unless their name says otherwise.</summary>
public sealed class CohortCounts(Selection selection, double[] numbers)
{
    // The vector starts with these totals. The sections whose lengths depend on the selection follow.
    private const int ExclusionsOffset = 11;

    // Within the counts of one rule for rows.
    private const int LeftOutOffset =
        0, LostRowsOffset = 1, WithLostRowsOffset = 2, RemovedOffset = 3, CountsOfRule = 4;

    // Before the groups of one watched column.
    private const int ColumnHeaderLength = 2;

    /// <summary>The patients that the filter keeps.</summary>
    public double Selected => numbers[0];

    /// <summary>The patients that the filter excludes.</summary>
    public double Excluded => numbers[1];

    /// <inheritdoc cref="HospitalRecords.Unjudged"/>
    public double Unjudged => selection.HasFilter ? numbers[UnjudgedOffset] : 0;

    /// <summary>The patients that the filter keeps, and that are not held out.</summary>
    public double Candidates => numbers[2];

    /// <summary>The patients with a row that the analysis uses.</summary>
    public double Used => numbers[3];

    /// <summary>The rows that the analysis uses.</summary>
    public double Rows => numbers[4];

    /// <summary>Whether the analysis uses several rows of one patient.</summary>
    public bool HasSeveralRows => Rows > Used;

    public double WithEvent => numbers[5];

    /// <summary>The patients with a usable row that is reserved for evaluation.</summary>
    public double HeldOut => numbers[6];

    /// <summary>The hospitals in the sum.</summary>
    public int Hospitals => (int)numbers[7];

    /// <summary>The hospitals that gave a used patient.</summary>
    public int HospitalsWithPatients => (int)numbers[8];

    /// <summary>The hospitals whose patients the filter excludes.</summary>
    public int HospitalsExcluded => (int)numbers[9];

    /// <summary>The validation patients with a usable row.</summary>
    public double Validation => numbers[10];

    public IEnumerable<RuleExclusions> Losses =>
        selection.RowRules.Zip(numbers[ExclusionsOffset..UncomputableOffset].Chunk(CountsOfRule),
        (rule, lost) => new RuleExclusions(
            rule, lost[LeftOutOffset], lost[LostRowsOffset], lost[WithLostRowsOffset], lost[RemovedOffset]));

    /// <summary>For each needed value: the patients with a row that has all its columns, and yet no value.</summary>
    public double[] Uncomputable => numbers[UncomputableOffset..ViolationsOffset];

    /// <summary>For each rule for values: the patients who break it.</summary>
    public double[] Violations => numbers[ViolationsOffset..CellsOffset];

    /// <inheritdoc cref="Selection.AdditionalCounts"/>
    public double[] AdditionalCounts => numbers[AdditionalCountsOffset..FileRowsOffset];

    /// <summary>The selected rows, and then those without a usable file. Empty unless the job reads files.</summary>
    internal double[] FileRows => numbers[FileRowsOffset..HospitalsWithValueOffset];

    /// <summary>For each of <see cref="Selection.Images"/>: the patients, including held-out ones, with an image that
    /// is not black or a mask that is not empty.</summary>
    public double[] PatientsWithContent => numbers[ImagesOffset..UnjudgedOffset];

    private int UncomputableOffset => ExclusionsOffset + CountsOfRule * selection.RowRules.Count;

    private int ViolationsOffset => UncomputableOffset + selection.Required.Count;

    private int CellsOffset => ViolationsOffset + selection.ValueRules.Count;

    private int AdditionalCountsOffset => CellsOffset + selection.Cells;

    private int FileRowsOffset => AdditionalCountsOffset + selection.AdditionalCounts.Length;

    private int HospitalsWithValueOffset => FileRowsOffset + (selection.Files.IsEmpty ? 0 : 2);

    private int ImagesOffset => HospitalsWithValueOffset + selection.OptionalValues.Count;

    private int UnjudgedOffset => ImagesOffset + selection.Images.Length;

    private int WatchedOffset => UnjudgedOffset + (selection.HasFilter ? 1 : 0);

    /// <summary>The length of <see cref="Selection.CountPatients"/>.</summary>
    public static int GetLength(Selection selection) =>
        new CohortCounts(selection, []).WatchedOffset
        + selection.Watched.Sum(column => ColumnHeaderLength + ColumnSizes.GetLength(column));

    /// <summary>Counts one hospital's numbers. <see cref="Selection.CountPatients"/> keeps them.</summary>
    internal static double[] Count(Selection selection, JobPatients patients)
    {
        var candidates = selection.ListCandidates(patients);
        var heldOut = selection.ListHeldOut(patients);
        var used = selection.Keep(candidates);
        var selected = candidates.Count + heldOut.Count + patients.Validation.Count;
        var withEvent = selection.Event is null ? 0 : selection.Event.Filter(used).Count;
        var isExcluded = selected == 0 && patients.Excluded > 0;
        var watched = new double[selection.Watched.Length][];
        // PLINQ would wait for a free thread. In a simulation, a thousand hospitals are in the queue before it.
        Parallel.For(0, watched.Length, k => watched[k] = CountWatched(selection, k, candidates, used));
        return
        [
            selected, patients.Excluded, candidates.Count, used.Count, used.Rows.Length, withEvent,
            selection.Keep(heldOut).Count, 1, Math.Min(1, used.Count), isExcluded ? 1 : 0,
            selection.Keep(patients.Validation).Count,
            .. CountExclusions(selection, candidates, [heldOut, patients.Validation], isRemoved: used.Count == 0),
            .. selection.Required.Select(value => CountUncomputable(candidates, value)),
            .. selection.ValueRules.Select(rule => rule.IsViolated.Filter(used).Count),
            .. CountGroupings(selection, used),
            .. selection.AdditionalCounts.Count(used),
            .. SkippedFiles.Count(selection, candidates, heldOut, patients.Validation),
            .. selection.OptionalValues.Select(value => Array.TrueForAll(value.Evaluate(used), double.IsNaN) ? 0 : 1),
            .. selection.Images.Select(images => images.CountPatientsWithContent(selection.ListUsable(patients))),
            .. selection.HasFilter ? [patients.Unjudged] : Array.Empty<double>(),
            .. watched.SelectMany(counts => counts),
        ];
    }

    /// <summary>Whether both are counts of one selection, and are equal.</summary>
    internal bool HasSameCounts(CohortCounts other) => other.HasCounts(selection, numbers);

    /// <summary>The hospitals at which a used patient has this value of
    /// <see cref="Selection.OptionalValues"/>.</summary>
    public int CountHospitalsWithValue(Expression value) =>
        (int)numbers[HospitalsWithValueOffset + selection.OptionalValues.IndexOf(value)];

    /// <summary>In the order of <see cref="Selection.Watched"/>.</summary>
    public IEnumerable<WatchedCounts> ListWatched()
    {
        var index = WatchedOffset;
        foreach (var column in selection.Watched)
        {
            var used = ColumnSizes.Read(column, numbers.AsSpan(index + ColumnHeaderLength));
            yield return new WatchedCounts(used, numbers[index], numbers[index + 1]);
            index += ColumnHeaderLength + ColumnSizes.GetLength(column);
        }
    }

    /// <summary>Each grouping with the patients of its groups.</summary>
    public IEnumerable<(Grouping Grouping, double[] Patients)> ListGroups()
    {
        var index = CellsOffset;
        foreach (var grouping in selection.Groupings)
        {
            yield return (grouping, numbers[index..(index + (int)grouping.Cells)]);
            index += (int)grouping.Cells;
        }
    }

    /// <summary>The patients of each group. The selection counts this grouping.</summary>
    public double[] Read(params Variable[] variables)
    {
        var requested = new Grouping("", variables);
        var index = CellsOffset + selection.GetCellOffset(requested);
        return numbers[index..(index + (int)requested.Cells)];
    }

    /// <summary>The levels of a category that patients have. As in R, a condition always has both.</summary>
    public ImmutableArray<int> ListLevels(Variable variable) => variable.Value.Kind == ValueKind.Condition
        ? [0, 1]
        : [.. Read(variable).Index().Where(level => level.Item > 0).Select(level => level.Index)];

    /// <summary>The groups with more than 0 and fewer than so many patients.</summary>
    public IEnumerable<(Grouping Grouping, int Cell)> ListSmallGroups(int minimum) =>
        from groups in ListGroups()
        where groups.Grouping.Role != GroupRole.Counted
        from cell in groups.Patients.Index()
        where new SmallCounts(minimum).IsSmall(cell.Item)
        select (groups.Grouping, cell.Index);

    private bool HasCounts(Selection counted, double[] counts) => counted == selection && counts.SequenceEqual(numbers);

    private static double[] CountExclusions(
        Selection selection, PatientRecords candidates, PatientRecords[] others, bool isRemoved)
    {
        var counts = new double[CountsOfRule * selection.RowRules.Count];
        foreach (var records in others.Prepend(candidates))
            AddExclusions(selection, records, counts);
        if (!isRemoved || candidates.Count == 0)
            return counts;
        // A rule that excludes every row is the cause. Without such a rule, several have removed the hospital together.
        var keptCounts = selection.RowRules.Select(rule => selection.CountKept(candidates, rule)).ToList();
        var hasSingleCause = keptCounts.Contains(0);
        for (var k = 0; k < keptCounts.Count; k++)
        {
            var isCause = hasSingleCause ? keptCounts[k] == 0 : keptCounts[k] < candidates.Count;
            counts[CountsOfRule * k + RemovedOffset] = isCause ? 1 : 0;
        }
        return counts;
    }

    private static void AddExclusions(Selection selection, PatientRecords records, double[] counts)
    {
        if (selection.ListReasons(records) is not { } reasons)
            return;
        for (int first = 0, next = 0; first < reasons.Length; first = next)
        {
            while (next < reasons.Length && records.Patients[next] == records.Patients[first])
                next++;
            AddExclusions(reasons.AsSpan(first..next), counts);
        }
    }

    // For each row of one patient, reasons holds the index of the rule that excludes it, or -1 if the row is kept.
    private static void AddExclusions(ReadOnlySpan<int> reasons, double[] counts)
    {
        var min = int.MaxValue;
        foreach (var reason in reasons)
            min = Math.Min(min, reason);
        if (min >= 0)
        {
            counts[CountsOfRule * min + LeftOutOffset]++;
            return;
        }
        for (var i = 0; i < reasons.Length; i++)
        {
            if (reasons[i] < 0)
                continue;
            counts[CountsOfRule * reasons[i] + LostRowsOffset]++;
            if (reasons[..i].LastIndexOf(reasons[i]) < 0)
                counts[CountsOfRule * reasons[i] + WithLostRowsOffset]++;
        }
    }

    // The groupings share the bit sets of their variables.
    private static double[] CountGroupings(Selection selection, PatientRecords used)
    {
        var counts = new double[selection.Cells];
        foreach (var part in GroupSets.SplitIntoParts(used))
        {
            var index = 0;
            foreach (var grouping in selection.Groupings)
            {
                part.AddPatients(grouping, counts.AsSpan(index));
                index += (int)grouping.Cells;
            }
        }
        return counts;
    }

    private static double[] CountWatched(Selection selection, int index, PatientRecords candidates, PatientRecords used)
    {
        var column = selection.Watched[index];
        var groups = ColumnSizes.Count(column, used);
        var hasLosses = used.Rows.Length < candidates.Rows.Length;
        var patientsWithValue = ColumnSizes.Read(column, hasLosses ? ColumnSizes.Count(column, candidates) : groups)
            .Known;
        return [patientsWithValue, patientsWithValue == 0 && candidates.Count > 0 ? 1 : 0, .. groups];
    }

    private static double CountUncomputable(PatientRecords records, Expression expression)
    {
        if (!expression.HasArithmetic)
            return 0;
        var columns = expression.Columns.Select(name => records.Table.Find(name)!).ToList();
        var missing = records.Keep(Array.ConvertAll(expression.Evaluate(records), double.IsNaN));
        return missing.Where(row => !columns.Exists(column => column.IsMissing(row))).Count;
    }
}
