using System.Text.RegularExpressions;

namespace FedActors.Datasets.Queries;

/// <summary>The named arguments that a query gives to a reader, such as <c>delim = ';'</c>.</summary>
internal sealed partial class ReaderOptions
{
    private readonly OrderedDictionary<string, string> _sql = [];

    /// <param name="arguments">All that follows the files, with a comma before each argument.</param>
    public ReaderOptions(string arguments)
    {
        foreach (Match option in OptionPattern().Matches(SqlLiterals.MaskLiterals(arguments)))
        {
            var value = option.Groups["value"];
            _sql[Normalize(option.Groups["name"].Value)] = arguments.Substring(value.Index, value.Length).Trim();
        }
    }

    public IEnumerable<string> Names => _sql.Keys;

    /// <summary>The formats that the query declares for dates and timestamps.</summary>
    public List<string> DateFormats => [.. List("dateformat"), .. List("timestampformat")];

    /// <summary>Whether the query gives any of these options.</summary>
    public bool Has(params string[] names) => names.Any(_sql.ContainsKey);

    /// <summary>Whether the query gives this option, and does not switch it off.</summary>
    public bool IsOn(string name) => List(name) is [var value, ..] && value.ToUpperInvariant() is not ("FALSE" or "0");

    /// <summary>The value as SQL; null if the query gives none.</summary>
    public string? Find(string name) => _sql.GetValueOrDefault(name);

    /// <summary>The texts, words and numbers in a value. Those of a structure alternate between key and value.
    /// </summary>
    public List<string> List(string name) => [.. ItemPattern().Matches(Find(name) ?? "")
        .Select(item => item.Groups["item"].Value.Replace("''", "'", StringComparison.Ordinal))];

    /// <summary>The options as SQL, each after a comma.</summary>
    public string ToSql(params string[] without) => string.Concat(
        _sql.Where(option => !without.Contains(option.Key)).Select(option => $", {option.Key} = {option.Value}"));

    private static string Normalize(string name) => name.ToLowerInvariant() switch
    {
        "sep" or "delimiter" => "delim",
        "dtypes" or "column_types" => "types",
        "column_names" => "names",
        "date_format" => "dateformat",
        "timestamp_format" => "timestampformat",
        var main => main,
    };

    [GeneratedRegex(""",\s*"?(?<name>\w+)"?\s*:?=>?(?<value>[\s\S]*?)(?=,\s*"?\w+"?\s*:?=|\z)""")]
    private static partial Regex OptionPattern();

    [GeneratedRegex("""[eE]?'(?<item>(''|[^'])*)'|"(?<item>[^"]*)"|(?<item>-?\w+)""")]
    private static partial Regex ItemPattern();
}
