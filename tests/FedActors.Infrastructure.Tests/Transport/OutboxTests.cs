using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.Randomness;
using FedActors.Protocol.SecureSum;

namespace FedActors.Infrastructure.Tests.Transport;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class OutboxTests
{
    private static readonly SigningKey Key = SigningKey.Create(SecureRandomSource.Instance);

    private readonly Outbox _hospital = new(keepsLast: false, limit: 5);
    private readonly Outbox _hub = new(keepsLast: true, limit: 5);

    [Test]
    public void Only_unacknowledged_messages_are_resent_and_they_keep_their_order()
    {
        for (var i = 1; i <= 4; i++)
            _hospital.Add(1, Say(i));
        Resend(_hospital);
        _hospital.Acknowledge(2);

        Assert.That(Resend(_hospital), Is.EqualTo((long[])[3, 4]));
    }

    [Test]
    public void A_hub_that_confirms_nothing_cannot_fill_a_hospital_with_long_answers()
    {
        var outbox = new Outbox(keepsLast: false, limit: 4096);
        var answer = new StudyProtocol.Answered(new("berlin"), 1, [new(default, default, new string('x', 4 << 20))]);

        for (var asked = 0; asked < 40; asked++)
            outbox.Add(1, answer);

        Assert.That(outbox.Count, Is.EqualTo(Outbox.MaxBytes / (4 << 20) - 1));
    }

    [Test]
    public void The_hub_resends_the_last_message_of_each_open_conversation_even_if_acknowledged()
    {
        _hub.Add(1, Say(1));
        _hub.Add(2, Say(2));
        _hub.Add(2, Say(3));
        Resend(_hub);
        _hub.Acknowledge(3);

        Assert.That(Resend(_hub), Is.EqualTo((long[])[1, 3]));
    }

    [Test]
    public void A_closed_conversation_keeps_only_unacknowledged_messages()
    {
        _hub.Add(1, Say(1));
        _hub.Add(1, Say(2));
        Resend(_hub);
        _hub.Acknowledge(1);
        _hub.Close(1);

        Assert.That(Resend(_hub), Is.EqualTo((long[])[2]));
        _hub.Acknowledge(1);
        Assert.That(_hub.Count, Is.Zero);
    }

    [Test]
    public void Closing_a_round_drops_its_offer_and_keeps_its_other_messages()
    {
        var offer =
            new RoundOffer(
                new("small", 1, 1), Generation: default, KeyId: default, Serial: 1, IsGuarded: false, [], []);
        _hub.Add(1, new RoundProtocol.Offered(offer, OfferStage.Usual));
        _hub.Add(1, Say(2));
        _hub.Close(1);

        Assert.That(_hub.Count, Is.EqualTo(1));
        Assert.That(Resend(_hub), Is.EqualTo((long[])[2]));
    }

    [Test]
    public void Messages_sent_while_disconnected_are_queued()
    {
        _hub.Add(1, Say(1));
        _hub.Acknowledge(1_000_000);

        Assert.That(Resend(_hub), Is.EqualTo((long[])[1]));
    }

    [Test]
    public void The_oldest_messages_for_an_absent_hospital_are_dropped()
    {
        for (var i = 1; i <= 7; i++)
            _hub.Add(i, Say(i));

        Assert.That(Resend(_hub), Is.EqualTo((long[])[3, 4, 5, 6, 7]));
    }

    [Test]
    public void A_hospital_that_confirms_nothing_cannot_make_the_hub_keep_more_and_more_signed_messages()
    {
        Resend(_hub);
        for (var i = 0; i < 100; i++)
        {
            _hub.Add(1, CreateMessage(60_000));
            Assert.That(_hub.GetBatch().Single().Number, Is.EqualTo(1));
        }

        Assert.That((_hub.Endpoint!.LastSent, _hub.Count), Is.EqualTo((2, 5)));
    }

    [Test]
    public void Pieces_have_numbers_without_a_gap_although_their_message_was_dropped()
    {
        Resend(_hub);
        _hub.Add(1, CreateMessage(2 * SessionProtocol.MaxChunkBytes));
        _hub.GetBatch();
        for (var i = 1; i <= 7; i++)
            _hub.Add(1, Say(i));

        var numbers = new List<long>();
        while (_hub.GetBatch() is { IsEmpty: false } pieces)
        {
            numbers.AddRange(pieces.Select(piece => piece.Number));
            _hub.Acknowledge(numbers[^1]);
        }

        Assert.That(numbers, Is.EqualTo(Enumerable.Range(1, 3 + 5)));
    }

    private static SessionProtocol.Heartbeat Say(long what) => new(what);

    // Starts a new session, and returns the messages that the outbox sends in it.
    private static long[] Resend(Outbox outbox)
    {
        outbox.Restart(new SessionEndpoint(default, new HospitalId("berlin"), isHospital: false, Key, Key.Public, 0));
        return [.. outbox.GetBatch().Select(piece =>
            ((SessionProtocol.Heartbeat)WireSerializer.Read(piece.Manifest, piece.Bytes.Span.ToArray())).Heard)];
    }

    private static SessionProtocol.SessionHello CreateMessage(int bytes) =>
        new(new("berlin"), Nonce: default) { Version = new string('a', bytes) };
}
