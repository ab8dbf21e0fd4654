using FedActors.Protocol.Text;

namespace FedActors.Tables.Groups;

/// <summary>Words the warnings about small groups.</summary>
internal static class ChangeNotes
{
    /// <summary>What a key of the job makes, for readers.</summary>
    public static string NamePlace(string key) => key is "formula" or "inputs" ? "the model" : $"job.{key}";

    /// <param name="cells">The small groups of the grouping.</param>
    public static string DescribeSmall(Grouping grouping, IReadOnlyList<int> cells, int minimum)
    {
        var groups = grouping.Variables switch
        {
            [{ HasLevels: false } number] =>
                string.Join(", or ", cells.Select(cell => Grouping.Describe(number, cell))),
            [var category] when cells is [var only] =>
                $"the value '{category.Value.Levels[only]}' of '{category.Name}'",
            [var category] => $"each of these values of '{category.Name}': "
                + TruncatedList.Quote(cells.Select(cell => category.Value.Levels[cell])),
            var all => $"one of the combinations of '{string.Join("' and '", all.Select(variable => variable.Name))}'",
        };
        return $"Fewer than {minimum} patients have {groups}.";
    }

    public static string DescribeLeftOut(string place, string term) => $"As a result, '{term}' is left out of {place}.";
}
