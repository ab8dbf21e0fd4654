//  A query on files
//      DuckDB answers the query in memory. It may read the files that the query names, and nothing else: no other file,
//      no network, no extension, and it writes nothing.
//  Names:    a file is looked for in the given folders, and the first folder that has it wins. DuckDB's own search
//            would take a file from the folder that the program runs in, or read a file from every folder.

using System.Collections.Immutable;
using System.Data.Common;
using System.IO.Enumeration;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using DuckDB.NET.Data;
using FedActors.Data.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Tables.Faults;
using FedActors.Tables.Patients;
using Microsoft.Extensions.FileSystemGlobbing;

namespace FedActors.Data.Queries;

/// <summary>A query and the open database that answers it.</summary>
/// <param name="Text">The query as the database gets it, with the full paths of its files.</param>
/// <param name="GuessesTypes">Whether the database takes the type of a column from the column's values.</param>
internal sealed record OpenQuery(DbConnection Connection, string Text, bool GuessesTypes)
{
    /// <inheritdoc cref="Table.Notes"/>
    public ImmutableArray<string> Notes { get; init; } = [];
}

/// <summary>Opens a database that can read the files of one query.</summary>
internal static partial class QueryFiles
{
    private const string FileText = @"'(?<file>(''|[^'\n])*\.\w+)'";

    // Skips comments and quoted names: an apostrophe in them does not begin a text. A list of files is one match.
    [GeneratedRegex($"""(?<comment>--.*|/\*[\s\S]*?\*/)|"[^"]*"|{FileText}|\[\s*{FileText}(\s*,\s*{FileText})*\s*\]|'(''|[^'])*'""")]
    private static partial Regex Texts();

    // A text is a table after JOIN, after FROM, and in the list after FROM. Other texts with a point are codes:
    // 'E11.5'.
    [GeneratedRegex(@"\b(JOIN|(UN)?PIVOT|(?<!\b(IS|NOT)\s+DISTINCT\s+)FROM"
        + """((\s*'[^']*'|\s+[\w."]+)(\s+(AS\s+)?\w+)?\s*,)*)\s*$""", RegexOptions.IgnoreCase)]
    private static partial Regex TableBefore();

    // No alias follows a table.
    [GeneratedRegex(@"(?i)\G\s*($|[,;)]|(JOIN|LEFT|RIGHT|FULL|INNER|CROSS|NATURAL|SEMI|ANTI|ASOF|ON|USING|SELECT|WHERE"
        + @"|POSITIONAL|GROUP|HAVING|QUALIFY|ORDER|LIMIT|OFFSET|FETCH|WINDOW|TABLESAMPLE|UNION|EXCEPT|INTERSECT)\b)")]
    private static partial Regex NoAlias();

    // The files are the first argument: one name, or a list of names.
    [GeneratedRegex(@"\b(read_\w+|parquet_\w+|sniff_csv)\s*\(\s*(\[(\s*'[^']*'\s*,)*\s*)?$", RegexOptions.IgnoreCase)]
    private static partial Regex FunctionBefore();

    // The further arguments of a call, up to its closing bracket. The input has no texts.
    [GeneratedRegex(@"\G\s*(,(?>(?<open>\()|(?<-open>\))|[^()])*?(?(open)(?!)))?(?=\))")]
    private static partial Regex FurtherArguments();

    [GeneratedRegex(@"(?<name>\w+)""?\s*:?=")]
    private static partial Regex OptionName();

    // What browsers and file managers add to the name of a copy.
    [GeneratedRegex(@"(?i)( ?\(\d+\)| (- )?(copy|kopie|copie|copia)( \(?\d+\)?)?)(?=(\.\w+)+$)")]
    private static partial Regex NameOfCopy();

