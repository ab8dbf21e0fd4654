using System.Text.RegularExpressions;
using FedActors.Infrastructure.Faults;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Text;

namespace FedActors.Infrastructure.Hocon;

/// <summary>
/// Validates HOCON text before it reaches Akka's parser, which accepts truncated files, hangs on some mistakes, and
/// crashes the process with a stack overflow on deeply nested or self-referential input.
/// </summary>
public static partial class HoconStructure
{
    /// <summary>
    /// Largest number of characters in one text. The largest file that ships with FedActors has 18,000.
    /// </summary>
    public const int MaxCharacters = 1 << 20;

    /// <summary>Deepest nesting of sections and lists. Each dot in a key opens a section.</summary>
    public const int MaxLevels = 64;

    /// <summary>Largest number of keys in one text. Each comma and each line of a list also counts as a key.</summary>
    public const int MaxKeys = 50_000;

    /// <param name="Line">Counted from 1.</param>
    public readonly record struct TextFault(FaultNumber Number, int Line, string What, string Fix);

    // Matches the "}," in "a { x = 1 }, b = 2" as the group "end". The group "other" consumes quoted strings and
    // comments, so that a "}," inside them is left alone.
    [GeneratedRegex("""(?<other>\"{3}[\s\S]*?\"{3}|"(\\.|[^"\\\n])*"|(\#|//).*)|(?<end>\}[ \t]*),""")]
    private static partial Regex CommaAfterSection();

    private const string SplitAdvice = "Split the file, or move long lists into files of their own.";

    /// <summary>The first fault, or null if Akka's parser can safely read the text.</summary>
    public static TextFault? FindFirstFault(string text) => FirstFault(text, MaxLevels);

    /// <summary>The text with a new line in place of each comma after a section. Both mean the same, but Akka's parser
    /// refuses the comma.</summary>
    internal static string ReplaceCommasAfterSections(string text) => CommaAfterSection().Replace(text, match =>
        match.Groups["other"].Success ? match.Value : $"{match.Groups["end"].Value}\n");

    internal static TextFault? FirstFault(string text, int maxLevels)
    {
        if (text.Length > MaxCharacters)
            return new TextFault(InfrastructureFaults.ConfigTooLarge, 1,
                Invariant($"The text has more than {MaxCharacters:#,0} characters."), SplitAdvice);
        return new Scanner(text, maxLevels).FindFault();
    }

    /// <summary>Reads a configuration file, but never more than <see cref="FindFirstFault(string)"/> needs to refuse
    /// it.</summary>
    /// <param name="number">The fault's number if the file cannot be read.</param>
    /// <param name="fix">The fault's advice.</param>
    /// <exception cref="FaultException">The file cannot be read.</exception>
    public static string ReadFile(string path, FaultNumber number, string fix)
    {
        try
        {
            return TypedText.Decode(File.OpenRead(path), path, MaxCharacters + 1);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new FaultException(
                new Fault(number, $"The file cannot be read: {e.Message.TrimEnd('.')}.", path, fix));
        }
    }

    // The position within one "key = value" or "key { ... }".
    private enum ParseState { Start, Key, Sign, Value, Closed }

    private static TextFault CreateUnclosedFault(int line, string what) =>
        new(InfrastructureFaults.JobFileUnreadable, line, what,
            "Add the missing bracket or quote, or remove the extra one.");

    private static bool IsDotWithoutName(string text, int dot) =>
        dot == 0 || " \t\r\n{},.".Contains(text[dot - 1], StringComparison.Ordinal)
        || dot + 1 == text.Length || " \t\r\n{}=:,.".Contains(text[dot + 1], StringComparison.Ordinal);

    // Akka's parser would take the next section as the value, and nest without end.
    private static TextFault CreateMissingValueFault(int line) =>
        CreateSyntaxFault(line, "a key has no value", "Write 'key = value' or 'key { ... }'.");

    private static TextFault CreateSyntaxFault(int line, string what, string fix) =>
        new(InfrastructureFaults.JobFileUnreadable, line, $"The text is not HOCON: {what}.", fix);

    private static bool IsInclude(ReadOnlySpan<char> text)
    {
        if (!text.StartsWith("include"))
            return false;
        var what = text["include".Length..].TrimStart();
        return what.StartsWith("\"") || what.StartsWith("url(") || what.StartsWith("file(")
            || what.StartsWith("classpath(") || what.StartsWith("required(");
    }

    private static int IndexOfOrEnd(string text, int from, string mark)
    {
        var index = text.IndexOf(mark, from, StringComparison.Ordinal);
        return index < 0 ? text.Length : index;
    }

    private static int FindClosingQuote(string text, int from)
    {
        var index = from;
        while (index < text.Length && text[index] is not ('"' or '\n'))
            index += text[index] == '\\' ? 2 : 1;
        return Math.Min(index, text.Length);
    }

    // Reads a text once. Each method takes the character at _index, and returns its fault or null.
    private sealed class Scanner(string text, int maxLevels)
    {
        private readonly Stack<(char Mark, int Line, int Dots)> _openBrackets = new();
        private int _index;
        private int _line = 1;
        private int _keys;
        private int _levels;
        private int _dots;
        private ParseState _state = ParseState.Start;

        private bool IsInList => _openBrackets.TryPeek(out var enclosing) && enclosing.Mark == '[';

        private bool IsInValue => _state is ParseState.Sign or ParseState.Value;

        private ReadOnlySpan<char> Rest => text.AsSpan(_index);

        public TextFault? FindFault()
        {
            for (; _index < text.Length; _index++)
            {
                if ((Take(text[_index]) ?? CheckSize()) is { } fault)
                    return fault;
            }
            if (_openBrackets.TryPop(out var unclosed))
                return CreateUnclosedFault(unclosed.Line, $"A '{unclosed.Mark}' is not closed.");
            return _state == ParseState.Key ? CreateMissingValueFault(_line) : null;
        }

