using System.Runtime.CompilerServices;
using System.Runtime.Serialization;
using Akka.Actor;
using CsCheck;
using FedActors.Actors.Configuration;
using FedActors.Actors.Tests.TestKit;
using FedActors.Actors.Transport;
using FedActors.Core.Identity;
using FedActors.Core.Jobs;
using FedActors.Core.Rounds;
using FedActors.Core.SecureAggregation;
using Google.Protobuf;

namespace FedActors.Actors.Tests.Transport;

public sealed class WireSerializerTests : ActorTest
{
    // These protocols stay in the hub's process, except for messages to and from an aggregator on another node.
    private static readonly Type[] WithinTheHub = [typeof(JobProtocol), typeof(SupervisionProtocol)];

    // All other messages travel in an envelope, whose signature is checked before the message is read.
    private static readonly string[] Bare =
    [
        "hello/1", "challenge/1", "posted/1", "heard/1", "mail-wanted/1", "mail/1", "broken/1", "not-leading/1", "envelope/1", "pulse/1",
    ];

    private static readonly Type[] Messages =
    [
        .. typeof(IWireMessage).Assembly.GetTypes().Concat(typeof(SessionProtocol).Assembly.GetTypes())
            .Where(type => type is { IsAbstract: false, IsInterface: false }
                && typeof(IWireMessage).IsAssignableFrom(type))
            .Where(type => !WithinTheHub.Contains(type.DeclaringType)
                || typeof(SupervisionProtocol.ISessionMessage).IsAssignableFrom(type))
            // These have a serializer of their own.
            .Where(type => !typeof(SupervisionProtocol.IControlMessage).IsAssignableFrom(type)),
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

    /// <summary>Other nodes run other versions: lines may be added to the file, never changed or taken out.</summary>
    [Test]
    public void Manifests_and_field_numbers_stay_those_that_other_nodes_know()
    {
        var schema = WireSchema.Records.Describe().ToArray();

        Assert.That(File.ReadAllLines(Beside("wire.golden.txt")), Is.SubsetOf(schema), string.Join('\n', schema));
    }

    /// <summary>
    /// A node of the version before may send or read these messages. After a release, add a file with its messages, and delete
    /// the oldest one. An empty file is filled with this version's messages, once.
    /// </summary>
    [TestCase("wire-0.2.golden.txt")]
    public void Messages_of_neighbouring_versions_keep_their_meaning(string file)
    {
        if (new FileInfo(Beside(file)).Length == 0)
            File.WriteAllLines(Beside(file), Messages.Select(type => Samples.Of(type).Single())
                .Select(message => $"{WireSerializer.ManifestOf(message)} {Convert.ToHexStringLower(WireSerializer.Write(message))}")
                .Order(StringComparer.Ordinal));

        Assert.Multiple(() =>
        {
            foreach (var line in File.ReadAllLines(Beside(file)))
            {
                var (manifest, bytes) = (line.Split(' ')[0], line.Split(' ')[1]);
                var again = WireSerializer.Write(WireSerializer.Read(manifest, Convert.FromHexString(bytes)));
                Assert.That(KeepsEachField(Convert.FromHexString(bytes), again), $"{manifest} {Convert.ToHexStringLower(again)}");
            }
        });
    }

    [TestCase("0a020801", "0a0408011002", true, TestName = "A part of a message may get a new field")]
    [TestCase("0a020801", "0a0408021002", false, TestName = "A field of a part may not change")]
    [TestCase("08011001", "0801", false, TestName = "A field may not get lost")]
    [TestCase("0a0141", "0a0142", false, TestName = "A text may not change")]
    public void The_comparison_with_earlier_messages_allows_only_new_fields(string before, string now, bool isKept) =>
        Assert.That(KeepsEachField(Convert.FromHexString(before), Convert.FromHexString(now)), Is.EqualTo(isKept));

    // New properties have the highest field numbers, so they come last in a message and in each of its parts.
    private static bool KeepsEachField(byte[] before, byte[] now)
    {
        using CodedInputStream earlier = new(before), later = new(now);
        try
        {
            while (earlier.ReadTag() is not 0 and var tag)
            {
                if (later.ReadTag() != tag || !(WireFormat.GetTagWireType(tag) switch
                {
                    WireFormat.WireType.Varint => earlier.ReadUInt64() == later.ReadUInt64(),
                    WireFormat.WireType.Fixed64 => earlier.ReadFixed64() == later.ReadFixed64(),
                    WireFormat.WireType.LengthDelimited => (earlier.ReadBytes(), later.ReadBytes()) is var (one, other)
                        && (one == other || one.Length < other.Length && KeepsEachField(one.ToByteArray(), other.ToByteArray())),
                    _ => false,
                }))
                    return false;
            }
            return true;
        }
        catch (InvalidProtocolBufferException)
        {
            return false;
        }
    }

    [Test]
    public void Akka_uses_the_wire_serializer_for_every_message_and_refuses_other_types()
    {
        var system = ActorSystem.Create(Sys.Name + "-wire", Reference.Config);
        try
        {
            Assert.Multiple(() =>
            {
                foreach (var type in Messages)
                    Assert.That(system.Serialization.FindSerializerForType(type), Is.TypeOf<WireSerializer>(),
                        type.Name);
                Assert.That(system.Serialization.FindSerializerForType(typeof(Version)), Is.TypeOf<RefusingJson>());
                Assert.That(() => system.Serialization.Deserialize([1, 2, 3], 3, ""),
                    Throws.InstanceOf<SerializationException>());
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

    [Test]
    public void Only_session_messages_and_envelopes_are_read_from_the_network() =>
        Assert.Multiple(() =>
        {
            var serializer = new WireSerializer((ExtendedActorSystem)Sys);
            foreach (var (manifest, type) in WireSchema.Records.Manifests)
            {
                var bytes = WireSerializer.Write(Samples.Of(type).Single());
                if (Bare.Contains(manifest))
                    Assert.That(serializer.FromBinary(bytes, manifest), Is.TypeOf(type));
                else
                    Assert.That(() => serializer.FromBinary(bytes, manifest),
                        Throws.InstanceOf<SerializationException>(), manifest);
            }
        });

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
            Throws.InstanceOf<SerializationException>().With.Message.Contains("Pulse.Heard"));

    /// <summary>So a message of an earlier version, which does not know the property, still reads.</summary>
    [Test]
    public void A_missing_property_that_no_constructor_takes_has_its_default()
    {
        // Both have a session as field 1, and only one of them has a signature.
        var unsigned = WireSerializer.Write(new SessionProtocol.Broken(Digest.Of([1])));

        Assert.That(WireSerializer.Read("masked-wanted/1", unsigned),
            Is.EqualTo(new SecureAggregationProtocol.MaskedWanted(Digest.Of([1]))));
    }

    [Test]
    public void A_field_of_a_later_version_is_skipped()
    {
        using var stream = new MemoryStream();
        using (var output = new CodedOutputStream(stream, leaveOpen: true))
        {
            output.WriteTag(1, WireFormat.WireType.Varint);
            output.WriteInt64(7);
            output.WriteTag(900, WireFormat.WireType.LengthDelimited);
            output.WriteString("later");
        }
        Assert.That(WireSerializer.Read("pulse/1", stream.ToArray()), Is.EqualTo(new SessionProtocol.Pulse(7)));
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
        var sum = new RoundProtocol.SumPublished(new RoundId("job", 1, 1), [.. new byte[WireSerializer.FrameBytes]]);

        Assert.That(() => serializer.ToBinary(sum),
            Throws.InstanceOf<SerializationException>().With.Message.Contains("in pieces"));
        Assert.That(serializer.ToBinary(sum with { Residues = [.. new byte[SessionProtocol.PieceBytes]] }),
            Has.Length.LessThan(128_000));
    }

    [Test]
    public void A_plan_that_crossed_the_wire_has_the_hash_it_had()
    {
        var offer = new RoundProtocol.RoundOffered(
            new RoundId("small", 1, 1), Plans.Small(batchSize: 4, secure: true),
            PlanHash.Of(Plans.Small(batchSize: 4, secure: true)), default, [new HospitalId("a")]);

        var read = (RoundProtocol.RoundOffered)WireSerializer.Read("round-offered/1", WireSerializer.Write(offer));

        Assert.That(PlanHash.Of(read.Plan), Is.EqualTo(offer.PlanHash));
    }

    private static string Beside(string file, [CallerFilePath] string path = "") =>
        Path.Combine(Path.GetDirectoryName(path)!, file);
}
