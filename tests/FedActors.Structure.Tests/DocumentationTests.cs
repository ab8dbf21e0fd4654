using System.Text.RegularExpressions;

namespace FedActors.Structure.Tests;

public sealed partial class DocumentationTests
{
    private static readonly string[] GeneratedFolders = [".git", "artifacts", "bin", "node_modules", "obj", "out"];

    [Test]
    public void Every_link_in_the_documentation_leads_to_a_file_and_its_heading()
    {
        var root = Root();
        var pages = FindPages(root).ToList();
        var broken =
            from page in pages
            from link in Link().Matches(ReadProse(page))
            where !Exists(page, link.Groups["file"].Value, link.Groups["anchor"].Value)
            select $"{Path.GetRelativePath(root, page)}: {link.Value}";

        Assert.That(pages, Does.Contain(Path.Combine(root, "CONTRIBUTING.md")));
        Assert.That(broken.ToList(), Is.Empty);
    }

    [Test]
    public void The_readme_has_at_most_900_words_besides_code_and_tables()
    {
        var lines = ReadProse(Path.Combine(Root(), "README.md")).Split('\n').Where(line => !line.StartsWith('|'));

        Assert.That(lines.Sum(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries).Length), Is.AtMost(900));
    }

    // PrivatePaperTests runs the sample.
    [Test]
    public void The_tutorial_on_the_private_paper_quotes_its_sample()
    {
        var page = File.ReadAllText(Path.Combine(Root(), "docs", "start", "private-paper.md"));
        var sample = File.ReadAllText(Path.Combine(Root(), "samples", "private-paper", "paper.py"));
        var blocks = page.Split("```python").Skip(1).Select(rest => rest.Split("```")[0]).ToList();

        Assert.That(blocks, Is.Not.Empty);
        Assert.That(blocks.Where(block => !sample.Contains(block, StringComparison.Ordinal)), Is.Empty);
    }

    private static IEnumerable<string> FindPages(string folder)
    {
        // A Python environment holds the pages of other projects.
        if (GeneratedFolders.Contains(Path.GetFileName(folder)) || File.Exists(Path.Combine(folder, "pyvenv.cfg")))
            return [];
        return Directory.GetFiles(folder, "*.md").Concat(Directory.GetDirectories(folder).SelectMany(FindPages));
    }

    private static bool Exists(string page, string file, string anchor)
    {
        var target = file.Length == 0 ? page : Path.Combine(Path.GetDirectoryName(page)!, file);
        if (anchor.Length == 0)
            return Path.Exists(target);
        return File.Exists(target) && Heading().Matches(ReadProse(target)).Select(MakeAnchor).Contains(anchor);
    }

    // GitHub's rule.
    private static string MakeAnchor(Match heading) =>
        Punctuation().Replace(heading.Groups[1].Value.Trim().ToLowerInvariant(), "").Replace(' ', '-');

    private static string ReadProse(string page) => CodeBlock().Replace(File.ReadAllText(page), "");

    private static string Root()
    {
        var folder = new DirectoryInfo(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(folder.FullName, "FedActors.sln")))
            folder = folder.Parent ?? throw new InvalidOperationException("There is no FedActors.sln above the tests.");
        return folder.FullName;
    }

    // Web addresses are left out.
    [GeneratedRegex(@"\]\((?!https?:)(?<file>[^)#\s]*)(?:#(?<anchor>[^)\s]+))?\)")]
    private static partial Regex Link();

    [GeneratedRegex("^#+ (.+)$", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"[^\w\- ]")]
    private static partial Regex Punctuation();

    [GeneratedRegex("^ *```.*?^ *```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex CodeBlock();
}