    /// <summary>One place where the query reads files.</summary>
    /// <param name="Function">Reads the files. Empty if the query names a function.</param>
    /// <param name="Arguments">The full paths, and the options that FedActors adds.</param>
    /// <param name="Own">The query's further arguments of the call. Null if FedActors cannot add options.</param>
    private sealed record Reading(ImmutableArray<string> Paths, string Function, string Arguments, string? Own)
    {
        /// <summary>DuckDB calls the table of labs.csv "labs". The result of a function has no such name.</summary>
        public string Alias { get; init; } = "";

        /// <summary>read_csv, read_json or read_parquet, also if the query writes a synonym. Else another name.
        /// </summary>
        public string Reader { get; init; } = "";

        /// <summary>Parquet has fixed types. A query can read a whole CSV file as text.</summary>
        public bool GuessesTypes => Paths.Any(path => FunctionFor(path) != "read_parquet")
            && !Regex.IsMatch(Own ?? "", @"(?i)\ball_varchar\s*:?=\s*true");

        public string With(string option)
        {
            if (Function.Length == 0)
                return Arguments + option;
            if (Arguments + option == Sql.Text(Paths[0]) && IsKnown(Paths[0]))
                return Arguments;
            return $"{Function}({Arguments}{option}){Alias}";
        }
    }

    /// <param name="isCopied">Whether a column should keep its spelling, if the query allows this.</param>
    /// <exception cref="FaultException">FA-2001, FA-2010, FA-2011: a file is missing or is another one.</exception>
    public static OpenQuery Open(PatientSource source, Func<string, bool>? isCopied)
    {
        var connection = new DuckDBConnection("DataSource=:memory:");
        // Loading the database takes as long as checking a large file, so both happen at the same time.
        var opening = Task.Run(connection.Open);
        try
        {
            return Open(connection, opening, source, isCopied);
        }
        catch
        {
            Task.WaitAny(opening);
            connection.Dispose();
            throw;
        }
    }

    private static OpenQuery Open(
        DuckDBConnection connection, Task opening, PatientSource source, Func<string, bool>? isCopied)
    {
        // A comment can stand between FROM and a file. Positions stay the same.
        var text = Texts().Replace(source.Query, match =>
            match.Groups["comment"].Success ? new string(' ', match.Length) : match.Value);
        var notes = new List<string>();
        var readings = Texts().Matches(source.Query)
            .ToDictionary(match => match.Index, match => Resolve(source, text, match, notes));
        foreach (var (name, expected) in source.Sha256)
            Check(source, name, expected);
        var files = readings.Values.SelectMany(reading => reading?.Paths ?? []).Distinct();
        opening.GetAwaiter().GetResult();
        // With a small buffer for the result, only one thread reads a CSV file. But the database does not count long
        // texts towards the buffer's size. So the buffer gets only a small part of the memory.
        SqlStatements.Run(connection, $"""
            SET autoinstall_known_extensions = false; SET autoload_known_extensions = false;
            SET allow_persistent_secrets = false; SET memory_limit = '{source.MemoryMegabytes}MB';
            SET temp_directory = ''; SET allowed_paths = [{string.Join(", ", files.Select(Sql.Text))}];
            SET streaming_buffer_size = '{Math.Clamp(source.MemoryMegabytes / 32, 1, 128)}MB';
            SET enable_external_access = false; SET lock_configuration = true
            """);
        var withPaths = Rewrite(_ => "");
        if (source.KeepsPatientsApart)
            QueryRules.Check(source with { Query = withPaths });
        var tree = SqlStatements.TreeOf(connection, withPaths);
        if (tree["statements"] is JsonArray and [{ } first] && first["named_param_map"] is JsonArray { Count: > 0 })
            throw new FaultException(new Fault(DataFaults.QueryFailed, "The query has a parameter, such as $1 or ?.",
                source.Where, "Write its value into the query."));
        var uses = tree["statements"] is JsonArray and [{ } select] ? new ColumnUses(select) : null;
        var codes = uses is null ? null : new CodeColumns(connection, uses, isCopied, source.Where);
        if (uses is not null)
            CheckDates(new DateColumns(connection, uses, source.Where), readings.Values.OfType<Reading>());
        var mayBeMixed = false;
        var query = Rewrite(reading => codes is null || reading.Own is not { } own ? "" : reading.Reader switch
        {
            "read_csv" => codes.OptionFor(reading.Arguments + own, OptionsIn(own),
                [.. reading.Paths.SelectMany(path => new CsvFile(path, ReadDialect(own)).HexadecimalColumns())]),
            "read_json" => FileTypes.OfJson(
                connection, $"read_json({reading.Arguments}{own}", OptionsIn(own), codes, ref mayBeMixed),
            "read_parquet" => OfParquet(reading, own, codes),
            _ => "",
        });
        codes?.Check();
        if (mayBeMixed)
            query = FileTypes.WithoutQuotes(connection, query);
        // One SELECT runs as it stands, so that errors name its lines. query() refuses everything else.
        // Text that is not SQL does nothing, so it can run too.
        if (codes is null && $"{tree["error_type"]}" != "parser")
            query = $"FROM query({Sql.Text(query)})";
        return new OpenQuery(connection, query, readings.Values.Any(reading => reading?.GuessesTypes == true))
        {
            Notes = [.. notes.Distinct()],
        };

        string OfParquet(Reading reading, string own, CodeColumns codes)
        {
            var options = FileTypes.OfParquet(connection, reading.Paths, OptionsIn(own), source.Where);
            var table = $"read_parquet({reading.Arguments}{own}{options})";
            codes.CheckTexts(table, SqlStatements.TryTypesOf(connection, $"FROM {table}"));
            return options;
        }

        string Rewrite(Func<Reading, string> optionOf) => Texts().Replace(source.Query, match =>
            readings[match.Index] is { } reading ? reading.With(optionOf(reading)) : match.Value);
    }

