using System.Reflection;
using System.Runtime.Serialization;
using CsCheck;
using FedActors.Hub.Cluster;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Faults;
using FedActors.Protocol.SecureSum;
using static FedActors.Hub.SecureAggregators.AggregationProtocol;

namespace FedActors.Hub.Tests.Cluster;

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

    [TestCaseSource(typeof(HostilePayloads), nameof(HostilePayloads.ListCases))]
    public void Anything_but_a_control_message_is_refused_and_never_instantiated(byte[] payload)
    {
        var before = GC.GetAllocatedBytesForCurrentThread();

        Assert.That(ControlSerializer.TryRead(payload, out var message, out var reason), Is.False, $"{message}");

        Assert.That(GC.GetAllocatedBytesForCurrentThread() - before, Is.LessThan(1 << 20),
            "A declared length must not cause a large allocation.");
        Assert.That(reason, Is.Not.Empty);
        Assert.That(HostilePayloads.Gadget.Effects, Is.Zero);
    }

    [Test]
    public void Bytes_that_are_damaged_are_refused_or_read_as_a_valid_message()
    {
        var bytes = ControlSerializer.Write(new SumRefused(Round, JobFaults.TooFewHospitals, "It is away."));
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
        var message =
            new SumRefused(Round, JobFaults.TooFewHospitals, new string('x', ControlSerializer.MaxMessageBytes));

        Assert.That(() => ControlSerializer.Write(message), Throws.InstanceOf<SerializationException>());
        Assert.That(ControlSerializer.TryRead(HostilePayloads.AsAnAttacker(message), out _, out _), Is.False);
    }

    /// <summary>Only <see cref="WireSerializer"/> reads messages from a hospital's connection.</summary>
    [Test]
    public void Control_messages_from_a_hospital_are_refused() =>
        Assert.That(() => WireSerializer.Read(
            ControlSerializer.Manifest, ControlSerializer.Write(new SumRequested(Round, Group: 0))),
            Throws.InstanceOf<SerializationException>());
}
