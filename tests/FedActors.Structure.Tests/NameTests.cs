using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace FedActors.Structure.Tests;

/// <summary>A name means one thing, so a search finds it. That also holds for nested types and for pages.</summary>
public sealed class NameTests
{
    [Test]
    public void No_two_public_types_have_the_same_name()
    {
        var types = Source.Projects.SelectMany(project => ListPublicTypes(project, Source.Of(project).Files));
        var pages = Source.FindFiles("src", "*.razor").Where(file => !Path.GetFileName(file).StartsWith('_'))
            .Select(file => new PublicType(Path.GetFileNameWithoutExtension(file), file));

        Assert.That(string.Join('\n', FindTwins(types.Concat(pages))), Is.Empty);
    }

    [TestCase("namespace B; public class Term;", true)]
    [TestCase("namespace A; public static class Protocol { public record Term; }", true)]
    [TestCase("namespace A; public partial class Term;", false)]
    [TestCase("namespace A; public class Term<T> : Term;", false)]
    [TestCase("namespace B; internal class Outer { public class Term; }", false)]
    public void A_second_type_of_the_same_name_is_found(string other, bool isTwin)
    {
        SyntaxTree[] files =
            [Source.Parse("A.cs", "namespace A; public partial class Term;"), Source.Parse("B.cs", other)];

        Assert.That(FindTwins(ListPublicTypes("Sample", files)).Any(), Is.EqualTo(isTwin));
    }

    // A generic type may share its name with its base in the same place, as Task<T> does with Task.
    private static IEnumerable<string> FindTwins(IEnumerable<PublicType> types) =>
        from type in types.Distinct()
        group type.Place by type.Name into places
        where places.Count() > 1
        select $"{places.Key}: {string.Join(", ", places)}";

    private static IEnumerable<PublicType> ListPublicTypes(string project, IEnumerable<SyntaxTree> files) =>
        from file in files
        from type in file.GetRoot().DescendantNodes().OfType<BaseTypeDeclarationSyntax>()
        let nesting = type.AncestorsAndSelf().OfType<BaseTypeDeclarationSyntax>()
        where nesting.All(one => one.Modifiers.Any(SyntaxKind.PublicKeyword))
        let space = type.Ancestors().OfType<BaseNamespaceDeclarationSyntax>().First().Name
        let outer = string.Concat(nesting.Skip(1).Select(one => $" in {one.Identifier.Text}"))
        select new PublicType(type.Identifier.Text, $"{space} of {project}{outer}");

    private sealed record PublicType(string Name, string Place);
}
