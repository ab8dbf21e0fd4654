using System.Text.RegularExpressions;
using FedActors.Protocol.Faults;
using FedActors.Runtime.Faults;

namespace FedActors.Runtime.Hocon;

/// <summary>
/// Checks a HOCON text before Akka's parser reads it. Akka's parser accepts a file that was cut off in the middle, and
/// hangs on some mistakes. Deeply nested texts and texts that refer to themselves crash the process with a stack
/// overflow.
/// </summary>
public static partial class HoconStructure
{
    /// <summary>
    /// Largest number of characters in one text. The largest file that ships with FedActors has 18,000.
    /// </summary>
    public const int MostCharacters = 1 << 20;

    /// <summary>Deepest nesting of sections and lists. Each dot in a key opens a section.</summary>
    public const int MostLevels = 64;

    /// <summary>Largest number of keys in one text. Each comma and each line of a list also counts as a key.</summary>
    public const int MostKeys = 50_000;

    /// <param name="Line">Counted from 1.</param>
    public readonly record struct TextFault(FaultNumber Number, int Line, string What, string Fix);

    // Skips texts and comments.
    [GeneratedRegex("""(?<other>\"{3}[\s\S]*?\"{3}|"(\\.|[^"\\\n])*"|(\#|//).*)|(?<end>\}[ \t]*),""")]
    private static partial Regex CommaAfterSection();

    private const string Split = "Split the file, or move long lists into files of their own.";

    /// <summary>The first fault, or null if Akka's parser can safely read the text.</summary>
    public static TextFault? FirstFault(string text) => FirstFault(text, MostLevels);

    /// <summary>The text with a new line in place of each comma after a section. Both mean the same, but Akka's parser
    /// refuses the comma.</summary>
    internal static string Parsable(string text) => CommaAfterSection().Replace(text, match =>
        match.Groups["other"].Success ? match.Value : $"{match.Groups["end"].Value}\n");

    internal static TextFault? FirstFault(string text, int mostLevels)
    {
        if (text.Length > MostCharacters)
            return new TextFault(RuntimeFaults.ConfigTooLarge, 1,
                $"The text has more than {MostCharacters:#,0} characters.", Split);
        var open = new Stack<(char Mark, int Line, int Dots)>();
        var line = 1;
        var keys = 0;
        var levels = 0;
        var dots = 0;
        var at = Place.Start;
        for (var i = 0; i < text.Length; i++)
        {
            var c = text[i];
            var isInList = open.TryPeek(out var around) && around.Mark == '[';
            switch (c)
            {
                case '\n':
                    line++;
                    keys += isInList ? 1 : 0;
                    at = at is Place.Value or Place.Closed ? Place.Start : at;
                    break;
                case '#':
                case '/' when text.AsSpan(i).StartsWith("//"):
                    i = EndOf(text, i, "\n") - 1;
                    break;
                case '$' when text.AsSpan(i).StartsWith("${"):
                    return new TextFault(RuntimeFaults.ConfigRefers, line,
                        "The text refers to another value with '${'.",
                        "Write the value itself. To write the characters '${' themselves, put the value in quotes.");
                case 'i' when !isInList && at == Place.Start && IsInclude(text.AsSpan(i)):
                    return new TextFault(RuntimeFaults.ConfigRefers, line, "The text includes another file.",
                        "Copy the content of the other file here.");
                case '[' when !isInList && at != Place.Sign:
                    return NotHocon(line, "a list does not follow 'key ='", "Write 'key = [ ... ]'.");
                case '{' when !isInList && (at == Place.Value || (at == Place.Start && open.Count > 0)):
                    return NotHocon(line, "a section has no key", "Write 'key { ... }'.");
                case '{' or '[':
                    // A section may follow its key without '='.
                    keys += c == '{' ? 1 : 0;
                    levels += 1 + dots;
                    open.Push((c, line, dots));
                    dots = 0;
                    at = Place.Start;
                    break;
                case '}' or ']':
                    if (!open.TryPop(out var opened))
                        return Unclosed(line, $"A '{c}' closes nothing.");
                    if ((opened.Mark == '{') != (c == '}'))
                        return Unclosed(line, $"A '{c}' cannot close the '{opened.Mark}' of line {opened.Line}.");
                    if (c == '}' && at == Place.Key)
                        return WithoutValue(line);
                    levels -= 1 + opened.Dots;
                    dots = opened.Dots;
                    at = c == '}' ? Place.Closed : Place.Value;
                    break;
                case ',' when !isInList:
                    if (at == Place.Key)
                        return WithoutValue(line);
                    at = Place.Start;
                    break;
                case ',':
                    keys++;
                    break;
                // Akka's parser would hang.
                case '!' or '$' or '&' or '*' or '?' or '@' or '\\' or '^' or '`' or '=' or ':' when isInList:
                    return NotHocon(line, $"a list has a '{c}' without quotes", "Put the value in quotes.");
                case '=' or ':':
                    if (at != Place.Key)
                        return NotHocon(line, $"a '{c}' does not follow a key",
                            $"If the '{c}' belongs to a value, put the value in quotes.");
                    keys++;
                    at = Place.Sign;
                    break;
                case ' ' or '\t':
                case '\r' when text.AsSpan(i).StartsWith("\r\n"):
                    break;
                case var _ when char.IsWhiteSpace(c) || char.IsControl(c):
                    return NotHocon(line, $"it has an invisible character (U+{(int)c:X4})",
                        "Replace the character with a space, or put the value in quotes.");
                case var _ when isInList:
                    break;
                case '.' when at is not (Place.Sign or Place.Value) && IsBesideNoName(text, i):
                    return NotHocon(line, "a dot in a key has no name before or after it", "Write 'section.key'.");
                default:
                    if (at is Place.Start or Place.Closed)
                        dots = 0;
                    at = at is Place.Sign or Place.Value ? Place.Value : Place.Key;
                    // A dot in a value opens no section. It is counted anyway, because Akka's parser is not strict.
                    dots += c == '.' ? 1 : 0;
                    break;
            }
            if (c == '"')
            {
                var mark = text.AsSpan(i).StartsWith("\"\"\"") ? "\"\"\"" : "\"";
                if (mark.Length == 3 && at == Place.Key && !isInList)
                    return NotHocon(line, "a key has three quotes", "Write the key with one quote, or none.");
                var end = mark.Length == 3 ? EndOf(text, i + 3, mark) : EndOfQuoted(text, i + 1);
                if (end >= text.Length || (mark.Length == 1 && text[end] == '\n'))
                    return Unclosed(line, "A quote is not closed.");
                line += text.AsSpan(i, end - i).Count('\n');
                i = end + mark.Length - 1;
            }
            if (levels + dots > mostLevels)
                return new TextFault(RuntimeFaults.ConfigTooLarge, line,
                    $"More than {mostLevels} sections or lists are nested.", "Use fewer nested sections.");
            if (keys > MostKeys)
                return new TextFault(RuntimeFaults.ConfigTooLarge, line,
                    $"The text has more than {MostKeys:#,0} keys and list entries.", Split);
        }
        if (open.TryPop(out var left))
            return Unclosed(left.Line, $"A '{left.Mark}' is not closed.");
        if (at == Place.Key)
            return WithoutValue(line);
        return null;
    }

