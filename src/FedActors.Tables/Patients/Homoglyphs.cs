//  Texts that look the same
//      A refusal that quotes two such texts helps nobody. So it also names the characters in which they differ.
//  Privacy:  without the right to quote, a sentence holds only spaces, marks and letters that look alike. It never says
//            which declared value the text resembles.

using System.Globalization;
using System.Text;

namespace FedActors.Tables.Patients;

/// <summary>The characters in which a text differs from an expected text that looks the same.</summary>
public sealed class Homoglyphs
{
    private const int MinForAnyCharacter = 3;

    // Each character looks like the first one of its group.
    private static readonly string[] Groups =
    [
        "-\u2212", "'`\u00B4\u2018\u2019\u02BC\u2032", "\"\u201C\u201D\u201E\u2033", "\u00B5\u03BC", "\u00DF\u03B2",
        "\u00B0\u00BA\u02DA", "\u2265\u2267\u2A7E", "\u2264\u2266\u2A7D", "/\u2044\u2215", "A\u0391\u0410",
        "B\u0392\u0412", "C\u0421", "E\u0395\u0415", "H\u0397\u041D", "I\u0399\u0406\u2160", "K\u039A\u041A\u212A",
        "M\u039C\u041C", "N\u039D", "O\u039F\u041E", "P\u03A1\u0420", "T\u03A4\u0422", "V\u2164", "X\u03A7\u0425",
        "Y\u03A5", "Z\u0396", "a\u0430", "c\u0441", "e\u0435", "i\u0456", "o\u03BF\u043E", "p\u0440", "x\u0445\u00D7",
        "y\u0443",
    ];

    private readonly string _found;
    private readonly string _expected;
    private readonly List<Difference> _differences;

    private Homoglyphs(string found, string expected, List<Difference> differences)
    {
        _found = found;
        _expected = expected;
        _differences = differences;
    }

    /// <summary>The differences from the most similar expected text; null if no text is similar.</summary>
    /// <param name="mayQuote">Allows one difference in any character outside ASCII. It could reveal a value.</param>
    public static Homoglyphs? Find(string found, IReadOnlyCollection<string> expected, bool mayQuote)
    {
        var match = expected.Select(text => Align(found, text, allowsOneMismatch: false))
            .FirstOrDefault(homoglyphs => homoglyphs is not null);
        if (match is not null || !mayQuote || found.Length < MinForAnyCharacter)
            return match;
        return expected.Select(text => Align(found, text, allowsOneMismatch: true))
            .FirstOrDefault(homoglyphs => homoglyphs is not null);
    }

    /// <summary>The text with a plain character for each one that looks like it, and without invisible ones.</summary>
    public static string Normalize(string text) =>
        string.Concat(text.EnumerateRunes().Where(rune => !IsInvisible(rune)).Select(Simplify));

    /// <summary>For example: U+00A0 (a no-break space) instead of U+0020 (a space).</summary>
    public string Describe() => string.Join(", and ", _differences.Distinct().Select(Describe));

    /// <summary>An expression of SQL that repairs the column. Null if it would have to quote the value.</summary>
    /// <param name="allowed">The repair must not change these values.</param>
    public string? CreateRepairSql(string column, IEnumerable<string> allowed, bool mayQuote)
    {
        var changes = _differences.Distinct().Where(difference => difference.Found is not null).ToList();
        if (Apply(_found) == _expected && allowed.All(value => Apply(value) == value))
            return changes.Aggregate(Sql.Name(column),
                (inner, difference) =>
                    $"replace({inner}, {ToSqlLiteral($"{difference.Found}")}, "
                        + $"{ToSqlLiteral($"{difference.Expected}")})");
        if (!mayQuote)
            return null;
        var name = Sql.Name(column);
        return $"CASE {name} WHEN {ToSqlLiteral(_found)} THEN {ToSqlLiteral(_expected)} ELSE {name} END";

        string Apply(string text) => changes.Aggregate(
            text, (changed, difference) =>
                changed.Replace($"{difference.Found}", $"{difference.Expected}", StringComparison.Ordinal));
    }

