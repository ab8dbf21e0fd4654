namespace FedActors.Tables.Patients;

/// <summary>Says when two words are the same category in another letter case.</summary>
public static class LetterCase
{
    /// <summary>The same for MALE and male. The genotypes AA, Aa and aa stay different.</summary>
    public static string Fold(string word) => IsGenotype(word) ? word : word.ToLowerInvariant();

    public static bool IsGenotype(string word) => word.ToLowerInvariant() is [var one, var other] && one == other;

    /// <summary>The column with the most frequent spelling of each word.</summary>
    public static Column Unify(Column column, int rows)
    {
        if (column.DistinctValues.DistinctBy(Fold).Count() == column.DistinctValues.Length)
            return column;
        var usual = Enumerable.Range(0, rows).Select(column.Text).OfType<string>().CountBy(word => word)
            .OrderByDescending(word => word.Value).ThenBy(word => word.Key, StringComparer.Ordinal)
            .Select(word => word.Key).DistinctBy(Fold).ToDictionary(Fold);
        return column.MapValues(word => usual.GetValueOrDefault(Fold(word), word));
    }
}