    /// <summary>Reads a configuration file, but never more than <see cref="FirstFault(string)"/> needs to refuse it.
    /// </summary>
    /// <param name="number">The fault's number if the file cannot be read.</param>
    /// <param name="fix">The fault's advice.</param>
    /// <exception cref="FaultException">The file cannot be read.</exception>
    public static string ReadFile(string path, FaultNumber number, string fix)
    {
        try
        {
            using var reader = new StreamReader(path);
            var text = new char[MostCharacters + 1];
            return new string(text, 0, reader.ReadBlock(text));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new FaultException(
                new Fault(number, $"The file cannot be read: {e.Message.TrimEnd('.')}.", path, fix));
        }
    }

    // The position within one "key = value" or "key { ... }".
    private enum Place { Start, Key, Sign, Value, Closed }

    private static TextFault Unclosed(int line, string what) =>
        new(RuntimeFaults.JobFileUnreadable, line, what, "Add the missing bracket or quote, or remove the extra one.");

    private static bool IsBesideNoName(string text, int dot) =>
        dot == 0 || " \t\r\n{},.".Contains(text[dot - 1], StringComparison.Ordinal)
        || dot + 1 == text.Length || " \t\r\n{}=:,.".Contains(text[dot + 1], StringComparison.Ordinal);

    // Akka's parser would take the next section as the value, and nest without end.
    private static TextFault WithoutValue(int line) =>
        NotHocon(line, "a key has no value", "Write 'key = value' or 'key { ... }'.");

    private static TextFault NotHocon(int line, string what, string fix) =>
        new(RuntimeFaults.JobFileUnreadable, line, $"The text is not HOCON: {what}.", fix);

    private static bool IsInclude(ReadOnlySpan<char> text)
    {
        if (!text.StartsWith("include"))
            return false;
        var what = text["include".Length..].TrimStart();
        return what.StartsWith("\"") || what.StartsWith("url(") || what.StartsWith("file(")
            || what.StartsWith("classpath(") || what.StartsWith("required(");
    }

    private static int EndOf(string text, int from, string mark)
    {
        var at = text.IndexOf(mark, from, StringComparison.Ordinal);
        return at < 0 ? text.Length : at;
    }

    private static int EndOfQuoted(string text, int from)
    {
        var at = from;
        while (at < text.Length && text[at] is not ('"' or '\n'))
            at += text[at] == '\\' ? 2 : 1;
        return Math.Min(at, text.Length);
    }
}
