using System.Runtime.CompilerServices;
using System.Runtime.Serialization;
using Akka.Actor;
using CsCheck;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;
using Google.Protobuf;

namespace FedActors.Infrastructure.Tests.Transport;

public sealed class WireSerializerTests : ActorTest
{
    private static readonly Type[] Messages =
    [
        .. typeof(IWireMessage).Assembly.GetTypes().Concat(typeof(SessionProtocol).Assembly.GetTypes())
            .Where(type => type is { IsAbstract: false, IsInterface: false }
                && typeof(IWireMessage).IsAssignableFrom(type)),
    ];

    [Test]
    public void Every_message_that_another_node_sends_or_gets_has_a_manifest() =>
        Assert.That(WireSchema.Records.Manifests.Values, Is.EquivalentTo(Messages),
            "A message without a line in WireSchema cannot leave its process.");

    [TestCaseSource(nameof(Messages))]
    public void A_message_reads_back_as_it_was_written(Type type) => Samples.Of(type).Sample(
        message =>
            Samples.Same(WireSerializer.Read(WireSerializer.ManifestOf(message), WireSerializer.Write(message)),
                message),
        iter: 50, print: message => Convert.ToHexStringLower(WireSerializer.Write(message)));

    /// <summary>Raise <see cref="ProtocolVersion.Current"/> for any change but a new optional field.</summary>
    [Test]
    public void Manifests_and_field_numbers_are_those_of_the_golden_file()
    {
        var schema = WireSchema.Records.Describe().ToArray();

        if (Environment.GetEnvironmentVariable("FEDACTORS_WRITE_REFERENCE") == "true")
            File.WriteAllLines(Beside("wire.golden.txt"), schema);
        Assert.That(File.ReadAllLines(Beside("wire.golden.txt")), Is.EqualTo(schema), string.Join('\n', schema));
    }

    [Test]
    public void Akka_uses_the_wire_serializer_for_every_message_and_refuses_other_types()
    {
        var system = ActorSystem.Create(Sys.Name + "-wire", ReferenceConfig.Config);
        try
        {
            Assert.Multiple(() =>
            {
                foreach (var type in Messages)
                    Assert.That(system.Serialization.FindSerializerForType(type), Is.TypeOf<WireSerializer>(),
                        type.Name);
                Assert.That(system.Serialization.FindSerializerForType(typeof(Version)), Is.TypeOf<RefusingJson>());
                Assert.That(() => system.Serialization.Deserialize([1, 2, 3], 1, "System.Version"),
                    Throws.InstanceOf<SerializationException>());
            });
        }
        finally
        {
            system.Terminate().Wait(TimeSpan.FromSeconds(10));
        }
    }

    [Test]
    public void Random_bytes_cause_no_exception_other_than_a_serialization_exception() =>
        Gen.Select(Gen.Int[0, Messages.Length - 1]
            .Select(index => WireSchema.Records.Manifests.Keys.Order().ElementAt(index)), Gen.Byte.Array[0, 200])
                .Sample((manifest, bytes) =>
        {
            try
            {
                WireSerializer.Read(manifest, bytes);
            }
            catch (SerializationException)
            {
                // This is the only exception allowed.
            }
        }, iter: 20_000);

    [Test]
    public void A_damaged_message_is_refused_or_read_as_another_of_its_kind() =>
        Gen.Select(Gen.Int[0, Messages.Length - 1].SelectMany(index => Samples.Of(Messages[index])),
            Gen.Int[0, 1 << 20], Gen.Byte).Sample((message, at, value) =>
        {
            var bytes = WireSerializer.Write(message);
            if (bytes.Length == 0)
                return;
            bytes[at % bytes.Length] = value;
            try
            {
                Assert.That(WireSerializer.Read(WireSerializer.ManifestOf(message), bytes),
                    Is.TypeOf(message.GetType()));
            }
            catch (SerializationException)
            {
                // Refused.
            }
        }, iter: 5_000, print: sample => $"{sample.Item1.GetType().Name}, byte {sample.Item2} = {sample.Item3}");

    /// <summary>A false length or extreme nesting must cost no more than the payload's real size.</summary>
    [Test]
    public void A_payload_that_lies_about_lengths_or_nests_without_end_is_refused()
    {
        byte[] fakeLength = [0x0A, 0xFF, 0xFF, 0xFF, 0xFF, 0x07];
        var nested = new byte[] { 0x0A, 0x00 };
        for (var depth = 0; depth < 20_000; depth++)
        {
            using var stream = new MemoryStream();
            using (var output = new CodedOutputStream(stream, leaveOpen: true))
            {
                output.WriteTag(1, WireFormat.WireType.LengthDelimited);
                output.WriteBytes(UnsafeByteOperations.UnsafeWrap(nested));
            }
            nested = nested.Length > 60_000 ? nested : stream.ToArray();
        }
        Assert.Multiple(() =>
        {
            // Skip messages without fields, because their payload is never read.
            foreach (var (manifest, _) in WireSchema.Records.Manifests
                .Where(message => message.Value.GetProperties().Any(property => property.CanWrite)))
                foreach (var hostile in (byte[][])[fakeLength, nested])
                {
                    var before = GC.GetAllocatedBytesForCurrentThread();
                    Assert.That(() => WireSerializer.Read(manifest, hostile),
                        Throws.InstanceOf<SerializationException>(), manifest);
                    Assert.That(GC.GetAllocatedBytesForCurrentThread() - before, Is.LessThan(4 << 20), manifest);
                }
        });
    }

