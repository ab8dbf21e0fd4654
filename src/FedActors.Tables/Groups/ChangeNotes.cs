using System.Collections.Immutable;
using FedActors.Tables.Formulas;

namespace FedActors.Tables.Groups;

/// <summary>The warnings of rule 1. A training and the regression with its formula have the same ones.</summary>
internal static class ChangeNotes
{
    public const string Model = "the model";

    private const int MostNamed = 5;

    /// <summary>What a key of the job makes, for readers.</summary>
    public static string NamePlace(string key) => key == "formula" ? Model : $"job.{key}";

    /// <param name="cells">The small groups of the grouping.</param>
    public static string DescribeSmall(Grouping grouping, IReadOnlyList<int> cells, int minimum)
    {
        var named = string.Join(", or ", cells.Take(MostNamed).Select(grouping.Describe));
        var further = cells.Count > MostNamed ? ", or some further values" : "";
        return $"Fewer than {minimum} patients have {named}{further}.";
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
