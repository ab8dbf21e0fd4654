using System.Collections;
using System.Collections.Immutable;
using System.Reflection;
using System.Text.RegularExpressions;
using Akka.Actor;
using FedActors.Hub.Coordinators;
using FedActors.Hub.RoundSupervisors;
using FedActors.Hub.Scheduling;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Messages;

namespace FedActors.Structure.Tests;

/// <summary>Checks the types that a message may contain, and the use of enums.</summary>
public sealed partial class MessageTests
{
    /// <summary>A new value gets the next free number, wherever it belongs. A range would then be wrong.</summary>
    [Test]
    public void No_code_asks_whether_an_enum_is_above_or_below_one_of_its_values()
    {
        var enums = typeof(Fault).Assembly.GetTypes().Concat(typeof(Coordinator).Assembly.GetTypes())
            .Where(type => type.IsEnum).SelectMany(type => Enum.GetNames(type).Select(name => $"{type.Name}.{name}"));

        var compared = Directory.GetFiles(Path.Combine(Checkout.Root, "src"), "*.cs", SearchOption.AllDirectories)
            .SelectMany(file => Compared().Matches(File.ReadAllText(file))).Select(match => match.Groups[1].Value);

        Assert.That(compared.Intersect(enums), Is.Empty);
    }

    [GeneratedRegex(@" [<>]=? (\w+\.\w+)")]
    private static partial Regex Compared();

    [Test]
    public void Messages_are_sealed_records_that_can_cross_a_network()
    {
        var messages = ListMessages(typeof(Fault).Assembly).Concat(typeof(SupervisionProtocol).GetNestedTypes())
            .Where(IsConcrete).ToList();

        Assert.That(messages, Does.Contain(typeof(RoundProtocol.Offered)));
        Assert.That(messages.SelectMany(FaultsOf), Is.Empty);
    }

    [Test]
    public void Every_type_in_a_message_or_an_event_of_the_hub_lies_in_Protocol_or_Hub()
    {
        Assembly[] own = [typeof(Fault).Assembly, typeof(Coordinator).Assembly];
        Type[] journals = [typeof(FederationEvent), typeof(RoundEvent), typeof(SchedulerEvent)];
        var roots = own.SelectMany(ListMessages).Concat(journals.SelectMany(journal => journal.GetNestedTypes()));

        var strangers = roots.Where(root => Reach(root, []).Any(type => !own.Contains(type.Assembly)));

        Assert.That(strangers, Is.Empty);
    }

    [TestCase(typeof(Bad.NotSealed), "not sealed")]
    [TestCase(typeof(Bad.NotARecord), "not a record")]
    [TestCase(typeof(Bad.Reference), "IActorRef")]
    [TestCase(typeof(Bad.Anything), "Object")]
    [TestCase(typeof(Bad.Mutable), "Double[]")]
    [TestCase(typeof(Bad.MutableList), "List`1")]
    [TestCase(typeof(Bad.ReadOnlyView), "IReadOnlyList`1")]
    [TestCase(typeof(Bad.LeakingMemory), "ReadOnlyMemory`1")]
    [TestCase(typeof(Bad.Settable), "can be set")]
    [TestCase(typeof(Bad.DeepInside), "IActorRef")]
    public void A_message_that_cannot_cross_a_network_is_found(Type message, string expected) =>
        Assert.That(FaultsOf(message), Has.Some.Contains(expected));

    [TestCase(typeof(Good.Plain))]
    [TestCase(typeof(Good.Collections))]
    public void A_message_that_can_cross_a_network_has_no_faults(
        Type message) => Assert.That(FaultsOf(message), Is.Empty);

    private static bool IsConcrete(Type type) => type is { IsInterface: false, IsEnum: false, IsAbstract: false };

    private static IEnumerable<Type> ListMessages(Assembly assembly) => assembly.GetTypes()
        .Where(type => type.Name.EndsWith("Protocol", StringComparison.Ordinal) && !type.IsNested)
        .SelectMany(protocol => protocol.GetNestedTypes());

