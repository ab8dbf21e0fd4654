using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Messages;

namespace FedActors.Infrastructure.Transport;

/// <summary>
/// Holds outgoing messages and resends them until the other end acknowledges them, even across sessions. The hub also
/// resends the last message of each open conversation, because a restarted hospital will have forgotten the request.
/// </summary>
/// <param name="keepsLast">Whether this is the hub's end.</param>
/// <param name="limit">The most messages. Beyond this number, the oldest ones are dropped.</param>
public sealed class Outbox(bool keepsLast, int limit)
{
    /// <summary>The most bytes at a hospital's end. The hub could ask for long answers, and confirm none.</summary>
    public const int MaxBytes = 64 << 20;

    // With the largest piece, still less than Akka's limit of 128,000 bytes for a frame.
    private const int BatchBytes = 100_000;
    private const int OverheadBytes = 300;

    private readonly List<Entry> _entries = [];
    private readonly HashSet<long> _closed = [];
    private readonly List<SessionProtocol.Envelope> _signed = [];

    public int Count => _entries.Count;

    /// <summary>This end of the current session; null if there is none.</summary>
    public SessionEndpoint? Endpoint { get; private set; }

    /// <summary>Changes to another session, or to none. All messages get new numbers.</summary>
    /// <param name="first">Goes before all other messages, in this session only.</param>
    public void Restart(SessionEndpoint? end, SessionProtocol.Attach? first = null)
    {
        Endpoint = end;
        _signed.Clear();
        if (first is not null)
            _signed.AddRange(WireSerializer.Seal(end!, 0, first));
        foreach (var entry in _entries)
            (entry.Number, entry.IsHeard) = (null, false);
    }

    public void Add(long conversation, IWireMessage message)
    {
        var bytes = keepsLast ? 0 : WireSerializer.Write(message).Length;
        _entries.Add(new Entry(conversation, message, bytes));
        Prune();
    }

    /// <summary>The oldest unconfirmed pieces, as many as fit one question or answer. A message is signed only when
    /// its turn comes. So a peer that confirms nothing cannot fill the memory.</summary>
    public ImmutableArray<SessionProtocol.Envelope> GetBatch()
    {
        var count = 0;
        var bytes = 0;
        while ((count < _signed.Count || SignNext())
            && (bytes += _signed[count].Bytes.Length + OverheadBytes) <= BatchBytes)
            count++;
        return [.. _signed.Take(count)];
    }

    /// <summary>The other end has heard everything up to this number of the current session.</summary>
    public void Acknowledge(long number)
    {
        _signed.RemoveAll(piece => piece.Number <= number);
        foreach (var entry in _entries)
            entry.IsHeard |= entry.Number <= number;
        Prune();
    }

    /// <summary>Drops all messages. The next session starts empty.</summary>
    public void Clear() => _entries.Clear();

    /// <summary>Ends a conversation. Its confirmed messages are not repeated any more. Neither is its offer of a
    /// round, because the round is over.</summary>
    public void Close(long conversation)
    {
        _closed.Add(conversation);
        _entries.RemoveAll(entry => entry.Conversation == conversation && entry.Message is RoundProtocol.Offered);
        Prune();
    }

    private bool SignNext()
    {
        if (Endpoint is null || _entries.Find(entry => entry.Number is null) is not { } next)
            return false;
        _signed.AddRange(WireSerializer.Seal(Endpoint, next.Conversation, next.Message));
        next.Number = Endpoint.LastSent;
        return true;
    }

    private void Prune()
    {
        var later = new HashSet<long>();
        for (var i = _entries.Count - 1; i >= 0; i--)
        {
            var entry = _entries[i];
            // A hospital asks again for what it lacks. Repeating it would repeat a download.
            var isAnswer = entry.Message is RoundProtocol.Sums or RoundProtocol.StartSent;
            var isQuestion = (!isAnswer || !entry.IsHeard) && later.Add(entry.Conversation)
                && keepsLast && !_closed.Contains(entry.Conversation);
            if (entry.IsHeard && !isQuestion)
                _entries.RemoveAt(i);
        }
        if (_entries.Count > limit)
            _entries.RemoveRange(0, _entries.Count - limit);
        for (var bytes = _entries.Sum(entry => (long)entry.Bytes); bytes > MaxBytes; _entries.RemoveAt(0))
            bytes -= _entries[0].Bytes;
        _closed.IntersectWith(later);
    }

    private sealed record Entry(long Conversation, IWireMessage Message, int Bytes)
    {
        /// <summary>The number of the message's last piece. Null until the message is signed.</summary>
        public long? Number { get; set; }

        public bool IsHeard { get; set; }
    }
}
