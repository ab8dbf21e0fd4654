using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace FedActors.Structure.Tests;

/// <summary>A reader must be able to keep a method in her head. No method is excepted.</summary>
public sealed class SizeTests
{
    private const int MaxLines = 70;
    private const int MaxBranches = 20;

    [TestCaseSource(typeof(Source), nameof(Source.Projects))]
    public void No_method_has_more_than_70_lines_or_20_branches(string project)
    {
        Assert.That(string.Join('\n', Source.Of(project).Files.SelectMany(FindLargeMethods)), Is.Empty);
    }

    [TestCase("_ = 0;\n", MaxLines - 1)]
    [TestCase("if (a) return;", MaxBranches + 1)]
    [TestCase("_ = a ? 1 : 2;", MaxBranches + 1)]
    [TestCase("_ = a && a;", MaxBranches + 1)]
    [TestCase("Action run = () => { while (a) { } };", MaxBranches + 1)]
    public void The_first_line_or_branch_beyond_the_limit_is_found(string statement, int tooMany)
    {
        Assert.That(FindLargeMethods(Repeat(statement, tooMany - 1)), Is.Empty);
        Assert.That(FindLargeMethods(Repeat(statement, tooMany)), Is.Not.Empty);
    }

    private static SyntaxTree Repeat(string statement, int times) => Source.Parse(
        "Sample.cs", $"class Sample {{ void Run(bool a) {{\n{string.Concat(Enumerable.Repeat(statement, times))}}} }}");

    // Local functions and lambdas count as part of their method.
    private static IEnumerable<string> FindLargeMethods(SyntaxTree file) =>
        from method in file.GetRoot().DescendantNodes()
        where method is BaseMethodDeclarationSyntax or BasePropertyDeclarationSyntax && !IsList(method)
        let span = method.GetLocation().GetLineSpan()
        let lines = span.EndLinePosition.Line - span.StartLinePosition.Line + 1
        let branches = method.DescendantNodes().Count(IsBranch)
        where lines > MaxLines || branches > MaxBranches
        select $"{file.FilePath}:{span.StartLinePosition.Line + 1} has {lines} lines and {branches} branches";

    // A fixed list, such as that of all messages, is data.
    private static bool IsList(SyntaxNode member) =>
        member is PropertyDeclarationSyntax { Initializer.Value: CollectionExpressionSyntax };

    private static bool IsBranch(SyntaxNode node) => node.Kind()
        is SyntaxKind.IfStatement or SyntaxKind.ConditionalExpression or SyntaxKind.CatchClause
        or SyntaxKind.ForStatement or SyntaxKind.ForEachStatement or SyntaxKind.ForEachVariableStatement
        or SyntaxKind.WhileStatement or SyntaxKind.DoStatement
        or SyntaxKind.SwitchSection or SyntaxKind.SwitchExpressionArm
        or SyntaxKind.LogicalAndExpression or SyntaxKind.LogicalOrExpression or SyntaxKind.CoalesceExpression;
}