    // Compares two texts character by character. Returns null if they are equal, or differ in more than look-alike and
    // blank characters (and one non-ASCII character, if allowed).
    private static Homoglyphs? Align(string found, string expected, bool allowsOneMismatch)
    {
        var left = new Queue<Rune>(found.EnumerateRunes());
        var right = new Queue<Rune>(expected.EnumerateRunes());
        var differences = new List<Difference>();
        while (left.Count > 0 || right.Count > 0)
        {
            var hasBoth = left.Count > 0 && right.Count > 0;
            if (hasBoth && Simplify(left.Peek()) == Simplify(right.Peek()))
                differences.Add(new Difference(left.Dequeue(), right.Dequeue()));
            else if (left.Count > 0 && IsBlank(left.Peek()))
                differences.Add(new Difference(left.Dequeue(), null));
            else if (right.Count > 0 && IsBlank(right.Peek()))
                differences.Add(new Difference(null, right.Dequeue()));
            else if (hasBoth && allowsOneMismatch && !(left.Peek().IsAscii && right.Peek().IsAscii))
            {
                differences.Add(new Difference(left.Dequeue(), right.Dequeue()));
                allowsOneMismatch = false;
            }
            else
                return null;
        }
        differences.RemoveAll(difference => difference.Found == difference.Expected);
        return differences.Count == 0 ? null : new Homoglyphs(found, expected, differences);
    }

    private static bool IsBlank(Rune character) => Rune.IsWhiteSpace(character) || IsInvisible(character);

    private static bool IsInvisible(Rune character) => !Rune.IsWhiteSpace(character)
        && (Rune.GetUnicodeCategory(character) is UnicodeCategory.Format or UnicodeCategory.Control
            || character.Value is >= 0xFE00 and <= 0xFE0F);                     // variation selectors

    private static Rune Simplify(Rune character)
    {
        if (Rune.IsWhiteSpace(character))
            return new Rune(' ');
        if (Rune.GetUnicodeCategory(character) == UnicodeCategory.DashPunctuation)
            return new Rune('-');
        if (character.Value is >= 0xFF01 and <= 0xFF5E)                         // ASCII in full width
            return new Rune(character.Value - 0xFEE0);
        var group = Array.Find(Groups, group => group.Contains($"{character}", StringComparison.Ordinal));
        return group is null ? character : new Rune(group[0]);
    }

    private static string Describe(Difference difference) => difference switch
    {
        { Found: { } found, Expected: { } expected } =>
            $"{DescribeCharacter(found)} instead of {DescribeCharacter(expected)}",
        { Found: { } found } => $"an extra {DescribeCharacter(found)}",
        _ => $"no {DescribeCharacter(difference.Expected!.Value)}",
    };

    private static string DescribeCharacter(Rune character)
    {
        var kind = character.Value switch
        {
            ' ' => "a space",
            '\t' => "a tab",
            '\n' or '\r' => "a line break",
            0xA0 or 0x2007 or 0x202F => "a no-break space",
            _ when Rune.IsWhiteSpace(character) => "a special space",
            _ when IsInvisible(character) => "an invisible character",
            >= 0x370 and <= 0x3FF => $"the Greek letter {character}",
            >= 0x400 and <= 0x4FF => $"the Cyrillic letter {character}",
            _ => $"the character {character}",
        };
        return $"U+{character.Value:X4} ({kind})";
    }

    // Writes non-ASCII characters as chr(code), because copying them from the screen could change them.
    private static string ToSqlLiteral(string text)
    {
        var parts = new List<string>();
        var asciiRun = "";
        foreach (var character in text.EnumerateRunes())
        {
            if (character.IsAscii && !Rune.IsControl(character))
            {
                asciiRun += character;
                continue;
            }
            if (asciiRun.Length > 0)
                parts.Add(Sql.Text(asciiRun));
            parts.Add($"chr({character.Value})");
            asciiRun = "";
        }
        if (asciiRun.Length > 0 || parts.Count == 0)
            parts.Add(Sql.Text(asciiRun));
        return string.Join(" || ", parts);
    }

    /// <summary>Null stands for no character.</summary>
    private sealed record Difference(Rune? Found, Rune? Expected);
}
