using CsCheck;
using FedActors.Infrastructure.Hocon;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Identity;
using ByteString = Google.Protobuf.ByteString;
using static FedActors.Infrastructure.Transport.SessionProtocol;
using static FedActors.Node.Tests.Transport.AkkaFrames;

namespace FedActors.Node.Tests.Transport;

public sealed class FrameAllowlistTests
{
    private static readonly ClusterNode Hub = At("hub", Role.Hub, 1), Standby = At("hub", Role.Hub, 2);
    private static readonly ClusterNode Berlin = At("berlin", Role.Hospital, 3), Rome = At("rome", Role.Hospital, 4);

    private static IEnumerable<TestCaseData> Allowed()
    {
        yield return Case("a heartbeat", Berlin, Rome, "/", Select("/system/cluster/heartbeatReceiver", Beat(Berlin)));
        yield return Case("a hospital joins", Berlin, Hub, "/", Select(Daemon, JoinAs(Berlin, "named-berlin")));
        yield return Case("a hub node joins", Standby, Hub, Daemon, Join(Standby.Address, "coordinator", "aggregator"));
        yield return Case("gossip", Berlin, Hub, $"{Daemon}#-42", GossipOf(Berlin));
        yield return Case("a handover", Standby, Hub, "/", Select("/user/turn", Payload(Singleton, "A")));
        yield return Case("a question", Berlin, Hub, "/user/hospitals", Hello(Berlin));
        yield return Case("an answer", Hub, Berlin, "/temp/$a", MailFor(Berlin));
    }

    private static IEnumerable<TestCaseData> Refused()
    {
        yield return Case("a type as manifest", Hub, Berlin, "/temp/$a", Payload(Json, NestedArrays));
        yield return Case("a type for bytes", Hub, Berlin, "/temp/$a", Payload(Bytes, NestedArrays));
        yield return Case("our manifest for JSON", Berlin, Hub, "/user/hospitals", Payload(Json, "hello/1"));
        yield return Case("a type inside a selection", Berlin, Hub, "/", Select(Daemon, Payload(Json, NestedArrays)));
        yield return Case("a type for a selection", Berlin, Hub, "/",
            [.. Select(Daemon, GossipOf(Berlin)), .. Text(3, NestedArrays)]);
        yield return Case("a second manifest", Berlin, Hub, Daemon, [.. GossipOf(Berlin), .. Text(3, NestedArrays)]);
        yield return Case("a second serializer", Berlin, Hub, Daemon, [.. GossipOf(Berlin), .. Number(2, Json)]);
        yield return Case("a router with a payload", Standby, Hub, Daemon,
            Payload(Cluster, "Akka.Cluster.Routing.ClusterRouterPool, Akka.Cluster"));
        yield return Case("an order to go down", Berlin, Rome, Daemon, Down(Hub.Address));
        yield return Case("a nested selection", Berlin, Hub, "/", Select(Daemon, Select(Daemon, GossipOf(Berlin))));
        yield return Case("a wildcard", Berlin, Hub, "/", Select("/user/*", Hello(Berlin)));
        yield return Case("a selection of the gateway", Berlin, Hub, "/", Select("/user/hospitals", Hello(Berlin)));
        yield return Case("a selection below the root", Berlin, Hub, "/user", Select(Daemon, GossipOf(Berlin)));
        yield return Case("a path through a parent", Hub, Berlin, "/temp/../user/hospital", MailFor(Berlin));
        yield return Case("a question for the leader", Berlin, Hub, "/user/hub", Hello(Berlin));
        yield return Case("a question for an aggregator", Berlin, Hub, "/user/aggregators", Hello(Berlin));
        yield return Case("a question in another's name", Berlin, Hub, "/user/hospitals", Hello(Rome));
        yield return Case("a question for a hospital", Berlin, Rome, "/user/hospitals", Hello(Berlin));
        yield return Case("an answer from a hospital", Rome, Berlin, "/temp/$a", MailFor(Berlin));
        yield return Case("mail for another hospital", Hub, Rome, "/temp/$a", MailFor(Berlin));
        yield return Case("a handover by a hospital", Berlin, Hub, "/user/turn", Payload(Singleton, "A"));
        yield return Case("a welcome by a hospital", Berlin, Rome, Daemon, Payload(Cluster, Action("Welcome")));
        yield return Case("joining as the hub", Berlin, Hub, Daemon, Join(Berlin.Address, "coordinator"));
        yield return Case("joining as both", Berlin, Hub, Daemon, JoinAs(Berlin, "named-berlin", "coordinator"));
        yield return Case("joining under another name", Berlin, Hub, Daemon, JoinAs(Berlin, "named-rome"));
        yield return Case("joining at another address", Berlin, Hub, Daemon, JoinAs(Rome, "named-berlin"));
        yield return Case("a report for any open question", Berlin, Hub, "/temp/$a",
            Payload(new NodeProtocol.ReadinessReport([])));
        yield return Case("asking a peer's readiness", Berlin, Rome, "/user/monitor",
            Payload(new NodeProtocol.ReadinessRequested()));
        yield return Case("gossip with a long role", Berlin, Hub, Daemon, Payload(
            Cluster, Gossip, Field(1, WriteUnique(Berlin.Address)), Field(3, Text(2, new string('x', 60_000)))));
        yield return Case("another's gossip", Berlin, Rome, Daemon, GossipOf(Hub));
        yield return Case("another's heartbeat", Berlin, Hub, "/system/cluster/heartbeatReceiver", Beat(Rome));
    }

