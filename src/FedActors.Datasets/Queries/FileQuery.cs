using System.Collections.Immutable;
using System.Text;
using System.Text.RegularExpressions;
using FedActors.Protocol.Faults;
using FedActors.Tables.Patients;

namespace FedActors.Datasets.Queries;

/// <summary>
/// The text of a SQL query, with the places where it reads files. The query must be rewritten before DuckDB sees it:
/// relative names and wildcards become full paths, and checked tables take the place of the readers.
/// </summary>
internal sealed partial class FileQuery
{
    private readonly PatientSource _source;
    private readonly string _sql;                                               // with spaces in place of comments

    /// <exception cref="FaultException">A file is missing, or cannot be used.</exception>
    public FileQuery(PatientSource source)
    {
        _source = source;
        _sql = SqlLiterals.MaskComments(source.Query);
        References = [.. SqlLiterals.Token().Matches(source.Query).Select(Resolve).OfType<FileReference>()];
    }

    /// <summary>In the order of the query.</summary>
    public ImmutableArray<FileReference> References { get; }

    /// <summary>The query with the full paths of its files. Its lines keep their numbers.</summary>
    /// <param name="findTable">Gives the table of a reference, or null to leave the files to DuckDB.</param>
    public string Rewrite(Func<FileReference, ReaderOptions, string?> findTable)
    {
        var rewritten = new StringBuilder();
        var end = Index.Start;
        foreach (var reference in References)
        {
            var table = reference.Options is { } options
                ? findTable(reference, options) ?? $"{reference.Reader}({reference.Files}{options.ToSql()})"
                : reference.Files;
            rewritten.Append(_source.Query[end..reference.Place.Start]).Append(table).Append(reference.Alias)
                .Append('\n', _sql[reference.Place].Count('\n'));
            end = reference.Place.End;
        }
        return rewritten.Append(_source.Query[end..]).ToString();
    }

    // Null if the token does not name files. A literal can also be a code that looks like a file name: 'E11.5'.
    private FileReference? Resolve(Match token)
    {
        var precedingSql = _sql[..token.Index];
        var names = token.Groups["file"].Captures.Select(Unescape).ToList();
        var mayBeFolder = names.Count == 0 && token.Value is ['\'', _, .., '\''];
        if (names.Count == 0 && !mayBeFolder)
            return null;
        var call = ReaderCallPattern().Match(precedingSql);
        if (!call.Success && !TablePositionPattern().IsMatch(precedingSql))
            return null;
        var end = token.Index + token.Length;
        var rest = RemainingArgumentsPattern().Match(SqlLiterals.MaskLiterals(_sql), end);
        var isWholeArgument = call.Value.TrimEnd().EndsWith('(') && rest.Success;
        if (mayBeFolder)
            names.Add(Unescape(token)[1..^1]);
        if (mayBeFolder && (call.Success && !isWholeArgument || !DataFileSearch.IsFolder(_source, names[0])))
            return null;

        ImmutableArray<string> paths = [.. names.SelectMany(name => DataFileSearch.FindUsable(_source, name))];
        if (!call.Success)
        {
            var alias = MissingAliasPattern().IsMatch(_sql, end) ? $" AS {Sql.Name(ChooseAlias(names[0]))}" : "";
            return new FileReference(token.Index..end, paths, FileReaders.Choose(paths[0]), new(""), alias);
        }
        var reader = FileReaders.Normalize(call.Groups[1].Value);
        if (!isWholeArgument)
            return new FileReference(token.Index..end, paths, reader, Options: null, Alias: "");
        var options = new ReaderOptions(_sql.Substring(rest.Index, rest.Length));
        return new FileReference(call.Index..(end + rest.Length + 1), paths, reader, options, Alias: "");
    }

    private static string Unescape(Capture literal) => literal.Value.Replace("''", "'", StringComparison.Ordinal);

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
        var isUnique = allFiles.Count(other => SqlSyntaxTree.Same(GetShortName(other.Value), name)) <= 1;
        var isFree = isUnique && !isMentioned;
        return isFree || isUsedAsTable ? name : file;
    }

    private static string GetShortName(string path) => Path.GetFileName(path.TrimEnd('/')).Split('.')[0];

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
