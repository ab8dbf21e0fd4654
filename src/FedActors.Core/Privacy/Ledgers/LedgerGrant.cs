using FedActors.Core.Privacy.Clipping;
using FedActors.Protocol.Cryptography;

namespace FedActors.Core.Privacy.Ledgers;

/// <summary>The releases that the privacy ledger has reserved for one job.</summary>
/// <param name="Sequence">Sequence number of its <see cref="LedgerEvent.Granted"/>.</param>
/// <param name="Spent">The releases that each set of patients has been charged so far.</param>
/// <param name="Round">The last charged round, or 0 before the first charge.</param>
/// <param name="Attempt">The last charged attempt, or 0 before the first charge.</param>
public sealed record LedgerGrant(
    long Sequence, DateTimeOffset At, string Job, Digest PlanHash, PrivacyTerms Terms, BudgetBySet Spent, int Round,
    int Attempt, bool IsClosed)
{
    /// <summary>The largest number of releases charged to any set of patients.</summary>
    public long Charged => Spent.GetMax(PatientSets.All);

    /// <summary>The releases that every patient has left.</summary>
    public long RemainingReleases => CountRemainingReleases(PatientSets.All);

    /// <summary>Sequence number of the <see cref="LedgerEvent.Returned"/> in force; null if there is none.</summary>
    public long? ReturnedAt { get; private init; }

    /// <summary>Whether the grant allows further releases without a new check of the limit.</summary>
    public bool IsOpen => !IsClosed && ReturnedAt is null;

    /// <summary>Whether the grant counts against the limit. Only a grant that ended before its first charge does not.
    /// </summary>
    public bool CountsAgainstLimit => Charged > 0 || IsOpen;

    /// <summary>The releases that count against the limit: all of them, unless the rest was returned. Null if none
    /// do.</summary>
    public PrivacyTerms? CountedTerms => CountsAgainstLimit ? KeptTerms ?? Terms : null;

    private PrivacyTerms? KeptTerms { get; init; }

    /// <summary>The releases that can still be charged to each of these sets.</summary>
    public long CountRemainingReleases(PatientSets sets) => IsOpen ? Terms.Releases - Spent.GetMax(sets) : 0;

    internal LedgerGrant Return(long sequence) =>
        this with { ReturnedAt = sequence, KeptTerms = Charged > 0 ? Terms.Take(Charged) : null };

    /// <summary>The grant as it was before its return.</summary>
    internal LedgerGrant Reopen() => this with { ReturnedAt = null, KeptTerms = null };
}
