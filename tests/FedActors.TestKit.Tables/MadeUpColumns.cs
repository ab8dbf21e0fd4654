using FedActors.Tables.Patients;

namespace FedActors.TestKit;

/// <summary>Columns as a query returns them.</summary>
public static class MadeUpColumns
{
    /// <param name="words">One for each row; null if it is missing.</param>
    public static Column Words(string name, params IEnumerable<string?> words)
    {
        string?[] all = [.. words];
        string[] different = [.. all.OfType<string>().Distinct()];
        var codes = different.Index().ToDictionary(one => one.Item, one => one.Index);
        return new Column(name, [.. all.Select(word => word is null ? -1 : codes[word])], [.. different]);
    }

    /// <summary>Records in which each row is a different patient.</summary>
    public static PatientRecords RecordsOf(int rows, params Column[] columns)
    {
        int[] all = [.. Enumerable.Range(0, rows)];
        return new PatientRecords(new Table([.. columns], rows), all, all);
    }
}
