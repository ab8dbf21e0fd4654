using System.Reflection;
using FedActors.Analyses;
using FedActors.Core.Results;
using FedActors.Core.Settings;
using FedActors.Core.Steps;
using FedActors.Learning.Export;
using FedActors.Learning.Models;
using FedActors.Learning.Plans;
using FedActors.Learning.Training;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace FedActors.Structure.Tests;

/// <summary>
/// Training is an analysis like the others. Outside Learning and the catalogue, no code uses a type of training, or
/// tests for one analysis. It asks what a result contains, or what a job's model can do. The compiler resolves each
/// name, so the test also sees a member that is reached through another one, and the code of Razor pages.
/// </summary>
[Category("Slow")]
public sealed class AnalysisTests
{
    private static readonly Assembly Learning = typeof(TrainKind).Assembly;

    private static readonly HashSet<string> Keys = [.. AnalysisCatalog.BuiltIn.Kinds.Select(kind => kind.Name)];

    private static readonly HashSet<string> TypesOfAnalyses = [.. ListTypes().Select(type => type.FullName!)];

    // Analyses holds only the catalogue.
    private static IEnumerable<string> Projects => Source.Projects.Except(["Learning", "Analyses"]);

    [TestCaseSource(nameof(Projects))]
    public void No_code_outside_Learning_uses_a_type_of_training_or_tests_for_one_analysis(string project)
    {
        Assert.That(FindUses(Source.Of(project).Compilation), Is.Empty);
    }

    [Test]
    public void The_types_of_training_are_found_from_its_job_and_its_settings()
    {
        string[] known =
        [
            "TrainingPlan", "ModelPlan", "ModelKind", "TrainKind", "TrainSettings", "TrainingAlgorithm",
            "DpAutoSettings", "EvaluationPlan", "SurvivalKind", "RegressionSettings",
        ];

        Assert.That(ListTypes().Select(type => type.Name), Is.SupersetOf(known));
    }

    [TestCase("run.Model is TrainingPlan")]
    [TestCase("trained.Model.Classes")]
    [TestCase("trained is { Model.IsScript: true }")]
    [TestCase("TrainKind.Key")]
    [TestCase("own is TrainSettings")]
    [TestCase("result.Analysis == \"survival\"")]
    [TestCase("result is { Analysis: not (\"other\" or \"describe\") }")]
    [TestCase("result.Analysis switch { JobSettings.DefaultAnalysis => 1, _ => 2 }")]
    [TestCase("result.Analysis.Equals(\"validate\")")]
    [TestCase("new[] { \"regression\" }.Contains(result.Analysis)")]
    public void A_planted_use_is_found(string expression)
    {
        Assert.That(FindUses(Plant(expression)), Is.Not.Empty);
    }

    [TestCase("run.Model is ITableModel { Metadata.Script: not null }")]
    [TestCase("trained.Metadata.Classes")]
    [TestCase("result.Analysis + \"describe\"")]
    public void A_question_about_content_is_allowed(string expression)
    {
        Assert.That(FindUses(Plant(expression)), Is.Empty);
    }

    private static CSharpCompilation Plant(string expression)
    {
        Type[] used =
        [
            typeof(TrainKind), typeof(TrainingPlan), typeof(ITableModel), typeof(TrainedModel), typeof(JobResult),
            typeof(AnalysisRun), typeof(JobSettings),
        ];
        var file = Source.Parse("Sample.cs", $$"""
            class Sample
            {
                object Ask(AnalysisRun run, TrainedModel trained, JobResult result, object own) => {{expression}};
            }
            """);
        var usings = used.Select(type => $"global using {type.Namespace};").Distinct();
        var compilation = Source.Compile("Sample", [file], string.Concat(usings));
        Assert.That(compilation.GetDiagnostics().Where(one => one.Severity == DiagnosticSeverity.Error), Is.Empty);
        return compilation;
    }

    // Each analysis with its settings. Then the job of a training, its parts, their choices, and all subtypes.
    private static Type[] ListTypes()
    {
        var kinds = AnalysisCatalog.BuiltIn.Kinds.SelectMany(kind => new[] { kind.GetType(), kind.SettingsType });
        var ofJob = typeof(TrainingPlan).GetConstructors().Single().GetParameters().Select(part => part.ParameterType);
        List<Type> parts =
            [typeof(TrainingPlan), typeof(ModelSettings), .. ofJob.Where(one => one.Assembly == Learning)];
        var choices = parts.SelectMany(part => part.GetProperties()
            .Select(property => property.PropertyType).Where(type => type.IsEnum && type.Namespace == part.Namespace));
        var subtypes = Learning.GetTypes().Where(type => parts.Exists(type.IsSubclassOf));
        return [.. kinds, .. parts, .. choices, .. subtypes];
    }

    private static List<string> FindUses(CSharpCompilation compilation) =>
    [
        .. from file in compilation.SyntaxTrees.AsParallel()
           let model = compilation.GetSemanticModel(file)
           from node in file.GetRoot().DescendantNodes().OfType<ExpressionSyntax>()
           where UsesType(model, node) || TestsForKey(model, node)
           select $"{file.FilePath}: {node}",
    ];

    private static bool UsesType(SemanticModel model, ExpressionSyntax node)
    {
        if (node is not SimpleNameSyntax)
            return false;
        var symbol = model.GetSymbolInfo(node).Symbol;
        var type = symbol as INamedTypeSymbol ?? symbol?.ContainingType;
        if (type is null || !TypesOfAnalyses.Contains($"{type.ContainingNamespace}.{type.MetadataName}"))
            return false;
        // The folder of an analysis reads its own settings.
        var folder = Source.FindFolder(node.SyntaxTree);
        return !type.Locations.Any(place => place.SourceTree is { } file && Source.FindFolder(file) == folder);
    }

    private static bool TestsForKey(SemanticModel model, ExpressionSyntax node) =>
        IsCompared(node) && model.GetConstantValue(node).Value is string text && Keys.Contains(text);

    private static bool IsCompared(ExpressionSyntax node) => node.Parent switch
    {
        BinaryExpressionSyntax comparison => comparison.OperatorToken.Text is "==" or "!=" or "is",
        ConstantPatternSyntax or CaseSwitchLabelSyntax => true,
        ArgumentSyntax or InitializerExpressionSyntax or ExpressionElementSyntax =>
            node.Ancestors().OfType<InvocationExpressionSyntax>().FirstOrDefault()?.Expression
                is MemberAccessExpressionSyntax { Name.Identifier.Text: "Equals" or "Contains" },
        _ => false,
    };
}
