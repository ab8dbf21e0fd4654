using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Serialization;

namespace FedActors.Runtime.Transport;

/// <summary>
/// Replaces the Akka serializer with the same number, and refuses every message. So a message without a FedActors
/// serializer is never sent, stored or read.
/// </summary>
/// <remarks>
/// Akka's <c>untrusted-mode</c> is not enough. In Akka.NET it drops a message only if its type is marked
/// <see cref="IPossiblyHarmful"/>. <see cref="Kill"/> and all system messages except <c>Terminate</c> lack this mark.
/// So a peer with a valid certificate could stop any actor or suspend it forever. Akka deserializes a message before
/// delivery, so a refused message reaches no actor.
/// </remarks>
internal abstract class RefusingSerializer(ExtendedActorSystem system, int number, string reason) : Serializer(system)
{
    public sealed override int Identifier => number;

    public sealed override bool IncludeManifest => true;

    public sealed override byte[] ToBinary(object obj) => throw Refusal(obj.GetType());

    public sealed override object FromBinary(byte[] bytes, Type type) => throw Refusal(type);

    private SerializationException Refusal(Type? type) =>
        new($"{type?.FullName ?? "A payload"} has no serializer: {reason}");
}

/// <summary>For polymorphic JSON: a payload that names its own type can make any type.</summary>
internal sealed class RefusingJson(ExtendedActorSystem system)
    : RefusingSerializer(system, 1, "only FedActors' own messages are sent or stored.")
{
    /// <summary>Akka looks for this constructor if a settings section exists.</summary>
    public RefusingJson(ExtendedActorSystem system, Config _) : this(system) { }
}

/// <summary>For foreign Protobuf messages, which name their type as well.</summary>
internal sealed class RefusingProtobuf(ExtendedActorSystem system)
    : RefusingSerializer(system, 2, "only FedActors' own messages cross the network.");

/// <summary>For remote deployment: a peer could start any actor in this process.</summary>
internal sealed class RefusingDeployment(ExtendedActorSystem system)
    : RefusingSerializer(system, 3, "no actor is deployed from another node, each node starts its own.");

/// <summary>
/// For Kill, PoisonPill, Identify, router settings and exceptions, which are made by their type's name.
/// </summary>
internal sealed class RefusingControl(ExtendedActorSystem system)
    : RefusingSerializer(system, 16, "actors cannot be controlled from another node.");

/// <summary>For bare texts and numbers.</summary>
internal sealed class RefusingPrimitives(ExtendedActorSystem system)
    : RefusingSerializer(system, 17, "only FedActors' own messages cross the network.")
{
    /// <summary>Akka looks for this constructor if a settings section exists.</summary>
    public RefusingPrimitives(ExtendedActorSystem system, Config _) : this(system) { }
}

/// <summary>For the messages of supervision and death watch: suspend, restart, failed, terminated.</summary>
internal sealed class RefusingSystemMessages(ExtendedActorSystem system)
    : RefusingSerializer(system, 22, "no actor is supervised or watched across the network.");
