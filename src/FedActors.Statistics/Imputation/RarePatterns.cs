using System.Collections.Immutable;
using FedActors.Core.Numerics;
using FedActors.Protocol.Studies;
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
    private const string Key = "mice.patterns";
    private const double Rounding = 1e-9;

    // Each count can make further patterns rare. From this one on, a column loses all patients who lack it.
    private const int LastPairs = Replanning.MostRecounts / 2;

    private readonly ImmutableArray<DeclaredColumn> _columns;

    private RarePatterns(ImmutableArray<DeclaredColumn> columns) => _columns = columns;

    // All patients count as a last pattern.
    private int Patterns => _columns.Length + 1;

    /// <summary>Adds the counts, and the rule for the patients who are left out so far.</summary>
    /// <param name="columns">Those that the job imputes.</param>
    public static void AddTo(Selection selection, ImmutableArray<DeclaredColumn> columns, ModelChanges changes)
    {
        var patterns = new RarePatterns(columns);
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
        // The inverse of a diagonal element is the least that remains of a pattern if others are subtracted.
        var factors = new Cholesky(overlap, all, Rounding);
        var ofMany =
            factors.Kept.Where(k => 1 / factors.Solve(Coefficients.Pick(k, patterns))[k] < minimum - 1 + Rounding);
        return ofPairs.Union(ofMany);
    }

    private double[] Count(Records records)
    {
        var columns = _columns.Select(column => Expression.Read(column).Evaluate(records)).ToList();
        var rows =
            records.Rows.Select(double[] (_, i) => [.. columns.Select(values => double.IsNaN(values[i]) ? 1 : 0), 1]);
        return OuterProducts.Sum(rows, Patterns);
    }

    // A rare pattern names the column that its patients lack, and perhaps one that they have.
    private Expression TestUsual(ModelChanges changes)
    {
        var names = _columns.Select(column => column.Name).ToList();
        var rare = changes.LeftOut.Where(pattern => pattern.Key == Key && pattern.Variables.All(names.Contains))
            .Select(pattern => pattern.Variables.Select(name => names.IndexOf(name)).ToArray()).ToList();
        Expression[] read = rare.Count == 0 ? [] : [.. _columns.Select(Expression.Read)];
        return Expression.Combine(ValueKind.Condition, values => rare.Exists(one => Has(values, one)) ? 0 : 1, read);

        static bool Has(double[] values, int[] pattern) =>
            double.IsNaN(values[pattern[0]]) && !pattern.Skip(1).Any(known => double.IsNaN(values[known]));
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
            return rare.Aggregate(before, (soFar, pattern) =>
                LeaveOut(soFar, pattern, $"Fewer than {minimum} patients {Describe(pattern)}. They are left out."));
        // The column with the fewest missing values is the cheapest to give up.
        var suspects = incomplete.Intersect(isolating).ToList() is [_, ..] named ? named : incomplete;
        int[] cheapest = [suspects.MinBy(k => Overlap(k, k))];
        return LeaveOut(
            before, cheapest, $"The patterns of missing values set fewer than {minimum} patients apart from "
            + $"the others. So all patients who {Describe(cheapest)} are left out, which can bias the result.");

        double Overlap(int first, int second) => overlaps[PackedUpper.Locate(Patterns, first, second)];
    }

    private string Describe(int[] pattern) =>
        $"lack '{string.Join("' and have '", pattern.Select(k => _columns[k].Name))}'";

    private ModelChanges LeaveOut(ModelChanges changes, int[] pattern, string note) =>
        changes.Add(new LeftOutTerm(Key, [.. pattern.Select(k => _columns[k].Name)]), note);
}
