using System.Text;
using System.Text.RegularExpressions;

namespace FedActors.Protocol.Text;

/// <summary>Sanitizes text from another machine before it reaches a log, journal or console.</summary>
public static partial class UntrustedText
{
    /// <summary>The most characters that are kept.</summary>
    public const int MaxLength = 2000;

    /// <summary>One short line without control characters. So the text cannot forge other lines or fill a disk.
    /// </summary>
    public static string Sanitize(string text) => string.Concat(text.EnumerateRunes().Take(MaxLength).Select(Defuse));

    /// <summary>As <see cref="Sanitize"/>, for a text of any length.</summary>
    public static string RemoveControls(string text) => string.Concat(text.EnumerateRunes().Select(Defuse));

    /// <summary>As <see cref="RemoveControls"/>, but the text keeps its lines.</summary>
    public static string RemoveControlsInLines(string text) =>
        string.Join('\n', text.Split('\n').Select(RemoveControls));

    /// <summary>Spells out each character that would command a terminal or reorder its text, as in <c>\u001B</c>.
    /// Lines and tabs stay. JSON has the same notation, so a document keeps its values.</summary>
    public static string EscapeForTerminal(string text) =>
        TerminalControlPattern().Replace(text, control => $"\\u{(int)control.Value[0]:X4}");

    [GeneratedRegex(@"[\p{Cc}\u061C\u200E\u200F\u2028-\u202E\u2066-\u2069-[\t\n\r]]|\r(?!\n)")]
    private static partial Regex TerminalControlPattern();

    private static Rune Defuse(Rune rune) => Rune.IsControl(rune) || ChangesLayout(rune) ? new Rune(' ') : rune;

    // Unicode's line and paragraph separators, and its controls of the writing direction.
    private static bool ChangesLayout(Rune rune) => rune.Value is >= 0x2028 and <= 0x202E or >= 0x2066 and <= 0x2069;
}
