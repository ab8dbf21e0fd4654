using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;
using FedActors.Protocol.SecureSum;

namespace FedActors.Faults.Tests.FaultSimulator;

/// <summary>
/// Checks the promise of the sessions, in one direction between one lead and one hospital: each message arrives, in its
/// order and in its own conversation, however often the session is lost. A message may arrive again.
/// </summary>
/// <param name="way">Names the direction in a violation.</param>
/// <param name="mayDrop">Whether nobody needs a message any more.</param>
internal sealed class Deliveries(Timeline time, string way, Func<Deliveries.Label, bool> mayDrop)
{
    /// <summary>What the check knows of a message. It takes messages with equal labels for the same.</summary>
    /// <param name="Asker">The hub's actor in this conversation.</param>
    public sealed record Label(Mailbox Asker, Type Kind, RoundId? Round)
    {
        public static Label Of(Mailbox asker, IWireMessage message) =>
            new(asker, message.GetType(), (message as IRoundMessage)?.Id);
    }

    private sealed record Sent(Label Label, TimeSpan At);

    private static readonly TimeSpan MaxTrip = TimeSpan.FromSeconds(5);

    private readonly Queue<Sent> _underWay = new();
    private readonly HashSet<Label> _earlier = [];

    public void NoteSent(Mailbox asker, IWireMessage message) =>
        _underWay.Enqueue(new Sent(Label.Of(asker, message), time.Elapsed));

    public void CheckArrival(Mailbox asker, IWireMessage message)
    {
        var label = Label.Of(asker, message);
        var next = _underWay.FirstOrDefault(sent => sent.Label == label || !mayDrop(sent.Label));
        if (next?.Label == label)
            EndUpTo(next);
        else if (!_earlier.Contains(label))
        {
            var violation = _underWay.Any(sent => sent.Label == label)
                ? $"{next!.Label.Kind.Name} {way} is lost or late: {label.Kind.Name} has passed it."
                : $"{label.Kind.Name} {way} arrives, but was not sent in the conversation of {asker}.";
            Invariants.Require(false, violation);
        }
    }

    /// <summary>The sender has died. Its messages may arrive, but need not.</summary>
    public void Excuse()
    {
        if (_underWay.Count > 0)
            EndUpTo(_underWay.Last());
    }

    /// <summary>Call this long after the last fault.</summary>
    public void CheckNoneIsStuck()
    {
        var stuck = _underWay.FirstOrDefault(sent => !mayDrop(sent.Label) && time.Elapsed - sent.At > MaxTrip);
        Invariants.Require(stuck is null, $"{stuck?.Label.Kind.Name} {way} never arrives.");
    }

    private void EndUpTo(Sent last)
    {
        Sent ended;
        do
        {
            ended = _underWay.Dequeue();
            _earlier.Add(ended.Label);
        }
        while (!ReferenceEquals(ended, last));
    }
}
