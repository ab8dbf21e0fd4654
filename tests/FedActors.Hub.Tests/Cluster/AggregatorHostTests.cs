using Akka.Actor;
using Akka.TestKit;
using FedActors.Hub.Cluster;
using FedActors.Hub.SecureAggregators;
using FedActors.Hub.Services;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;

namespace FedActors.Hub.Tests.Cluster;

/// <summary>
/// Any cluster member can reach the aggregator host, but only the hub's key can open a session there.
/// </summary>
public sealed class AggregatorHostTests : ActorTest
{
    private static readonly Digest Nonce = Digest.Of("nonce"u8);

    private static readonly MadeUpStudy Members = new(MadeUpStudy.NameHospitals(3));

    private readonly HubIdentity _hub = new(Members.HubKey, Members.Roster);
    private TestProbe _caller = null!;
    private IActorRef _host = ActorRefs.Nobody;

    [SetUp]
    public void Start()
    {
        _caller = CreateTestProbe();
        _host = Sys.ActorOf(AggregatorHost.Props(_hub));
    }

    [Test]
    public void A_request_signed_with_the_hubs_key_opens_a_session()
    {
        _caller.Send(_host, Attach(Call(), _hub.Key));

        Assert.That(_caller.ExpectMsg<SessionProtocol.Heartbeat>().Heard, Is.EqualTo(1));
        Assert.That(_caller.LastSender.Path.Parent, Is.EqualTo(_host.Path));
    }

    [Test]
    public void A_request_signed_with_another_key_is_ignored()
    {
        using var hospital = SigningKey.Create(SecureRandomSource.Instance);
        _caller.Send(_host, Attach(Call(), hospital));

        ExpectNothing();
    }

    [Test]
    public void A_replayed_request_opens_no_second_session()
    {
        var attach = Attach(Call(), _hub.Key);
        _caller.Send(_host, attach);
        _caller.ExpectMsg<SessionProtocol.Heartbeat>();
        var other = CreateTestProbe();

        other.Send(_host, attach);

        other.Send(_host, new SessionProtocol.SessionHello(AggregatorHost.SessionName, Nonce));
        other.ExpectMsg<SessionProtocol.Challenge>();
        other.ExpectNoMsg(TimeSpan.FromMilliseconds(20));
    }

    [Test]
    public void A_restarted_host_ignores_a_session_from_before_the_restart()
    {
        var attach = Attach(Call(), _hub.Key);
        _host = Sys.ActorOf(AggregatorHost.Props(_hub));
        _caller.Send(_host, attach);

        ExpectNothing();
    }

    [Test]
    public void A_session_that_does_not_begin_with_its_nonce_does_not_begin()
    {
        var end = EndOf(Call(), _hub.Key);
        var message = new AggregationProtocol.SumRequested(new("job", 1, 1), Group: 0);
        _caller.Send(_host, end.Seal(0, ControlSerializer.Manifest, ControlSerializer.Write(message)).Single());

        ExpectNothing();
    }

    [Test]
    public void Hostile_payloads_signed_by_the_hub_create_no_object_and_the_session_continues()
    {
        var end = EndOf(Call(), _hub.Key);
        _caller.Send(_host, WireSerializer.Seal(end, 0, new SessionProtocol.Attach(Nonce)).Single());
        _caller.ExpectMsg<SessionProtocol.Heartbeat>();
        var seat = _caller.LastSender;

        foreach (var piece in HostilePayloads.All.SelectMany(
            payload => end.Seal(0, ControlSerializer.Manifest, payload)))
            _caller.Send(seat, piece);

        _caller.FishForMessage<SessionProtocol.Heartbeat>(heartbeat => heartbeat.Heard == end.LastSent);
        Assert.That(HostilePayloads.Gadget.Effects, Is.Zero);
    }

    [Test]
    public void A_leader_of_another_version_gets_no_challenge()
    {
        _caller.Send(
            _host, new SessionProtocol.SessionHello(AggregatorHost.SessionName, Digest.Of([9])) { Protocol = null });
        _caller.Send(_host, new SessionProtocol.SessionHello(AggregatorHost.SessionName, Nonce));

        Assert.That(_caller.ExpectMsg<SessionProtocol.Challenge>().Nonce, Is.EqualTo(Nonce));
    }

    [Test]
    public void A_greeting_under_the_wrong_name_gets_no_answer()
    {
        _caller.Send(_host, new SessionProtocol.SessionHello(new HospitalId("berlin"), Nonce));

        ExpectNothing();
    }

    private Digest Call()
    {
        _caller.Send(_host, new SessionProtocol.SessionHello(AggregatorHost.SessionName, Nonce));
        var challenge = _caller.ExpectMsg<SessionProtocol.Challenge>();
        Assert.That(_hub.Key.Public.Verify(challenge.ComputeHash(), challenge.Signature), Is.True);
        return SessionProtocol.ComputeSessionId(AggregatorHost.SessionName, Nonce, challenge.HubNonce);
    }

    // When the host answers a call, it has handled all earlier messages.
    private void ExpectNothing()
    {
        Call();
        _caller.ExpectNoMsg(TimeSpan.FromMilliseconds(20));
    }

    private static SessionEndpoint EndOf(Digest session, SigningKey key) =>
        new(session, AggregatorHost.SessionName, isHospital: true, key, key.Public, 1 << 20);

    private static SessionProtocol.Envelope Attach(Digest session, SigningKey key)
    {
        var attach = new SessionProtocol.Attach(Nonce);
        return EndOf(session, key).Seal(0, WireSerializer.ManifestOf(attach), WireSerializer.Write(attach)).Single();
    }
}
