//  Privacy ledger
//      The total privacy loss of a hospital's patients from all jobs: grants, charges and changes by operators. Records
//      are only ever added. Each one contains the SHA-256 of the previous one.
//  Rules:    - A job's whole plan is granted before its first release. It then counts with its largest possible loss.
//            - Each round is charged before its noise is drawn, to each set of patients that it reads.
//            - When a job ends, the releases that were never charged are returned. Using them needs a new admission.
//            - No message can raise a limit.
//            - If a witness has a head that does not match, nothing is granted until an operator reconciles the ledger.
//  Source:   filters and returns: PrivacyFilter.md.
//  Size:     one entry for each grant. The records themselves are not kept in memory.

using System.Collections.Immutable;
using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Clipping;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Core.Privacy.Ledgers;

/// <summary>A hospital's request to charge its privacy ledger for one round.</summary>
/// <param name="Terms">The terms of the whole job. They are the same for each round.</param>
public sealed record ChargeRequest(string Job, Digest PlanHash, int Round, int Attempt, PrivacyTerms Terms)
{
    /// <summary>The releases of the terms that the round costs, at least 1. Each gets a record of its own.</summary>
    public int Releases { get; init; } = 1;

    /// <summary>The patients that the round reads. It gets no others.</summary>
    public PatientSets Sets { get; init; } = PatientSets.All;

    /// <summary>Whether the job may get only one grant. A second grant would repeat a part of the job.</summary>
    public bool RunsOnce { get; init; }
}

/// <summary>
/// A privacy ledger's response: either an acceptance, whose records must be stored before the release, or a refusal,
/// which changes nothing.
/// </summary>
public abstract record LedgerDecision
{
    private LedgerDecision() { }

    /// <param name="Records">The records to append, in this order and in one write. Can be empty.</param>
    /// <param name="Next">The ledger after the records are stored.</param>
    public sealed record Allowed(ImmutableArray<LedgerRecord> Records, PrivacyLedger Next) : LedgerDecision;

    /// <param name="Reason">The reason, with the numbers that it is based on.</param>
    public sealed record Denied(PrivacyRefusal Reason) : LedgerDecision;
}

/// <summary>
/// A privacy ledger that persists each decision before responding. It is shared by all of a hospital's jobs, and
/// handles one charge at a time.
/// </summary>
public interface IStoredLedger : IDisposable
{
    /// <summary>The ledger as it is stored.</summary>
    PrivacyLedger Ledger { get; }

    /// <summary>Why the ledger refuses every charge now; null if it accepts charges. May read the disk.</summary>
    PrivacyRefusal? Refusal { get; }

    /// <summary>Charges one round. If the charge is accepted, the round's noise may be drawn once.</summary>
    /// <param name="limit">The policy's limit, never the job's.</param>
    LedgerDecision Charge(ChargeRequest request, PrivacyBudget limit, DateTimeOffset now);

    /// <inheritdoc cref="PrivacyLedger.Return"/>
    LedgerDecision Return(long grant, DateTimeOffset now);

    /// <summary>Compares the ledger with a head that a witness remembers. After a refusal, do not charge.</summary>
    /// <param name="localKey">The hospital's own public key.</param>
    LedgerDecision Witness(SignedLedgerHead witnessed, SigningPublicKey localKey, DateTimeOffset now);
}

/// <summary>
/// Tracks the differential privacy budget of one patient population across all jobs. A job reserves its whole privacy
/// loss as a <see cref="LedgerGrant"/>, and each release of a noisy sum is charged to that grant. A privacy filter
/// composes the grants and enforces the limit. The ledger is immutable, and is rebuilt by replaying a hash chain of
/// records. See PrivacyLedger.md.
/// </summary>
public sealed class PrivacyLedger
{
    /// <summary>The most characters in the name of a scope.</summary>
    public const int MaxScopeLength = SignedLedgerHead.MaxScopeLength;

    private PrivacyLedger(LedgerRecord first, LedgerEvent.Opened opened)
    {
        Origin = first.Hash;
        Scope = opened.Scope;
        Rule = opened.Rule;
        Limit = opened.Limit;
        Head = new LedgerHead(0, first.Hash, Spent: default);
        ReconciledAt = -1;
        GrantsBySequence = ImmutableDictionary<long, LedgerGrant>.Empty;
        LatestGrantOfJob = ImmutableDictionary<(string, Digest), long>.Empty;
        ReconciledLosses = [];
        Granted = PrivacyFilter.Start(opened.Rule);
    }

