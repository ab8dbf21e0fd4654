using DuckDB.NET.Data;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>
/// Rules of Unicode for letters with accents. FedActors runs without .NET's culture data, so that results never
/// depend on a machine's language. This class uses DuckDB's rules instead.
/// </summary>
internal static class UnicodeLetters
{
    private static readonly Lock Gate = new();

    // Opening a database for each of thousands of names would take minutes.
    private static readonly Lazy<DuckDBConnection> Database = new(() =>
    {
        var connection = new DuckDBConnection("DataSource=:memory:");
        connection.Open();
        return connection;
    });

    /// <summary>Whether a word may have a letter and its accent as two characters.</summary>
    public static bool HasLooseAccents(string word) => word.AsSpan().ContainsAnyInRange('\u0300', '\u036F');

    /// <summary>The word with each letter and its accent as one character.</summary>
    public static string Joined(string word)
    {
        lock (Gate)
            return (string)SqlStatements.Run(Database.Value, $"SELECT nfc_normalize({Sql.Text(word)})")!;
    }
}
