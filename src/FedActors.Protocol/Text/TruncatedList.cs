namespace FedActors.Protocol.Text;

/// <summary>Formats a list for a message, shortening it as in "berlin, paris and 12 more".</summary>
public static class TruncatedList
{
    /// <summary>The first entries, and how many more there are.</summary>
    public static string Of(IEnumerable<string> entries, int max = 10)
    {
        var all = entries.ToList();
        var first = string.Join(", ", all.Take(max));
        return all.Count > max ? Invariant($"{first} and {all.Count - max:#,0} more") : first;
    }

    /// <summary>The same, with each name in quotes.</summary>
    public static string Quote(IEnumerable<string> names, int max = 12) => Of(names.Select(name => $"'{name}'"), max);
}
