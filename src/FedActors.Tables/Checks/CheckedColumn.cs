using FedActors.Core.Results;
using FedActors.Protocol.Studies;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Patients;

namespace FedActors.Tables.Checks;

/// <summary>One column that a job reads. The totals of the first sum decide what the checks may ask about it.</summary>
internal sealed class CheckedColumn
{
    /// <summary>The sums of fewer patients could reveal them, and chance would explain most differences.</summary>
    public const int EnoughPatients = 50;

    // Of the others' share of values, a hospital has at most this part if its column is nearly empty.
    private const double NearlyEmpty = 0.2;

    private readonly WatchedCounts _all;
    private readonly Expression _expression;

    /// <param name="all">The counts of all hospitals.</param>
    public CheckedColumn(WatchedCounts all, SmallCounts small)
    {
        _all = all;
        var (input, _, others, levels) = all.Used;
        var type = all.Used.IsCategory ? ColumnType.Category : ColumnType.Number;
        _expression = Expression.Read(new DeclaredColumn(Name, type) { Values = input.Values });
        var isOpen = all.Used.Known >= Math.Max(EnoughPatients, small.Minimum);
        // The sums of the large groups would tell those of a small one.
        isOpen &= !levels.Any(count => small.IsSmall(count)) && !small.IsSmall(others);
        LacksMoments = !isOpen;
        if (all.Used.IsCategory)
        {
            // Of two values, the second says all.
            var large = Enumerable.Range(0, levels.Length).Skip(levels.Length == 2 ? 1 : 0)
                .Where(level => Math.Min(levels[level], all.Used.Known - levels[level]) >= small.Minimum);
            Features = isOpen ? [.. large.Select(Indicate)] : [];
            return;
        }
        HasProfile = isOpen && others > 0;
        Features = isOpen ? [_expression] : [];
    }

    public string Name => _all.Name;

    /// <summary>The numbers whose relation to the outcome is compared: the column, or an indicator for each value.
    /// </summary>
    public IReadOnlyList<Expression> Features { get; }

    /// <summary>Whether it has too few patients or a small group. Only its counts are compared then.</summary>
    public bool LacksMoments { get; }

    /// <summary>The numbers of its <see cref="Profile"/>.</summary>
    public int Length => HasProfile ? NumberProfile.Length : 0;

    private bool HasProfile { get; }

    /// <summary>One hospital's part of the sum; null if the column has none.</summary>
    public NumberProfile? Profile(PatientSample sample) =>
        HasProfile ? NumberProfile.Add(sample, sample.Read(_expression)) : null;

    /// <summary>Reads the column of all used patients.</summary>
    public LocalColumn Inspect(PatientRecords used, NumberProfile? profile)
    {
        var (min, max) = _expression.Open(used.Table).FindEnds(used);
        return new LocalColumn(profile, min, max);
    }

    /// <summary>The answer of each test, the most telling one first. A test that finds nothing gives null.</summary>
    /// <param name="own">This hospital's counts of the column.</param>
    /// <param name="others">The total of <see cref="Profile"/>, without this hospital's part.</param>
    public IEnumerable<DataFinding?> Compare(LocalData data, WatchedCounts own, LocalColumn values, double[] others)
    {
        var given = new Proportion(own.Given, data.Counts.Candidates);
        var givenByOthers = new Proportion(_all.Given, data.Totals.Candidates).Without(given);
        if (IsEmpty(given, givenByOthers, data.Chance))
            yield return new DataFinding(DataDiscrepancy.Empty,
                $"{given} of the patients here have a value, and {givenByOthers} at the other hospitals.");
        if (_all.Used.Others == 0)
        {
            yield return new LevelShares(own.Used, _all.Used).Compare(data.Chance);
            yield break;
        }
        foreach (var finding in values.Profile?.Compare(NumberProfile.Read(others), data.Chance) ?? [])
            yield return finding;
        yield return LevelShares.CompareDefaults(own.Used, _all.Used, data.Chance);
        // This test needs no sum, so it also runs for a column with a small group.
        yield return FindOutliers(values, data.Sample.Read(_expression));
    }

    private static bool IsEmpty(Proportion own, Proportion others, SignificanceLevel chance) => own.Total > 0
        && (chance.IsAbsent(own, others) || chance.BoundAbove(own) < NearlyEmpty * chance.BoundBelow(others));

    private Expression Indicate(int level) => _expression.Test(value => value == level);

    private static DataFinding? FindOutliers(LocalColumn all, double[] sample)
    {
        var sorted = sample.Where(value => !double.IsNaN(value)).Order().ToList();
        if (sorted.Count < EnoughPatients)
            return null;
        // The sample can miss a single far value.
        sorted[0] = all.Min;
        sorted[^1] = all.Most;
        if (!NumberChecks.HasFarGroup(sorted) && !NumberChecks.HaveTwoScales(sorted))
            return null;
        return new DataFinding(DataDiscrepancy.Outliers, "Look at the smallest and the largest values.");
    }
}

/// <summary>What a hospital knows when it compares itself with the others.</summary>
/// <param name="Counts">Its own part of the first sum.</param>
/// <param name="Totals">The first sum.</param>
internal sealed record LocalData(
    PatientRecords Used, PatientSample Sample, CohortCounts Counts, CohortCounts Totals, SignificanceLevel Chance);

/// <summary>The values of one column at one hospital.</summary>
/// <param name="Min">Of all used patients; NaN if none has a value.</param>
internal sealed record LocalColumn(NumberProfile? Profile, double Min, double Most);