    // Copies a ledger and moves its head to the next record. A record that grants something has a new filter.
    private PrivacyLedger(PrivacyLedger previous, LedgerRecord record, PrivacyFilter? newFilter = null)
    {
        Origin = previous.Origin;
        Scope = previous.Scope;
        Rule = previous.Rule;
        Limit = previous.Limit;
        Head = new LedgerHead(record.Sequence, record.Hash, newFilter?.Spent ?? previous.Head.Spent);
        Contradiction = previous.Contradiction;
        ReconciledAt = previous.ReconciledAt;
        GrantsBySequence = previous.GrantsBySequence;
        LatestGrantOfJob = previous.LatestGrantOfJob;
        ReconciledLosses = previous.ReconciledLosses;
        Granted = newFilter ?? previous.Granted;
    }

    /// <summary>The name of the group of patients.</summary>
    public string Scope { get; }

    /// <summary>The hash of the first record. It tells this ledger from a new one with the same scope.</summary>
    public Digest Origin { get; }

    /// <summary>The composition rule across jobs.</summary>
    public CompositionRule Rule { get; }

    /// <summary>The policy's limit at the last grant, for information. New grants are checked against the policy's
    /// current limit.</summary>
    public PrivacyBudget Limit { get; private init; }

    /// <summary>The last record, and the total of all grants. A return does not lower it.</summary>
    public LedgerHead Head { get; }

    /// <summary>The privacy loss of all grants and reconciliations together, for display. What remains does not follow
    /// from it by subtraction, but from <see cref="OpenAccount"/>.</summary>
    public PrivacyBudget Spent => SpentUnder(Limit);

    /// <summary>As <see cref="Spent"/>, in terms that compare with this limit.</summary>
    public PrivacyBudget SpentUnder(PrivacyBudget limit) =>
        Rule.RenyiOrder is null ? Head.Spent : ComputeReportedLoss(Rule.ChooseDelta(limit.Delta));

    /// <summary>
    /// A witnessed head that does not match these records. Null if there is none or an operator has reconciled the
    /// ledger.
    /// </summary>
    public LedgerHead? Contradiction { get; private init; }

    /// <summary>Sequence number of the last reconciliation, or -1. It already covers all earlier heads.</summary>
    public long ReconciledAt { get; private init; }

    /// <summary>All grants, oldest first.</summary>
    public IEnumerable<LedgerGrant> Grants => GrantsBySequence.Values.OrderBy(grant => grant.Sequence);

    /// <summary>The losses that operators added, oldest first.</summary>
    public IReadOnlyList<PrivacyBudget> Reconciliations => ReconciledLosses;

    private ImmutableDictionary<long, LedgerGrant> GrantsBySequence { get; init; }

    // The values are keys of GrantsBySequence.
    private ImmutableDictionary<(string Job, Digest Plan), long> LatestGrantOfJob { get; init; }

    private ImmutableList<PrivacyBudget> ReconciledLosses { get; init; }

    // Everything that was ever granted. Witnesses remember its total, so a reconciliation is blind to returns.
    private PrivacyFilter Granted { get; }

    // What counts against the limit. A filter cannot subtract, so the remaining losses are composed again.
    private PrivacyFilter Counted => field ??= Compose(Grants, ReconciledLosses);

    /// <summary>The budget under this limit, and what counts against it.</summary>
    public PrivacyAccount OpenAccount(PrivacyBudget limit) => new(Counted, limit);

    /// <summary>Creates the first record of a new ledger.</summary>
    /// <param name="scope">The name of the group of patients, 1 to 200 characters.</param>
    /// <exception cref="ArgumentException">The name is empty or too long.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The rule's order is below 2 or above 4096.</exception>
    public static LedgerRecord Open(string scope, CompositionRule rule, PrivacyBudget limit, DateTimeOffset now)
    {
        if (string.IsNullOrWhiteSpace(scope) || scope.Length > MaxScopeLength)
            throw new ArgumentException($"A scope must have 1 to {MaxScopeLength} characters.", nameof(scope));
        PrivacyFilter.Start(rule);
        return LedgerCodec.CreateRecord(0, default, new LedgerEvent.Opened(now, scope, rule, limit));
    }

