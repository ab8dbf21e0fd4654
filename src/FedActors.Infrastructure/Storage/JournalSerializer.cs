using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;
using FedActors.Protocol.Identity;
using Google.Protobuf;

namespace FedActors.Infrastructure.Storage;

/// <summary>
/// Serializes journal events as Protobuf according to a schema, ending each event with a seal. The hub and the hospital
/// each derive a serializer for their own events.
/// </summary>
public abstract class JournalSerializer(ExtendedActorSystem system, RecordSchema events)
    : SerializerWithStringManifest(system)
{
    /// <summary>
    /// Length of the seal behind each event: the start of the SHA-256 of its manifest and its bytes. The seal reveals
    /// damage in the database. It has no key, so it does not stop a forger.
    /// </summary>
    public const int ChecksumBytes = 8;

    public override string Manifest(object o) => events.Of(o).Manifest;

    public override byte[] ToBinary(object obj)
    {
        var (manifest, codec) = events.Of(obj);
        var content = codec.ToBytes(obj);
        return [.. content, .. ComputeChecksum(manifest, content)];
    }

    /// <exception cref="SerializationException">An unknown manifest, or a missing or wrong seal.</exception>
    public override object FromBinary(byte[] bytes, string manifest)
    {
        var codec = events.Find(manifest) ?? throw new SerializationException(
            $"The journal contains an event '{manifest}' that this version does not know.");
        var length = bytes.Length - ChecksumBytes;
        if (length < 0 || !bytes.AsSpan(length).SequenceEqual(ComputeChecksum(manifest, bytes.AsSpan(0, length))))
            throw new SerializationException($"The journal's event '{manifest}' was changed after it was written.");
        try
        {
            return codec.Read(new CodedInputStream(bytes, 0, length));
        }
        catch (Exception e) when (e is InvalidProtocolBufferException or ArgumentException or OverflowException)
        {
            throw new SerializationException($"The journal's event '{manifest}' is damaged: {e.Message}", e);
        }
    }

    /// <summary>The settings that make Akka use a serializer for these kinds of events.</summary>
    protected static Config Bind<TSerializer>(params Type[] kinds) where TSerializer : JournalSerializer
    {
        var name = typeof(TSerializer).Name;
        var bindings = kinds.Select(kind => $"\"{NameType(kind)}\" = {name}");
        return ConfigurationFactory.ParseString($$"""
            akka.actor.serializers.{{name}} = "{{NameType(typeof(TSerializer))}}"
            akka.actor.serialization-bindings { {{string.Join(", ", bindings)}} }
            """);
    }

    private static string NameType(Type type) => $"{type.FullName}, {type.Assembly.GetName().Name}";

    private static byte[] ComputeChecksum(string manifest, ReadOnlySpan<byte> content) =>
        new CanonicalWriter("FA/event/v1").Text(manifest).Bytes(content).ToDigest().ToBytes()[..ChecksumBytes];
}
