using FedActors.Hospital.Agent;
using FedActors.Protocol.Identity;
using FedActors.Runtime.Storage;
using FedActors.Runtime.Transport;

namespace FedActors.TestKit;

/// <summary>The bytes that real nodes store and send, for tests that do not reference Akka.</summary>
public static class RealFormats
{
    private static readonly JournalSerializer Journal = new(null!);

    public static (string Manifest, byte[] Bytes) WriteEvent(object @event) =>
        (Journal.Manifest(@event), Journal.ToBinary(@event));

    public static object ReadEvent((string Manifest, byte[] Bytes) stored) =>
        Journal.FromBinary(stored.Bytes, stored.Manifest);

    public static (string Manifest, byte[] Bytes) WriteMessage(IWireMessage message) =>
        (WireSerializer.ManifestOf(message), WireSerializer.Write(message));

    public static IWireMessage ReadMessage((string Manifest, byte[] Bytes) sent) =>
        WireSerializer.Read(sent.Manifest, sent.Bytes);

    public static ISpool CreateSpool() => new MemorySpool();
}