    // Our own types among this one and its properties, at any depth.
    private static IEnumerable<Type> Reach(Type type, HashSet<Type> seen)
    {
        var own = Parts(type).Where(part => part.Namespace?.StartsWith("FedActors", StringComparison.Ordinal) == true);
        foreach (var part in own.Where(seen.Add))
        {
            yield return part;
            foreach (var inner in part.GetProperties().SelectMany(property => Reach(property.PropertyType, seen)))
                yield return inner;
        }
    }

    private static IEnumerable<string> FaultsOf(Type message)
    {
        if (!message.IsSealed)
            yield return $"{message.Name}: not sealed";
        if (message.GetMethod("PrintMembers", BindingFlags.NonPublic | BindingFlags.Instance) is null)
            yield return $"{message.Name}: not a record";
        foreach (var fault in FaultsWithin(message, message.Name, []))
            yield return fault;
    }

    private static IEnumerable<string> FaultsWithin(Type type, string path, HashSet<Type> seen)
    {
        if (!seen.Add(type))
            yield break;
        foreach (var property in type.GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .Where(property => property.GetIndexParameters().Length == 0))
        {
            var place = $"{path}.{property.Name}";
            if (property.SetMethod is { } set
                && !set.ReturnParameter.GetRequiredCustomModifiers().Any(modifier => modifier.Name == "IsExternalInit"))
                yield return $"{place}: can be set";
            foreach (var part in Parts(property.PropertyType))
            {
                if (part == typeof(object) || part.IsArray || typeof(IActorRef).IsAssignableFrom(part)
                    || typeof(Delegate).IsAssignableFrom(part)
                    || Generic(part) is var generic
                    && (generic == typeof(ReadOnlyMemory<>) || generic == typeof(Memory<>))
                    || IsMutableCollection(part))
                    yield return $"{place}: {part.Name}";
                else if (part.Assembly.GetName().Name!.StartsWith("FedActors", StringComparison.Ordinal)
                    && !part.IsEnum)
                    foreach (var fault in FaultsWithin(part, place, seen))
                        yield return fault;
            }
        }
    }

    /// <summary>The type itself and the types it is made of: those of an ImmutableArray, a dictionary,
    /// a nullable, a tuple.</summary>
    private static IEnumerable<Type> Parts(Type type) => type.GetGenericArguments().SelectMany(Parts).Prepend(type);

    // A read-only interface may still expose a collection that other code changes.
    private static bool IsMutableCollection(Type type) =>
        type != typeof(string) && typeof(IEnumerable).IsAssignableFrom(type)
        && type.Namespace is not ("System.Collections.Immutable" or "System.Collections.Frozen");

    private static Type? Generic(Type type) => type.IsGenericType ? type.GetGenericTypeDefinition() : null;

    private static class Good
    {
        public sealed record Plain(int Round, string? Reason, DateTimeOffset At, ReadOnlyFields Fields, Guid? Id);

        public sealed record Collections(
            ImmutableArray<byte> Bytes, ImmutableDictionary<string, ImmutableList<int>> Map);

        public readonly record struct ReadOnlyFields(long A, FaultNumber B);
    }

    private static class Bad
    {
        public record NotSealed(int Round);

        public sealed class NotARecord;

        public sealed record Reference(IActorRef Actor);

        public sealed record Anything(object Payload);

        public sealed record Mutable(double[] Weights);

        public sealed record MutableList(ImmutableArray<List<int>> Lists);

        public sealed record ReadOnlyView(IReadOnlyList<int> View);

        public sealed record LeakingMemory(ReadOnlyMemory<byte>? Bytes);

        public sealed record Settable
        {
            public int Round { get; set; }
        }

        public sealed record DeepInside(ImmutableArray<Reference> Inner);
    }
}
