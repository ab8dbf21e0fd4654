using System.Collections;
using System.Reflection;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Exchanges;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;
using FedActors.Protocol.SecureSum;

namespace FedActors.Protocol.Tests.SecureSum;

/// <summary>Secrets appear in no message and no text, and are wiped in time.</summary>
public sealed class SecretsTests
{
    private const BindingFlags Private = BindingFlags.NonPublic | BindingFlags.Instance;

    private static readonly Type[] SecretTypes =
    [
        typeof(SecretBuffer), typeof(SecretKey), typeof(HybridKey), typeof(SigningKey), typeof(JobKeys),
        typeof(KeyExchange), typeof(KeyGeneration), typeof(AttemptKeys), typeof(GuardedAttempt),
    ];

    [Test]
    public void No_secret_type_offers_its_content_to_a_serializer_or_a_log([ValueSource(nameof(SecretTypes))] Type type)
    {
        Assert.That(type.GetInterfaces(), Is.EqualTo(new[] { typeof(IDisposable) }));
        Assert.That(type.GetMethod("<Clone>$"), Is.Null, "not a record: those print and compare their content");
        Assert.That(type.GetFields().Where(field => !field.IsLiteral), Is.Empty);
        Assert.That(type.GetProperties().Select(property => property.PropertyType),
            Has.None.EqualTo(typeof(byte[])).And.None.EqualTo(typeof(ByteString)), "no serializer can take a span");
        Assert.That(type.GetMethod("ToString", [])!.DeclaringType, Is.EqualTo(type));
    }

    [Test]
    public void No_message_can_carry_a_secret_or_an_object()
    {
        var reached = new HashSet<Type>();
        foreach (var message in typeof(IWireMessage).Assembly.GetTypes().Where(typeof(IWireMessage).IsAssignableFrom))
            Visit(message);

        Assert.That(reached, Does.Contain(typeof(KeyEnvelope)).And.Not.Contain(typeof(object)));
        Assert.That(reached.Intersect(SecretTypes), Is.Empty);

        void Visit(Type type)
        {
            if (!reached.Add(type))
                return;
            var properties = type.GetProperties().Where(property => property.CanWrite);
            foreach (var part in properties.Select(property => property.PropertyType).Concat(type.GenericTypeArguments))
                Visit(part);
        }
    }

    [Test]
    public void A_used_link_is_wiped_and_so_are_the_seeds_after_an_upload()
    {
        using var consortium = new Consortium(3);
        var id = consortium.Ids[0];
        var keysBefore = ListKeys(consortium.Generations[id]).ToList();

        var play = new GuardedPlay(consortium);
        var usedLinks = keysBefore.Except(ListKeys(consortium.Generations[id])).ToList();
        var seeds = ListKeys(play.Attempts[id]).Except(ListKeys(consortium.Generations[id])).ToList();
        Assert.That(usedLinks.Select(IsWiped), Is.EqualTo([true, true]));
        Assert.That(seeds.Select(IsWiped), Has.Exactly(6).Items.And.All.False);

        play.Upload(id, consortium.Ids);
        Assert.That(seeds.Select(IsWiped), Is.All.True);
    }

    // Finds the keys that an object holds by their type, however its fields are named and nested.
    private static IEnumerable<SecretKey> ListKeys(object? owner) => owner switch
    {
        SecretKey key => [key],
        IDictionary dictionary => dictionary.Values.Cast<object>().SelectMany(ListKeys),
        IDisposable => ListFields(owner).SelectMany(ListKeys),
        _ => [],
    };

    private static bool IsWiped(SecretKey key) =>
        ListFields(ListFields(key).OfType<SecretBuffer>().Single()).OfType<byte[]>().Single().All(one => one == 0);

    private static IEnumerable<object?> ListFields(object owner) =>
        owner.GetType().GetFields(Private).Select(field => field.GetValue(owner));
}
