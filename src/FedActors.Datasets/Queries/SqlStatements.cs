using System.Data.Common;
using System.Text.Json;
using System.Text.Json.Nodes;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>Runs short statements.</summary>
internal static class SqlStatements
{
    /// <summary>DuckDB's syntax tree of a query.</summary>
    internal static JsonNode ParseSyntaxTree(DbConnection connection, string query) => JsonNode.Parse(
        ((string)Run(connection, $"SELECT json_serialize_sql({Sql.Text(query)})")!)
        // DuckDB writes 1e999 as Infinity, which is not JSON.
        .Replace(":Infinity", ":0", StringComparison.Ordinal).Replace(":-Infinity", ":0", StringComparison.Ordinal),
        // DuckDB allows expressions with 1,000 levels. Each takes up to three levels of JSON.
        documentOptions: new JsonDocumentOptions { MaxDepth = 3000 })!;

    /// <summary>The columns that a query would return, with DuckDB's names of their types.</summary>
    internal static List<(string Name, string Type)> GetColumnTypes(DbConnection connection, string query)
    {
        using var command = connection.CreateCommand();
        command.CommandText = $"DESCRIBE {query}";
        using var rows = command.ExecuteReader();
        return [.. rows.Cast<DbDataRecord>().Select(row => (row.GetString(0), row.GetString(1)))];
    }

    /// <summary>As <see cref="GetColumnTypes"/>, but empty if a file cannot be read. The user's query then fails too,
    /// and its error names the query's line.</summary>
    internal static List<(string Name, string Type)> TryGetColumnTypes(DbConnection connection, string query)
    {
        try
        {
            return GetColumnTypes(connection, query);
        }
        catch (DbException)
        {
            return [];
        }
    }

    /// <summary>Runs a statement and returns its first value.</summary>
    public static object? Run(DbConnection connection, string statement)
    {
        using var command = connection.CreateCommand();
        command.CommandText = statement;
        return command.ExecuteScalar();
    }
}
