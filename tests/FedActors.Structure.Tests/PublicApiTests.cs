using FedActors.Structure.Tests.Pinned;
using Microsoft.CodeAnalysis;

namespace FedActors.Structure.Tests;

/// <summary>Guards the API that users of FedActors.Library may rely on: the facade, and the types for writing an
/// analysis or hosting a node.</summary>
[Category("Slow")]
public sealed class PublicApiTests
{
    private static readonly Dictionary<string, string[]> SupportedOutsideFacade = new()
    {
        ["Protocol"] = ["FedActorsException", "SettingAttribute"],
        ["Core"] = ["AnalysisKind", "JobResult", "PublishedCount", "SmallCounts", "TableSchema"],
        ["Tables"] = ["IPatientQuery", "PatientRow", "PatientRows"],
        ["Statistics"] = ["SumAnalysis", "SumPlan"],
        ["Client"] = ["JobProgress"],
        ["Node"] = ["NodeHosting"],
    };

    private static readonly SymbolDisplayFormat Declaration = SymbolDisplayFormat.MinimallyQualifiedFormat
        .RemoveMemberOptions(SymbolDisplayMemberOptions.IncludeContainingType)
        .AddMemberOptions(SymbolDisplayMemberOptions.IncludeAccessibility)
        .AddMemberOptions(SymbolDisplayMemberOptions.IncludeModifiers);

    [Test]
    public void No_documented_type_or_member_is_lost() =>
        new PinnedList("documented-csharp.txt").AssertNoneIsLost(ListTypes().SelectMany(
            type => ListMembers(type).Select(member => $"{type}: {Describe(member)}").Prepend($"{type}")));

    [Test]
    public void Every_type_and_member_of_the_public_api_has_xml_documentation()
    {
        var undocumented = ListTypes().SelectMany(type => ListMembers(type).Prepend(type))
            .Where(symbol => string.IsNullOrWhiteSpace(symbol.GetDocumentationCommentXml()));

        Assert.That(string.Join('\n', undocumented), Is.Empty);
    }

    private static IEnumerable<INamedTypeSymbol> ListTypes()
    {
        var others = SupportedOutsideFacade.SelectMany(project => project.Value.SelectMany(name =>
        {
            var types = ListTypes(project.Key).Where(type => (type.ContainingType ?? type).Name == name).ToList();
            Assert.That(types, Is.Not.Empty, name);
            return types;
        }));
        return ListTypes("Facade").Concat(others).OrderBy(type => $"{type}", StringComparer.Ordinal);
    }

    private static IEnumerable<INamedTypeSymbol> ListTypes(string project) =>
        Source.Of(project).Compilation.GetSymbolsWithName(_ => true, SymbolFilter.Type).OfType<INamedTypeSymbol>()
            .Where(type => IsVisible(type) && (type.ContainingType is null || IsVisible(type.ContainingType)));

    private static IEnumerable<ISymbol> ListMembers(INamedTypeSymbol type) => type.GetMembers().Where(member =>
        IsVisible(member) && !member.IsImplicitlyDeclared
        && member is not (INamedTypeSymbol or IMethodSymbol { AssociatedSymbol: not null }));

    private static bool IsVisible(ISymbol symbol) => symbol.DeclaredAccessibility
        is Accessibility.Public or Accessibility.Protected or Accessibility.ProtectedOrInternal;

    private static string Describe(ISymbol member)
    {
        var setter = member is IPropertySymbol { SetMethod: { } method } && IsVisible(method) ? " { init; }" : "";
        return $"{member.ToDisplayString(Declaration)}{setter}";
    }
}
