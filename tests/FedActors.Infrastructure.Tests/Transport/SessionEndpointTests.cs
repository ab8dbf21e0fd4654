using CsCheck;
using FedActors.Infrastructure.Transport;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Randomness;

namespace FedActors.Infrastructure.Tests.Transport;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class SessionEndpointTests
{
    private const int Cap = 500_000;

    private static readonly HospitalId Berlin = new("berlin"), Paris = new("paris");
    private static readonly SigningKey[] Keys =
        [.. Enumerable.Range(0, 3).Select(_ => SigningKey.Create(SecureRandomSource.Instance))];
    private static readonly Digest Session =
        SessionProtocol.ComputeSessionId(Berlin, Digest.Of("a"u8), Digest.Of("b"u8));

    private readonly SessionEndpoint _hospital = new(Session, Berlin, isHospital: true, Keys[0], Keys[2].Public, Cap);
    private readonly SessionEndpoint _hub = new(Session, Berlin, isHospital: false, Keys[2], Keys[0].Public, Cap);

    [OneTimeTearDown]
    public static void Forget()
    {
        foreach (var key in Keys)
            key.Dispose();
    }

    [Test]
    public void Messages_of_any_length_arrive_whole_and_in_order() =>
        Gen.Int[0, 3 * SessionProtocol.MaxChunkBytes].Array[1, 6].Sample(lengths =>
        {
            var from = new SessionEndpoint(Session, Berlin, true, Keys[0], Keys[2].Public, Cap);
            var to = new SessionEndpoint(Session, Berlin, false, Keys[2], Keys[0].Public, Cap);
            foreach (var (length, index) in lengths.Select((length, index) => (length, index)))
            {
                var message = Message(length);
                var pieces = from.Seal(index, "kind", message);
                var steps = pieces.Select(to.Open).ToArray();
                Assert.That(steps[..^1], Is.All.InstanceOf<SessionStep.NoMessage>());
                Assert.That(
                    steps[^1] is SessionStep.Complete whole && whole.Conversation == index && whole.Manifest == "kind"
                    && whole.Bytes.SequenceEqual(message));
            }
            Assert.That(to.LastReceived, Is.EqualTo(from.LastSent));
        }, iter: 20);

    [Test]
    public void A_piece_that_comes_twice_is_taken_once()
    {
        var piece = _hospital.Seal(1, "kind", [1]).Single();

        Assert.That(_hub.Open(piece), Is.InstanceOf<SessionStep.Complete>());
        Assert.That(_hub.Open(piece), Is.InstanceOf<SessionStep.NoMessage>());
    }

    [Test]
    public void A_lost_piece_breaks_the_session_and_later_pieces_are_not_accepted()
    {
        _hospital.Seal(1, "kind", [1]);

        Assert.That(_hub.Open(_hospital.Seal(1, "kind", [2]).Single()), Is.InstanceOf<SessionStep.SessionBroken>());
        Assert.That(_hub.LastReceived, Is.Zero);
    }

    [Test]
    public void Nothing_of_a_piece_may_be_altered([Range(0, 8)] int field)
    {
        var piece = _hospital.Seal(1, "kind", [1, 2, 3]).Single();
        var altered = field switch
        {
            0 => piece with { Session = Digest.Of("other"u8) },
            1 => piece with { Hospital = Paris },
            2 => piece with { IsUp = false },
            3 => piece with { Number = 2 },
            4 => piece with { Conversation = 2 },
            5 => piece with { Manifest = "other" },
            6 => piece with { Part = 0, Parts = 2 },
            7 => piece with { Bytes = new ByteString([1, 2, 4]) },
            _ => piece with { Signature = default },
        };

        Assert.That(_hub.Open(altered), Is.InstanceOf<SessionStep.SessionRefused>());
        Assert.That(_hub.Open(piece), Is.InstanceOf<SessionStep.Complete>(), "A forgery must not disturb the session.");
    }

    [Test]
    public void A_piece_signed_by_another_hospital_of_the_federation_is_refused()
    {
        var forged = new SessionEndpoint(Session, Berlin, isHospital: true, Keys[1], Keys[2].Public, Cap)
            .Seal(1, "kind", [1])
            .Single();

        Assert.That(_hub.Open(forged), Is.InstanceOf<SessionStep.SessionRefused>());
    }

    [Test]
    public void A_message_reflected_to_its_sender_is_refused() =>
        Assert.That(
            _hospital.Open(_hospital.Seal(1, "kind", [1]).Single()), Is.InstanceOf<SessionStep.SessionRefused>());

    [Test]
    public void A_piece_of_an_earlier_session_is_refused_in_the_next()
    {
        var old = _hospital.Seal(1, "kind", [1]).Single();
        var next = SessionProtocol.ComputeSessionId(Berlin, Digest.Of("c"u8), Digest.Of("b"u8));

        Assert.That(new SessionEndpoint(next, Berlin, false, Keys[2], Keys[0].Public, Cap).Open(old),
            Is.InstanceOf<SessionStep.SessionRefused>());
        Assert.That(
            new SessionEndpoint(next, Berlin, false, Keys[2], Keys[0].Public, Cap).Open(old with { Session = next }),
            Is.InstanceOf<SessionStep.SessionRefused>());
    }

    [Test]
    public void A_message_above_the_cap_breaks_the_session_before_it_is_kept()
    {
        var small =
            new SessionEndpoint(Session, Berlin, isHospital: false, Keys[2], Keys[0].Public,
                cap: SessionProtocol.MaxChunkBytes);
        var steps = _hospital.Seal(1, "kind", Message(SessionProtocol.MaxChunkBytes + 1)).Select(small.Open).ToArray();

        Assert.That(steps[1], Is.InstanceOf<SessionStep.SessionBroken>());
    }

    private static byte[] Message(int length) => [.. Enumerable.Range(0, length).Select(i => (byte)(i * 31 >> 3))];
}
