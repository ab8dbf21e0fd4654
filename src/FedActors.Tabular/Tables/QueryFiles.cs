//  A query on files
//      DuckDB answers the query in memory. It may read the files that the query names, and nothing else: no other file,
//      no network, no extension, and it writes nothing.
//  Names:    a file is looked for in the given folders, and the first folder that has it wins. DuckDB's own search
//            would take a file from the folder that the program runs in, or read a file from every folder.
//  Letters:  a CSV file that is not UTF-8 is read as Latin-1, unless the query names an encoding. Each byte then stays
//            a letter of its own, so that no two names become one. DuckDB cannot read Windows-1252, or files with
//            different encodings at once. It gets copies in UTF-8, in a private folder that lasts as long as the query.

using System.Collections.Immutable;
using System.Data.Common;
using System.IO.Enumeration;
using System.Security.Cryptography;
using System.Text.RegularExpressions;
using DuckDB.NET.Data;
using FedActors.Core.Faults;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;

namespace FedActors.Tabular.Tables;

/// <summary>Opens a database that can read the files of one query.</summary>
internal static partial class QueryFiles
{
    private const string FileText = @"'(?<file>(''|[^'\n])*\.\w+)'";

    private static readonly EnumerationOptions Visible = new() { IgnoreInaccessible = false };

    // Skips comments and quoted names: an apostrophe in them does not begin a text. A list of files is one match.
    [GeneratedRegex($"""(?<comment>--.*|/\*[\s\S]*?\*/)|"[^"]*"|{FileText}|\[\s*{FileText}(\s*,\s*{FileText})*\s*\]|'(''|[^'])*'""")]
    private static partial Regex Texts();

    // A text is a table after JOIN, after FROM, and in the list after FROM. Other texts with a point are codes:
    // 'E11.5'.
    [GeneratedRegex("""\b(JOIN|FROM((\s*'[^']*'|\s+[\w."]+)(\s+(AS\s+)?\w+)?\s*,)*)\s*$""", RegexOptions.IgnoreCase)]
    private static partial Regex TableBefore();

    // The files are the first argument: one name, or a list of names.
    [GeneratedRegex(@"\b(read_\w+|parquet_\w+|sniff_csv)\s*\(\s*(\[(\s*'[^']*'\s*,)*\s*)?$", RegexOptions.IgnoreCase)]
    private static partial Regex FunctionBefore();

    [GeneratedRegex("""(?i)(?<name>\w+|"[^"]+")(\s*::\s*|\s+AS\s+)(text|varchar|string)\b""")]
    private static partial Regex CastToText();

    // Also texts, such as the names of files.
    [GeneratedRegex("""(?i)\bAS\s+(\w+|"[^"]+")|\bEXCLUDE\s*\([^)]*\)|'[^']*'""")]
    private static partial Regex AliasOrExclusion();

    [GeneratedRegex(@"(?i)(?<!parse_filename\s*\(\s*(\w+\.)?)\bfilename\b(?!\s*=\s*true)")]
    private static partial Regex WholeFileName();

    /// <param name="query">The query with the full paths of its files.</param>
    /// <exception cref="FaultException">FA-2001, FA-2010, FA-2011: a file is missing or is another one.</exception>
    public static DbConnection Open(PatientSource source, out string query)
    {
        var copies = new Lazy<string>(() => Directory.CreateTempSubdirectory("fedactors-utf8-").FullName);
        try
        {
            var connection = Open(source, copies, out query);
            connection.Disposed += (_, _) => DeleteCopies();
            return connection;
        }
        catch
        {
            DeleteCopies();
            throw;
        }

        void DeleteCopies()
        {
            if (copies.IsValueCreated && Directory.Exists(copies.Value))
                Directory.Delete(copies.Value, recursive: true);
        }
    }

