using System.Text;
using Akka.Actor;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Identity;
using Google.Protobuf;
using static Google.Protobuf.WireFormat;

namespace FedActors.Node.Tests.Transport;

/// <summary>Writes Akka.Remote's frames by hand, so that a test can send what Akka itself never would.</summary>
internal static class AkkaFrames
{
    public const int Json = 1, Bytes = 4, Cluster = 5, Selection = 6, Singleton = 14;
    public const string Daemon = "/system/cluster/core/daemon";
    public const string Gossip = "Akka.Cluster.GossipEnvelope, Akka.Cluster";

    /// <summary>Akka needed 5 GB to resolve this manifest as a type.</summary>
    public static readonly string NestedArrays = "System.Int32" + string.Concat(Enumerable.Repeat("[]", 60_000));

    public static byte[] Handshake(Address origin, ulong uid = 4711)
    {
        var info = Field(2, Field(1, Write(origin.WithProtocol("ssl.tcp"))), Fixed(2, uid));
        return Field(2, Number(1, 1), info);
    }

    public static byte[] Envelope(string sender, string recipient, byte[] payload, ulong number = ulong.MaxValue)
    {
        var envelope = Field(
            2, Field(1, Text(1, recipient)), Field(2, payload), Field(4, Text(1, sender)), Fixed(5, number));
        return Field(1, envelope);
    }

    public static byte[] Payload(int serializer, string manifest, params byte[][] content) =>
        [.. Field(1, content), .. Number(2, serializer), .. Text(3, manifest)];

    public static byte[] Payload(IWireMessage message) =>
        Payload(WireSerializer.Id, WireSerializer.ManifestOf(message), WireSerializer.Write(message));

    /// <summary>An actor selection. The element "*" is a wildcard, and ".." is the parent.</summary>
    public static byte[] Select(string path, byte[] payload)
    {
        var elements = path.Split('/', StringSplitOptions.RemoveEmptyEntries)
            .Select(name => Field(2, Number(1, name switch { ".." => 1, "*" => 3, _ => 2 }), Text(2, name)));
        return [.. Field(1, [Field(1, payload), .. elements]), .. Number(2, Selection)];
    }

    public static string Action(string name) => $"Akka.Cluster.InternalClusterAction+{name}, Akka.Cluster";

    public static byte[] Join(Address node, params string[] roles) =>
        Payload(Cluster, Action("Join"), [Field(1, WriteUnique(node)), .. roles.Select(role => Text(2, role))]);

    public static byte[] Down(Address node) =>
        Payload(Cluster, "Akka.Cluster.ClusterUserAction+Down, Akka.Cluster", Write(node));

    public static byte[] Heartbeat(Address from) => Payload(Cluster, "HB", Field(1, Write(from)));

    public static byte[] WriteUnique(Address node) => [.. Field(1, Write(node)), .. Number(2, 4711)];

    public static byte[] Write(Address node) =>
        [.. Text(1, node.System), .. Text(2, node.Host!), .. Number(3, node.Port!.Value), .. Text(4, node.Protocol)];

    public static byte[] Field(int number, params byte[][] parts) => Encode(number, WireType.LengthDelimited,
        output => output.WriteBytes(Google.Protobuf.ByteString.CopyFrom([.. parts.SelectMany(part => part)])));

    public static byte[] Text(int number, string text) => Field(number, Encoding.UTF8.GetBytes(text));

    public static byte[] Number(int number, int value) =>
        Encode(number, WireType.Varint, output => output.WriteInt32(value));

    private static byte[] Fixed(int number, ulong value) =>
        Encode(number, WireType.Fixed64, output => output.WriteFixed64(value));

    private static byte[] Encode(int number, WireType type, Action<CodedOutputStream> writeValue)
    {
        using var bytes = new MemoryStream();
        using (var output = new CodedOutputStream(bytes, leaveOpen: true))
        {
            output.WriteTag(number, type);
            writeValue(output);
        }
        return bytes.ToArray();
    }
}
