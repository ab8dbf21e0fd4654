//  Privacy ledger
//      The total privacy loss of a hospital's patients from all jobs: grants, charges and changes by operators. Records
//      are only ever added. Each one contains the SHA-256 of the previous one.
//  Rules:    - A job's whole plan is granted before its first release. It then counts with its largest possible loss.
//            - Each round is charged before its noise is drawn, to each set of patients that it reads.
//            - Only a grant that was never charged is given back.
//            - No message can raise a limit.
//            - If a witness has a head that does not match, nothing is granted until an operator reconciles the ledger.
//  Source:   filters: PrivacyFilter.md. Grants count in full because a job that stops early is post-processing of the
//            whole job.
//  Size:     one entry for each grant. The records themselves are not kept in memory.

using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.SecureSum;

namespace FedActors.Core.Privacy;

/// <summary>The releases that one job may make.</summary>
/// <param name="Sequence">Sequence number of its <see cref="LedgerEvent.Granted"/>.</param>
/// <param name="Spent">The releases that each set of patients has been charged so far.</param>
/// <param name="Round">The last charged round, or 0 before the first charge.</param>
/// <param name="Attempt">The last charged attempt, or 0 before the first charge.</param>
public sealed record LedgerGrant(
    long Sequence, DateTimeOffset At, string Job, Digest PlanHash, PrivacyTerms Terms, PartsBySet Spent, int Round,
    int Attempt, bool IsClosed)
{
    /// <summary>The releases of the dearest set of patients.</summary>
    public long Charged => Spent.CountMost(PatientSets.All);

    /// <summary>The releases that every patient has left.</summary>
    public long Left => CountLeft(PatientSets.All);

    /// <summary>Whether the grant counts against the limit. Only a grant that was closed before its first charge does
    /// not.
    /// </summary>
    public bool Counts => Charged > 0 || !IsClosed;

    /// <summary>The releases that can still be charged to each of these sets.</summary>
    public long CountLeft(PatientSets sets) => IsClosed ? 0 : Terms.Releases - Spent.CountMost(sets);
}

/// <summary>A request of a hospital to answer one round.</summary>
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

/// <summary>A ledger's answer. It either accepts, and its records must be stored before the release, or refuses and
/// changes nothing.</summary>
public abstract record LedgerDecision
{
    private LedgerDecision() { }

    /// <param name="Records">The records to append, in this order and in one write. Can be empty.</param>
    /// <param name="Next">The ledger after the records are stored.</param>
    public sealed record Allowed(ImmutableArray<LedgerRecord> Records, PrivacyLedger Next) : LedgerDecision;

    /// <param name="Reason">The reason, with the numbers that it is based on.</param>
    public sealed record Denied(PrivacyRefusal Reason) : LedgerDecision;
}

/// <summary>A ledger that stores the records of each decision before it answers. All jobs of a hospital
/// share it, and it decides about one charge at a time.</summary>
public interface IStoredLedger : IDisposable
{
    /// <summary>The ledger as it is stored.</summary>
    PrivacyLedger Ledger { get; }

    /// <summary>Why the ledger refuses every charge now; null if it accepts charges. May read the disk.</summary>
    PrivacyRefusal? Refusal { get; }

    /// <summary>Charges one round. If the charge is accepted, the round's noise may be drawn once.</summary>
    /// <param name="limit">The policy's limit, never the job's.</param>
    LedgerDecision Charge(ChargeRequest request, PrivacyBudget limit, DateTimeOffset now);

    /// <summary>Compares the ledger with a head that a witness remembers. After a refusal, do not charge.</summary>
    /// <param name="own">The hospital's own public key.</param>
    LedgerDecision Witness(SignedLedgerHead held, SitePublicKey own, DateTimeOffset now);
}

/// <summary>
/// The ledger of one group of patients. Immutable. The same records always give the same ledger. See PrivacyLedger.md.
/// </summary>
public sealed class PrivacyLedger
{
    /// <summary>The most characters in the name of a scope.</summary>
    public const int LongestScope = SignedLedgerHead.LongestScope;

    private readonly ImmutableDictionary<long, LedgerGrant> _grants;
    private readonly ImmutableDictionary<(string Job, Digest Plan), long> _newest;
    private readonly ImmutableList<PrivacyBudget> _reconciled;
    private readonly PrivacyFilter _spent;

    private PrivacyLedger(
        Digest origin, string scope, CompositionRule rule, PrivacyBudget limit, LedgerHead head,
        ImmutableDictionary<long, LedgerGrant> grants, ImmutableDictionary<(string, Digest), long> newest,
        ImmutableList<PrivacyBudget> reconciled, PrivacyFilter spent, LedgerHead? contradiction, long reconciledAt)
    {
        Origin = origin;
        Scope = scope;
        Rule = rule;
        Limit = limit;
        Head = head;
        _grants = grants;
        _newest = newest;
        _reconciled = reconciled;
        _spent = spent;
        Contradiction = contradiction;
        ReconciledAt = reconciledAt;
    }