    /// <summary>Creates the ledger from its first record.</summary>
    /// <exception cref="InvalidOperationException">The record is not a first record.</exception>
    public static PrivacyLedger From(LedgerRecord first)
    {
        var startsChain = first.Sequence == 0 && first.Previous == default;
        if (!startsChain || first.Event is not LedgerEvent.Opened opened)
            throw new InvalidOperationException("The first record of a ledger must be Opened.");
        return new PrivacyLedger(first, opened);
    }

    /// <summary>
    /// Asks to release the noisy sum of one round. If the round repeats or follows the last charged one, the release
    /// uses the job's grant. An earlier round means that the job was started again, which needs a new grant. The first
    /// round also needs one.
    /// </summary>
    /// <param name="limit">The limit for all jobs of these patients, from the policy. Never use a limit from the
    /// job.</param>
    public LedgerDecision Charge(ChargeRequest request, PrivacyBudget limit, DateTimeOffset now)
    {
        if (Contradiction is { } witnessed)
            return new LedgerDecision.Denied(new PrivacyRefusal.LedgerRollback(Head, witnessed));
        if (FindLatestGrant(request) is { } grant)
        {
            if (grant.Terms != request.Terms)
                return new LedgerDecision.Denied(new PrivacyRefusal.PlanChanged(request.Job));
            if (ContinuesGrant(request, grant.Reopen()))
                return ChargeGrant(request, grant, limit, now);
        }
        if (request.RunsOnce && Grants.Any(earlier => earlier.Job == request.Job && earlier.CountsAgainstLimit))
            return new LedgerDecision.Denied(new PrivacyRefusal.JobRepeated(request.Job));
        if (Counted.Admit(request.Terms, limit) is null)
            return RefuseForBudget(request.Terms, limit);
        var granted = new LedgerEvent.Granted(now, request.Job, request.PlanHash, request.Terms, limit);
        return Accept([granted, .. ListCharges(request, Head.Sequence + 1, now)]);
    }

    /// <summary>Returns the releases that a grant's job has not used. It changes nothing unless
    /// <see cref="CanReturn"/>.</summary>
    /// <param name="grant">As <see cref="LedgerGrant.Sequence"/>.</param>
    public LedgerDecision Return(long grant, DateTimeOffset now) =>
        CanReturn(GrantsBySequence[grant]) ? Accept(new LedgerEvent.Returned(now, grant)) : Accept();

    /// <summary>Whether the grant has unused releases, and these records are known to hold all of its charges. Basic
    /// composition has no proof for a job whose cost is known only at its end.</summary>
    public bool CanReturn(LedgerGrant grant)
    {
        var isComplete = Contradiction is null && grant.Sequence > ReconciledAt;
        var isProven = Rule.RenyiOrder is not null && grant.Terms.Release is DpEvent.SampledGaussian;
        return isComplete && isProven && grant.RemainingReleases > 0;
    }

    /// <summary>Whether the job's last charge was for this attempt.</summary>
    public bool HasCharged(ChargeRequest request) =>
        FindLatestGrant(request) is { } grant && grant.Round == request.Round && grant.Attempt == request.Attempt;

    /// <summary>Detects a rollback: checks a head that this hospital once signed and that a witness has kept.</summary>
    /// <param name="localHash">Hash of this ledger's record with the same number, or null if there is none.</param>
    public LedgerDecision Witness(LedgerHead witnessed, Digest? localHash, DateTimeOffset now)
    {
        var isAlreadyHandled = Contradiction is not null || witnessed.Sequence <= ReconciledAt;
        if (isAlreadyHandled || localHash == witnessed.Hash)
            return Accept();
        return Accept(new LedgerEvent.Contradicted(now, witnessed));
    }