    private static DuckDBConnection Open(PatientSource source, Lazy<string> copies, out string query)
    {
        var files = new SortedSet<string>(StringComparer.Ordinal);
        // A comment can stand between FROM and a file. Positions stay the same.
        var text = Texts().Replace(source.Query, match =>
            match.Groups["comment"].Success ? new string(' ', match.Length) : match.Value);
        query = Texts().Replace(source.Query, match => match.Groups["file"].Success
            ? Resolve(source, text, match, files, copies)
            : match.Value);
        foreach (var (name, expected) in source.Sha256)
            Check(source, name, expected);
        var connection = new DuckDBConnection("DataSource=:memory:");
        connection.Open();
        Run(connection, $"""
            SET autoinstall_known_extensions = false; SET autoload_known_extensions = false;
            SET allow_persistent_secrets = false; SET memory_limit = '{source.MemoryMegabytes}MB'; SET temp_directory = '';
            SET allowed_paths = [{string.Join(", ", files.Select(Sql.Text))}];
            SET enable_external_access = false; SET lock_configuration = true
            """);
        // One SELECT runs as it stands, so that errors name its lines. query() refuses everything else.
        // Text that is not SQL does nothing, so it can run too.
        if (Run(connection, $"""
            SELECT coalesce(tree->>'$.error_type', json_array_length(tree, '$.statements')::VARCHAR)
            FROM (SELECT json_serialize_sql({Sql.Text(query)}) AS tree)
            """) is not ("1" or "parser"))
            query = $"FROM query({Sql.Text(query)})";
        return connection;
    }

    private static object? Run(DbConnection connection, string sql)
    {
        using var command = connection.CreateCommand();
        command.CommandText = sql;
        return command.ExecuteScalar();
    }

    private static string Resolve(
        PatientSource source, string query, Match match, SortedSet<string> files, Lazy<string> copies)
    {
        var (names, before) = (match.Groups["file"].Captures, query[..match.Index]);
        var isTable = TableBefore().IsMatch(before);
        var isArgument = FunctionBefore().IsMatch(before);
        if (!isTable && !isArgument)
            return match.Value;
        ImmutableArray<string> found =
            [.. names.SelectMany(name => FilesOf(source, name.Value.Replace("''", "'", StringComparison.Ordinal)))];
        var options = "";
        if (found.All(path => IsCsv(path) && !path.EndsWith(".zst", StringComparison.OrdinalIgnoreCase)))
        {
            (found, options) = InOneEncoding(source, found, copies);
            options += OptionsFor(source, found);
        }
        options += found.All(IsCsv) ? SampleOf(source, found) : "";
        files.UnionWith(found);
        var list = found.Length == 1 ? Sql.Text(found[0]) : $"[{string.Join(", ", found.Select(Sql.Text))}]";
        if (isArgument)
            return options.Length > 0 && EndsArgument(query, match) ? list + options : list;
        return found.Length == 1 && options.Length == 0 && IsKnown(names[0].Value)
            ? list
            : $"{FunctionFor(names[0].Value)}({list}{options})";
    }

    private static ImmutableArray<string> FilesOf(PatientSource source, string name)
    {
        if (name.Contains("://", StringComparison.Ordinal))
            throw new FaultException(new Fault(
                FaultNumber.QueryFailed, $"A query has no network, so it cannot read '{name}'.",
                source.Where, "Download the file first. Then name it in the query."));
        var found = Find(source, name);
        if (found.IsEmpty)
            throw new FaultException(Missing(source, name));
        if (found.FirstOrDefault(file => Path.GetExtension(file).ToLowerInvariant() is ".xlsx" or ".xls" or ".ods")
            is { } workbook)
            throw new FaultException(new Fault(
                FaultNumber.QueryFailed, $"{Path.GetFileName(workbook)} is a workbook of a spreadsheet program.",
                source.Where, "Save its table as CSV, and name that file."));
        if (found.FirstOrDefault(file => new FileInfo(file).Length == 0) is { } empty)
            throw new FaultException(new Fault(
                FaultNumber.EmptyHospital, $"The file {Path.GetFileName(empty)} is empty.",
                source.Where, "Export the file again, or leave it out."));
        return found;
    }

