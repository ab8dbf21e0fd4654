using System.Reflection;
using System.Runtime.Serialization;
using CsCheck;
using FedActors.Core.Faults;
using FedActors.Hub.Cluster;
using FedActors.Node.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;
using FedActors.Runtime.Transport;
using Hyperion;
using static FedActors.Hub.Adding.SupervisionProtocol;

namespace FedActors.Actors.Tests.Transport;

/// <summary>
/// Hyperion creates any type that a payload names. These tests serialize with all types allowed, as an attacker would.
/// </summary>
public sealed class ControlSerializerTests
{
    private static readonly RoundId Round = new("job", 3, 1);

    private static readonly Type[] Messages =
    [
        .. typeof(IControlMessage).DeclaringType!.GetNestedTypes()
            .Where(type => !type.IsInterface && typeof(IControlMessage).IsAssignableFrom(type)),
    ];

    [TestCaseSource(nameof(Messages))]
    public void A_control_message_reads_back_as_it_was_written(Type type) =>
        Samples.Of(type).Select(made => (IControlMessage)made).Where(message => message.IsValid()).Sample(
            message => ControlSerializer.TryRead(ControlSerializer.Write(message), out var read, out _)
                && message.Equals(read), iter: 50);

    /// <summary>So no payload nests deeper than these records, and none holds an object,
    /// a list or a delegate.</summary>
    [Test]
    public void Only_control_messages_and_their_plain_values_can_be_deserialized()
    {
        HashSet<Type> within = [];
        foreach (var message in Messages)
            Enter(message, []);

        Assert.That(ControlSerializer.Types, Is.EquivalentTo(within));

        void Enter(Type type, Type[] above)
        {
            Assert.That(type.IsSealed, Is.True, $"{type} must be sealed.");
            Assert.That(above, Has.No.Member(type), $"{type} must not contain itself.");
            within.Add(type);
            if (type.IsEnum)
                return;
            foreach (var field in type.GetFields(BindingFlags.Instance | BindingFlags.NonPublic | BindingFlags.Public))
            {
                if (field.FieldType != typeof(int) && field.FieldType != typeof(string))
                    Enter(field.FieldType, [.. above, type]);
            }
        }
    }

    /// <summary>Payloads that must never be deserialized. Other tests also send them.</summary>
    internal static IEnumerable<byte[]> HostilePayloads => Hostile().Select(data => (byte[])data.Arguments[0]!);

    private static IEnumerable<TestCaseData> Hostile()
    {
        yield return new TestCaseData(AsAnAttacker(new Gadget())).SetArgDisplayNames("a foreign class");
        yield return new TestCaseData(AsAnAttacker((Action)Gadget.Fire)).SetArgDisplayNames("a delegate");
        yield return new TestCaseData(AsAnAttacker(new FileInfo("file"))).SetArgDisplayNames("a file");
        yield return new TestCaseData(AsAnAttacker(typeof(FileInfo))).SetArgDisplayNames("a type");
        yield return new TestCaseData(AsAnAttacker(new List<object> { new Gadget() })).SetArgDisplayNames("a list");
        yield return new TestCaseData(AsAnAttacker(new GiveUp[] { new(Round, new("a")) })).SetArgDisplayNames("an array");
        yield return new TestCaseData(AsAnAttacker(Round)).SetArgDisplayNames("part of a message");
        yield return new TestCaseData(AsAnAttacker("text")).SetArgDisplayNames("a text");
        yield return new TestCaseData(Nested(100_000)).SetArgDisplayNames("nested without end");
        yield return new TestCaseData(Nested(500)).SetArgDisplayNames("nested, within the limit");
        // The first payload claims two billion numbers. The second claims a type name of a billion characters.
        yield return new TestCaseData((byte[])[252, 13, 0xC7, 0xFF, 0xFF, 0x7F]).SetArgDisplayNames("a fake length");
        yield return new TestCaseData((byte[])[255, 0, 0, 0, 64, 1]).SetArgDisplayNames("a fake length of a name");
        // The reason has one character, but claims to have a billion.
        yield return new TestCaseData((byte[])
            [.. AsAnAttacker(new SumRefused(Round, NodeFaults.PortInUse, "x"))[..^2], 255, 0, 0, 0, 64, 1])
            .SetArgDisplayNames("a fake length of a text");
        yield return new TestCaseData((byte[])[.. AsAnAttacker(new GiveUp(Round, new("a"))), 0])
            .SetArgDisplayNames("a message and more");
        yield return new TestCaseData(Array.Empty<byte>()).SetArgDisplayNames("nothing");
        yield return new TestCaseData(AsAnAttacker(new SessionDurable(Round))[..^3]).SetArgDisplayNames("cut short");
        // These messages hold invalid values.
        yield return new TestCaseData(AsAnAttacker(new SessionDurable(null!))).SetArgDisplayNames("no round");
        yield return new TestCaseData(AsAnAttacker(new SessionDurable(Round with { Round = 0 })))
            .SetArgDisplayNames("round 0");
        yield return new TestCaseData(AsAnAttacker(new GiveUp(Round, default))).SetArgDisplayNames("no hospital");
        yield return new TestCaseData(AsAnAttacker(new HospitalOut(Round, new("a"), (DropReason)99, "")))
            .SetArgDisplayNames("no reason");
        yield return new TestCaseData(AsAnAttacker(new SumRefused(Round, 0, ""))).SetArgDisplayNames("no number");
    }

