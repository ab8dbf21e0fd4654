using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Serialization;
using FedActors.Protocol.Identity;
using Google.Protobuf;

namespace FedActors.Runtime.Storage;

/// <summary>
/// Journal events as Protobuf, as <see cref="JournalSchema"/> describes them. Each event ends with a seal.
/// </summary>
public sealed class JournalSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    /// <summary>
    /// Length of the seal behind each event: the start of the SHA-256 of its manifest and its bytes. The seal reveals
    /// damage in the database. It has no key, so it does not stop a forger.
    /// </summary>
    internal const int SealBytes = 8;

    /// <summary>Every event type with its manifest, for the test that freezes them.</summary>
    public static IReadOnlyDictionary<string, Type> Manifests => JournalSchema.Records.Manifests;

    public override int Identifier => 4102;

    public override string Manifest(object o) => JournalSchema.Records.Of(o).Manifest;

    public override byte[] ToBinary(object obj)
    {
        var (manifest, codec) = JournalSchema.Records.Of(obj);
        var content = codec.ToBytes(obj);
        return [.. content, .. ComputeSeal(manifest, content)];
    }

    /// <exception cref="SerializationException">An unknown manifest, or a missing or wrong seal.</exception>
    public override object FromBinary(byte[] bytes, string manifest)
    {
        var codec = JournalSchema.Records.Find(manifest) ?? throw new SerializationException(
            $"The journal holds an event '{manifest}' that this version does not know.");
        var length = bytes.Length - SealBytes;
        if (length < 0 || !bytes.AsSpan(length).SequenceEqual(ComputeSeal(manifest, bytes.AsSpan(0, length))))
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

    private static byte[] ComputeSeal(string manifest, ReadOnlySpan<byte> content) =>
        new CanonicalWriter("FA/event/v1").Text(manifest).Bytes(content).Seal().ToBytes()[..SealBytes];
}
