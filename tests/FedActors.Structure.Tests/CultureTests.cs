using Microsoft.CodeAnalysis.CSharp;

namespace FedActors.Structure.Tests;

/// <summary>The library runs in other people's programs, and must give the same bytes under any culture.</summary>
[Category("Slow")]
public sealed class CultureTests
{
    [TestCaseSource(typeof(Source), nameof(Source.Projects))]
    public void No_code_depends_on_the_current_culture(string project)
    {
        var findings = CultureSearch.Find(Source.Of(project).Compilation)
            .Select(finding => $"{finding.Code.GetLocation().GetMappedLineSpan()}: {finding.Advice}");

        Assert.That(string.Join('\n', findings), Is.Empty);
    }

    [TestCase("$\"{0.5}\"", "Invariant($\"{0.5}\")")]
    [TestCase("$\"{1000:N0}\"", "$\"{1000:D5}\"")]
    [TestCase("$\"{DateTime.MinValue:yyyy}\"", "Invariant($\"{DateTime.MinValue:yyyy}\")")]
    [TestCase("Invariant($\"{(1, 0.5)}\")", "$\"{(1, 5)}\"")]
    [TestCase("\"x\" + 0.5", "\"x\" + 5")]
    [TestCase("string.Join(' ', new[] { 0.5 })", "string.Join(' ', new[] { 5 })")]
    [TestCase("double.TryParse(\"1\", out _)", "double.TryParse(\"1\", CultureInfo.InvariantCulture, out _)")]
    [TestCase("names.Order()", "names.Order(StringComparer.Ordinal)")]
    [TestCase("names.MaxBy(name => (1, name))", "names.MaxBy(name => name.Length)")]
    [TestCase("new SortedSet<string>(names)", "new SortedSet<string>(names, StringComparer.Ordinal)")]
    [TestCase("new Regex(\"(?i)id\")", "new Regex(\"(?i)id\", RegexOptions.CultureInvariant)")]
    [TestCase("CultureInfo.CurrentCulture = CultureInfo.InvariantCulture", "CultureInfo.InvariantCulture")]
    public void A_use_of_the_culture_is_found_and_its_correction_is_accepted(string wrong, string corrected)
    {
        Assert.That(CultureSearch.Find(Compile(wrong)), Is.Not.Empty);
        Assert.That(CultureSearch.Find(Compile(corrected)), Is.Empty);
    }

    private static CSharpCompilation Compile(string expression)
    {
        var file = Source.Parse("Sample.cs", $$"""
            using System.Globalization;
            using System.Text.RegularExpressions;
            static class Sample { static object Use(string[] names) => {{expression}}; }
            """);
        return Source.Compile("Sample", [file]);
    }
}
