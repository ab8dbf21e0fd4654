//  The types of columns in JSON and Parquet files
//      DuckDB takes the types from the first lines of JSON, and from the first Parquet file. It then rounds later
//      decimals, and drops later columns. These options make it look at everything. The query's own options win.
//  Mixed:    a JSON field with numbers and texts gets the type JSON, whose texts keep their quotes. Then 7 and "7" are
//            two patients. So the quotes are removed from the query's result.

using System.Collections.Immutable;
using System.Data.Common;
using FedActors.Datasets.Faults;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>Completes calls of read_json and read_parquet. Each returned option begins with a comma.</summary>
internal static class FileTypes
{
    /// <param name="call">The function, its files and the query's own options, without the closing bracket.</param>
    /// <param name="given">The names of the options that the query gives.</param>
    /// <param name="codes">Checks the fields with texts.</param>
    /// <param name="mayBeMixed">Set to true if a field has the type JSON.</param>
    public static string BuildJsonOptions(
        DbConnection connection, string call, IReadOnlySet<string> given, CodeColumns codes, ref bool mayBeMixed)
    {
        var everything = string.Concat(((string[])["sample_size", "maximum_sample_files"])
            .Where(option => !given.Overlaps([option, "columns"])).Select(option => $", {option} = -1"));
        var types = SqlStatements.TryGetColumnTypes(connection, $"FROM {call}{everything})");
        mayBeMixed |= types.Exists(column => column.Type.Contains("JSON", StringComparison.Ordinal));
        // Looking at all lines takes longer than reading them, and DuckDB does it several times for one query.
        var options =
            types.SequenceEqual(SqlStatements.TryGetColumnTypes(connection, $"FROM {call})")) ? "" : everything;
        codes.CheckTextColumns($"{call}{options})", types);
        return options;
    }

    /// <summary>The query with plain text instead of each column of the type JSON.</summary>
    public static string WithoutQuotes(DbConnection connection, string query)
    {
        var texts = SqlStatements.TryGetColumnTypes(connection, query).Where(column => column.Type == "JSON")
            .Select(column => Sql.Name(column.Name)).Select(name => $"{name} ->> '$' AS {name}").ToList();
        return texts.Count == 0
            ? query
            : $"SELECT * REPLACE ({string.Join(", ", texts)}) FROM query({Sql.Text(query)})";
    }

    /// <param name="given">The names of the options that the query gives.</param>
    /// <param name="where">The query, for faults.</param>
    /// <exception cref="FaultException">FA-2050: a file lacks a column, or has text where another has none.</exception>
    public static string BuildParquetOptions(
        DbConnection connection, ImmutableArray<string> paths, IReadOnlySet<string> given, string where)
    {
        if (paths.Length == 1 || given.Overlaps(["union_by_name", "schema"]))
            return "";
        // A file without any column is damaged. The query's own error says so.
        var files = paths.Select(path => (Name: Path.GetFileName(path),
                Columns: SqlStatements.TryGetColumnTypes(connection, $"FROM read_parquet({Sql.Text(path)})")))
            .Where(file => file.Columns.Count > 0).ToList();
        foreach (var same in files.SelectMany(file => file.Columns.Select(item => (File: file, item.Name, item.Type)))
            .GroupBy(column => column.Name, StringComparer.OrdinalIgnoreCase))
        {
            if (same.Count() < files.Count)
                throw Different(
                    $"{files.Except(same.Select(item => item.File)).First().Name} has no column '{same.Key}', "
                        + "but another file has one.",
                    "If the column has a different name there, correct the name. If its values are missing, write");
            if (same.Where(item => item.Type == "VARCHAR").ToList() is [var text, ..] texts
                && texts.Count < files.Count)
                throw Different($"'{same.Key}' is text in {text.File.Name}, but not in every file.",
                    "Export the files with the same types. To read the column as text everywhere, write");
        }
        return ", union_by_name = true";

        FaultException Different(string what, string fix) => new(new Fault(
            DataFaults.QueryFailed, what, where, $"{fix}: read_parquet('FILES', union_by_name = true)."));
    }
}
