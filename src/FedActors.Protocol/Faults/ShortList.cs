namespace FedActors.Protocol.Faults;

/// <summary>Writes a list into a message, such as "berlin, paris and 12 more".</summary>
public static class ShortList
{
    /// <summary>The first entries, and how many more there are.</summary>
    public static string Of(IEnumerable<string> entries, int most = 10)
    {
        var all = entries.ToList();
        var first = string.Join(", ", all.Take(most));
        return all.Count > most ? $"{first} and {all.Count - most:#,0} more" : first;
    }

    /// <summary>The same, with each name in quotes.</summary>
    public static string Quote(IEnumerable<string> names, int most = 12) => Of(names.Select(name => $"'{name}'"), most);
}