    // Options can only follow a whole argument: one file, or the whole list.
    private static bool EndsArgument(string query, Match match) =>
        query[..match.Index].TrimEnd().EndsWith('(')
        && query[(match.Index + match.Length)..].TrimStart() is [',' or ')', ..];

    private static ImmutableArray<string> Find(PatientSource source, string name)
    {
        foreach (var folder in source.Folders)
        {
            var path = Path.GetFullPath(Path.Combine(folder, name));
            if (File.Exists(path))
                return [path];
            var root = Path.GetPathRoot(path)!;
            var found = Matching(root, path[root.Length..].Split(Path.DirectorySeparatorChar)).Distinct().ToList();
            if (found.Count > 0)
                return [.. found.Order(StringComparer.Ordinal)];
        }
        return [];
    }

    // * and ? may stand in each part of a path. ** stands for any number of folders. Patterns skip hidden files, such as
    // the companion files that macOS writes.
    private static IEnumerable<string> Matching(string folder, string[] parts) => parts switch
    {
        _ when !Directory.Exists(folder) => [],
        [['*', '*', .. var ending]] => Matching(folder, ["**", "*" + ending.TrimStart('*')]),
        [var file] => Directory.EnumerateFiles(folder, file, Visible),
        ["**", .. var rest] => Directory.EnumerateDirectories(folder, "*", Visible)
            .SelectMany(inner => Matching(inner, parts)).Concat(Matching(folder, rest)),
        _ when parts[0].AsSpan().ContainsAny('*', '?') =>
            Directory.EnumerateDirectories(folder, parts[0], Visible).SelectMany(inner => Matching(inner, parts[1..])),
        _ => Matching(Path.Combine(folder, parts[0]), parts[1..]),
    };

    private static Fault Missing(PatientSource source, string name)
    {
        var from = source.Story.Source;
        var sums = source.Sha256.Where(one => FileSystemName.MatchesSimpleExpression(name, one.Key))
            .Select(one => $" SHA-256 of {one.Key}: {one.Value}.");
        return new Fault(from.Length > 0 ? FaultNumber.DataNotGiven : FaultNumber.DataFileMissing,
            $"There is no file '{name}' in {string.Join(" or ", source.Folders)}.", source.Where,
            from.Length > 0
                ? $"Get the file from {from}. Then name its folder: --data DIR.{string.Concat(sums)}"
                : "Check the name. A relative name starts at the folder of this file, or at --data.");
    }

    internal static bool IsCsv(string name) => FunctionFor(name) == "read_csv";

    // DuckDB reads a bare name in FROM only if it knows the ending.
    private static bool IsKnown(string name) => Path.GetExtension(Unpacked(name)).ToLowerInvariant()
        is ".csv" or ".tsv" or ".parquet" or ".json" or ".ndjson" or ".jsonl";

    private static string FunctionFor(string name) => Path.GetExtension(Unpacked(name)).ToLowerInvariant() switch
    {
        ".parquet" => "read_parquet",
        ".json" or ".ndjson" or ".jsonl" => "read_json",
        _ => "read_csv",
    };

    private static string Unpacked(string name) =>
        name.EndsWith(".gz", StringComparison.OrdinalIgnoreCase)
        || name.EndsWith(".zst", StringComparison.OrdinalIgnoreCase)
            ? Path.GetFileNameWithoutExtension(name)
            : name;

    // What the database cannot find out about these files, as options of read_csv.
    private static string OptionsFor(PatientSource source, ImmutableArray<string> paths)
    {
        ImmutableArray<CsvFile> files = [.. paths.Select(path => new CsvFile(path))];
        CheckLastLines(source, files);
        return TypesOf(source, files) + LineEndOf(source, files) + HeaderOf(source, files)
            + (HaveOtherOrder(source, files) ? ", union_by_name = true" : "");
    }

    private static bool Names(PatientSource source, string option) =>
        source.Query.Contains(option, StringComparison.OrdinalIgnoreCase);

