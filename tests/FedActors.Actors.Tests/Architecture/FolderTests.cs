using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace FedActors.Actors.Tests.Architecture;

/// <summary>
/// Checks that the folders of a project form no circle. The compiler says where each name is declared. So the test
/// also sees names that need no using, and constants that leave no trace in an assembly.
/// </summary>
[Category("Slow")]
public sealed class FolderTests
{
    private const string ImplicitUsings = """
        global using System;
        global using System.Collections.Generic;
        global using System.IO;
        global using System.Linq;
        global using System.Net.Http;
        global using System.Threading;
        global using System.Threading.Tasks;
        """;

    // Source generators do not run here, so their partial methods have no body.
    private const string MissingBody = "CS8795";

    // "." is the project's own folder.
    [TestCase("FedActors.Core", "FedActors.Core",
        "Faults Numerics Identity Jobs Privacy Aggregation SecureAggregation Evaluation Studies Rounds Approvals "
            + "Machines Hub Hospital")]
    [TestCase("FedActors.Analyses", "FedActors.Analyses",
        "Numerics Tables Formulas Models Groups Checks Describe Training Regression Survival Validation Export .")]
    [TestCase("FedActors.Data", "FedActors.Data", "Queries Drafting Programs .")]
    [TestCase("FedActors.Actors", "FedActors.Actors",
        "Configuration Logs Storage Site . Membership Transport Api Operations Backups")]
    [TestCase("FedActors.Node", "fedactors-node", "Officer Roles Monitoring Management Consoles Hosting .")]
    public void Each_folder_uses_only_the_folders_before_it(string project, string assembly, string order)
    {
        var source = Path.Combine(Checkout.Root, "src", project);
        var files = ProjectTests.FindFiles(source, "*.cs")
            .Select(file => Parse(Path.GetRelativePath(source, file), File.ReadAllText(file))).ToList();

        Assert.That(files.Select(FindFolder).Distinct(), Is.EquivalentTo(order.Split(' ')));
        Assert.That(string.Join('\n', FindBackwardUses(assembly, files, order.Split(' '))), Is.Empty);
    }

    [TestCase("Trainer? Field;")]
    [TestCase("int Read() => Trainer.Constant;")]
    [TestCase("Func<object> Make() => () => new global::Sample.Trainer();")]
    [TestCase("int Extend() => 1.Twice();")]
    public void A_circle_without_a_using_is_found(string member)
    {
        var outer = Parse("Trainer.cs", """
            namespace Sample;
            class Trainer { public const int Constant = 1; Programs.Choice? Choice; }
            static class Numbers { public static int Twice(this int number) => 2 * number; }
            """);
        var inner = Parse("Programs/Choice.cs", $"namespace Sample.Programs; class Choice {{ {member} }}");

        Assert.That(FindBackwardUses("Sample", [outer, inner], ["Programs", "."]),
            Is.Not.Empty.And.All.StartsWith("Programs/Choice.cs uses"));
    }

    private static SortedSet<string> FindBackwardUses(string assembly, List<SyntaxTree> files, string[] order)
    {
        var compilation = Compile(assembly, files);
        var found = new SortedSet<string>();
        foreach (var file in files)
        {
            var later = order.SkipWhile(folder => folder != FindFolder(file)).Skip(1).ToHashSet();
            var model = compilation.GetSemanticModel(file);
            foreach (var name in file.GetRoot().DescendantNodes().OfType<SimpleNameSyntax>())
            {
                if (FindDeclaration(model, name) is { } used && later.Contains(FindFolder(used)))
                    found.Add($"{file.FilePath} uses {name} of {used.FilePath}");
            }
        }
        return found;
    }

    // Null for a name from another assembly. Namespaces and anonymous types belong to no single file.
    private static SyntaxTree? FindDeclaration(SemanticModel model, SimpleNameSyntax name)
    {
        var meaning = model.GetSymbolInfo(name);
        var symbol = meaning.Symbol ?? meaning.CandidateSymbols.FirstOrDefault();
        var type = symbol as INamedTypeSymbol ?? symbol?.ContainingType;
        if (type is null || type.IsAnonymousType)
            return null;
        return type.OriginalDefinition.Locations.FirstOrDefault()?.SourceTree;
    }

    private static CSharpCompilation Compile(string assembly, List<SyntaxTree> files)
    {
        var references = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(file => Path.GetFileNameWithoutExtension(file) != assembly)
            .Select(file => MetadataReference.CreateFromFile(file));
        var compilation = CSharpCompilation.Create(assembly, [.. files, Parse("Usings.cs", ImplicitUsings)], references,
            new CSharpCompilationOptions(OutputKind.ConsoleApplication, allowUnsafe: true));
        var errors = compilation.GetDeclarationDiagnostics()
            .Where(found => found.Severity == DiagnosticSeverity.Error && found.Id != MissingBody);
        Assert.That(errors, Is.Empty, "A name that the compiler cannot resolve could hide a circle.");
        return compilation;
    }

    private static SyntaxTree Parse(string path, string text) =>
        CSharpSyntaxTree.ParseText(text, path: path.Replace('\\', '/'));

    private static string FindFolder(SyntaxTree file) => file.FilePath.Split('/') is [var top, _, ..] ? top : ".";
}
