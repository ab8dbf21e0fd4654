using System.Text.Json.Nodes;
using DuckDB.NET.Data;
using FedActors.Datasets.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>
/// Prepares a hospital's SQL query on CSV, JSON and Parquet files, which an in-memory DuckDB database answers. The
/// database is sandboxed: it can read only the files that the query names. It has no network and no extensions, and
/// it writes nothing.
/// </summary>
internal static class QueryFiles
{
    /// <param name="isCopied">Whether a column should keep its spelling, if the query allows this.</param>
    /// <exception cref="FaultException">FA-2001, FA-2010, FA-2011: a file is missing or is another one.</exception>
    public static OpenQuery Open(PatientSource source, Func<string, bool>? isCopied)
    {
        var connection = new DuckDBConnection("DataSource=:memory:");
        // Loading the database takes as long as checking a large file, so both happen at the same time.
        var opening = Task.Run(connection.Open);
        try
        {
            var query = new FileQuery(source);
            DataFileSearch.VerifyChecksums(source);
            opening.GetAwaiter().GetResult();
            RestrictAccess(connection, source, query);
            return Prepare(connection, source, query, isCopied);
        }
        catch
        {
            Task.WaitAny(opening);
            connection.Dispose();
            throw;
        }
    }

    private static void RestrictAccess(DuckDBConnection connection, PatientSource source, FileQuery query)
    {
        var files = query.References.SelectMany(reference => reference.Paths).Distinct();
        // With a small buffer for the result, only one thread reads a CSV file. But the database does not count long
        // texts towards the buffer's size. So the buffer gets only a small part of the memory.
        SqlStatements.Run(connection, $"""
            SET autoinstall_known_extensions = false; SET autoload_known_extensions = false;
            SET allow_persistent_secrets = false; SET memory_limit = '{source.MemoryMegabytes}MB';
            SET temp_directory = ''; SET allowed_paths = [{string.Join(", ", files.Select(Sql.Text))}];
            SET streaming_buffer_size = '{Math.Clamp(source.MemoryMegabytes / 32, 1, 128)}MB';
            SET enable_external_access = false; SET lock_configuration = true
            """);
    }

    private static OpenQuery Prepare(
        DuckDBConnection connection, PatientSource source, FileQuery query, Func<string, bool>? isCopied)
    {
        var withPaths = query.Rewrite(_ => "");
        if (source.KeepsPatientsApart)
            QueryRules.Check(source with { Query = withPaths });
        var tree = SqlStatements.ParseSyntaxTree(connection, withPaths);

        // One SELECT runs as it stands, so that errors name its lines. Text that is not SQL does nothing, so it can run
        // too. Everything else goes through DuckDB's query(), which refuses it.
        string sql;
        if (tree["statements"] is JsonArray and [{ } select])
            sql = PrepareSelect(connection, source, query, select, isCopied);
        else if ($"{tree["error_type"]}" == "parser")
            sql = withPaths;
        else
            sql = $"FROM query({Sql.Text(withPaths)})";

        var guessesTypes = query.References.Any(reference => reference.GuessesTypes);
        return new OpenQuery(connection, sql, guessesTypes)
        {
            ReadsCsv = query.References.Any(reference => reference.Reader == FileReaders.Csv),
            Notes = [.. query.Notes.Distinct()],
        };
    }

    // DuckDB infers the types of columns from their values, and can misread dates and codes. This checks the columns
    // that the query uses, and adds the reader options that correct their types.
    private static string PrepareSelect(
        DuckDBConnection connection, PatientSource source, FileQuery query, JsonNode select,
        Func<string, bool>? isCopied)
    {
        if (select["named_param_map"] is JsonArray { Count: > 0 })
            throw new FaultException(new Fault(DataFaults.QueryFailed, "The query has a parameter, such as $1 or ?.",
                source.Where, "Write its value into the query."));
        var uses = new ColumnUses(select);
        var codes = new CodeColumns(connection, uses, isCopied, source.Where);
        CheckDates(new DateColumns(connection, uses, source.Where), query.References);

        var mayHaveMixedTypes = false;
        var sql = query.Rewrite(ChooseTypeOptions);
        codes.Check();
        return mayHaveMixedTypes ? FileTypes.WithoutQuotes(connection, sql) : sql;

        string ChooseTypeOptions(FileReference reference)
        {
            if (reference.UserOptions is not { } userOptions)
                return "";
            var arguments = reference.Arguments + userOptions;
            var optionNames = SqlLiterals.ListOptionNames(userOptions);
            switch (reference.Reader)
            {
                case FileReaders.Csv:
                    var files = reference.Paths.Select(path => new CsvFile(path, new(userOptions, optionNames)));
                    var hexadecimalColumns = files.SelectMany(file => file.FindHexadecimalColumns());
                    return codes.BuildTypesOption(arguments, optionNames, [.. hexadecimalColumns]);
                case FileReaders.Json:
                    return FileTypes.BuildJsonOptions(
                        connection, $"read_json({arguments}", optionNames, codes, ref mayHaveMixedTypes);
                case FileReaders.Parquet:
                    var options = FileTypes.BuildParquetOptions(connection, reference.Paths, optionNames, source.Where);
                    var table = $"read_parquet({arguments}{options})";
                    codes.CheckTextColumns(table, SqlStatements.TryGetColumnTypes(connection, $"FROM {table}"));
                    return options;
                default:
                    return "";
            }
        }
    }

    private static void CheckDates(DateColumns dates, IEnumerable<FileReference> references)
    {
        foreach (var reference in references.Where(
            fileReference => fileReference.Reader is FileReaders.Csv or FileReaders.Json))
        {
            if (reference.UserOptions is not { } options)
                continue;
            var files = TruncatedList.Of([.. reference.Paths.Select(path => Path.GetFileName(path))]);
            dates.Check(reference.Reader, reference.Arguments + options, SqlLiterals.ListOptionNames(options), files);
        }
    }
}