    /// <summary>
    /// Lets an operator charge the cost of lost records. The witnessed head shows how much the lost ledger had spent.
    /// This method charges the part of that amount after the last shared record, plus <paramref name="charge"/>. Each
    /// lost record may have charged one release. So each set of each open grant loses one release for each. A grant
    /// that was returned after the last shared record counts in full again.
    /// </summary>
    /// <param name="knownHead">The newest head that the operator knows. The contradicting head counts too.</param>
    /// <param name="shared">The last head that both ledgers share, or the default if it is not known.</param>
    /// <exception cref="ArgumentException">The operator or the reason is missing, or the charge is negative or
    /// infinite. </exception>
    public LedgerDecision Reconcile(
        string @operator, string reason, LedgerHead? knownHead, LedgerHead shared, PrivacyBudget charge,
        DateTimeOffset now)
    {
        if (string.IsNullOrWhiteSpace(@operator) || string.IsNullOrWhiteSpace(reason))
            throw new ArgumentException("A reconciliation needs an operator and a reason.");
        var isValid = double.IsFinite(charge.Epsilon) && charge.Epsilon >= 0 && charge.Delta is >= 0 and < 1;
        if (!isValid)
            throw new ArgumentException("Epsilon must be finite and at least 0, delta in [0, 1).", nameof(charge));
        // The operator's head has no signature. So it may raise the charge, but never lower it.
        LedgerHead[] heads = [.. new[] { knownHead, Contradiction }.OfType<LedgerHead>()];
        var missing = BoundMissingLoss(heads, shared);
        var charged = new PrivacyBudget(missing.Epsilon + charge.Epsilon, missing.Delta + charge.Delta);
        var newestSequence = heads.Max(head => (long?)head.Sequence);
        var lostRecords = CountLostRecords(newestSequence, shared);
        var lostCharges = Grants.SelectMany(grant => grant.ReturnedAt > shared.Sequence
            ? ListLostCharges(grant.Reopen(), lostRecords, now).Prepend(new LedgerEvent.Resumed(now, grant.Sequence))
            : ListLostCharges(grant, lostRecords, now));
        // The reconciliation comes first, because it covers all heads up to its own number.
        var sequence = Math.Max(Head.Sequence, newestSequence ?? 0) + 1;
        return AcceptAt(sequence, [new LedgerEvent.Reconciled(now, @operator, reason, charged), .. lostCharges]);
    }

    /// <summary>Returns the ledger after the next record.</summary>
    /// <exception cref="InvalidOperationException">The record does not match the last one, or its event is not possible
    /// here. </exception>
    public PrivacyLedger Apply(LedgerRecord record)
    {
        if (record.Previous != Head.Hash)
            throw new InvalidOperationException($"Record {record.Sequence} does not follow record {Head.Sequence}.");
        // A reconciliation can skip the numbers of lost records.
        var isInSequence = record.Event is LedgerEvent.Reconciled
            ? record.Sequence > Head.Sequence
            : record.Sequence == Head.Sequence + 1;
        if (!isInSequence)
            throw new InvalidOperationException($"Expected record {Head.Sequence + 1}, not {record.Sequence}.");
        return record.Event switch
        {
            LedgerEvent.Granted granted => ApplyGrant(record, granted),
            LedgerEvent.Charged charged => ApplyCharge(record, charged),
            LedgerEvent.Closed closed => ApplyClose(record, closed),
            LedgerEvent.Returned returned => ApplyReturn(record, returned),
            LedgerEvent.Resumed resumed => ApplyResumption(record, resumed),
            LedgerEvent.Contradicted e => new PrivacyLedger(this, record) { Contradiction = e.Witnessed },
            LedgerEvent.Reconciled reconciled => ApplyReconciliation(record, reconciled),
            _ => throw RejectEvent(record),
        };
    }

    private LedgerGrant? FindLatestGrant(ChargeRequest request) =>
        LatestGrantOfJob.TryGetValue((request.Job, request.PlanHash), out var key) ? GrantsBySequence[key] : null;

    // False means that the job was started again, and needs a new grant.
    private static bool ContinuesGrant(ChargeRequest request, LedgerGrant grant)
    {
        if (grant.IsClosed)
            return false;
        if (request.Round != grant.Round)
            return request.Round > grant.Round;
        return grant.CountRemainingReleases(request.Sets) > 0 || request.Attempt > grant.Attempt;
    }

