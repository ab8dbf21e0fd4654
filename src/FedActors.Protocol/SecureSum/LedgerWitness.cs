using System.Collections.Immutable;
using FedActors.Protocol.Identity;
using FedActors.Protocol.Keys;

namespace FedActors.Protocol.SecureSum;

/// <summary>
/// Remembers each hospital's newest signed privacy ledger head, ignoring older ones. The hub and every hospital keep a
/// witness, and send each hospital its own newest head so that it can detect a rolled-back ledger. Immutable.
/// </summary>
public sealed class LedgerWitness
{
    /// <summary>Largest number of hospitals that one hospital watches. See
    /// <see cref="ListWatchedHospitals"/>.</summary>
    public const int MaxWatched = 32;

    /// <summary>A witness remembers this many ledgers of one hospital, and ignores further ones. Otherwise a hospital
    /// could fill the journals of all others.</summary>
    public const int MaxScopes = 32;

    private readonly ImmutableDictionary<HospitalId, ImmutableList<SignedLedgerHead>> _newest;

    private LedgerWitness(ImmutableDictionary<HospitalId, ImmutableList<SignedLedgerHead>> newest) => _newest = newest;

    /// <summary>A witness without any heads.</summary>
    public static LedgerWitness Empty { get; } = new([]);

    /// <summary>
    /// The hospitals about whose ledgers the hub asks a hospital. In a small federation these are all others. In
    /// a large one they are the next hospitals in the roster, so that messages and storage grow with the number of
    /// hospitals and not with its square.
    /// </summary>
    /// <param name="roster">Sorted by id.</param>
    public static ImmutableArray<HospitalId> ListWatchedHospitals(HospitalId watcher, ImmutableArray<HospitalId> roster)
    {
        var ownIndex = roster.BinarySearch(watcher);
        var count = Math.Min(MaxWatched, roster.Length - 1);
        return ownIndex < 0
            ? []
            : [.. Enumerable.Range(ownIndex + 1, count).Select(index => roster[index % roster.Length])];
    }

    /// <summary>All heads of one hospital.</summary>
    public ImmutableList<SignedLedgerHead> GetHeads(HospitalId hospital) => _newest.GetValueOrDefault(hospital, []);

    /// <summary>All heads of these hospitals.</summary>
    public ImmutableArray<SignedLedgerHead> Of(ImmutableArray<HospitalId> hospitals) =>
        _newest.IsEmpty ? [] : [.. hospitals.Distinct().SelectMany(GetHeads)];

    /// <summary>All heads, sorted by hospital.</summary>
    public ImmutableArray<SignedLedgerHead> ListAll() => Of([.. _newest.Keys.Order()]);

    /// <summary>
    /// Selects the new heads: later than the known ones and signed by their hospitals. Two different heads at the same
    /// record mean that a ledger was forked. The first one is kept, so that the hospital can see it.
    /// </summary>
    public ImmutableArray<SignedLedgerHead> SelectNewVerifiedHeads(
        ImmutableArray<SignedLedgerHead> heads, Roster roster) =>
        [.. heads.Where(head => IsNewer(head) && roster.KeyOf(head.Hospital) is { } key && head.IsSignedBy(key))];

    /// <summary>Adds heads whose signatures were already checked. Ignores heads that are not later than the known ones.
    /// </summary>
    public LedgerWitness Remember(params IEnumerable<SignedLedgerHead> heads) =>
        heads.Aggregate(this, (witness, head) =>
        witness.IsNewer(head) ? witness.With(head) : witness);

    /// <summary>
    /// The known head that contradicts the head that a hospital shows: a later head of the same ledger, or a different
    /// one at the same record. If the hospital shows none, every known head contradicts it. Null if there is no
    /// contradiction.
    /// </summary>
    public SignedLedgerHead? FindConflictingHead(HospitalId hospital, SignedLedgerHead? shownHead)
    {
        if (shownHead is null)
            return GetHeads(hospital).FirstOrDefault();
        if (Find(hospital, shownHead.Scope) is not { } knownHead)
            return null;
        var isRolledBack = knownHead.Head.Sequence > shownHead.Head.Sequence;
        var isForked = knownHead.Head.Sequence == shownHead.Head.Sequence && knownHead.Head.Hash != shownHead.Head.Hash;
        return isRolledBack || isForked ? knownHead : null;
    }

    private SignedLedgerHead? Find(HospitalId hospital, string scope) =>
        GetHeads(hospital).Find(head => head.Scope == scope);

    /// <summary>Whether <see cref="Remember"/> would keep this head.</summary>
    public bool IsNewer(SignedLedgerHead head) => Find(head.Hospital, head.Scope) is { } knownHead
        ? knownHead.Head.Sequence < head.Head.Sequence
        : GetHeads(head.Hospital).Count < MaxScopes;

    private LedgerWitness With(SignedLedgerHead head) =>
        new(_newest.SetItem(
            head.Hospital, GetHeads(head.Hospital).RemoveAll(old => old.Scope == head.Scope).Add(head)));
}
