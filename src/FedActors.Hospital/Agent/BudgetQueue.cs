using FedActors.Core.Privacy.Accounting;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Core.Studies;
using FedActors.Protocol.SecureSum;

namespace FedActors.Hospital.Agent;

/// <summary>
/// Finds the jobs that fit the lifetime budget only after earlier jobs have ended and returned their reserves. They
/// wait, because the ledger would refuse them now. Each question of the hub gets a new queue.
/// </summary>
/// <param name="unfinished">The names of the jobs that the hub has not ended.</param>
internal sealed class BudgetQueue(PrivacyLedger ledger, PrivacyBudget limit, IReadOnlySet<string> unfinished)
{
    // The earlier jobs count in full in the first account, and at their least in the second.
    private PrivacyAccount? _now;
    private PrivacyAccount? _later;

    /// <summary>Adds a job that charges this hospital, in the order of submission.</summary>
    /// <returns>Whether it must wait.</returns>
    public bool Add(StudyJob job)
    {
        if (ledger.Grants.Any(grant => grant.Job == job.SignedTerms.FullName))
            return false;
        _now ??= ledger.OpenAccount(limit);
        _later ??= ReturnRemainders().OpenAccount(limit);
        // The ledger will refuse such a job with its own reason.
        if (_later.Admit(job.Terms) is null)
            return false;
        var mustWait = _now.Admit(job.Terms) is null;
        _now = _now.Add(job.Terms);
        _later = BudgetForecast.Spend(_later, job);
        return mustWait;
    }

    // These are trial returns. The ledger is immutable, and nothing is written.
    private PrivacyLedger ReturnRemainders() => ledger.Grants.Where(grant => unfinished.Contains(grant.Job))
        .Aggregate(ledger, (soFar, grant) => ((LedgerDecision.Allowed)soFar.Return(grant.Sequence, default)).Next);
}
