using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// Replaces Akka's fallback JSON serializer, which can instantiate any type that its input names, so that a journal
/// stores and reads only events with one of our own serializers. On the network, <see cref="FrameAllowlist"/> serves
/// the same purpose.
/// </summary>
internal sealed class RefusingJson(ExtendedActorSystem system) : Serializer(system)
{
    /// <summary>Akka looks for this constructor if a settings section exists.</summary>
    public RefusingJson(ExtendedActorSystem system, Config _) : this(system) { }

    public override int Identifier => 1;

    public override bool IncludeManifest => true;

    public override byte[] ToBinary(object obj) => throw Refuse(obj.GetType());

    public override object FromBinary(byte[] bytes, Type type) => throw Refuse(type);

    private static SerializationException Refuse(Type? type) =>
        new($"{type?.FullName ?? "A payload"} has no serializer: only FedActors' own messages are sent or stored.");
}
