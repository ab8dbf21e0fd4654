using Akka.Actor;

namespace FedActors.Hospital.Agent;

/// <summary>
/// Limits how many hub messages can wait in a hospital's mailboxes. A <see cref="Receipt"/> is queued behind the
/// messages from time to time to show that they have been handled. Messages beyond the limit are dropped, and the hub's
/// deadline or next request recovers from the loss. All inboxes share one backlog, because the hub can cause the
/// connection's inbox to be replaced. Thread-safe.
/// </summary>
internal sealed class MailboxBackpressure(TimeProvider clock)
{
    /// <summary>Inbox → agent. Call <paramref name="Confirm"/> once all earlier messages are handled.</summary>
    public sealed record Receipt(Action Confirm) : INoSerializationVerificationNeeded;

    /// <summary>The most bytes that wait.</summary>
    public const int MaxBytes = 32 << 20;

    /// <summary>Each message counts as at least this many bytes.</summary>
    public const int MinBytes = 4 << 10;

    private const int BytesPerReceipt = MaxBytes / 8;

    // A restart of the agent loses its receipts.
    private static readonly TimeSpan RepeatAfter = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private long _added;
    private long _followed;                                                     // by a receipt
    private long _handled;
    private long _followedAt = clock.GetTimestamp();

    /// <summary>Counts a message. False if there is no room for it.</summary>
    public bool TryAdd(int bytes)
    {
        lock (_gate)
        {
            var added = _added + Math.Max(bytes, MinBytes);
            if (added - _handled > MaxBytes)
                return false;
            _added = added;
            return true;
        }
    }

    /// <summary>The receipt for all messages so far; null if none is due.</summary>
    public Receipt? TakeReceipt()
    {
        lock (_gate)
        {
            var isOverdue = _added - _handled >= BytesPerReceipt && clock.GetElapsedTime(_followedAt) >= RepeatAfter;
            if (_added - _followed < BytesPerReceipt && !isOverdue)
                return null;
            var total = _followed = _added;
            _followedAt = clock.GetTimestamp();
            return new Receipt(() => Confirm(total));
        }
    }

    private void Confirm(long total)
    {
        lock (_gate)
            _handled = Math.Max(_handled, total);
    }
}
