using System.Collections.Immutable;
using FedActors.Hub.Gateway;
using FedActors.Hub.Services;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Payloads;
using FedActors.Protocol.SecureSum;
using static FedActors.Hub.Gateway.GatewayMachine;
using static FedActors.Infrastructure.Transport.SessionProtocol;

namespace FedActors.Hub.Tests.Gateway;

/// <summary>The test plays one honest hospital. <see cref="HospitalGatewayTests"/> has the attacks.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class GatewayMachineTests : IDisposable
{
    private static readonly HospitalId Berlin = new("berlin");
    private static readonly MadeUpStudy Members = new([Berlin]);
    private static readonly Peer Port = new Peer.Child("port"), Asker = new Peer.Child("asker");

    private readonly GatewayMachine _machine = new(new HubIdentity(Members.HubKey, Members.Roster));
    private readonly SetClock _clock = new();
    private readonly HospitalPresence _hospitals;
    private readonly object _look;
    private SessionEndpoint _berlin = null!;
    private byte _sessions;

    public GatewayMachineTests()
    {
        _hospitals = new HospitalPresence(() => [Berlin], TimeSpan.FromSeconds(30), _clock);
        _look = Handle(new Open(_hospitals, default, 1)).OfType<Effect.StartTimer>().Single().Message;
        BeginSession();
    }

    private static SigningKey Key => Members.Keys[Berlin];

    public void Dispose() => _machine.Dispose();

    [Test]
    public void A_message_is_repeated_until_the_hospital_confirms_it()
    {
        Handle(new SendToHospital(Berlin, Closing(1)), Asker);

        Assert.That(ListRounds(Handle(WantMail(heard: 0))), Is.EqualTo((int[])[1]));
        Assert.That(ListRounds(Handle(WantMail(heard: 0))), Is.EqualTo((int[])[1]));
        Assert.That(Handle(WantMail(heard: 1)), Is.Empty);
    }

    [Test]
    public void A_new_session_gets_the_last_message_of_each_actor_that_still_lives([Values] bool lives)
    {
        Handle(new SendToHospital(Berlin, Closing(1)), Asker);
        Handle(new SendToHospital(Berlin, Closing(2)), Asker);
        Handle(WantMail(heard: 0));
        Handle(WantMail(heard: 2));
        if (!lives)
            Handle(new Signal.ChildStopped(), Asker);

        BeginSession();

        Assert.That(ListRounds(Handle(WantMail(heard: 0))), Is.EqualTo(lives ? (int[])[2] : []));
    }

    [Test]
    public void A_gateway_that_closes_sends_a_waiting_hospital_to_the_new_leader()
    {
        Handle(WantMail(heard: 0));

        Assert.That(
            ListSent(Handle(new CloseGateway())), Is.EqualTo((object[])[new NotLeading(), new GatewayClosed()]));
        Assert.That(ListSent(Handle(WantMail(heard: 0))), Is.EqualTo((object[])[new NotLeading()]));
    }

    [Test]
    public void A_hospital_is_away_after_a_cut_unless_it_asks_again_at_once([Values] bool asksAgain)
    {
        var question = WantMail(heard: 0);
        Handle(question);
        Handle(new Disconnected(Berlin, question));
        if (asksAgain)
            Handle(WantMail(heard: 0));

        _clock.Now += TimeSpan.FromSeconds(2);
        Handle(_look);

        Assert.That(_hospitals.IsAttached(Berlin), Is.EqualTo(asksAgain));
    }

    [Test]
    public void A_large_payload_is_offered_as_a_file_before_its_message_leaves_without_it()
    {
        Handle(WantMail(heard: 0));
        var model = Payload.Of(ByteString.Wrap(new byte[Payload.MaxInlineBytes + 1]));

        var effects =
            Handle(new SendToHospital(Berlin, new RoundProtocol.StartSent(new RoundId("job", 1, 1), model)), Asker);

        Assert.That(((OfferFile)effects[^2]).Message.GetPayload().IsInMemory);
        Assert.That(((Mail)ListSent(effects).Single()).Messages.Single().Bytes.Length, Is.LessThan(200));
    }

    [Test]
    public void Equal_messages_are_serialised_once_also_if_others_come_between_them()
    {
        ImmutableArray<HospitalId> survivors = [Berlin];
        for (var copy = 0; copy < 3; copy++)
        {
            Handle(new SendToHospital(Berlin, new RoundProtocol.Survivors(new RoundId("job", 1, 1), survivors)), Asker);
            Handle(new SendToHospital(Berlin, Closing(round: 1 + copy)), Asker);
        }

        var pieces = ((Mail)ListSent(Handle(WantMail(heard: 0))).Single()).Messages;

        var first = pieces[0].Bytes;
        Assert.That(pieces.Select(piece => piece.Bytes.Span.Overlaps(first.Span)),
            Is.EqualTo((bool[])[true, false, true, false, true, false]));
        Assert.That(pieces.Select(piece => piece.Bytes).Distinct().Count(), Is.EqualTo(4));
    }

    [Test]
    public void Only_the_upload_of_a_direct_attempt_is_added_as_it_arrives([Values] bool isGuarded)
    {
        var offer =
            new RoundOffer(new RoundId("job", 1, 1), default, default, Serial: 1, isGuarded, [Berlin], [Berlin]);
        Handle(new SendToHospital(Berlin, new RoundProtocol.Offered(offer, OfferStage.Usual)), Asker);
        var vector = MadeUpHub.Fill(1, 2 * Payload.MaxInlineBytes);
        var upload = new RoundProtocol.Upload(offer.Id, default, MadeUpHub.Contribute(Berlin), vector)
            .WithChunkChecksums();
        var named = upload.With(upload.Vector.Words.WithoutBytes());

        var effects = Handle(new Posted(Berlin, [.. WireSerializer.Seal(_berlin, 1, named)]));

        var awaited = effects.OfType<AwaitFile>().Single();
        Assert.That(awaited.IsDirect, Is.EqualTo(!isGuarded));
        Assert.That(((RoundProtocol.Upload)awaited.Message).Pieces, Is.EqualTo(upload.Pieces));
    }

    [Test]
    public void A_piece_that_causes_an_exception_does_not_lose_the_answers_before_it()
    {
        Handle(new SendToHospital(Berlin, Closing(1)), Asker);
        var answer = new RoundProtocol.Ready(new RoundId("job", 1, 1), Berlin);
        var good = WireSerializer.Seal(_berlin, 1, answer).Single();

        var effects = Handle(new Posted(Berlin, [good, good with { Manifest = null! }]));

        Assert.That(ListSent(effects), Is.EqualTo((object[])[answer]));
        Assert.That(effects.OfType<Effect.Log>().Single().Severity, Is.EqualTo(Severity.Error));
    }

    [Test]
    [NonParallelizable]
    [CappedCost]
    public void Only_a_message_past_the_limit_breaks_the_session()
    {
        Assert.That(ListSent(Post(2 << 20)), Has.None.InstanceOf<Broken>());

        var effects = Post((2 << 20) + 1);

        Assert.That(ListSent(effects), Has.One.InstanceOf<Broken>());
        var logged = effects.OfType<Effect.Log>().Single();
        LimitsPage.AssertNames($"{logged.Values[^1]}", "2 MiB", wording: "2,097,152 bytes");

        Effect[] Post(int bytes) =>
            [.. _berlin.Seal(1, "kind", new byte[bytes]).SelectMany(piece => Handle(new Posted(Berlin, [piece])))];
    }

    private static RoundProtocol.AttemptClosed Closing(int round) => new(new RoundId("job", round, 1));

    private static object[] ListSent(Effect[] effects) => [.. effects.OfType<Effect.Send>().Select(one => one.Message)];

    private static IEnumerable<int> ListRounds(Effect[] effects) =>
        from piece in ListSent(effects).OfType<Mail>().SelectMany(mail => mail.Messages)
        select ((IRoundMessage)WireSerializer.Read(piece.Manifest, piece.Bytes.Span.ToArray())).Id.Round;

    private void BeginSession()
    {
        var nonce = Digest.Of([++_sessions]);
        var challenge = (Challenge)ListSent(Handle(new SessionHello(Berlin, nonce))).Single();
        var session = ComputeSessionId(Berlin, nonce, challenge.HubNonce);
        _berlin = new SessionEndpoint(session, Berlin, isHospital: true, Key, Members.HubKey.Public, MaxChunkBytes);
        Handle(new Posted(Berlin, [.. WireSerializer.Seal(_berlin, 0, new Attach(nonce))]));
    }

    private MailRequested WantMail(long heard)
    {
        var wanted = new MailRequested(Berlin, _berlin.Session, heard, TimeSpan.FromSeconds(15));
        return wanted with { Signature = Key.Sign(wanted.ComputeHash()) };
    }

    private Effect[] Handle(object input, Peer? sender = null) =>
        [.. _machine.Handle(input, sender ?? Port, _clock.Now).Effects];

    private sealed class SetClock : TimeProvider
    {
        public DateTimeOffset Now { get; set; } = DateTimeOffset.UnixEpoch;

        public override DateTimeOffset GetUtcNow() => Now;
    }
}