    [TestCase("")]
    [TestCase("System.Version")]
    [TestCase("round-offered/2")]
    public void A_manifest_that_is_not_listed_is_refused(string manifest) =>
        Assert.That(() => WireSerializer.Read(manifest, []), Throws.InstanceOf<SerializationException>());

    [Test]
    public void A_missing_field_is_refused_and_names_itself() =>
        Assert.That(() => WireSerializer.Read("pulse/1", []),
            Throws.InstanceOf<SerializationException>().With.Message.Contains("Heartbeat.Heard"));

    [Test]
    public void A_missing_property_that_no_constructor_takes_is_refused_too()
    {
        var mail = WireSerializer.Write(new SessionProtocol.Mail([]) { MembersVersion = 7 });
        var manifest = WireSerializer.ManifestOf(new SessionProtocol.Mail([]));

        Assert.That(() => WireSerializer.Read(manifest, mail), Throws.Nothing);
        Assert.That(() => WireSerializer.Read(manifest, []),
            Throws.InstanceOf<SerializationException>().With.Message.Contains("Mail.MembersVersion"));
    }

    [Test]
    public void A_hello_that_names_no_protocol_version_does_not_get_ours()
    {
        var hello = new SessionProtocol.SessionHello(new HospitalId("a"), default) { Protocol = null };

        Assert.That(WireSerializer.Read("hello/1", WireSerializer.Write(hello)), Is.EqualTo(hello));
    }

    // So a node can also read the protocol version in any hello, and name it in its refusal.
    [TestCaseSource(nameof(Messages))]
    public void A_message_can_gain_a_field(Type type)
    {
        using var later = new MemoryStream();
        using (var output = new CodedOutputStream(later, leaveOpen: true))
        {
            output.WriteTag(900, WireFormat.WireType.LengthDelimited);
            output.WriteString("later");
        }

        Samples.Of(type).Sample(IsReadAsBefore, iter: 3);

        bool IsReadAsBefore(object message)
        {
            byte[] bytes = [.. WireSerializer.Write(message), .. later.ToArray()];
            return Samples.Same(WireSerializer.Read(WireSerializer.ManifestOf(message), bytes), message);
        }
    }

    [Test]
    public void An_enum_value_that_no_version_knows_is_refused()
    {
        var declined = new RoundProtocol.Declined(new RoundId("job", 1, 1), new HospitalId("a"), (DropReason)99, "");

        Assert.That(() => WireSerializer.Read("declined/1", WireSerializer.Write(declined)),
            Throws.InstanceOf<SerializationException>());
    }

    [Test]
    public void A_message_that_would_not_fit_a_frame_is_refused_where_it_is_sent()
    {
        var serializer = new WireSerializer((ExtendedActorSystem)Sys);
        var sum = new RoundProtocol.StartSent(new RoundId("job", 1, 1), Fill(WireSerializer.FrameBytes));

        Assert.That(() => serializer.ToBinary(sum),
            Throws.InstanceOf<SerializationException>().With.Message.Contains("in pieces"));
        Assert.That(serializer.ToBinary(sum.With(Fill(SessionProtocol.MaxChunkBytes))), Has.Length.LessThan(128_000));

        static Payload Fill(int bytes) => Payload.Of(new(new byte[bytes]));
    }

    [Test]
    public void A_job_that_crossed_the_wire_has_the_hash_it_had()
    {
        var job = MadeUpStudy.Wrap(MadeUpStudy.Job);
        var relayed = new StudyProtocol.JobRelayed(job);

        var read = (StudyProtocol.JobRelayed)WireSerializer.Read("job-relayed/1", WireSerializer.Write(relayed));

        Assert.That(read.Job.Hash, Is.EqualTo(job.Hash));
        Assert.That(read.Job.Compiled.IsIntact, Is.True);
    }

    [TestCase(999, ExitCode.Failed)]
    [TestCase(10_000, ExitCode.Failed)]
    [TestCase(-4001, ExitCode.Done)]
    [TestCase(4001, (ExitCode)7)]
    public void A_fault_number_that_no_node_could_declare_is_refused(int value, ExitCode exitCode)
    {
        var declined = new RoundProtocol.Declined(new RoundId("job", 1, 1), new HospitalId("a"), DropReason.Refused, "")
        {
            Number = new FaultNumber(value, exitCode),
        };

        Assert.That(() => WireSerializer.Read("declined/1", WireSerializer.Write(declined)),
            Throws.InstanceOf<SerializationException>());
    }

    private static string Beside(string file, [CallerFilePath] string path = "") =>
        Path.Combine(Path.GetDirectoryName(path)!, file);
}
