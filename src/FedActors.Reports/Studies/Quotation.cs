using System.Globalization;
using System.Text;
using FedActors.Protocol.Identity;

namespace FedActors.Reports.Studies;

/// <summary>Quotes text that a researcher wrote. The text is put in straight quotes and escaped, so it cannot be
/// mistaken for a statement of the node, or for a hospital's label, which is in square brackets.</summary>
public static class Quotation
{
    /// <summary>Explains the quotes on each page that asks for a decision.</summary>
    public const string Legend = "Quoted text comes from the researchers and is not verified.";

    private const string DoubleQuotes = "\"“”„‟″‶ʺˮ˝＂〃〝〞〟❝❞״";

    /// <summary>Quotes a name, label or value. Unusual characters are shown as escape codes, so that different texts
    /// look different.</summary>
    public static string Quote(string text)
    {
        var quoted = new StringBuilder("\"");
        var previous = ' ';
        foreach (var character in text)
        {
            // An interval such as [18,65) is readable, but [Age] would look like a label.
            var isPlain = character == '[' ? !text.Any(char.IsLetter) : IsPlain(character, previous);
            quoted.Append(isPlain ? $"{character}" : $"\\u{(int)character:X4}");
            previous = character;
        }
        return quoted.Append('"').ToString();
    }

    /// <summary>As <see cref="Quote"/>, but one plain word needs no quotes.</summary>
    public static string QuoteUnlessPlain(string name) => HospitalId.IsPlain(name) ? name : Quote(name);

    /// <summary>Sentences that no job reads, such as a purpose. Their own quotes become apostrophes.</summary>
    public static string QuoteProse(string text) => $"\"{RemoveQuotes(text)}\"";

    /// <summary>Splits a text so that every second part is the inside of a quotation.</summary>
    public static string[] Split(string text) => text.AsSpan().Count('"') % 2 == 0 ? text.Split('"') : [text];

    /// <summary>A clean text without double quotes or square brackets.</summary>
    public static string RemoveQuotes(string text) =>
        string.Concat(PageSection.Clean(text).Select(character => DoubleQuotes.Contains(character) ? '\'' : character))
            .Replace('[', '(').Replace(']', ')');

    private static bool IsPlain(char character, char previous) => character switch
    {
        '"' or '\\' or '`' => false,
        // A page shows two spaces as one, and two apostrophes look like a quote.
        ' ' or '\'' => character != previous,
        > ' ' and <= '~' or '°' => true,
        _ => char.GetUnicodeCategory(character) is UnicodeCategory.UppercaseLetter or UnicodeCategory.LowercaseLetter
            or UnicodeCategory.OtherLetter or UnicodeCategory.OtherNumber or UnicodeCategory.MathSymbol
            or UnicodeCategory.DashPunctuation,
    };
}
