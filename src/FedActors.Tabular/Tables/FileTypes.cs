//  The types of columns in JSON and Parquet files
//      DuckDB takes the types from the first lines of JSON, and from the first Parquet file. It then rounds later
//      decimals, and drops later columns. These options make it look at everything. The query's own options win.
//  Mixed:    a JSON field with numbers and texts gets the type JSON, whose texts keep their quotes. Then 7 and "7" are
//            two patients. So such a field is read as plain text.

using System.Collections.Immutable;
using System.Data.Common;
using System.Text.RegularExpressions;
using FedActors.Core.Faults;

namespace FedActors.Tabular.Tables;

/// <summary>Completes calls of read_json and read_parquet. Each returned option begins with a comma.</summary>
internal static partial class FileTypes
{
    // The type JSON, also inside a structure. A name in quotes is skipped. An empty list keeps its type JSON[].
    [GeneratedRegex("""
        "[^"]*"|(?<mixed>(?<=^| )JSON(?=$|[,)]))
        """)]
    private static partial Regex Mixed();

    /// <param name="call">The function, its files and the query's own options, without the closing bracket.</param>
    /// <param name="given">The names of the options that the query gives.</param>
    /// <param name="isCopied">Whether a column must keep its spelling.</param>
    public static string OfJson(
        DbConnection connection, string call, IReadOnlySet<string> given, Func<string, bool> isCopied)
    {
        if (given.Contains("columns"))
            return "";
        var everything = string.Concat(((string[])["sample_size", "maximum_sample_files"])
            .Where(option => !given.Contains(option)).Select(option => $", {option} = -1"));
        var guessed = Sql.TryTypesOf(connection, $"FROM {call}{everything})")
            .FindAll(column => column.Name != "filename" || !given.Contains("filename"));
        var types = guessed.ConvertAll(column => column with
        {
            Type = column.Type is "DOUBLE" or "DATE" or "TIME" or "TIMESTAMP" or "UUID" && isCopied(column.Name)
                ? "VARCHAR"
                : Mixed().Replace(column.Type, match => match.Groups["mixed"].Success ? "VARCHAR" : match.Value),
        });
        var listed = string.Join(", ", types.Select(column => $"{Sql.Text(column.Name)}: {Sql.Text(column.Type)}"));
        return types.SequenceEqual(guessed) ? everything : $", columns = {{{listed}}}";
    }

    /// <param name="given">The names of the options that the query gives.</param>
    /// <param name="where">The query, for faults.</param>
    /// <exception cref="FaultException">FA-2050: a file lacks a column of another file.</exception>
    public static string OfParquet(
        DbConnection connection, ImmutableArray<string> paths, IReadOnlySet<string> given, string where)
    {
        if (paths.Length == 1 || given.Overlaps(["union_by_name", "schema"]))
            return "";
        var names = paths.Select(path => Sql.TryTypesOf(connection, $"FROM read_parquet({Sql.Text(path)})")
            .ConvertAll(column => column.Name)).ToList();
        var all = names.SelectMany(own => own).Distinct(StringComparer.OrdinalIgnoreCase).ToList();
        // A file without any column is damaged. The query's own error says so.
        foreach (var (path, own) in paths.Zip(names).Where(file => file.Second.Count > 0))
        {
            if (all.Except(own, StringComparer.OrdinalIgnoreCase).FirstOrDefault() is { } missing)
                throw new FaultException(new Fault(FaultNumber.QueryFailed,
                    $"{Path.GetFileName(path)} has no column '{missing}', but another file has one.", where,
                    "If the column has another name there, correct the name. If its values are missing, write: "
                        + "read_parquet('FILES', union_by_name = true)."));
        }
        return ", union_by_name = true";
    }
}
