using System.Globalization;
using System.Text;
using FedActors.Protocol.Identity;

namespace FedActors.Reports.Studies;

/// <summary>Marks the texts of a researcher. Each stands in straight quotes, and cannot close them. So it cannot pass
/// for a sentence of the node, or for a label of the hospital, which has curly quotes.</summary>
public static class Quotation
{
    /// <summary>The rule, for an officer.</summary>
    public const string Legend = "“Curly quotes” mark a column or a value of the dictionary. \"Straight quotes\" mark "
        + "a text of the researchers. Judge a variable or a population by its definition, and not by its name.";

    private const string DoubleQuotes = "\"“”„‟″‶ʺˮ˝＂〃〝〞〟❝❞״";

    /// <summary>A name, a label or a value. An unusual character appears as its code, so different texts stay
    /// different.</summary>
    public static string Quote(string text)
    {
        var quoted = new StringBuilder("\"");
        var previous = ' ';
        foreach (var letter in text)
        {
            quoted.Append(IsPlain(letter, previous) ? $"{letter}" : $"\\u{(int)letter:X4}");
            previous = letter;
        }
        return quoted.Append('"').ToString();
    }

    /// <summary>As <see cref="Quote"/>, but one plain word needs no quotes.</summary>
    public static string QuoteUnlessPlain(string name) => HospitalId.IsPlain(name) ? name : Quote(name);

    /// <summary>Sentences that no job reads, such as a purpose. Their own quotes become apostrophes.</summary>
    public static string QuoteProse(string text) => $"\"{RemoveQuotes(text)}\"";

    /// <summary>A clean text without double quotes.</summary>
    public static string RemoveQuotes(string text) =>
        string.Concat(PageSection.Clean(text).Select(letter => DoubleQuotes.Contains(letter) ? '\'' : letter));

    private static bool IsPlain(char letter, char previous) => letter switch
    {
        '"' or '\\' or '`' => false,
        // A page shows two spaces as one, and two apostrophes look like a quote.
        ' ' or '\'' => letter != previous,
        > ' ' and <= '~' or '°' => true,
        _ => char.GetUnicodeCategory(letter) is UnicodeCategory.UppercaseLetter or UnicodeCategory.LowercaseLetter
            or UnicodeCategory.OtherLetter or UnicodeCategory.OtherNumber or UnicodeCategory.MathSymbol
            or UnicodeCategory.DashPunctuation,
    };
}
