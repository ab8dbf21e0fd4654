namespace FedActors.Protocol.Text;

/// <summary>Suggests the intended name for a misspelled one.</summary>
public static class SpellingSuggestion
{
    // Names can come from an untrusted text, and comparing long names takes long. So their length and number are
    // limited.
    private const int MaxNameLength = 100;
    private const int MaxCandidates = 1000;

    /// <summary>
    /// Returns the candidate with the smallest edit distance, or null if none is similar enough. Ignores long names and
    /// all candidates after the first 1,000.
    /// </summary>
    public static string? FindClosest(string name, IEnumerable<string> candidates)
    {
        if (name.Length > MaxNameLength)
            return null;
        return candidates.Take(MaxCandidates).Where(candidate => candidate.Length <= MaxNameLength)
            .Select(candidate => (candidate, distance: Distance(name.ToLowerInvariant(), candidate.ToLowerInvariant())))
            .Where(pair => IsSimilar(name, pair.candidate, pair.distance))
            .OrderBy(pair => pair.distance).ThenBy(pair => pair.candidate, StringComparer.Ordinal)
            .Select(pair => pair.candidate)
            .FirstOrDefault();
    }

    private static bool IsSimilar(string name, string candidate, int distance)
    {
        var maxDistance = Math.Max(2, Math.Max(name.Length, candidate.Length) / 2);
        var isPrefix = name.Length >= 3 && candidate.StartsWith(name, StringComparison.OrdinalIgnoreCase);
        return distance <= maxDistance || isPrefix;
    }

    /// <summary>Levenshtein's edit distance (1966), computed one row at a time.</summary>
    private static int Distance(string a, string b)
    {
        var row = Enumerable.Range(0, b.Length + 1).ToArray();
        for (var i = 1; i <= a.Length; i++)
        {
            var diagonal = row[0];
            row[0] = i;
            for (var j = 1; j <= b.Length; j++)
            {
                var substituted = diagonal + (a[i - 1] == b[j - 1] ? 0 : 1);
                diagonal = row[j];
                row[j] = Math.Min(substituted, Math.Min(row[j], row[j - 1]) + 1);
            }
        }
        return row[b.Length];
    }
}
