using System.Collections.Immutable;
using FedActors.Core.Numerics;
using FedActors.Protocol.Faults;
using FedActors.Statistics.Fits;
using FedActors.Statistics.Numerics;
using FedActors.Tables.Formulas;
using FedActors.Tables.Groups;
using FedActors.Tables.Numerics;
using FedActors.Tables.Patients;

namespace FedActors.Statistics.Imputation;

/// <summary>Leaves out the patients with a rare pattern of missing values. The model of a column sums over those who
/// have it, so differences between sums would tell of them. The first sum counts who lacks each pair of columns.
/// </summary>
internal sealed class RarePatterns
{
    private const double Rounding = 1e-9;
    private const int Digits = 6, MostNamed = 4;

    // Each count can make further patterns rare. From this one on, a column loses all patients who lack it.
    private const int LastPairs = Replanning.MostRecounts / 2;

    private readonly ImmutableArray<Expression> _columns;
    private readonly ImmutableArray<string> _names;

    private RarePatterns(ImputationPlan plan)
    {
        _columns = plan.Targets;
        _names = [.. plan.Targets.Select((_, target) => plan.Name(target))];
    }

    // All patients count as a last pattern.
    private int Patterns => _columns.Length + 1;

    /// <summary>Adds the counts, and the rule for the patients who are left out so far.</summary>
    public static void AddTo(Selection selection, ImputationPlan plan, ModelChanges changes)
    {
        var patterns = new RarePatterns(plan);
        selection.Keep("a rare pattern of missing values", patterns.TestUsual(changes));
        selection.Further = new FurtherCounts(PackedUpper.Length(patterns.Patterns), patterns.Count);
        selection.Revisions.Add(patterns.Revise);
    }

    /// <summary>The patients who lack each of so many imputed columns.</summary>
    public static double[] CountMissing(CohortCounts counts, int columns) =>
        [.. Enumerable.Range(0, columns).Select(k => counts.Further[PackedUpper.Locate(columns + 1, k, k)])];

    /// <summary>The patterns from which sums and differences can isolate fewer patients than the minimum.</summary>
    /// <param name="overlap">The patients in both of two patterns.</param>
    public static IEnumerable<int> FindIsolating(Func<int, int, double> overlap, int patterns, int minimum)
    {
        var all = Enumerable.Range(0, patterns).ToList();
        var small = new SmallCounts(minimum);
        // Two imputations differ only in those who lack one column and have another.
        var ofPairs = all.Where(k => all.Exists(other => small.IsSmall(overlap(k, k) - overlap(k, other))));
        return ofPairs.Union(ListContrasts(overlap, patterns, minimum).Select(contrast => contrast.Pattern));
    }

    // What remains of each pattern if the others are subtracted as well as possible, if that is only a few patients.
    private static IEnumerable<(int Pattern, double[] Weights)> ListContrasts(
        Func<int, int, double> overlap, int patterns, int minimum)
    {
        var factors = new Cholesky(overlap, Enumerable.Range(0, patterns), Rounding);
        foreach (var k in factors.Kept)
        {
            // The inverse of the diagonal element is the sum of the squares of what remains.
            var inverse = factors.Solve(Coefficients.Pick(k, patterns));
            if (1 / inverse[k] < minimum - 1 + Rounding)
                yield return (k, Array.ConvertAll(inverse, weight => Math.Round(weight / inverse[k], Digits)));
        }
    }

    private double[] Count(Records records)
    {
        var columns = _columns.Select(column => column.Evaluate(records)).ToList();
        var rows =
            records.Rows.Select(double[] (_, i) => [.. columns.Select(values => double.IsNaN(values[i]) ? 1 : 0), 1]);
        return OuterProducts.Sum(rows, Patterns);
    }

    private Expression TestUsual(ModelChanges changes)
    {
        var rare = changes.Patterns.Where(pattern => pattern.Values.All(_names.Contains)).ToList();
        var places = rare.ConvertAll(pattern => pattern.Values.Select(name => _names.IndexOf(name)).ToArray());
        Expression[] read = rare.Count == 0 ? [] : [.. _columns];
        return Expression.Combine(ValueKind.Condition, values => IsRare(values) ? 0 : 1, read);

        bool IsRare(double[] values) =>
            rare.Where((pattern, k) => pattern.Has(places[k].Select(place => double.IsNaN(values[place])))).Any();
    }

    private ModelChanges Revise(CohortCounts counts, ModelChanges before, int minimum)
    {
        var overlaps = counts.Further;
        var isolating = FindIsolating(Overlap, Patterns, minimum).ToList();
        var incomplete = Enumerable.Range(0, _columns.Length).Where(k => Overlap(k, k) > 0).ToList();
        if (isolating.Count == 0 || incomplete.Count == 0)
            return before;
        var small = new SmallCounts(minimum);
        List<int[]> rare = [.. incomplete.Where(k => small.IsSmall(Overlap(k, k))).Select(int[] (k) => [k])];
        if (rare.Count == 0 && before.Recounts < LastPairs)
            rare.AddRange(from lacking in incomplete
                          from known in incomplete
                          where small.IsSmall(Overlap(lacking, lacking) - Overlap(lacking, known))
                          select new[] { lacking, known });
        if (rare.Count > 0)
            return before.Add(rare.Select(ToPattern), DescribeRare(rare, minimum));
        var strays = ListStrays(Overlap, minimum).Where(one => !before.Patterns.Any(one.IsSame)).ToList();
        if (strays.Count > 0 && before.Recounts < LastPairs)
            return before.Add(strays, "A few patients differ from all others in which of these they lack: "
                + $"{ShortList.Quote([.. strays.SelectMany(one => one.Values).Distinct()])}. They are left out.");
        // The column with the fewest missing values is the cheapest to give up.
        var suspects = incomplete.Intersect(isolating).ToList() is [_, ..] named ? named : incomplete;
        int[] cheapest = [suspects.MinBy(k => Overlap(k, k))];
        return before.Add([ToPattern(cheapest)], $"The patterns of missing values set fewer than {minimum} patients "
            + $"apart from the others. So all patients who {Describe(cheapest)} are left out.");

        double Overlap(int first, int second) => overlaps[PackedUpper.Locate(Patterns, first, second)];
    }

    // A contrast is near 0 for nearly all patients. The others lie on either side of it.
    private IEnumerable<MissingPattern> ListStrays(Func<int, int, double> overlap, int minimum) =>
        from contrast in ListContrasts(overlap, Patterns, minimum)
        let involved = Enumerable.Range(0, _columns.Length).Where(k => contrast.Weights[k] != 0).ToList()
        from side in (double[])[1, -1]
        select new MissingPattern([.. involved.Select(k => _names[k])],
            [.. involved.Select(k => side * contrast.Weights[k])], side * contrast.Weights[^1]);

    // A pattern names the column that its patients lack, and perhaps one that they have.
    private string Describe(int[] pattern) => $"lack '{string.Join("' and have '", pattern.Select(k => _names[k]))}'";

    private string DescribeRare(List<int[]> patterns, int minimum)
    {
        var named = string.Join(", or ", patterns.Take(MostNamed).Select(Describe));
        var further = patterns.Count > MostNamed ? ", or have some further patterns" : "";
        return $"Fewer than {minimum} patients {named}{further}. They are left out.";
    }

    private MissingPattern ToPattern(int[] pattern) =>
        new([.. pattern.Select(k => _names[k])], pattern.Length == 1 ? [1] : [1, -1], Constant: 0);
}