    [TestCaseSource(nameof(Hostile))]
    public void Anything_but_a_control_message_is_refused_and_never_instantiated(byte[] payload)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();

        Assert.That(ControlSerializer.TryRead(payload, out var message, out var reason), Is.False, $"{message}");

        Assert.That(GC.GetAllocatedBytesForCurrentThread() - before, Is.LessThan(1 << 20),
            "A declared length must not cause a large allocation.");
        Assert.That(reason, Is.Not.Empty);
        Assert.That(Gadget.Effects, Is.Zero);
    }

    [Test]
    public void Bytes_that_are_damaged_are_refused_or_read_as_a_valid_message()
    {
        var bytes = ControlSerializer.Write(new HospitalOut(Round, new("berlin"), DropReason.Silent, "It is away."));
        Gen.Select(Gen.Int[0, bytes.Length - 1], Gen.Byte).Sample((at, value) =>
        {
            var damaged = (byte[])bytes.Clone();
            damaged[at] = value;
            return !ControlSerializer.TryRead(damaged, out var read, out _) || ((IControlMessage)read).IsValid();
        }, iter: 2_000);
    }

    [Test]
    public void A_message_beyond_the_limit_is_refused_at_both_ends()
    {
        var message = new SumRefused(Round, NodeFaults.PortInUse, new string('x', ControlSerializer.MessageBytes));

        Assert.That(() => ControlSerializer.Write(message), Throws.InstanceOf<SerializationException>());
        Assert.That(ControlSerializer.TryRead(AsAnAttacker(message), out _, out _), Is.False);
    }

    /// <summary>Only <see cref="WireSerializer"/> reads messages from a hospital's connection.</summary>
    [Test]
    public void Control_messages_from_a_hospital_are_refused() =>
        Assert.That(() => WireSerializer.Read(
            ControlSerializer.Manifest, ControlSerializer.Write(new GiveUp(Round, new HospitalId("berlin")))),
            Throws.InstanceOf<SerializationException>());

    // A link ends with a 0 byte if its next link is null. Repeating the bytes before that 0 nests the links.
    private static byte[] Nested(int links)
    {
        var link = AsAnAttacker(new Chain())[..^1];
        return [.. Enumerable.Repeat(link, links).SelectMany(one => one), 0];
    }

    private static byte[] AsAnAttacker(object payload)
    {
        using var stream = new MemoryStream();
        new Serializer(new SerializerOptions(
            versionTolerance: false, preserveObjectReferences: false, surrogates: [], serializerFactories: null,
            knownTypes: null, ignoreISerializable: true, packageNameOverrides: null, disallowUnsafeTypes: false,
            DisabledTypeFilter.Instance)).Serialize(payload, stream);
        return stream.ToArray();
    }

    /// <summary>Has a side effect when it is created or called.</summary>
    public sealed class Gadget
    {
        public static int Effects { get; private set; }

        public static void Fire() => Effects++;
    }

    public sealed class Chain
    {
        public Chain? Next { get; init; }
    }
}