    private LedgerDecision ChargeGrant(
        ChargeRequest request, LedgerGrant grant, PrivacyBudget limit, DateTimeOffset now)
    {
        // The lost records may have resumed a grant that was returned before a reconciliation.
        var usable = grant.Sequence > ReconciledAt ? grant.Reopen() : grant;
        if (usable.CountRemainingReleases(request.Sets) < request.Releases)
            return new LedgerDecision.Denied(new PrivacyRefusal.GrantExhausted(request.Job, grant.Terms.Releases));
        var charges = ListCharges(request, grant.Sequence, now);
        if (grant.IsOpen)
            return Accept(charges);
        var remainder = grant.Terms.Take(usable.RemainingReleases);
        if (Counted.Admit(remainder, limit) is null)
            return RefuseForBudget(remainder, limit);
        return Accept([new LedgerEvent.Resumed(now, grant.Sequence), .. charges]);
    }

    private LedgerDecision.Denied RefuseForBudget(PrivacyTerms requested, PrivacyBudget limit) =>
        new(new PrivacyRefusal.BudgetExhausted(Scope, OpenAccount(limit).Describe(), requested.Cost, limit));

    private PrivacyFilter Compose(IEnumerable<LedgerGrant> grants, IEnumerable<PrivacyBudget> losses)
    {
        var jobs = grants.Select(grant => grant.CountedTerms).OfType<PrivacyTerms>();
        var filter = jobs.Aggregate(PrivacyFilter.Start(Rule), (soFar, job) => soFar.Add(job));
        return losses.Aggregate(filter, (soFar, loss) => soFar.Add(loss));
    }

    private static LedgerEvent[] ListCharges(ChargeRequest request, long grantSequence, DateTimeOffset now)
    {
        var charge = new LedgerEvent.Charged(now, grantSequence, request.Round, request.Attempt, request.Sets);
        return [.. Enumerable.Repeat(charge, request.Releases)];
    }

    // The most that any of these heads had spent beyond the shared one.
    private PrivacyBudget BoundMissingLoss(LedgerHead[] heads, LedgerHead shared)
    {
        var epsilon = 0.0;
        var delta = 0.0;
        foreach (var head in heads.Where(head => head.Sequence > ReconciledAt))
        {
            epsilon = Math.Max(epsilon, BoundExcess(head.Spent.Epsilon, shared.Spent.Epsilon));
            delta = Math.Max(delta, BoundExcess(head.Spent.Delta, shared.Spent.Delta));
        }
        return new PrivacyBudget(epsilon, delta);
    }

    private long CountLostRecords(long? newestSequence, LedgerHead shared)
    {
        // Without a head, any number of records may be missing.
        if (newestSequence is not { } newest)
            return long.MaxValue;
        return newest > ReconciledAt ? Math.Max(0, newest - shared.Sequence) : 0;
    }

    // A lost record may have charged either set, so both lose it. The set with fewer charges can lose more.
    private static IEnumerable<LedgerEvent> ListLostCharges(LedgerGrant grant, long lostRecords, DateTimeOffset now)
    {
        var lessCharged = grant.Spent.HeldOut < grant.Spent.Training ? PatientSets.HeldOut : PatientSets.Training;
        for (long charged = 0; charged < Math.Min(lostRecords, grant.CountRemainingReleases(lessCharged)); charged++)
        {
            var sets = charged < grant.RemainingReleases ? PatientSets.All : lessCharged;
            yield return new LedgerEvent.Charged(now, grant.Sequence, grant.Round, grant.Attempt, sets);
        }
    }

    // Rounds up, because the difference can be too small to see after rounding.
    private static double BoundExcess(double loss, double sharedLoss) =>
        loss <= sharedLoss ? 0 : Math.BitIncrement(loss - sharedLoss);

    // A single job reports its own loss. Several are composed at their best Renyi order, but never report less than
    // the largest single loss. The loss of reconciled records is known only at the enforced order.
    private PrivacyBudget ComputeReportedLoss(double delta)
    {
        var enforced = Counted.SpentAt(delta);
        var jobs = Grants.Select(grant => grant.CountedTerms).OfType<PrivacyTerms>().ToList();
        if (jobs.Count == 0 || !ReconciledLosses.IsEmpty)
            return enforced;
        var firstCost = jobs[0].Cost;
        if (jobs.Count == 1 && (firstCost.Delta <= delta || delta == Rule.Delta))
            return firstCost;
        var accountant = jobs.Aggregate(RdpAccountant.Integer, (soFar, job) => soFar.Compose(job.ComposedEvent));
        var composed = Math.Min(accountant.ComputeSpent(delta).Epsilon, enforced.Epsilon);
        return new PrivacyBudget(Math.Max(composed, jobs.Max(job => job.Cost.Epsilon)), delta);
    }