        private TextFault? Take(char c) => c switch
        {
            '\n' => TakeNewLine(),
            '#' => SkipComment(),
            '/' when Rest.StartsWith("//") => SkipComment(),
            '$' when Rest.StartsWith("${") => new TextFault(InfrastructureFaults.ConfigRefers, _line,
                "The text refers to another value with '${'.",
                "Write the value itself. To write the characters '${' themselves, put the value in quotes."),
            'i' when !IsInList && _state == ParseState.Start && IsInclude(Rest) =>
                new TextFault(InfrastructureFaults.ConfigRefers,
                _line, "The text includes another file.", "Copy the contents of the other file here."),
            '{' or '[' => Open(c),
            '}' or ']' => Close(c),
            ',' => TakeComma(),
            // Akka's parser would hang.
            '!' or '$' or '&' or '*' or '?' or '@' or '\\' or '^' or '`' or '=' or ':' when IsInList =>
                CreateSyntaxFault(_line, $"a list has a '{c}' without quotes", "Put the value in quotes."),
            '=' or ':' => TakeSign(c),
            ' ' or '\t' => null,
            '\r' when Rest.StartsWith("\r\n") => null,
            _ when char.IsWhiteSpace(c) || char.IsControl(c) =>
                CreateSyntaxFault(_line, $"it has an invisible character (U+{(int)c:X4})",
                    "Replace the character with a space, or put the value in quotes."),
            '"' => TakeLetter(c) ?? SkipQuoted(),
            _ => TakeLetter(c),
        };

        private TextFault? TakeNewLine()
        {
            _line++;
            if (IsInList)
                _keys++;
            if (_state is ParseState.Value or ParseState.Closed)
                _state = ParseState.Start;
            return null;
        }

        private TextFault? SkipComment()
        {
            _index = IndexOfOrEnd(text, _index, "\n") - 1;
            return null;
        }

        private TextFault? Open(char mark)
        {
            if (mark == '[' && !IsInList && _state != ParseState.Sign)
                return CreateSyntaxFault(_line, "a list does not follow 'key ='", "Write 'key = [ ... ]'.");
            if (mark == '{' && !IsInList
                && (_state == ParseState.Value || (_state == ParseState.Start && _openBrackets.Count > 0)))
                return CreateSyntaxFault(_line, "a section has no key", "Write 'key { ... }'.");
            // A section may follow its key without '='.
            if (mark == '{')
                _keys++;
            _levels += 1 + _dots;
            _openBrackets.Push((mark, _line, _dots));
            _dots = 0;
            _state = ParseState.Start;
            return null;
        }

        private TextFault? Close(char mark)
        {
            if (!_openBrackets.TryPop(out var opened))
                return CreateUnclosedFault(_line, $"A '{mark}' closes nothing.");
            if ((opened.Mark == '{') != (mark == '}'))
                return CreateUnclosedFault(
                    _line, $"A '{mark}' cannot close the '{opened.Mark}' of line {opened.Line}.");
            if (mark == '}' && _state == ParseState.Key)
                return CreateMissingValueFault(_line);
            _levels -= 1 + opened.Dots;
            _dots = opened.Dots;
            _state = mark == '}' ? ParseState.Closed : ParseState.Value;
            return null;
        }

        private TextFault? TakeComma()
        {
            if (IsInList)
                _keys++;
            else if (_state == ParseState.Key)
                return CreateMissingValueFault(_line);
            else
                _state = ParseState.Start;
            return null;
        }

        private TextFault? TakeSign(char sign)
        {
            if (_state != ParseState.Key)
                return CreateSyntaxFault(_line, $"a '{sign}' does not follow a key",
                    $"If the '{sign}' belongs to a value, put the value in quotes.");
            _keys++;
            _state = ParseState.Sign;
            return null;
        }

        private TextFault? TakeLetter(char letter)
        {
            if (IsInList)
                return null;
            if (letter == '.' && !IsInValue && IsDotWithoutName(text, _index))
                return CreateSyntaxFault(
                    _line, "a dot in a key has no name before or after it", "Write 'section.key'.");
            if (_state is ParseState.Start or ParseState.Closed)
                _dots = 0;
            _state = IsInValue ? ParseState.Value : ParseState.Key;
            // A dot in a value opens no section. It is counted anyway, because Akka's parser is not strict.
            if (letter == '.')
                _dots++;
            return null;
        }

        private TextFault? SkipQuoted()
        {
            var mark = Rest.StartsWith("\"\"\"") ? "\"\"\"" : "\"";
            if (mark.Length == 3 && _state == ParseState.Key && !IsInList)
                return CreateSyntaxFault(_line, "a key has three quotes", "Write the key with one quote, or none.");
            var end = mark.Length == 3 ? IndexOfOrEnd(text, _index + 3, mark) : FindClosingQuote(text, _index + 1);
            if (end >= text.Length || (mark.Length == 1 && text[end] == '\n'))
                return CreateUnclosedFault(_line, "A quote is not closed.");
            _line += text.AsSpan(_index, end - _index).Count('\n');
            _index = end + mark.Length - 1;
            return null;
        }

        private TextFault? CheckSize()
        {
            if (_levels + _dots > maxLevels)
                return new TextFault(InfrastructureFaults.ConfigTooLarge, _line,
                    $"More than {maxLevels} sections or lists are nested.", "Use fewer nested sections.");
            if (_keys > MaxKeys)
                return new TextFault(InfrastructureFaults.ConfigTooLarge, _line,
                    Invariant($"The text has more than {MaxKeys:#,0} keys and list entries."), SplitAdvice);
            return null;
        }
    }
}
