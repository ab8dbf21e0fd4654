using FedActors.Protocol.Machines;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace FedActors.Structure.Tests;

/// <summary>A machine lies beside its actor, so no project boundary keeps it pure. This test does.</summary>
[Category("Slow")]
public sealed class PurityTests
{
    // The documentation ids of clocks, random numbers, files and threads. The analyzer reads the same list.
    private static readonly string[] Banned =
    [
        .. File.ReadLines(Path.Combine(Checkout.Root, "src", "BannedSymbols.txt")).Select(line => line.Split(';')[0]),
    ];

    [TestCase("Hub",
        "AggregatorMachine CoordinatorMachine GatewayMachine LeaderMachine SchedulerMachine SupervisorMachine")]
    [TestCase("Hospital", "ConnectionMachine HospitalMachine")]
    public void A_machine_and_all_that_it_uses_have_no_actor_clock_or_disk(string project, string expected)
    {
        var compilation = Source.Of(project).Compilation;
        var machines = FindMachines(compilation);

        Assert.That(machines.Select(machine => machine.Name), Is.EquivalentTo(expected.Split(' ')));
        Assert.That(FindImpurities(compilation, machines), Is.Empty);
    }

    [TestCase("DateTime.UtcNow")]
    [TestCase("File.Exists(\"\")")]
    [TestCase("Akka.Actor.ActorRefs.Nobody")]
    public void An_impurity_is_found_also_in_a_helper(string expression)
    {
        var file = Source.Parse("Machine.cs", $$"""
            using FedActors.Protocol.Machines;
            class Machine : StateMachine { protected override void React(object input, Peer sender) => Helper.Look(); }
            static class Helper { public static object Look() => {{expression}}; }
            """);
        var compilation = Source.Compile("Sample", [file]);

        Assert.That(FindImpurities(compilation, FindMachines(compilation)), Is.Not.Empty);
    }

    private static List<INamedTypeSymbol> FindMachines(CSharpCompilation compilation) =>
    [
        .. compilation.GetSymbolsWithName(_ => true, SymbolFilter.Type).OfType<INamedTypeSymbol>()
            .Where(type => type.BaseType?.Name == nameof(StateMachine)),
    ];

    private static SortedSet<string> FindImpurities(CSharpCompilation compilation, List<INamedTypeSymbol> machines)
    {
        var found = new SortedSet<string>();
        var seen = new HashSet<ISymbol>(machines, SymbolEqualityComparer.Default);
        var open = new Queue<INamedTypeSymbol>(machines);
        while (open.TryDequeue(out var type))
        {
            foreach (var used in ListUsed(compilation, type))
            {
                var owner = (used as INamedTypeSymbol ?? used.ContainingType)?.OriginalDefinition;
                if (owner is null || owner.IsAnonymousType)
                    continue;
                if (IsImpure(used, owner))
                    found.Add($"{type.Name} uses {used}");
                else if (!owner.DeclaringSyntaxReferences.IsEmpty && seen.Add(owner))
                    open.Enqueue(owner);
            }
        }
        return found;
    }

    private static IEnumerable<ISymbol> ListUsed(CSharpCompilation compilation, INamedTypeSymbol type) =>
        from declaration in type.DeclaringSyntaxReferences
        let model = compilation.GetSemanticModel(declaration.SyntaxTree)
        from name in declaration.GetSyntax().DescendantNodes().OfType<SimpleNameSyntax>()
        let symbol = model.GetSymbolInfo(name).Symbol
        where symbol is not null
        select symbol;

    private static bool IsImpure(ISymbol used, INamedTypeSymbol owner) =>
        owner.ContainingAssembly.Name.StartsWith("Akka", StringComparison.Ordinal)
        || Banned.Contains(used.GetDocumentationCommentId())
        || Banned.Contains(owner.GetDocumentationCommentId());
}
