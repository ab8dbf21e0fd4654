using System.Collections.Immutable;
using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace FedActors.Structure.Tests;

/// <summary>
/// Checks that the folders of a project form no circle. The compiler says where each name is declared. So the test
/// also sees names that need no using, and constants that leave no trace in an assembly.
/// </summary>
[Category("Slow")]
public sealed class FolderTests
{
    private const string ListOfAlgorithms = "Plans/TrainingAlgorithm.cs";

    private static IEnumerable<string> Projects => Source.Projects;

    [TestCaseSource(nameof(Projects))]
    public void The_folders_of_a_project_form_no_circle(string project)
    {
        var compilation = Source.Of(project).Compilation;
        var filesAndPages = compilation.SyntaxTrees.Where(file => Source.FindFolder(file) != "obj");

        Assert.That(string.Join('\n', FindCircles(compilation, [.. filesAndPages])), Is.Empty);
    }

    [Test]
    public void No_file_outside_its_folder_asks_for_a_training_algorithm()
    {
        var compilation = Source.Of("Learning").Compilation;

        var questions =
            from file in compilation.SyntaxTrees
            let model = compilation.GetSemanticModel(file)
            from name in file.GetRoot().DescendantNodes().OfType<IdentifierNameSyntax>()
            where name.Parent
                is PatternSyntax or CastExpressionSyntax or BinaryExpressionSyntax or TypeOfExpressionSyntax
            let type = model.GetSymbolInfo(name).Symbol as INamedTypeSymbol
            where IsAlgorithm(type?.BaseType)
            where Source.FindFolder(type!.Locations[0].SourceTree!) != Source.FindFolder(file)
            select file.FilePath;

        Assert.That(questions.Distinct(), Is.EqualTo([ListOfAlgorithms]));
    }

    [TestCase("Trainer? Field;")]
    [TestCase("int Read() => Trainer.Constant;")]
    [TestCase("Func<object> Make() => () => new global::Sample.Trainer();")]
    [TestCase("int Extend() => 1.Twice();")]
    public void A_circle_without_a_using_is_found(string member)
    {
        var outer = Source.Parse("Trainer.cs", """
            namespace Sample;
            class Trainer { public const int Constant = 1; Programs.Choice? Choice; }
            static class Numbers { public static int Twice(this int number) => 2 * number; }
            """);
        var inner = Source.Parse("Programs/Choice.cs", $"namespace Sample.Programs; class Choice {{ {member} }}");

        var circles = FindCircles(Source.Compile("Sample", [outer, inner]), [outer, inner]);

        Assert.That(circles, Has.Some.StartsWith("Programs -> .: Programs/Choice.cs uses"));
    }

    // One line for each arrow between folders that lies on a circle, with the uses that make it.
    private static List<string> FindCircles(CSharpCompilation compilation, ImmutableArray<SyntaxTree> files)
    {
        var errors = compilation.GetDeclarationDiagnostics().Where(found => found.Severity == DiagnosticSeverity.Error);
        Assert.That(errors, Is.Empty, "A name that the compiler cannot resolve could hide a circle.");

        var uses = files.AsParallel().SelectMany(file => ListUses(compilation, file, files)).Distinct().ToList();
        var arrows = uses.ToLookup(use => use.From, use => use.To);
        return
        [
            .. from use in uses
               where Reaches(arrows, use.To, use.From, [])
               group use.Text by $"{use.From} -> {use.To}" into arrow
               orderby arrow.Count()
               select $"{arrow.Key}: {string.Join("; ", arrow.Order().Take(4))} ({arrow.Count()} uses)",
        ];
    }

    private static bool Reaches(ILookup<string, string> arrows, string from, string to, HashSet<string> seen) =>
        from == to || (seen.Add(from) && arrows[from].Any(next => Reaches(arrows, next, to, seen)));

    private static IEnumerable<Use> ListUses(
        CSharpCompilation compilation, SyntaxTree file, ImmutableArray<SyntaxTree> written)
    {
        var model = compilation.GetSemanticModel(file);
        foreach (var name in file.GetRoot().DescendantNodes().OfType<SimpleNameSyntax>())
        {
            var type = FindType(model, name);
            var used = type?.Locations.Select(place => place.SourceTree).FirstOrDefault(written.Contains!);
            if (used is null || Source.FindFolder(used) == Source.FindFolder(file))
                continue;
            if (!IsAlgorithmSettings(used))
                yield return new Use(
                    Source.FindFolder(file), Source.FindFolder(used), $"{file.FilePath} uses {type!.Name}");
        }
    }

    // An algorithm's settings are stored with its steps, but the list of algorithms must be able to name them.
    private static bool IsAlgorithmSettings(SyntaxTree file) =>
        Regex.IsMatch(file.FilePath, @"^(FedAvg|FedSgd|Scaffold|DpSgd|DpAuto|Newton)/\w+Settings\.cs$");

    private static bool IsAlgorithm(INamedTypeSymbol? type) =>
        type is not null && (type.Name == "TrainingAlgorithm" || IsAlgorithm(type.BaseType));

    // Namespaces and anonymous types belong to no single file.
    private static INamedTypeSymbol? FindType(SemanticModel model, SimpleNameSyntax name)
    {
        var meaning = model.GetSymbolInfo(name);
        var symbol = meaning.Symbol ?? meaning.CandidateSymbols.FirstOrDefault();
        var type = symbol as INamedTypeSymbol ?? symbol?.ContainingType;
        return type is { IsAnonymousType: false } ? type.OriginalDefinition : null;
    }

    private sealed record Use(string From, string To, string Text);
}