    /// <summary>The name of the group of patients.</summary>
    public string Scope { get; }

    /// <summary>The hash of the first record. It tells this ledger from a new one with the same scope.</summary>
    public Digest Origin { get; }

    /// <summary>The rule that adds up jobs.</summary>
    public CompositionRule Rule { get; }

    /// <summary>The policy's limit at the last grant, for information. New grants are checked against the policy's
    /// current limit.</summary>
    public PrivacyBudget Limit { get; }

    /// <summary>The last record and the total spent.</summary>
    public LedgerHead Head { get; }

    /// <summary>The privacy loss of all grants and reconciliations together, for people. The limit is enforced on the
    /// amount in <see cref="Head"/>. With a Renyi order, the two can differ.</summary>
    public PrivacyBudget Spent => SpentUnder(Limit);

    /// <summary>As <see cref="Spent"/>, in terms that compare with this limit.</summary>
    public PrivacyBudget SpentUnder(PrivacyBudget limit) =>
        Rule.RenyiOrder is null ? Head.Spent : Summarise(Rule.ChooseDelta(limit.Delta));

    /// <summary>
    /// A witnessed head that does not match these records. Null if there is none or an operator has reconciled the
    /// ledger.
    /// </summary>
    public LedgerHead? Contradiction { get; }

    /// <summary>Sequence number of the last reconciliation, or -1. It already covers all earlier heads.</summary>
    public long ReconciledAt { get; }

    /// <summary>All grants, oldest first.</summary>
    public IEnumerable<LedgerGrant> Grants => _grants.Values.OrderBy(grant => grant.Sequence);

    /// <summary>The losses that operators added, oldest first.</summary>
    public IReadOnlyList<PrivacyBudget> Reconciliations => _reconciled;

    /// <summary>Creates the first record of a new ledger.</summary>
    /// <param name="scope">The name of the group of patients, 1 to 200 characters.</param>
    /// <exception cref="ArgumentException">The name is empty or too long.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The rule's order is below 2 or above 4096.</exception>
    public static LedgerRecord Open(string scope, CompositionRule rule, PrivacyBudget limit, DateTimeOffset now)
    {
        if (string.IsNullOrWhiteSpace(scope) || scope.Length > LongestScope)
            throw new ArgumentException($"A scope must have 1 to {LongestScope} characters.", nameof(scope));
        PrivacyFilter.Start(rule);
        return LedgerCodec.Seal(0, default, new LedgerEvent.Opened(now, scope, rule, limit));
    }

    /// <summary>Creates the ledger from its first record.</summary>
    /// <exception cref="InvalidOperationException">The record is not a first record.</exception>
    public static PrivacyLedger From(LedgerRecord first) =>
        first is { Sequence: 0, Event: LedgerEvent.Opened opened } && first.Previous == default
            ? new PrivacyLedger(
                first.Hash, opened.Scope, opened.Rule, opened.Limit, new LedgerHead(0, first.Hash, default),
                grants: ImmutableDictionary<long, LedgerGrant>.Empty,
                newest: ImmutableDictionary<(string, Digest), long>.Empty,
                reconciled: [], PrivacyFilter.Start(opened.Rule), contradiction: null, reconciledAt: -1)
            : throw new InvalidOperationException("The first record of a ledger must be Opened.");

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
        var grant = _newest.TryGetValue((request.Job, request.PlanHash), out var newest) ? _grants[newest] : null;
        if (grant is not null && grant.Terms != request.Terms)
            return new LedgerDecision.Denied(new PrivacyRefusal.PlanChanged(request.Job));
        var isAhead = grant is not null && (request.Round, request.Attempt).CompareTo((grant.Round, grant.Attempt)) > 0;
        var left = grant?.CountLeft(request.Sets);
        if (grant is { IsClosed: false } && (left > 0 ? request.Round >= grant.Round : isAhead))
            return left >= request.Releases
                ? Accept(ListCharges(grant.Sequence))
                : new LedgerDecision.Denied(new PrivacyRefusal.GrantExhausted(request.Job, grant.Terms.Releases));
        if (request.RunsOnce && Grants.Any(earlier => earlier.Job == request.Job && earlier.Counts))
            return new LedgerDecision.Denied(new PrivacyRefusal.JobRepeated(request.Job));
        if (_spent.Admit(request.Terms, limit) is null)
            return new LedgerDecision.Denied(
                new PrivacyRefusal.BudgetExhausted(Scope, SpentUnder(limit), request.Terms.Cost, limit));
        var granted = new LedgerEvent.Granted(now, request.Job, request.PlanHash, request.Terms, limit);
        return Accept([granted, .. ListCharges(Head.Sequence + 1)]);

