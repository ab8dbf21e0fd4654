using System.Globalization;
using System.Text.RegularExpressions;

namespace FedActors.Protocol.Text;

/// <summary>
/// Stops a spreadsheet from running a cell as a formula, by putting an apostrophe before it. Numbers stay as they are.
/// Some spreadsheets split at semicolons or tabs even within quotes, so each such segment of a cell is escaped.
/// </summary>
public static partial class CsvCell
{
    public static string Escape(string cell) =>
        SegmentPattern().Replace(cell, part => IsFormula(part.Value) ? $"'{part.Value}" : part.Value);

    /// <summary>Undoes <see cref="Escape"/>.</summary>
    public static string Unescape(string cell) =>
        cell.Contains('\'', StringComparison.Ordinal) ? SegmentPattern().Replace(cell, UnescapeSegment) : cell;

    private static string UnescapeSegment(Match part) =>
        part.Value is ['\'', .. var rest] && IsFormula(rest) ? rest : part.Value;

    // Apostrophes are skipped, so that a text which already has one gets another, and comes back unchanged.
    private static bool IsFormula(string segment)
    {
        var text = segment.TrimStart('\'');
        var isLikeFormula = text.Replace('"', ' ').TrimStart() is ['=' or '+' or '-' or '@', _, ..];
        return isLikeFormula && !double.TryParse(text, CultureInfo.InvariantCulture, out _);
    }

    // The text between semicolons, tabs and line breaks. "a;=1+1" has the segments "a" and "=1+1".
    [GeneratedRegex(@"[^;\t\r\n]+")]
    private static partial Regex SegmentPattern();
}
