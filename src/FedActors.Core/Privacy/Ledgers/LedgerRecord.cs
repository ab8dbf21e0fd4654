using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Clipping;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.SecureSum;

namespace FedActors.Core.Privacy.Ledgers;

/// <summary>
/// A timestamped event in a privacy ledger, named in the past tense. Events are only ever added, never removed.
/// </summary>
public abstract record LedgerEvent(DateTimeOffset At)
{
    /// <summary>The first record. A group of patients has one ledger, even if its files, jobs or software
    /// change.</summary>
    /// <param name="Limit">The policy's limit at that time, for information. Each later grant is checked against the
    /// policy's current limit.</param>
    public sealed record Opened(DateTimeOffset At, string Scope, CompositionRule Rule, PrivacyBudget Limit)
        : LedgerEvent(At);

    /// <summary>A job may make all its releases. It counts with its largest possible privacy loss.</summary>
    /// <param name="Limit">The policy's limit. All grants together are within it.</param>
    public sealed record Granted(
        DateTimeOffset At, string Job, Digest PlanHash, PrivacyTerms Terms, PrivacyBudget Limit) : LedgerEvent(At);

    /// <summary>One release is spent. After all releases of a round, the hospital may draw its noise once.</summary>
    /// <param name="Grant">Sequence number of the <see cref="Granted"/> that this charge belongs to.</param>
    /// <param name="Sets">The patients who spend it. In the ledgers of 1.0 and 2.0, all do.</param>
    public sealed record Charged(
        DateTimeOffset At, long Grant, int Round, int Attempt, PatientSets Sets = PatientSets.All) : LedgerEvent(At);

    /// <summary>A grant is closed and allows no more releases. If it was never charged, it no longer counts. Otherwise
    /// it counts in full. FedActors reads this record, but does not write it.</summary>
    public sealed record Closed(DateTimeOffset At, long Grant) : LedgerEvent(At);

    /// <summary>A job has ended. Its grant now counts only with the releases that were charged, and allows no more.
    /// </summary>
    public sealed record Returned(DateTimeOffset At, long Grant) : LedgerEvent(At);

    /// <summary>A returned grant counts in full again, because its job continues or some of its charges may be lost.
    /// </summary>
    public sealed record Resumed(DateTimeOffset At, long Grant) : LedgerEvent(At);

    /// <summary>
    /// A witness has a head that does not match these records. The ledger grants and charges nothing until an operator
    /// reconciles it.
    /// </summary>
    public sealed record Contradicted(DateTimeOffset At, LedgerHead Witnessed) : LedgerEvent(At);

    /// <summary>An operator added the cost of missing records. The sequence number is larger than theirs.</summary>
    /// <param name="Operator">The person who is responsible.</param>
    /// <param name="Charge">The largest privacy loss of the missing records.</param>
    public sealed record Reconciled(DateTimeOffset At, string Operator, string Reason, PrivacyBudget Charge)
        : LedgerEvent(At);
}

/// <summary>A privacy ledger event with its position in the hash chain.</summary>
public sealed record LedgerRecord
{
    internal LedgerRecord(long sequence, Digest previous, LedgerEvent @event, Digest hash) =>
        (Sequence, Previous, Event, Hash) = (sequence, previous, @event, hash);

    /// <summary>One more than the number of the previous record. A reconciliation can leave a gap.</summary>
    public long Sequence { get; }

    /// <summary>SHA-256 of the previous record. Zeros in record 0.</summary>
    public Digest Previous { get; }

    /// <summary>What happened.</summary>
    public LedgerEvent Event { get; }

    /// <summary>SHA-256 of this record's bytes, including <see cref="Previous"/>.</summary>
    public Digest Hash { get; }
}