    // Such a line would count as a patient, make words of numbers, or hide all other lines.
    private static void CheckLastLines(PatientSource source, ImmutableArray<CsvFile> files)
    {
        foreach (var file in files)
        {
            if (file.Footer() is not { } line)
                continue;
            var (name, first, isShort) = (file.Name, line.Cells[0], line.Cells.Length < line.Columns);
            if (isShort ? Names(source, "ignore_errors") || Names(source, "null_padding") || Names(source, "comment")
                : Names(source, line.Subtotal.Length > 0 ? $"'{line.Subtotal}"
                    : first.Length > 0 ? Sql.Text(first) : "IS NOT NULL"))
                continue;
            // Without a header, the first line is a patient.
            var column = source.MayQuote ? Sql.Name(line.FirstColumn) : "COLUMN";
            throw new FaultException(new Fault(FaultNumber.QueryFailed,
                isShort ? $"The last line of {name} has {line.Cells.Length} of {line.Columns} cells, "
                        + "so it is not a whole patient."
                    : line.Subtotal.Length > 0 ? $"{name} has lines with subtotals among the patients."
                    : $"The last line of {name} looks like a total or a remark, not like a patient.",
                source.Where,
                isShort ? "If the export stopped early, repeat it. Else delete this line, or leave out all such lines: "
                        + "read_csv('FILE', delim = ',', header = true, ignore_errors = true)."
                    : line.Subtotal.Length > 0 ? "Delete all such lines, or leave them out in the query: "
                        + $"WHERE ({column} ILIKE '{line.Subtotal}%') IS NOT TRUE."
                    : "Delete this line, or leave it out in the query: WHERE " + column + (first.Length == 0
                        ? " IS NOT NULL."
                        : $" IS DISTINCT FROM {(source.MayQuote ? Sql.Text(first) : "'ITS FIRST WORD'")}.")));
        }
    }

    private static string HeaderOf(PatientSource source, ImmutableArray<CsvFile> files)
    {
        if (Names(source, "skip") || Names(source, "header") || Names(source, "names") || Names(source, "columns")
            || Names(source, "delim"))
            return "";
        if (files.Length > 1 && files.FirstOrDefault(file => file.BeginsWithPatient) is { } bare
            && files.Any(file => !file.BeginsWithPatient))
            throw new FaultException(new Fault(FaultNumber.QueryFailed,
                $"{bare.Name} has no line with the names of the columns, but other files have one.", source.Where,
                "Copy this line from another file."));
        var byOptions = files.ToLookup(file => file.HeaderOptions());
        return byOptions.Count == 1 ? byOptions.First().Key : throw new FaultException(new Fault(
            FaultNumber.QueryFailed,
            $"{byOptions.First(one => one.Key.Length > 0).First().Name} has its names of columns at another place "
            + "than other files.",
            source.Where,
            "Remove titles above the names of the columns, and let R write its files with row.names = FALSE."));
    }

    private static string LineEndOf(PatientSource source, ImmutableArray<CsvFile> files)
    {
        if (Names(source, "new_line"))
            return "";
        var ends = files.Select(file => file.LineEnd()).Distinct().ToList();
        return ends.Exists(one => one.IsMixed) && ends.DistinctBy(one => one.End).Count() == 1
            ? ", new_line = '" + ends[0].End.Replace("\r", @"\r", StringComparison.Ordinal)
                .Replace("\n", @"\n", StringComparison.Ordinal) + "'"
            : "";
    }

    // The database takes the types of columns from the first lines of the first files, unless it is told otherwise.
    private static string SampleOf(PatientSource source, ImmutableArray<string> paths)
    {
        if (Names(source, "sample_size") || Names(source, "files_to_sniff"))
            return "";
        // Files in zstd, and decimal commas that the database reads itself, are not checked.
        var forms = paths.Select(path =>
            Names(source, "decimal_separator") || path.EndsWith(".zst", StringComparison.OrdinalIgnoreCase)
                ? null
                : new CsvFile(path).FormsOfNumbers());
        return (forms.Distinct().ToList() is [not null] ? "" : ", sample_size = -1")
            + (paths.Length > 1 ? ", files_to_sniff = -1" : "");
    }