    private PrivacyLedger ApplyGrant(LedgerRecord record, LedgerEvent.Granted granted)
    {
        var grant = new LedgerGrant(
            record.Sequence, granted.At, granted.Job, granted.PlanHash, granted.Terms, Spent: default, Round: 0,
            Attempt: 0, IsClosed: false);
        return new PrivacyLedger(this, record, Granted.Add(granted.Terms))
        {
            GrantsBySequence = GrantsBySequence.Add(record.Sequence, grant),
            LatestGrantOfJob = LatestGrantOfJob.SetItem((granted.Job, granted.PlanHash), record.Sequence),
            Limit = granted.Limit,
        };
    }

    private PrivacyLedger ApplyCharge(LedgerRecord record, LedgerEvent.Charged charge)
    {
        if (!GrantsBySequence.TryGetValue(charge.Grant, out var grant)
            || grant.CountRemainingReleases(charge.Sets) <= 0)
            throw RejectEvent(record);
        grant = grant with { Spent = grant.Spent.Add(charge.Sets, 1), Round = charge.Round, Attempt = charge.Attempt };
        return new PrivacyLedger(this, record) { GrantsBySequence = GrantsBySequence.SetItem(charge.Grant, grant) };
    }

    // Closing an unused grant refunds it.
    private PrivacyLedger ApplyClose(LedgerRecord record, LedgerEvent.Closed closed)
    {
        if (!GrantsBySequence.TryGetValue(closed.Grant, out var open) || !open.IsOpen)
            throw RejectEvent(record);
        var grants = GrantsBySequence.SetItem(closed.Grant, open with { IsClosed = true });
        var filter = Compose(grants.Values.OrderBy(grant => grant.Sequence), ReconciledLosses);
        return new PrivacyLedger(this, record, filter) { GrantsBySequence = grants };
    }

    private PrivacyLedger ApplyReturn(LedgerRecord record, LedgerEvent.Returned returned)
    {
        if (!GrantsBySequence.TryGetValue(returned.Grant, out var grant) || !CanReturn(grant))
            throw RejectEvent(record);
        var grants = GrantsBySequence.SetItem(returned.Grant, grant.Return(record.Sequence));
        return new PrivacyLedger(this, record) { GrantsBySequence = grants };
    }

    // The head counts the remainder a second time. If this record is lost, a reconciliation then charges it.
    private PrivacyLedger ApplyResumption(LedgerRecord record, LedgerEvent.Resumed resumed)
    {
        if (GrantsBySequence.GetValueOrDefault(resumed.Grant) is not { ReturnedAt: not null } returned)
            throw RejectEvent(record);
        var grant = returned.Reopen();
        return new PrivacyLedger(this, record, Granted.Add(grant.Terms.Take(grant.RemainingReleases)))
        {
            GrantsBySequence = GrantsBySequence.SetItem(resumed.Grant, grant),
        };
    }

    private PrivacyLedger ApplyReconciliation(LedgerRecord record, LedgerEvent.Reconciled reconciled) =>
        new(this, record, Granted.Add(reconciled.Charge))
        {
            ReconciledLosses = ReconciledLosses.Add(reconciled.Charge),
            ReconciledAt = record.Sequence,
            Contradiction = null,
        };

    private static InvalidOperationException RejectEvent(LedgerRecord record) =>
        new($"Record {record.Sequence}: the event {record.Event.GetType().Name} is not possible here.");

    private LedgerDecision.Allowed Accept(params ReadOnlySpan<LedgerEvent> events) =>
        AcceptAt(Head.Sequence + 1, events);

    private LedgerDecision.Allowed AcceptAt(long sequence, params ReadOnlySpan<LedgerEvent> events)
    {
        var records = ImmutableArray.CreateBuilder<LedgerRecord>(events.Length);
        var next = this;
        foreach (var @event in events)
        {
            var record = LedgerCodec.CreateRecord(sequence++, next.Head.Hash, @event);
            records.Add(record);
            next = next.Apply(record);
        }
        return new LedgerDecision.Allowed(records.ToImmutable(), next);
    }
}
