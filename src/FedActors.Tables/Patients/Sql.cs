namespace FedActors.Tables.Patients;

/// <summary>Writes texts and names into queries.</summary>
public static class Sql
{
    /// <summary>A text in quotes.</summary>
    public static string Text(string text) => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'";

    /// <summary>The name of a column in quotes. Without them, a name could be a word of SQL, such as end.</summary>
    public static string Name(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    /// <summary>The start of a query that gives a column another value, for advice.</summary>
    public static string Replacing(string column, string value) => $"SELECT * REPLACE ({value} AS {Name(column)})";
}