    // A column that the query only casts to text is read as text. As numbers, the codes 250.0 and 250.00 would be one.
    private static string TypesOf(PatientSource source, ImmutableArray<CsvFile> files)
    {
        if (Names(source, "types") || Names(source, "names") || Names(source, "columns") || Names(source, "header"))
            return "";
        var cast = CastToText().Matches(source.Query).Select(match => match.Groups["name"].Value.Trim('"'));
        var otherUses = AliasOrExclusion().Replace(CastToText().Replace(source.Query, ""), "");
        var codes = files[0].Header.Intersect(cast, StringComparer.OrdinalIgnoreCase)
            .Where(column => !Regex.IsMatch(otherUses, $@"(?i)(?<!\w){Regex.Escape(column)}(?!\w)"))
            .Select(column => $"{Sql.Text(column)}: 'VARCHAR'").ToList();
        return codes.Count == 0 ? "" : $", types = {{{string.Join(", ", codes)}}}";
    }

    // The files or their copies, and the option of read_csv for their encoding.
    private static (ImmutableArray<string> Paths, string Option) InOneEncoding(
        PatientSource source, ImmutableArray<string> paths, Lazy<string> copies)
    {
        if (Names(source, "encoding"))
            return (paths, "");
        var encodings = paths.Select(path => new CsvFile(path).EncodingName()).ToList();
        if (encodings.IndexOf(CsvFile.Mixed) is >= 0 and var mixed)
            throw new FaultException(new Fault(FaultNumber.QueryFailed,
                $"{Path.GetFileName(paths[mixed])} has lines in UTF-8 and lines in Latin-1, so the same word would "
                    + "have two forms.",
                source.Where, "Export the file again. If it was joined from several files, save each in UTF-8 first."));
        if (encodings.Except([CsvFile.Plain]).ToList() is ["latin-1"])
            return (paths, ", encoding = 'latin-1'");
        if (encodings.TrueForAll(encoding => encoding == "utf-16"))
            return (paths, ", encoding = 'utf-16'");
        // The folder of a copy has a new name each time. It must not become a part of a patient's id.
        if (encodings.FindIndex(encoding => encoding is not (CsvFile.Plain or "utf-8")) is >= 0 and var copied
            && WholeFileName().IsMatch(AliasOrExclusion().Replace(source.Query, "")))
            throw new FaultException(new Fault(FaultNumber.QueryFailed,
                $"{Path.GetFileName(paths[copied])} is in {encodings[copied]}, so the query cannot use its whole path.",
                source.Where, "Write parse_filename(filename) instead of filename, or save the file in UTF-8."));
        return ([.. paths.Zip(encodings, (path, encoding) =>
            encoding is CsvFile.Plain or "utf-8" ? path : new CsvFile(path).CopyAsUtf8(copies.Value))], "");
    }

    // Whether the files have the first one's columns in other orders or spellings, with other marks between them, or
    // more columns. Without the option for such files, the database would take the types of the columns by their
    // places, and drop further columns.
    private static bool HaveOtherOrder(PatientSource source, ImmutableArray<CsvFile> files)
    {
        if (files.Length < 2 || Names(source, "union_by_name"))
            return false;
        var headers = files.DistinctBy(file => string.Join(file.Mark, file.Header)).Select(file => file.Header).ToList();
        return headers.Count > 1 && headers.TrueForAll(header =>
            !headers[0].Select(Lower).Except(header.Select(Lower)).Any());

        static string Lower(string name) => name.ToLowerInvariant();
    }

    private static void Check(PatientSource source, string name, Digest expected)
    {
        var found = Find(source, name);
        if (found.IsEmpty)
            throw new FaultException(Missing(source, name));
        using var stream = File.OpenRead(found[0]);
        var actual = new Digest(SHA256.HashData(stream));
        if (actual != expected)
            throw new FaultException(new Fault(FaultNumber.ChecksumDiffers,
                $"This is not the file that the job was made for: its SHA-256 is {actual}, not {expected}.", found[0],
                "Get the right file. To use this one, write its SHA-256 under sha256, or leave the key out."));
    }
}
