using System.Text.RegularExpressions;

namespace FedActors.Datasets.Queries;

/// <summary>Finds the string literals, quoted identifiers and comments in SQL, or masks them for a search.</summary>
internal static partial class SqlLiterals
{
    // A string literal that ends like a file name: 'labs.csv'.
    private const string FileName = @"'(?<file>(''|[^'\n])*\.\w+)'";

    /// <summary>Matches one token. Its group <c>file</c> captures each literal that looks like a file name. Comments
    /// and quoted identifiers match too, so that an apostrophe in them does not begin a literal.</summary>
    [GeneratedRegex(@"(?<comment>--.*|/\*[\s\S]*?\*/)"
        + @"|""[^""]*"""                                                        // a quoted identifier
        + $"|{FileName}"
        + $@"|\[\s*{FileName}(\s*,\s*{FileName})*\s*\]"                         // a list of file names
        + "|'(''|[^'])*'")]                                                     // any other literal
    public static partial Regex Token();

    /// <summary>Replaces comments by spaces. All positions stay the same.</summary>
    public static string MaskComments(string sql) =>
        Token().Replace(sql, token => token.Groups["comment"].Success ? new string(' ', token.Length) : token.Value);

    /// <summary>Replaces tokens by question marks. All positions stay the same. A plain name in double quotes stays,
    /// because it can name an option.</summary>
    public static string MaskLiterals(string sql) => Token().Replace(sql, token =>
    {
        var isPlainName = token.Value.All(letter => char.IsLetter(letter) || letter is '"' or '_');
        return isPlainName ? token.Value : new string('?', token.Length);
    });

    /// <summary>Whether a name occurs anywhere in the SQL.</summary>
    public static bool Mentions(string sql, string name) =>
        Regex.IsMatch(sql, $@"(?i)(?<!\w){Regex.Escape(name)}(?!\w)", RegexOptions.CultureInvariant);
}
