using FedActors.Protocol.Machines;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace FedActors.Structure.Tests;

/// <summary>The fault simulator runs machines, and no actors. So an actor must not keep much state itself.</summary>
[Category("Slow")]
public sealed class ActorTests
{
    private const int MaxMutableFields = 3;

    // Each has a reason why its state is no part of the protocol.
    private static readonly Dictionary<string, string> Exceptions = new()
    {
        ["JobFollower"] = "It only collects the news of a simulated job for the screen.",
    };

    [Test]
    public void An_actor_with_more_than_three_mutable_fields_hosts_a_machine()
    {
        var projects = Source.Projects.Select(Source.Of)
            .Where(source => source.Files.Any(file => $"{file}".Contains("using Akka", StringComparison.Ordinal)));

        var found = projects.SelectMany(source => FindStatefulActors(source.Compilation));

        Assert.That(found, Is.EquivalentTo(Exceptions.Keys));
    }

    [TestCase("int _d;", true)]
    [TestCase("int D { get; set; }", true)]
    [TestCase("readonly List<int> _d = [];", true)]
    [TestCase("readonly int _d;", false)]
    [TestCase("int _d; readonly FedActors.Protocol.Machines.StateMachine _machine;", false)]
    public void A_fourth_mutable_field_is_found(string member, bool isFound)
    {
        var file = Source.Parse("Actor.cs", $"class Actor : Akka.Actor.ReceiveActor {{ int _a, _b, _c; {member} }}");

        Assert.That(FindStatefulActors(Source.Compile("Sample", [file])).Any(), Is.EqualTo(isFound));
    }

    private static IEnumerable<string> FindStatefulActors(CSharpCompilation compilation) =>
        from type in compilation.GetSymbolsWithName(_ => true, SymbolFilter.Type).OfType<INamedTypeSymbol>()
        where Inherits(type, nameof(Akka.Actor.ActorBase))
        let fields = type.GetMembers().OfType<IFieldSymbol>().Where(field => !field.IsStatic && !IsOfAkka(field))
        where fields.Count(IsMutable) > MaxMutableFields && !HostsMachine(type, fields)
        select type.Name;

    private static bool HostsMachine(INamedTypeSymbol actor, IEnumerable<IFieldSymbol> fields) =>
        Inherits(actor, nameof(Infrastructure.Actors.MachineActor)) || Inherits(actor, "JournalingActor")
        || fields.Any(field => Inherits(field.Type, nameof(StateMachine)));

    // Akka sets these once.
    private static bool IsOfAkka(IFieldSymbol field) =>
        field.Type.Name is nameof(Akka.Actor.ITimerScheduler) or nameof(Akka.Actor.IStash);

    // A collection changes even in a read-only field.
    private static bool IsMutable(IFieldSymbol field) =>
        (!field.IsReadOnly && !field.Name.EndsWith(">P", StringComparison.Ordinal))
        || field.Type is { TypeKind: TypeKind.Class } type
            && $"{type.ContainingNamespace}" == "System.Collections.Generic";

    private static bool Inherits(ITypeSymbol? type, string name) =>
        type is not null && (type.Name == name || Inherits(type.BaseType, name));
}
