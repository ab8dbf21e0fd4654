using FedActors.Actors.Transport;
using FedActors.Core.Identity;
using FedActors.Core.Rounds;

namespace FedActors.Actors.Tests.Transport;

/// <summary>What the hub repeats to a hospital that starts a new session.</summary>
public sealed class OutboxTests
{
    private static readonly IWireMessage Offer = new RoundProtocol.RoundOffered(
        new("small", 1, 1), Plans.Small(), Digest.Of("plan"u8), Digest.Of("model"u8), []);

    private static readonly IWireMessage Other = WitnessProtocol.SurvivorsAsked.Instance;

    [Test]
    public void The_last_message_of_an_open_conversation_is_repeated_even_if_it_was_heard()
    {
        var outbox = OutboxOf(Other, Offer);
        outbox.Heard(2);
        Assert.That(Repeated(outbox), Is.EqualTo(new[] { Offer }));
    }

    [Test]
    public void Of_a_round_that_is_over_only_the_offer_is_not_repeated()
    {
        var outbox = OutboxOf(Offer, Other);
        outbox.Close(conversation: 1);
        Assert.That(Repeated(outbox), Is.EqualTo(new[] { Other }));
    }

    private static Outbox OutboxOf(params IWireMessage[] messages)
    {
        var outbox = new Outbox(keepsLast: true, limit: 10);
        foreach (var (index, message) in messages.Index())
            outbox.Add(conversation: 1, message, index + 1);
        return outbox;
    }

    private static List<IWireMessage> Repeated(Outbox outbox)
    {
        var repeated = new List<IWireMessage>();
        outbox.Resend((_, message) =>
        {
            repeated.Add(message);
            return repeated.Count;
        });
        return repeated;
    }
}