    private static void CheckDates(DateColumns dates, IEnumerable<Reading> readings)
    {
        foreach (var reading in readings)
        {
            if (reading is not { Reader: "read_csv" or "read_json", Own: { } own })
                continue;
            var files = ShortList.Of([.. reading.Paths.Select(path => Path.GetFileName(path))]);
            dates.Check(reading.Reader, reading.Arguments + own, OptionsIn(own), files);
        }
    }

    // Null if the text does not name files.
    private static Reading? Resolve(PatientSource source, string query, Match match, List<string> notes)
    {
        var names = match.Groups["file"].Captures;
        var before = query[..match.Index];
        var isArgument = names.Count > 0 && FunctionBefore().IsMatch(before);
        if (names.Count == 0 || !isArgument && !TableBefore().IsMatch(before))
            return null;
        ImmutableArray<string> found =
            [.. names.SelectMany(name => FilesOf(source, name.Value.Replace("''", "'", StringComparison.Ordinal)))];
        var reader = isArgument ? ReaderBefore(before) : FunctionFor(names[0].Value);
        string? own = null;
        if (reader != "read_csv" || found.All(IsCsv))
            own = isArgument ? ArgumentsAfter(match, query) : "";
        var options = reader == "read_csv" && own is not null
            ? new CsvOptions(source, ReadDialect(own), notes).For(found)
            : "";
        var list = found.Length == 1 ? Sql.Text(found[0]) : $"[{string.Join(", ", found.Select(Sql.Text))}]";
        return new Reading(found, isArgument ? "" : FunctionFor(names[0].Value), list + options, own)
        {
            Alias = NoAlias().IsMatch(query, match.Index + match.Length)
                ? $" AS {Sql.Name(AliasOf(names[0].Value, query))}"
                : "",
            Reader = reader,
        };
    }

