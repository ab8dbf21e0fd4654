using System.Collections.Immutable;

namespace FedActors.Analyses.Describe;

/// <summary>What the second sum of a description says about one column of numbers, and what the third asks of it.
/// </summary>
/// <param name="ByGroup">The records of each group of the target in each bin, without the missing ones.</param>
internal sealed record ColumnHistogram(
    ColumnDescription Column, GroupsQuestion Question, ImmutableArray<long> All, ImmutableArray<long>[] ByGroup)
{
    /// <summary>The histograms of all columns of numbers that are not only 0 and 1.</summary>
    public static IEnumerable<ColumnHistogram> List(
        ImmutableArray<Question> questions, ImmutableArray<double> sums, PatientStatistics statistics)
    {
        var at = 0;
        foreach (var question in questions)
        {
            if (question is GroupsQuestion groups && FindColumn(groups, statistics) is { } column)
            {
                var counts = groups.Read(sums.AsSpan()[at..]);
                ImmutableArray<long>[] byGroup = [.. groups.ByTarget(counts).Select(group => group.Counts[..^1])];
                yield return new ColumnHistogram(
                    column, groups, byGroup.Length == 0 ? counts[..^1] : Histogram.SumOf(byGroup), byGroup);
            }
            at += question.Length;
        }
    }

    /// <summary>One question for each group, and then one for all patients. A group with too few patients has null:
    /// five figures would tell the values of five patients.</summary>
    public QuartileQuestion?[] PlanQuartiles(int minimum)
    {
        var fewest = 2 * minimum;
        var axis = Question.Axes[^1];
        var groups = ByGroup.Select(
            (counts, g) => Column.KnownByTarget[g] >= fewest ? Ask(Question.Axes[0], g, counts) : null);
        return [.. groups, Column.Known >= fewest ? Ask(null, 0, All) : null];

        QuartileQuestion Ask(CountAxis? target, int group, ImmutableArray<long> counts) =>
            new(target, group, QuartileQuestion.Refine(axis, counts), Column.Mean);
    }

    private static ColumnDescription? FindColumn(GroupsQuestion question, PatientStatistics statistics)
    {
        var name = question.Axes[^1].Input.Column;
        // A survival curve also has two axes, but it does not divide a column by the target.
        var isCurve = question.Axes.Length > 1 && statistics.Groups.IsEmpty;
        return isCurve
            ? null
            : statistics.Columns.FirstOrDefault(column => column.Column == name && !column.Quantiles.IsEmpty);
    }
}
