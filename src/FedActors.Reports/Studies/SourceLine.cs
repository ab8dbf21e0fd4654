using System.Text;

namespace FedActors.Reports.Studies;

/// <summary>One line of a researcher's source code, for an approval page.</summary>
/// <param name="Number">From 1; null for a line that was removed.</param>
/// <param name="Mark">'+' for a new line, '-' for a removed one, or a space.</param>
public sealed record SourceLine(int? Number, char Mark, string Text)
{
    private const int Width = 100;

    /// <summary>Only printable ASCII stands for itself, and each row begins with a margin. So no code can hide, move
    /// off the screen, or look like other code or like the page.</summary>
    public override string ToString()
    {
        var rows = string.Concat(Text.EnumerateRunes().Select(Escape)).Chunk(Width).Select(row => new string(row));
        return $"  {Number,4} {Mark} │ {string.Join($"\n{"",7}{Mark} ┆ ", rows)}";
    }

    private static string Escape(Rune letter) => letter.Value switch
    {
        '\t' => "→   ",
        >= ' ' and <= '~' => $"{letter}",
        _ => $"‹U+{letter.Value:X4}›",
    };
}
