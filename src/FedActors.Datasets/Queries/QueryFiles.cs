using System.Text.Json.Nodes;
using DuckDB.NET.Data;
using FedActors.Datasets.Faults;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>
/// Prepares a hospital's SQL query on local files, which an in-memory DuckDB database answers. The
/// database is sandboxed: it can read only the files that the query names. It has no network and no extensions, and
/// it writes nothing.
/// </summary>
internal static class QueryFiles
{
    // A thread that waits for another one's rows keeps its processor busy, so further threads pay only for large files.
    private const long BytesPerThread = 32_000_000;

    /// <param name="isCopied">Whether a column should keep its spelling, if the query allows this.</param>
    /// <exception cref="FaultException">FA-2001, FA-2010, FA-2011: a file is missing or is another one.</exception>
    public static OpenQuery Open(PatientSource source, Func<string, bool> isCopied, CancellationToken cancellationToken)
    {
        var query = new FileQuery(source);
        DataFileSearch.VerifyChecksums(source);
        var connection = new DuckDBConnection("DataSource=:memory:");
        try
        {
            connection.Open();
            TimeZones.Apply(connection, source);
            RestrictAccess(connection, source, query);
            return Prepare(connection, source, query, isCopied, cancellationToken);
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    private static void RestrictAccess(DuckDBConnection connection, PatientSource source, FileQuery query)
    {
        var files = query.References.SelectMany(reference => reference.Paths).Distinct().ToList();
        var bytes = files.Sum(file => new FileInfo(file).Length);
        var threads = Math.Clamp(bytes / BytesPerThread, 1, Environment.ProcessorCount);
        // Several threads read a CSV file only if the result has a large buffer, whereas one thread is faster with a
        // small one. The database does not count long texts towards its size, so it gets a small part of the memory.
        var bufferMegabytes = threads == 1 ? 1 : Math.Clamp(source.MemoryMegabytes / 32, 1, 128);
        SqlStatements.Run(connection, $"""
            SET autoinstall_known_extensions = false; SET autoload_known_extensions = false;
            SET allow_persistent_secrets = false; SET memory_limit = '{source.MemoryMegabytes}MB';
            SET threads = {threads};
            SET temp_directory = ''; SET allowed_paths = [{string.Join(", ", files.Select(Sql.Text))}];
            SET streaming_buffer_size = '{bufferMegabytes}MB';
            SET Calendar = 'gregorian'; SET enable_external_access = false; SET lock_configuration = true
            """);
    }

    private static OpenQuery Prepare(DuckDBConnection connection, PatientSource source, FileQuery query,
        Func<string, bool> isCopied, CancellationToken cancellationToken)
    {
        var withPaths = query.Rewrite((_, _) => null);
        if (source.KeepsPatientsApart)
            QueryRules.Check(source with { Query = withPaths });
        var tree = SqlStatements.ParseSyntaxTree(connection, withPaths);
        var open = new OpenQuery(connection, withPaths, query.References.Any(reference => reference.GuessesTypes));

        // One SELECT runs as it stands, so that errors name its lines. Text that is not SQL does nothing, so it can run
        // too. Everything else goes through DuckDB's query(), which refuses it.
        if (tree.Text("error_type") == "parser")
            return open;
        if (tree["statements"] is not (JsonArray and [{ } select]))
            return open with { Text = $"FROM query({Sql.Text(withPaths)})" };
        if (select["named_param_map"] is JsonArray { Count: > 0 })
            throw new FaultException(new Fault(DataFaults.QueryFailed, "The query has a parameter, such as $1 or ?.",
                source.Where, "Write its value into the query."));
        var uses = new ColumnUses(select, source.Query);
        var context = new QueryContext(connection, source, uses, isCopied, cancellationToken);
        var codes = new CodeColumns(context);
        var sql = query.Rewrite((reference, options) => CreateView(context, reference, options, codes));
        codes.Check();
        return open with
        {
            Text = codes.HasMixedFields ? FileTypes.WithoutQuotes(connection, sql) : sql,
            ReadsCsv = query.References.Any(reference => reference.Reader == FileReaders.Csv),
            Notes = [.. context.Notes.Distinct()],
            Suspects = context.Suspects,
        };
    }

    // A view keeps our own SQL out of the database's messages. Null for a function that reads no table.
    private static string? CreateView(
        QueryContext context, FileReference reference, ReaderOptions options, CodeColumns codes)
    {
        var table = reference.Reader switch
        {
            FileReaders.Csv or FileReaders.Excel =>
                new CellTable(context, reference, options, [.. reference.Paths.Select(Open)], codes).BuildTable(),
            FileReaders.Json or FileReaders.Parquet => new FileTypes(context, reference, options, codes).BuildTable(),
            _ => null,
        };
        if (table is not ['(', ..])
            return table;
        var view = Sql.Name($"{Path.GetFileName(reference.Paths[0])} ({reference.Place.Start})");
        SqlStatements.Run(context.Connection, $"CREATE VIEW {view} AS FROM {table}");
        return view;

        CellFile Open(string path) => FileReaders.Choose(path) == FileReaders.Excel
            ? new Workbook(context, path, options).Open()
            : new CsvFile(context, path, options).Open();
    }
}
