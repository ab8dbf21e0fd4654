using System.Text;

namespace FedActors.Protocol.Text;

/// <summary>Sanitizes text from another machine before it reaches a log, journal or console.</summary>
public static class UntrustedText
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

    private static Rune Defuse(Rune rune) => Rune.IsControl(rune) || ChangesLayout(rune) ? new Rune(' ') : rune;

    // Unicode's line and paragraph separators, and its controls of the writing direction.
    private static bool ChangesLayout(Rune rune) => rune.Value is >= 0x2028 and <= 0x202E or >= 0x2066 and <= 0x2069;
}
