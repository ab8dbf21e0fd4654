using System.Globalization;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using FedActors.Protocol.Faults;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace FedActors.Structure.Tests;

/// <summary>Each fault has one owner, one exit code and one section of docs/reference/errors.md.</summary>
public sealed class FaultTests
{
    private static readonly string Page = Path.Combine(Checkout.Root, "docs", "reference", "errors.md");

    private static readonly List<Declared> All =
        [.. Source.Projects.SelectMany(ListDeclared).OrderBy(fault => fault.Number)];

    [Test]
    public void Each_number_and_each_name_is_declared_once()
    {
        Assert.That(All.Select(fault => fault.Number), Is.Unique.And.All.InRange(1000, 9999));
        Assert.That(All.Select(fault => fault.Name), Is.Unique);
    }

    [Test]
    public void Each_fault_says_what_happened_and_what_to_do() =>
        Assert.That(All.Where(fault => fault.Meaning.Length == 0 || fault.Remedy.Length == 0), Is.Empty);

    [Test]
    public void Each_fault_is_used()
    {
        var code = Source.FindFiles("src", "*.cs").Concat(Source.FindFiles("src", "*.razor")).Select(File.ReadAllText);
        var used = code.SelectMany(text => Regex.Matches(text, @"Faults\.(\w+)")).Select(use => use.Groups[1].Value);

        Assert.That(All.Select(fault => fault.Name).Except(used), Is.Empty);
    }

    [Test]
    public void Errors_md_follows_from_the_faults()
    {
        var page = File.ReadAllText(Page).ReplaceLineEndings("\n");
        var introduction = page[..page.IndexOf("## FA-", StringComparison.Ordinal)];
        var expected = introduction + string.Join('\n', All.Select(WriteSection));
        if (Environment.GetEnvironmentVariable("FEDACTORS_WRITE_REFERENCE") == "true")
            File.WriteAllText(Page, expected);

        Assert.That(File.ReadAllText(Page).ReplaceLineEndings("\n"), Is.EqualTo(expected),
            "Run: dotnet cake --target=Reference");
    }

    private static string WriteSection(Declared fault)
    {
        var end = fault.ExitCode == ExitCode.Done ? "This is a warning." : $"Exit code {(int)fault.ExitCode}.";
        return $"## FA-{fault.Number} {fault.Name}\n"
            + $"**What happened.** {fault.Meaning}\n\n"
            + $"**What to do.** {fault.Remedy}\n\n"
            + $"{end}\n";
    }

    private static IEnumerable<Declared> ListDeclared(string project) =>
        from file in Source.Of(project).Files
        from field in file.GetRoot().DescendantNodes().OfType<FieldDeclarationSyntax>()
        where field.Declaration.Type.ToString() == nameof(FaultNumber)
        where field.Modifiers.Any(modifier => modifier.Text == "static")
        select Read(field);

    private static Declared Read(FieldDeclarationSyntax field)
    {
        var variable = field.Declaration.Variables.Single();
        var arguments = ((BaseObjectCreationExpressionSyntax)variable.Initializer!.Value).ArgumentList!.Arguments;
        var comment = XElement.Parse($"<doc>{field.GetLeadingTrivia().ToFullString().Replace("///", "")}</doc>");
        return new Declared(
            int.Parse($"{arguments[0]}", CultureInfo.InvariantCulture),
            variable.Identifier.Text,
            Enum.Parse<ExitCode>($"{arguments[1]}".Split('.')[^1]),
            ToMarkdown(comment.Element("summary")),
            ToMarkdown(comment.Element("remedy")));
    }

    private static string ToMarkdown(XElement? element)
    {
        var parts = element?.Nodes().Select(node => node is XText text ? text.Value : $"`{((XElement)node).Value}`");
        return Regex.Replace(string.Concat(parts ?? []), @"\s+", " ").Trim();
    }

    private sealed record Declared(int Number, string Name, ExitCode ExitCode, string Meaning, string Remedy);
}
