using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Serialization;
using FedActors.Infrastructure.Storage;
using FedActors.Protocol.Identity;
using Google.Protobuf;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// Serializes messages between a federation's nodes as Protobuf, and handles only the records in
/// <see cref="WireSchema"/>. It rejects a message that does not fit in a frame, which Akka would otherwise drop with a
/// log entry at the sender, leaving the receiver waiting. <see cref="FrameAllowlist"/> admits only session protocol
/// messages. All others travel in signed envelopes, so a peer can talk only to the actor at the other end of its
/// session.
/// </summary>
public sealed class WireSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    /// <summary>This serializer's number in Akka's frames.</summary>
    public const int Id = 4103;

    /// <summary>The largest message that is sent in a single frame, in bytes.</summary>
    public const int FrameBytes = 120_000;

    // The hub sends the same long lists of keys and signatures to all hospitals. It encodes and stores them once.
    private static readonly ConditionalWeakTable<IWireMessage, byte[]> Encoded = [];

    public override int Identifier => Id;

    public override string Manifest(object o) => ManifestOf(o);

    public override byte[] ToBinary(object obj)
    {
        var bytes = Write(obj);
        return bytes.Length <= FrameBytes
            ? bytes
            : throw new SerializationException(
                $"{obj.GetType().Name} has {bytes.Length} bytes, too many for one frame. Send it in pieces.");
    }

    public override object FromBinary(byte[] bytes, string manifest) => Read(manifest, bytes);

    /// <exception cref="SerializationException">The schema does not list the message.</exception>
    public static string ManifestOf(object message) => WireSchema.Records.Of(message).Manifest;

    /// <summary>The message's bytes, of any length.</summary>
    /// <exception cref="SerializationException">The schema does not list the message.</exception>
    public static byte[] Write(object message) => WireSchema.Records.Of(message).Codec.ToBytes(message);

    /// <summary>The message in signed pieces, to be sent in this order.</summary>
    /// <exception cref="SerializationException">The schema does not list the message.</exception>
    public static IReadOnlyList<SessionProtocol.Envelope> Seal(
        SessionEndpoint end, long conversation, IWireMessage message) =>
        end.Seal(conversation, ManifestOf(message),
            message is IFromHospital ? Write(message) : Encoded.GetValue(message, Write));

    /// <exception cref="SerializationException">An unknown manifest, or bytes that are not what
    /// the manifest says.</exception>
    public static IWireMessage Read(string manifest, byte[] bytes) => Read(WireSchema.Records, manifest, bytes);

    /// <summary>Reads a message, or returns false if a peer sent invalid bytes.</summary>
    /// <param name="reason">Why they cannot be read.</param>
    public static bool TryRead(
        string manifest, byte[] bytes, [NotNullWhen(true)] out IWireMessage? message,
        [NotNullWhen(false)] out string? reason) =>
        TryRead(WireSchema.Records, manifest, bytes, out message, out reason);

    /// <summary>The same for a message of another schema.</summary>
    public static bool TryRead(
        RecordSchema schema, string manifest, byte[] bytes, [NotNullWhen(true)] out IWireMessage? message,
        [NotNullWhen(false)] out string? reason)
    {
        message = null;
        reason = null;
        try
        {
            message = Read(schema, manifest, bytes);
            return true;
        }
        catch (SerializationException e)
        {
            reason = e.Message;
            return false;
        }
    }

    private static IWireMessage Read(RecordSchema schema, string manifest, byte[] bytes)
    {
        var codec = schema.Find(manifest) ?? throw new SerializationException($"No message is named '{manifest}'.");
        try
        {
            return (IWireMessage)codec.Read(new CodedInputStream(bytes));
        }
        catch (Exception e) when (e is InvalidProtocolBufferException or ArgumentException or OverflowException)
        {
            throw new SerializationException($"The bytes are not a valid '{manifest}'.", e);
        }
    }
}
