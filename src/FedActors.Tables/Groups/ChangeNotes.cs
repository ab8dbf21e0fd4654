using System.Collections.Immutable;
using FedActors.Tables.Formulas;

namespace FedActors.Tables.Groups;

/// <summary>The warnings of rule 1. A training and the regression with its formula have the same ones.</summary>
internal static class ChangeNotes
{
    public const string Model = "the model";

    /// <summary>What a key of the job makes, for readers.</summary>
    public static string NamePlace(string key) => key == "formula" ? Model : $"job.{key}";

    /// <summary>Does not say which levels are small. The result prints their total, and a total of 6 would then give a
    /// count of 1.</summary>
    /// <param name="cells">The small groups of the grouping.</param>
    public static string DescribeSmall(Grouping grouping, IReadOnlyList<int> cells, int minimum)
    {
        var groups = grouping.Variables switch
        {
            [{ HasLevels: false } number] =>
                string.Join(", or ", cells.Select(cell => Grouping.Describe(number, cell))),
            [var category] => $"one of the values of '{category.Name}'",
            var all => $"one of the combinations of '{string.Join("' and '", all.Select(one => one.Name))}'",
        };
        return $"Fewer than {minimum} patients have {groups}.";
    }

    public static string DescribeJoin(string place, string category, ImmutableArray<JoinedLevel> levels)
    {
        var joined = $"So {place} has fewer levels of '{category}'. {LevelJoin.Explain(levels)}";
        if (place != Model || levels[0].Places is [0])
            return joined;
        return $"{joined} Every comparison with the first level now means '{levels[0].Name}'.";
    }

    public static string DescribeLeftOut(string place, string term) => $"So '{term}' is left out of {place}.";
}