    [TestCaseSource(nameof(Allowed))]
    public void A_frame_of_the_protocol_passes(Func<string?> findRefusal) => Assert.That(findRefusal(), Is.Null);

    [TestCaseSource(nameof(Refused))]
    public void Any_other_frame_is_refused(Func<string?> findRefusal) => Assert.That(findRefusal(), Is.Not.Null);

    [Test]
    public void A_sender_and_a_recipient_must_be_at_the_ends_of_the_connection()
    {
        string? Send(ClusterNode sender, ClusterNode recipient) => Check(
            Envelope($"{sender.Address}/temp/$a", $"{recipient.Address}/user/hospitals", Hello(Berlin)), Berlin, Hub);

        Assert.That(Send(Berlin, Hub), Is.Null);
        Assert.That((string?[])[Send(Rome, Hub), Send(Hub, Hub), Send(Berlin, Standby)], Has.None.Null);
    }

    [Test]
    public void A_numbered_message_is_refused_because_Akka_would_buffer_it() => Assert.That(
        Check(Envelope($"{Berlin.Address}/", $"{Hub.Address}{Daemon}", GossipOf(Berlin), number: 7), Berlin, Hub),
        Is.Not.Null);

    [Test]
    public void A_handshake_cannot_change_its_address()
    {
        Assert.That(Check(Handshake(Berlin.Address), Berlin, Hub), Is.Null);
        Assert.That(Check(Handshake(Rome.Address), Berlin, Hub), Is.Not.Null);
    }

    [Test]
    public void Only_the_messages_of_a_session_travel_without_an_envelope()
    {
        (ClusterNode From, ClusterNode To, string Actor)[] routes =
            [(Berlin, Hub, "/user/hospitals"), (Hub, Berlin, "/temp/$a"), (Standby, Hub, "/user/aggregators")];
        var others = WireSchema.Records.Manifests.Values.Where(type => type.DeclaringType != typeof(SessionProtocol));

        foreach (var message in others.Select(type => (IWireMessage)Samples.Of(type).Single()))
        {
            Assert.That(routes.Select(route => Tell(route.From, route.To, route.Actor, Payload(message))),
                Has.None.Null, message.GetType().Name);
        }
    }

    private static ClusterNode At(string name, Role role, int host) =>
        new(name, role, HubCluster.GetAddress(new HostPort($"10.0.0.{host}", 7074)));

    private static TestCaseData Case(string name, ClusterNode from, ClusterNode to, string actor, byte[] payload) =>
        new TestCaseData(() => Tell(from, to, actor, payload)).SetArgDisplayNames(name);

    private static string? Tell(ClusterNode from, ClusterNode to, string actor, byte[] payload) =>
        Check(Envelope($"{from.Address}/temp/$b", $"{to.Address}{actor}", payload), from, to);

    private static string? Check(byte[] frame, ClusterNode from, ClusterNode to) =>
        FrameAllowlist.FindRefusal(ByteString.CopyFrom(frame), from, to);

    private static byte[] JoinAs(ClusterNode node, params string[] roles) => Join(node.Address, ["hospital", .. roles]);

    private static byte[] Beat(ClusterNode from) => AkkaFrames.Heartbeat(from.Address);

    private static byte[] GossipOf(ClusterNode from) => Payload(Cluster, Gossip, Field(1, WriteUnique(from.Address)));

    private static byte[] Hello(ClusterNode from) => Payload(new SessionHello(new HospitalId(from.Name), default));

    private static byte[] MailFor(ClusterNode to) =>
        Payload(new Mail([new Envelope(default, new HospitalId(to.Name), false, 1, 1, "any/1", 0, 1, default)]));
}
