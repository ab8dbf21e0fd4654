//  The types of columns in JSON and Parquet files
//      DuckDB takes the types from the first lines of JSON, and from the first Parquet file. It then rounds later
//      decimals, and drops later columns. Our options make it look at everything. The query's own options win.
//  Dates:    DuckDB would guess their order and forget their offsets. So it reads them as text, as from a CSV file.
//  Texts:    DuckDB would also rewrite UUIDs and times of day, but only if every line has one. They stay text too.
//  Mixed:    a JSON field with numbers and texts gets the type JSON, whose texts keep their quotes. Then 7 and "7" are
//            two patients. So the quotes are removed from the query's result.

using System.Data.Common;
using System.Text.RegularExpressions;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>Builds the table of one call of read_json or read_parquet.</summary>
internal sealed partial class FileTypes(
    QueryContext context, FileReference reference, ReaderOptions options, CodeColumns codes)
{
    private readonly HashSet<string> _dateFields = new(StringComparer.OrdinalIgnoreCase);

    /// <exception cref="FaultException">The files differ, or a field has two readings.</exception>
    public string BuildTable()
    {
        var start = $"{reference.Reader}({reference.Files}";
        var call = reference.Reader == FileReaders.Json
            ? CompleteJson(start)
            : start + options.ToSql("dateformat", "timestampformat") + CheckParquetFiles();
        var types = GetTypes(call);
        codes.CheckTextColumns(reference, $"{call})", types);
        var file = reference.Paths.Length > 1 && !options.Has("filename") ? "filename" : "0";
        var values = $"(SELECT *, {file} AS {TextField.FileColumn} FROM {call}))";
        var replacements = types.Where(column => IsReached(column.Name))
            .Select(column => (Name: Sql.Name(column.Name), Value: Read(Field(column.Name, values), column.Type)))
            .Where(column => column.Value != column.Name).Select(column => $"{column.Value} AS {column.Name}").ToList();
        return replacements.Count == 0
            ? $"{call})"
            : $"(SELECT * REPLACE ({string.Join(", ", replacements)}) FROM {call}))";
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

    private bool IsReached(string name) => context.Uses.IsUsed(name) || context.Uses.Mentions(name);

    private TextField Field(string name, string table) => new(name, Sql.Name(name), table, reference);

    private List<(string Name, string Type)> GetTypes(string call) =>
        SqlStatements.TryGetColumnTypes(context.Connection, $"FROM {call})");

    // Returns the SQL of a value, with each text inside it read as in a CSV file.
    private string Read(TextField field, string type)
    {
        var value = field.Value;
        if (type.EndsWith("[]", StringComparison.Ordinal))
        {
            var item = $"item{field.Table.Length}";
            var items = $"(SELECT {TextField.FileColumn}, unnest({value}) AS {item} FROM {field.Table})";
            var read = Read(field with { Value = item, Table = items }, type[..^2]);
            return read == item ? value : $"list_transform({value}, lambda {item}: {read})";
        }
        if (type.StartsWith("STRUCT(", StringComparison.Ordinal))
            return ReadStructure(field, type);
        if (!field.IsUsed(context.Uses))
            return value;
        if (type == "VARCHAR")
            return (field with { HoldsDates = _dateFields.Contains(field.Name) }).Read(context);
        if (type.EndsWith("WITH TIME ZONE", StringComparison.Ordinal))
            TimeZones.Require(context.Source, $"'{field.Name}' has times with an offset from UTC");
        else if (type == "JSON")
            (field with { Value = $"({value} ->> '$')" }).CheckLimits(context);
        else if (type is "INTEGER" or "BIGINT" or "DOUBLE")
            new DateColumns(context, field).Suspect($"{value}::VARCHAR");
        return value;
    }

    private string ReadStructure(TextField field, string type)
    {
        var updates = new List<string>();
        foreach (var inner in SqlStatements.TryGetColumnTypes(context.Connection, $"SELECT unnest(NULL::{type})"))
        {
            var value = $"{field.Value}[{Sql.Text(inner.Name)}]";
            var read = Read(field with { Name = inner.Name, Value = value, IsNested = true }, inner.Type);
            if (read != value)
                updates.Add($"{Sql.Name(inner.Name)} := {read}");
        }
        return updates.Count == 0
            ? field.Value
            : $"if({field.Value} IS NULL, NULL, struct_update({field.Value}, {string.Join(", ", updates)}))";
    }

    private string CompleteJson(string start)
    {
        var call = start + options.ToSql();
        var everything = string.Concat(((string[])["sample_size", "maximum_sample_files"])
            .Where(option => !options.Has(option, "columns")).Select(option => $", {option} = -1"));
        var types = GetTypes(call + everything);
        // Looking at all lines takes longer than reading them, and DuckDB does it several times for one query.
        if (types.SequenceEqual(GetTypes(call)))
            everything = "";
        var description = string.Join(", ", types.Select(column => $"{Sql.Name(column.Name)} {column.Type}"));
        _dateFields.UnionWith(DateFieldPattern().Matches(description)
            .Select(date => date.Groups["name"].Value.Replace("\"\"", "\"", StringComparison.Ordinal)));
        if (!options.Has("columns") && types.Exists(column => GuessedTextPattern().IsMatch(column.Type)))
            return $"{call}, columns = {{{string.Join(", ", types.Where(IsField).Select(DeclareAsText))}}}";
        if (!_dateFields.Any(IsReached))
            return call + everything;
        var columns = options.Find("columns") is { } declared
            ? $", columns = {DateTypePattern().Replace(declared, "VARCHAR")}"
            : ", dateformat = 'none %Y', timestampformat = 'none %Y'";
        var textCall = start + options.ToSql("dateformat", "timestampformat", "columns") + columns;
        return textCall + everything;
    }

    private bool IsField((string Name, string Type) column) => column.Name != "filename" || !options.Has("filename");

    private static string DeclareAsText((string Name, string Type) column) =>
        $"{Sql.Text(column.Name)}: {Sql.Text(TextTypePattern().Replace(column.Type, "VARCHAR"))}";

    // Returns further options.
    private string CheckParquetFiles()
    {
        if (reference.Paths.Length == 1 || options.Has("union_by_name", "schema"))
            return "";
        // A file without any column is damaged. The query's own error says so.
        var files = reference.Paths
            .Select(path => (Name: Path.GetFileName(path), Columns: GetTypes($"read_parquet({Sql.Text(path)}")))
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

        FaultException Different(string what, string fix) =>
            context.Refuse(what, $"{fix}: read_parquet('FILES', union_by_name = true).");
    }

    // A date field in a column's type description, also inside a struct: "born on" DATE, or seen TIMESTAMP.
    [GeneratedRegex("""("(?<name>([^"]|"")+)"|(?<name>\w+)) (DATE|TIMESTAMP)""")]
    private static partial Regex DateFieldPattern();

    // A type in a description, and not a field of that name: the second word of STRUCT(UUID UUID[]).
    [GeneratedRegex(@"\b(UUID|TIME)(?=$|[,)\[])")]
    private static partial Regex GuessedTextPattern();

    // The same for all types that DuckDB infers from a string.
    [GeneratedRegex(@"\b(UUID|TIME|DATE|TIMESTAMP( WITH TIME ZONE)?)(?=$|[,)\[])")]
    private static partial Regex TextTypePattern();

    // A date type that a query declares: the DATE of {'born': 'DATE'}.
    [GeneratedRegex(@"(?i)\b(DATE|DATETIME|TIMESTAMP(TZ|\s+WITH\s+TIME\s+ZONE)?)(?=\s*[,)'\[])(?!'\s*:)")]
    private static partial Regex DateTypePattern();
}
