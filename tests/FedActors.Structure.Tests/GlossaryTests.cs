using System.Text.RegularExpressions;

namespace FedActors.Structure.Tests;

/// <summary>An expert searches for the terms of her field. The tables of docs/glossary.md drive these tests.</summary>
public sealed partial class GlossaryTests
{
    private static readonly string[] SkippedPages = ["commands.md", "errors.md", "glossary.md", "performance.md"];

    [Test]
    public void Each_standard_term_of_the_glossary_occurs_in_another_page()
    {
        var paragraphs = FindPages().SelectMany(page => SplitProse(File.ReadAllText(page))).ToList();
        var terms = ReadGlossary().SelectMany(entry => entry.Terms).ToList();
        var unused = terms.Where(term => FindFirst(paragraphs, term) < 0).ToList();

        Assert.That(terms, Does.Contain("DP-SGD"));
        Assert.That(unused, Is.Empty);
    }

    [Test]
    public void Each_page_gives_the_standard_term_at_its_first_use_of_a_bold_word()
    {
        var glossary = ReadGlossary();
        var faults =
            from page in FindPages()
            from fault in FindLateTerms(File.ReadAllText(page), glossary)
            select $"{Path.GetRelativePath(Checkout.Root, page)}: {fault}";

        Assert.That(faults.ToList(), Is.Empty);
    }

    [TestCase("The job has noise.", 1)]
    [TestCase("The job has noise.\n\nThat is differential privacy.", 1)]
    [TestCase("Secure\nsums hide the updates.", 1)]
    [TestCase("The job has noise.\nThat is differential privacy.", 0)]
    [TestCase("Differential privacy is on.\n\nThe job has noise.", 0)]
    [TestCase("# With noise\n\nThat is differential privacy.", 0)]
    [TestCase("An officer reads `noise.csv` and [this page](noise.md).", 0)]
    public void A_missing_or_late_term_is_found(string page, int faults) =>
        Assert.That(FindLateTerms(page, ReadGlossary()), Has.Count.EqualTo(faults));

    private static List<string> FindLateTerms(string page, List<Entry> glossary)
    {
        var paragraphs = SplitProse(page);
        var faults = new List<string>();
        foreach (var entry in glossary)
        {
            foreach (var word in entry.BoldWords)
            {
                var firstUse = FindFirst(paragraphs, word);
                if (firstUse < 0)
                    continue;
                var firstTerm = FindFirst(paragraphs, entry.Terms[0]);
                if (firstTerm < 0 || firstTerm > firstUse)
                    faults.Add($"write '{entry.Terms[0]}' at the first use of '{word}'");
            }
        }
        return faults;
    }

    // The index of the first paragraph with these words or their plural, or -1.
    private static int FindFirst(List<string> paragraphs, string words)
    {
        var pattern = new Regex($@"\b{Regex.Escape(words)}s?\b", RegexOptions.IgnoreCase);
        return paragraphs.FindIndex(paragraph => pattern.IsMatch(paragraph));
    }

    // A table or a list is one paragraph. A heading belongs to the paragraph below it.
    private static List<string> SplitProse(string page)
    {
        var withoutBlocks = CodeBlock().Replace(page.ReplaceLineEndings("\n"), "");
        var prose = CodeOrAddress().Replace(withoutBlocks, "");
        var paragraphs = Heading().Replace(prose, "$1 ").Split("\n\n");
        return paragraphs.Select(paragraph => Spaces().Replace(paragraph, " ")).ToList();
    }

    private static List<Entry> ReadGlossary()
    {
        var entries = new List<Entry>();
        foreach (var line in File.ReadLines(Path.Combine(Checkout.Root, "docs", "glossary.md")))
        {
            var isRow = line.StartsWith("| ", StringComparison.Ordinal);
            if (!isRow || line.StartsWith("| our word |", StringComparison.Ordinal))
                continue;
            var cells = line.Split('|');
            var boldWords = Bold().Matches(cells[1]).Select(match => match.Groups[1].Value).ToArray();
            entries.Add(new Entry(boldWords, cells[2].Split(',', StringSplitOptions.TrimEntries)));
        }
        return entries;
    }

    private static List<string> FindPages()
    {
        var guides = Directory.GetFiles(Path.Combine(Checkout.Root, "docs"), "*.md")
            .Where(page => !SkippedPages.Contains(Path.GetFileName(page)));
        var samples = Directory.GetDirectories(Path.Combine(Checkout.Root, "samples"))
            .Select(folder => Path.Combine(folder, "README.md"));
        return [Path.Combine(Checkout.Root, "README.md"), .. guides, .. samples];
    }

    [GeneratedRegex("^ *```.*?^ *```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex CodeBlock();

    [GeneratedRegex(@"`[^`\n]*`|\]\([^)\s]*\)")]
    private static partial Regex CodeOrAddress();

    [GeneratedRegex(@"^(#.*)\n+", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();

    [GeneratedRegex(@"\*\*(.+?)\*\*")]
    private static partial Regex Bold();

    private sealed record Entry(string[] BoldWords, string[] Terms);
}
