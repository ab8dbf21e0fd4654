using System.Collections.Immutable;
using System.Globalization;
using System.Text;

namespace FedActors.Reports.Studies;

/// <summary>A fact with its name, such as "Legal basis".</summary>
public sealed record Fact(string Name, string Text);

/// <summary>A heading, its paragraphs, and a table of facts below them. An approval page and a dossier consist of
/// these. A researcher has written a part of each text, so all texts are cleaned.</summary>
public sealed class PageSection(string heading, IEnumerable<string> paragraphs, IEnumerable<Fact>? facts = null)
{
    private const int Width = 80;
    private const int WidestName = 28;

    public string Heading => heading;

    public ImmutableArray<string> Paragraphs { get; } = [.. paragraphs.Select(Clean)];

    public ImmutableArray<Fact> Facts { get; } = [.. (facts ?? []).Select(Clean)];

    /// <summary>Defaults and technical settings. A browser folds them away, and a terminal only counts them.</summary>
    public ImmutableArray<Fact> Folded { get; init => field = [.. value.Select(Clean)]; } = [];

    /// <summary>Source code, which follows the paragraphs.</summary>
    public ImmutableArray<SourceLine> Source { get; init; } = [];

    public bool IsEmpty() => Paragraphs.IsEmpty && Facts.IsEmpty;

    /// <summary>A researcher's text without characters that could hide, reorder or push away words. Each run of them,
    /// and of spaces, becomes one space. Nothing is cut off.</summary>
    public static string Clean(string text)
    {
        var visible = string.Concat(text.EnumerateRunes().Select(letter => IsBlank(letter) ? new Rune(' ') : letter));
        return string.Join(' ', visible.Split(' ', StringSplitOptions.RemoveEmptyEntries));
    }

    /// <summary>For a terminal. Only the heading begins at the margin, so no text of a researcher can look like one.
    /// </summary>
    public override string ToString()
    {
        var lines = new List<string> { heading };
        lines.AddRange(Paragraphs.SelectMany(paragraph => Wrap(paragraph, indent: 2)));
        lines.AddRange(Source.Select(line => $"{line}"));
        var width = Math.Min(WidestName, Facts.Select(fact => fact.Name.Length).DefaultIfEmpty().Max());
        foreach (var (name, text) in Facts)
        {
            var wrapped = Wrap(text, width + 4).ToList();
            if (name.Length > width)
                wrapped.Insert(0, "");
            lines.Add($"  {name.PadRight(width)}  {wrapped[0].TrimStart()}".TrimEnd());
            lines.AddRange(wrapped.Skip(1));
        }
        if (!Folded.IsEmpty)
            lines.Add($"  Defaults and technical settings: {Folded.Length} (see --json)");
        return string.Join('\n', lines);
    }

    private static Fact Clean(Fact fact) => new(Clean(fact.Name), Clean(fact.Text));

    private static bool IsBlank(Rune letter) => Rune.IsWhiteSpace(letter)
        || Rune.GetUnicodeCategory(letter) is UnicodeCategory.Control or UnicodeCategory.Format;

    // A command stays on one line, so that people can copy it.
    private static IEnumerable<string> Wrap(string paragraph, int indent)
    {
        var isCommand = paragraph.StartsWith("fedactors ", StringComparison.Ordinal);
        var margin = new string(' ', isCommand ? indent + 2 : indent);
        var line = "";
        foreach (var word in paragraph.Split(' '))
        {
            if (!isCommand && line.Length > 0 && indent + line.Length + word.Length >= Width)
            {
                yield return margin + line;
                line = "";
            }
            line = line.Length == 0 ? word : $"{line} {word}";
        }
        yield return margin + line;
    }
}
