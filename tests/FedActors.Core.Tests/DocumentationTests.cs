using System.Text.RegularExpressions;

namespace FedActors.Core.Tests;

public sealed partial class DocumentationTests
{
    [Test]
    public void Every_link_in_the_documentation_leads_to_a_file_or_folder()
    {
        var root = Root();
        var pages = new[] { "docs", "samples", "src", "tests" }
            .SelectMany(folder => Directory.GetFiles(Path.Combine(root, folder), "*.md", SearchOption.AllDirectories))
            .Where(page => !page.Split(Path.DirectorySeparatorChar).Any(part => part is "bin" or "node_modules"))
            .Append(Path.Combine(root, "README.md"));
        var broken = pages.SelectMany(page => Link().Matches(File.ReadAllText(page))
            .Select(match => match.Groups[1].Value)
            .Where(link => !Path.Exists(Path.Combine(Path.GetDirectoryName(page)!, link)))
            .Select(link => $"{Path.GetRelativePath(root, page)}: {link}"));
        Assert.That(broken, Is.Empty);
    }

    private static string Root()
    {
        var folder = new DirectoryInfo(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(folder.FullName, "FedActors.sln")))
            folder = folder.Parent ?? throw new InvalidOperationException("There is no FedActors.sln above the tests.");
        return folder.FullName;
    }

    // The target without its anchor. Web addresses and anchors of the same page are left out.
    [GeneratedRegex(@"\]\((?!https?:|#)([^)#\s]+)")]
    private static partial Regex Link();
}