    // Another file or table can have the same short name. A file then gets this name only if the query uses it, as in
    // labs.crp.
    private static string AliasOf(string file, string query)
    {
        var name = ShortNameOf(file);
        var code = Texts().Replace(query, match => match.Value is ['"', ..] ? match.Value : " ");
        var isFree = !Mentions(@"(?!\w)") && Texts().Matches(query).SelectMany(match => match.Groups["file"].Captures)
            .Count(other => SyntaxTree.Same(ShortNameOf(other.Value), name)) == 1;
        return name.Length > 0 && (isFree || Mentions(@"""?\s*[.\[)]")) ? name : file;

        bool Mentions(string after) => Regex.IsMatch(code, $@"(?i)(?<!\w){Regex.Escape(name)}{after}");

        static string ShortNameOf(string path) => Path.GetFileName(path).Split('.')[0];
    }

    private static string ReaderBefore(string before) =>
        FunctionBefore().Match(before).Groups[1].Value.ToLowerInvariant() switch
        {
            "read_csv_auto" or "sniff_csv" => "read_csv",
            "read_json_auto" or "read_ndjson" or "read_ndjson_auto" => "read_json",
            "parquet_scan" => "read_parquet",
            var name => name,
        };

    // Null unless the files are the whole first argument of a function.
    private static string? ArgumentsAfter(Match files, string query)
    {
        var function = FunctionBefore().Match(query[..files.Index]).Value.TrimEnd();
        var rest = FurtherArguments().Match(WithoutTexts(query), files.Index + files.Length);
        return function.EndsWith('(') && rest.Success ? query.Substring(rest.Index, rest.Length) : null;
    }

    private static CsvDialect ReadDialect(string arguments) => new(arguments, OptionsIn(arguments));

    private static HashSet<string> OptionsIn(string arguments) => OptionName().Matches(WithoutTexts(arguments))
        .Select(match => match.Groups["name"].Value).ToHashSet(StringComparer.OrdinalIgnoreCase);

    // A plain name in double quotes stays, because it can name an option.
    private static string WithoutTexts(string sql) => Texts().Replace(sql, match =>
        match.Value.All(letter => char.IsLetter(letter) || letter is '"' or '_')
            ? match.Value
            : new string('?', match.Length));

    private static ImmutableArray<string> FilesOf(PatientSource source, string name)
    {
        if (name.Contains("://", StringComparison.Ordinal))
            throw new FaultException(new Fault(
                DataFaults.QueryFailed, $"A query has no network, so it cannot read '{name}'.",
                source.Where, "Download the file first. Then name it in the query."));
        var found = Find(source, name);
        if (found.IsEmpty)
            throw new FaultException(Missing(source, name));
        if (found.FirstOrDefault(file => Path.GetExtension(file).ToLowerInvariant() is ".xlsx" or ".xls" or ".ods")
            is { } workbook)
            throw new FaultException(new Fault(
                DataFaults.QueryFailed, $"{Path.GetFileName(workbook)} is a workbook of a spreadsheet program.",
                source.Where, "Save its table as CSV, and name that file."));
        if (found.FirstOrDefault(file => Path.GetExtension(file).ToLowerInvariant()
            is ".dta" or ".sav" or ".sas7bdat" or ".xpt" or ".rds" or ".rdata") is { } foreign)
            throw new FaultException(new Fault(
                DataFaults.QueryFailed, $"{Path.GetFileName(foreign)} has the format of a statistics program.",
                source.Where, "Export its table as CSV or Parquet, and name that file."));
        if (found.FirstOrDefault(file => new FileInfo(file).Length == 0) is { } empty)
            throw new FaultException(new Fault(
                AnalysisFaults.EmptyHospital, $"The file {Path.GetFileName(empty)} is empty.",
                source.Where, "Export the file again, or leave it out."));
        foreach (var copy in found.Where(file => NameOfCopy().IsMatch(file)))
        {
            if (NameOfCopy().Replace(copy, "") is var original && found.Contains(original)
                && DigestOf(copy) == DigestOf(original))
                throw new FaultException(new Fault(DataFaults.QueryFailed,
                    $"{Path.GetFileName(copy)} is a copy of {Path.GetFileName(original)}, so each of its records would "
                        + "count twice.",
                    source.Where, "Delete the copy."));
        }
        return found;
    }

    private static ImmutableArray<string> Find(PatientSource source, string name)
    {
        foreach (var folder in source.Folders)
        {
            var path = Path.GetFullPath(Path.Combine(folder, name));
            if (File.Exists(path))
                return [path];
            var found = Expand(path).ToList();
            if (found.Count > 0)
                return [.. found.Order(StringComparer.Ordinal)];
        }
        return [];
    }

    // * and ? may stand in each part of a path. ** stands for any number of folders. Patterns skip hidden files, such
    // as the companion files that macOS writes.
    private static IEnumerable<string> Expand(string pattern)
    {
        var wildcard = pattern.AsSpan().IndexOfAny('*', '?');
        if (wildcard < 0)
            return [];
        var root = Path.GetDirectoryName(pattern[..(wildcard + 1)])!;
        var matcher = OperatingSystem.IsLinux() ? new Matcher(StringComparison.Ordinal) : new Matcher();
        // The matcher does not know ?, so a second filter checks it.
        matcher.AddInclude(Regex.Replace(pattern[root.Length..], @"[*?]*\?[*?]*", "*"));
        matcher.AddExclude("**/.*").AddExclude("**/.*/**");
        var simple = pattern.Replace('\\', '/').Replace("**/", "*");
        return matcher.GetResultsInFullPath(root)
            .Where(file => FileSystemName.MatchesSimpleExpression(simple, file.Replace('\\', '/')));
    }

    private static Fault Missing(PatientSource source, string name)
    {
        var from = source.Story.Source;
        var sums = source.Sha256.Where(one => FileSystemName.MatchesSimpleExpression(name, one.Key))
            .Select(one => $" SHA-256 of {one.Key}: {one.Value}.");
        return new Fault(from.Length > 0 ? DataFaults.DataNotGiven : InputFaults.DataFileMissing,
            $"There is no file '{name}' in {string.Join(" or ", source.Folders)}.", source.Where,
            from.Length > 0
                ? $"Get the file from {from}. Then name its folder: --data DIR.{string.Concat(sums)}"
                : "Check the name. A relative name starts at the folder of this file, or at --data.");
    }

    internal static bool IsCsv(string name) => FunctionFor(name) == "read_csv";

    // DuckDB reads a bare name in FROM only if it knows the ending.
    private static bool IsKnown(string name) => Path.GetExtension(Unpacked(name)).ToLowerInvariant()
        is ".csv" or ".tsv" or ".parquet" or ".json" or ".ndjson" or ".jsonl";

    internal static string FunctionFor(string name) => Path.GetExtension(Unpacked(name)).ToLowerInvariant() switch
    {
        ".parquet" or ".pq" => "read_parquet",
        ".json" or ".ndjson" or ".jsonl" => "read_json",
        _ => "read_csv",
    };

    private static string Unpacked(string name) =>
        name.EndsWith(".gz", StringComparison.OrdinalIgnoreCase)
        || name.EndsWith(".zst", StringComparison.OrdinalIgnoreCase)
            ? Path.GetFileNameWithoutExtension(name)
            : name;

    private static Digest DigestOf(string file)
    {
        using var stream = File.OpenRead(file);
        return new Digest(SHA256.HashData(stream));
    }

    private static void Check(PatientSource source, string name, Digest expected)
    {
        var found = Find(source, name);
        if (found.IsEmpty)
            throw new FaultException(Missing(source, name));
        var actual = DigestOf(found[0]);
        if (actual != expected)
            throw new FaultException(new Fault(DataFaults.ChecksumDiffers,
                $"This is not the file that the job was made for: its SHA-256 is {actual}, not {expected}.", found[0],
                "Get the right file. To use this one, write its SHA-256 under sha256, or leave the key out."));
    }
}
