using System.Collections.Immutable;
using System.Text.RegularExpressions;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>
/// The text of a SQL query, with the places where it reads files. The query must be rewritten before DuckDB sees it:
/// relative names and wildcards become full paths, and the readers get further options.
/// </summary>
internal sealed partial class FileQuery
{
    private readonly PatientSource _source;
    private readonly string _sql;                                               // with spaces in place of comments
    private readonly OrderedDictionary<int, FileReference> _references = [];    // by position in the query

    /// <exception cref="FaultException">A file is missing, or cannot be used.</exception>
    public FileQuery(PatientSource source)
    {
        _source = source;
        _sql = SqlLiterals.MaskComments(source.Query);
        foreach (Match token in SqlLiterals.Token().Matches(source.Query))
        {
            if (Resolve(token) is { } reference)
                _references.Add(token.Index, reference);
        }
    }

    public IEnumerable<FileReference> References => _references.Values;

    /// <inheritdoc cref="Table.Notes"/>
    public List<string> Notes { get; } = [];

    /// <summary>The query with the full paths of its files.</summary>
    /// <param name="chooseOptions">Returns further arguments for the reader of a reference.</param>
    public string Rewrite(Func<FileReference, string> chooseOptions) =>
        SqlLiterals.Token().Replace(_source.Query, token => _references.TryGetValue(token.Index, out var reference)
            ? reference.ToSql(chooseOptions(reference))
            : token.Value);

    // Null if the token does not name files. A literal can also be a code that looks like a file name: 'E11.5'.
    private FileReference? Resolve(Match token)
    {
        var names = token.Groups["file"].Captures;
        if (names.Count == 0)
            return null;
        var precedingSql = _sql[..token.Index];
        var call = ReaderCallPattern().Match(precedingSql);
        var isBareName = !call.Success;
        if (isBareName && !TablePositionPattern().IsMatch(precedingSql))
            return null;

        var unescaped = names.Select(name => name.Value.Replace("''", "'", StringComparison.Ordinal));
        ImmutableArray<string> paths = [.. unescaped.SelectMany(name => DataFileSearch.FindUsable(_source, name))];
        var reader = isBareName ? FileReaders.Choose(names[0].Value) : FileReaders.Normalize(call.Groups[1].Value);

        string? userOptions = null;
        if (reader != FileReaders.Csv || paths.All(FileReaders.IsCsv))
            userOptions = isBareName ? "" : ReadUserOptions(call, token);

        var arguments = paths.Length == 1 ? Sql.Text(paths[0]) : $"[{string.Join(", ", paths.Select(Sql.Text))}]";
        if (reader == FileReaders.Csv && userOptions is not null)
        {
            var dialect = new CsvDialect(userOptions, SqlLiterals.ListOptionNames(userOptions));
            arguments += new CsvOptions(_source, dialect, Notes).BuildOptions(paths);
        }

        var needsAlias = MissingAliasPattern().IsMatch(_sql, token.Index + token.Length);
        var alias = needsAlias ? $" AS {Sql.Name(ChooseAlias(names[0].Value))}" : "";
        return new FileReference(paths, isBareName, reader, arguments, userOptions, alias);
    }

    // The arguments after the files. Null unless the files are the whole first argument of the call.
    private string? ReadUserOptions(Match call, Match files)
    {
        var isWholeArgument = call.Value.TrimEnd().EndsWith('(');
        var rest = RemainingArgumentsPattern().Match(SqlLiterals.MaskLiterals(_sql), files.Index + files.Length);
        return isWholeArgument && rest.Success ? _sql.Substring(rest.Index, rest.Length) : null;
    }

    // The alias of labs.csv is "labs". Another file or table can have the same short name. The file then gets this name
    // only if the query uses it, as in labs.crp.
    private string ChooseAlias(string file)
    {
        var name = GetShortName(file);
        if (name.Length == 0)
            return file;
        var code = SqlLiterals.Token().Replace(_sql, token => token.Value.StartsWith('"') ? token.Value : " ");
        var namePattern = $@"(?i)(?<!\w){Regex.Escape(name)}";
        var isMentioned = Regex.IsMatch(code, namePattern + @"(?!\w)", RegexOptions.CultureInvariant);
        // Matches labs.crp, labs['crp'] or to_json(labs).
        var isUsedAsTable = Regex.IsMatch(code, namePattern + @"""?\s*[.\[)]", RegexOptions.CultureInvariant);
        var allFiles = SqlLiterals.Token().Matches(_sql).SelectMany(token => token.Groups["file"].Captures);
        var isUnique = allFiles.Count(other => SqlSyntaxTree.Same(GetShortName(other.Value), name)) == 1;
        var isFree = isUnique && !isMentioned;
        return isFree || isUsedAsTable ? name : file;
    }

    private static string GetShortName(string path) => Path.GetFileName(path).Split('.')[0];

    // SQL that ends where a table must follow: after JOIN, PIVOT or FROM, or after a comma in the list of FROM.
    [GeneratedRegex(@"\b(JOIN|(UN)?PIVOT|(?<!\b(IS|NOT)\s+DISTINCT\s+)FROM"
        + """((\s*'[^']*'|\s+[\w."]+)(\s+(AS\s+)?\w+)?\s*,)*)\s*$""", RegexOptions.IgnoreCase)]
    private static partial Regex TablePositionPattern();

    // What follows a table that has no alias: the end of the clause, or a keyword.
    [GeneratedRegex(@"(?i)\G\s*($|[,;)]|(JOIN|LEFT|RIGHT|FULL|INNER|CROSS|NATURAL|SEMI|ANTI|ASOF|ON|USING|SELECT|WHERE"
        + @"|POSITIONAL|GROUP|HAVING|QUALIFY|ORDER|LIMIT|OFFSET|FETCH|WINDOW|TABLESAMPLE|UNION|EXCEPT|INTERSECT)\b)")]
    private static partial Regex MissingAliasPattern();

    // SQL that ends in the first argument of a reader: "read_csv(" or "read_csv(['a.csv', ".
    [GeneratedRegex(@"\b(read_\w+|parquet_\w+|sniff_csv)\s*\(\s*(\[(\s*'[^']*'\s*,)*\s*)?$", RegexOptions.IgnoreCase)]
    private static partial Regex ReaderCallPattern();

    // The further arguments of a call, up to its closing bracket. The literals in the input are masked.
    [GeneratedRegex(@"\G\s*(,(?>(?<open>\()|(?<-open>\))|[^()])*?(?(open)(?!)))?(?=\))")]
    private static partial Regex RemainingArgumentsPattern();
}
