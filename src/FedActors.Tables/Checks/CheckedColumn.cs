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
    public const int MinPatients = 50;

    // A column counts as nearly empty if its completeness is below this fraction of the other hospitals'.
    private const double NearlyEmptyRatio = 0.2;

    private readonly WatchedCounts _totals;
    private readonly Expression _expression;

    /// <param name="all">The counts of all hospitals.</param>
    public CheckedColumn(WatchedCounts all, SmallCounts smallCounts)
    {
        _totals = all;
        var (input, _, others, levels) = all.Used;
        var type = all.Used.IsCategory ? ColumnType.Category : ColumnType.Number;
        _expression = Expression.FromColumn(new DeclaredColumn(Name, type) { Values = input.Values });
        var allowsMoments = all.Used.Known >= Math.Max(MinPatients, smallCounts.Minimum);
        // The sums of the large groups would reveal those of a small one.
        allowsMoments &= !levels.Any(count => smallCounts.IsSmall(count)) && !smallCounts.IsSmall(others);
        LacksMoments = !allowsMoments;
        if (all.Used.IsCategory)
        {
            // With two levels, the indicator of the second is enough.
            var largeLevels = Enumerable.Range(0, levels.Length).Skip(levels.Length == 2 ? 1 : 0)
                .Where(level => Math.Min(levels[level], all.Used.Known - levels[level]) >= smallCounts.Minimum);
            Features = allowsMoments ? [.. largeLevels.Select(CreateIndicator)] : [];
            return;
        }
        HasProfile = allowsMoments && others > 0;
        Features = allowsMoments ? [_expression] : [];
    }

    public string Name => _totals.Name;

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
        var (min, max) = _expression.CreateReader(used.Table).FindEnds(used);
        return new LocalColumn(profile, min, max);
    }

    /// <summary>The result of each test, the most specific first. A test that finds nothing gives null.</summary>
    /// <param name="local">This hospital's counts of the column.</param>
    /// <param name="others">The total of <see cref="Profile"/>, without this hospital's part.</param>
    public IEnumerable<DataFinding?> Compare(LocalData data, WatchedCounts local, LocalColumn values, double[] others)
    {
        var localCompleteness = new Proportion(local.PatientsWithValue, data.Counts.Candidates);
        var otherCompleteness = new Proportion(_totals.PatientsWithValue, data.Totals.Candidates)
            .Without(localCompleteness);
        if (IsEmpty(localCompleteness, otherCompleteness, data.Significance))
            yield return new DataFinding(DataDiscrepancy.Empty,
                $"{localCompleteness} of the patients here have a value, "
                + $"compared with {otherCompleteness} at the other hospitals.");
        if (_totals.Used.Others == 0)
        {
            yield return new LevelShares(local.Used, _totals.Used).Compare(data.Significance);
            yield break;
        }
        foreach (var finding in values.Profile?.Compare(NumberProfile.Read(others), data.Significance) ?? [])
            yield return finding;
        yield return LevelShares.CompareDefaults(local.Used, _totals.Used, data.Significance);
        // This test needs no sum, so it also runs for a column with a small group.
        yield return FindOutliers(values, data.Sample.Read(_expression));
    }

    private static bool IsEmpty(Proportion local, Proportion others, SignificanceLevel significance) => local.Total > 0
        && (significance.IsAbsent(local, others)
            || significance.GetUpperBound(local) < NearlyEmptyRatio * significance.GetLowerBound(others));

    private Expression CreateIndicator(int level) => _expression.ToCondition(value => value == level);

    private static DataFinding? FindOutliers(LocalColumn all, double[] sample)
    {
        var sorted = CountingSort.SortKnown(sample);
        if (sorted.Count < MinPatients)
            return null;
        // The sample can miss a single far value.
        sorted[0] = all.Min;
        sorted[^1] = all.Max;
        if (!NumberChecks.HasOutliers(sorted) && !NumberChecks.HaveTwoScales(sorted))
            return null;
        return new DataFinding(DataDiscrepancy.Outliers, "Look at the smallest and the largest values.");
    }
}

/// <summary>What a hospital knows when it compares itself with the others.</summary>
/// <param name="Counts">Its own part of the first sum.</param>
/// <param name="Totals">The first sum.</param>
internal sealed record LocalData(
    PatientRecords Used, PatientSample Sample, CohortCounts Counts, CohortCounts Totals,
    SignificanceLevel Significance);

/// <summary>The values of one column at one hospital.</summary>
/// <param name="Min">Of all used patients; NaN if none has a value.</param>
internal sealed record LocalColumn(NumberProfile? Profile, double Min, double Max);