        LedgerEvent[] ListCharges(long sequence) => [.. Enumerable.Repeat(
            new LedgerEvent.Charged(now, sequence, request.Round, request.Attempt, request.Sets), request.Releases)];
    }

    /// <summary>Whether the job's last charge was for this attempt.</summary>
    public bool HasCharged(ChargeRequest request) =>
        _newest.TryGetValue((request.Job, request.PlanHash), out var newest)
        && (_grants[newest].Round, _grants[newest].Attempt) == (request.Round, request.Attempt);

    /// <summary>Checks a head that a witness has and that this hospital once signed.</summary>
    /// <param name="own">Hash of this ledger's record with the same number, or null if there is none.</param>
    public LedgerDecision Witness(LedgerHead witnessed, Digest? own, DateTimeOffset now) =>
        Contradiction is not null || witnessed.Sequence <= ReconciledAt || own == witnessed.Hash
            ? Accept()
            : Accept(new LedgerEvent.Contradicted(now, witnessed));

    /// <summary>
    /// Lets an operator charge the cost of lost records. The witnessed head shows how much the lost ledger had spent.
    /// This method charges the part of that amount after the last shared record, plus <paramref name="charge"/>. Each
    /// lost record may have charged one release. So each set of each open grant loses one release for each.
    /// </summary>
    /// <param name="known">The newest head that the operator knows. The contradicting head counts too.</param>
    /// <param name="shared">The last head that both ledgers share, or the default if it is not known.</param>
    /// <exception cref="ArgumentException">The operator or the reason is missing, or the charge is negative or
    /// infinite. </exception>
    public LedgerDecision Reconcile(
        string @operator, string reason, LedgerHead? known, LedgerHead shared, PrivacyBudget charge,
        DateTimeOffset now)
    {
        if (string.IsNullOrWhiteSpace(@operator) || string.IsNullOrWhiteSpace(reason))
            throw new ArgumentException("A reconciliation needs an operator and a reason.");
        if (!(charge.Epsilon >= 0 && charge.Delta is >= 0 and < 1) || double.IsInfinity(charge.Epsilon))
            throw new ArgumentException("Epsilon must be finite and at least 0, delta in [0, 1).", nameof(charge));
        // The operator's head has no signature. So it may raise the charge, but never lower it.
        LedgerHead[] heads = [.. new[] { known, Contradiction }.OfType<LedgerHead>()];
        var missing = heads.Where(head => head.Sequence > ReconciledAt).Aggregate(default(PrivacyBudget),
            (most, head) => new PrivacyBudget(
                Math.Max(most.Epsilon, Beyond(head.Spent.Epsilon, shared.Spent.Epsilon)),
                Math.Max(most.Delta, Beyond(head.Spent.Delta, shared.Spent.Delta))));
        var newest = heads.Max(head => (long?)head.Sequence);
        var charged = new PrivacyBudget(missing.Epsilon + charge.Epsilon, missing.Delta + charge.Delta);
        // Without a head, any number of records may be missing.
        var lost = long.MaxValue;
        if (newest is not null)
            lost = newest > ReconciledAt ? Math.Max(0, newest.Value - shared.Sequence) : 0;
        var used = Grants.SelectMany(grant => ListLostCharges(grant, lost, now));
        // The reconciliation comes first, because it covers all heads up to its own number.
        return AcceptAt(
            Math.Max(Head.Sequence, newest ?? 0) + 1,
            [new LedgerEvent.Reconciled(now, @operator, reason, charged), .. used]);
    }

    /// <exception cref="InvalidOperationException">The record does not match the last one, or its event is not possible
    /// here. </exception>
    public PrivacyLedger Apply(LedgerRecord record)
    {
        if (record.Previous != Head.Hash)
            throw new InvalidOperationException($"Record {record.Sequence} does not follow record {Head.Sequence}.");
        // A reconciliation can skip the numbers of lost records.
        var isDue = record.Event is LedgerEvent.Reconciled
            ? record.Sequence > Head.Sequence
            : record.Sequence == Head.Sequence + 1;
        if (!isDue)
            throw new InvalidOperationException($"Expected record {Head.Sequence + 1}, not {record.Sequence}.");
        return record.Event switch
        {
            LedgerEvent.Granted e => With(record,
                grants: _grants.Add(record.Sequence,
                    new LedgerGrant(record.Sequence, e.At, e.Job, e.PlanHash, e.Terms, default, 0, 0, false)),
                newest: _newest.SetItem((e.Job, e.PlanHash), record.Sequence),
                spent: _spent.Add(e.Terms),
                limit: e.Limit),
            LedgerEvent.Charged e when _grants.TryGetValue(e.Grant, out var grant) && grant.CountLeft(e.Sets) > 0 =>
                With(record, grants: _grants.SetItem(e.Grant,
                    grant with { Spent = grant.Spent.Add(e.Sets, 1), Round = e.Round, Attempt = e.Attempt })),
            LedgerEvent.Closed e when _grants.TryGetValue(e.Grant, out var grant) && !grant.IsClosed =>
                Closing(record, _grants.SetItem(e.Grant, grant with { IsClosed = true })),
            LedgerEvent.Contradicted e => With(record, contradiction: e.Witnessed),
            LedgerEvent.Reconciled e => With(record,
                reconciled: _reconciled.Add(e.Charge), spent: _spent.Add(e.Charge), reconciledAt: record.Sequence),
            _ => throw new InvalidOperationException(
                $"Record {record.Sequence}: the event {record.Event.GetType().Name} is not possible here."),
        };
    }

    // A lost record may have charged either set, so both lose it. The cheaper set can lose more than the dearer one.
    private static IEnumerable<LedgerEvent> ListLostCharges(LedgerGrant grant, long lost, DateTimeOffset now)
    {
        var cheaper = grant.Spent.HeldOut < grant.Spent.Training ? PatientSets.HeldOut : PatientSets.Training;
        for (long charged = 0; charged < Math.Min(lost, grant.CountLeft(cheaper)); charged++)
        {
            var sets = charged < grant.Left ? PatientSets.All : cheaper;
            yield return new LedgerEvent.Charged(now, grant.Sequence, grant.Round, grant.Attempt, sets);
        }
    }

    // Rounds up, because the difference can be too small to see after rounding.
    private static double Beyond(double other, double own) => other <= own ? 0 : Math.BitIncrement(other - own);

    // One job shows its own cost. Several show their best order, but never less than the largest of them. Lost jobs
    // are known only at the enforced order.
    private PrivacyBudget Summarise(double delta)
    {
        var enforced = _spent.SpentAt(delta);
        var jobs = Grants.Where(grant => grant.Counts).Select(grant => grant.Terms).ToList();
        if (jobs.Count == 0 || !_reconciled.IsEmpty)
            return enforced;
        if (jobs is [var only] && (only.Cost.Delta <= delta || delta == Rule.Delta))
            return only.Cost;
        var all = jobs.Aggregate(RdpAccountant.Integer, (soFar, job) => soFar.Compose(job.Whole));
        var together = Math.Min(all.Spent(delta).Epsilon, enforced.Epsilon);
        return new PrivacyBudget(Math.Max(together, jobs.Max(job => job.Cost.Epsilon)), delta);
    }

    private PrivacyLedger Closing(LedgerRecord record, ImmutableDictionary<long, LedgerGrant> grants)
    {
        var spent = PrivacyFilter.Start(Rule);
        foreach (var grant in grants.Values.OrderBy(grant => grant.Sequence).Where(grant => grant.Counts))
            spent = spent.Add(grant.Terms);
        foreach (var loss in _reconciled)
            spent = spent.Add(loss);
        return With(record, grants: grants, spent: spent);
    }

    private PrivacyLedger With(
        LedgerRecord record, ImmutableDictionary<long, LedgerGrant>? grants = null,
        ImmutableDictionary<(string, Digest), long>? newest = null, ImmutableList<PrivacyBudget>? reconciled = null,
        PrivacyFilter? spent = null, LedgerHead? contradiction = null, long? reconciledAt = null,
        PrivacyBudget? limit = null) => new(
            Origin, Scope, Rule, limit ?? Limit,
            new LedgerHead(record.Sequence, record.Hash, spent?.Spent ?? Head.Spent),
            grants ?? _grants, newest ?? _newest, reconciled ?? _reconciled, spent ?? _spent,
            reconciledAt is null ? contradiction ?? Contradiction : null, reconciledAt ?? ReconciledAt);

    private LedgerDecision.Allowed Accept(params ReadOnlySpan<LedgerEvent> events) =>
        AcceptAt(Head.Sequence + 1, events);

    private LedgerDecision.Allowed AcceptAt(long sequence, params ReadOnlySpan<LedgerEvent> events)
    {
        var records = ImmutableArray.CreateBuilder<LedgerRecord>(events.Length);
        var next = this;
        foreach (var @event in events)
        {
            var record = LedgerCodec.Seal(sequence++, next.Head.Hash, @event);
            records.Add(record);
            next = next.Apply(record);
        }
        return new LedgerDecision.Allowed(records.ToImmutable(), next);
    }
}
