using System.Globalization;
using System.Text.RegularExpressions;

namespace FedActors.Datasets.Queries;

/// <summary>The form of CSV files, as one call of read_csv declares it. The rest follows RFC 4180.</summary>
/// <param name="arguments">The call's arguments after the files.</param>
/// <param name="given">The names of these arguments.</param>
internal sealed partial class CsvDialect(string arguments, IReadOnlySet<string> given)
{
    /// <summary>Null if the query declares none.</summary>
    public string? Delimiter => Find("delim", "delimiter", "sep")?.Replace(@"\t", "\t", StringComparison.Ordinal);

    /// <summary>Empty if no cell has quotes.</summary>
    public string Quote => Find("quote") ?? "\"";

    public string Escape => Find("escape") ?? Quote;

    /// <summary>Empty if the files have no comments.</summary>
    public string Comment => field ??= Find("comment") ?? "";

    public string Encoding => Find("encoding")?.ToLowerInvariant() ?? "utf-8";

    /// <summary>The number of lines above the table.</summary>
    public int Skip => int.TryParse(Find("skip"), CultureInfo.InvariantCulture, out var lines) ? lines : 0;

    /// <summary>Whether the query says what the first line is.</summary>
    public bool DeclaresHeader => Gives("header", "names", "column_names", "columns");

    /// <summary>Whether the query says what to do with lines of another length.</summary>
    public bool AllowsOtherLengths => Gives("ignore_errors", "null_padding", "strict_mode", "store_rejects");

    /// <summary>Whether the query gives any of these options.</summary>
    public bool Gives(params string[] options) => given.Overlaps(options);

    /// <summary>Whether the line is a comment.</summary>
    public bool IsComment(string line) => Comment is [var sign] && line.StartsWith(sign);

    [GeneratedRegex("""(?<name>\w+)"?\s*:?=>?\s*([eE]?'(?<value>(''|[^'])*)'|(?<value>\d+))|'(''|[^'])*'""")]
    private static partial Regex Option();

    private string? Find(params string[] names) => Option().Matches(arguments)
        .FirstOrDefault(option => names.Contains(option.Groups["name"].Value, StringComparer.OrdinalIgnoreCase))
        ?.Groups["value"].Value.Replace("''", "'", StringComparison.Ordinal);
}
