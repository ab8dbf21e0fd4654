using System.Collections.Immutable;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Hospital.Approvals;
using FedActors.Hospital.Site;
using FedActors.Protocol.Cryptography;
using FedActors.Protocol.Faults;
using FedActors.Protocol.Machines;
using FedActors.Protocol.Studies;

namespace FedActors.Hospital.Agent;

/// <summary>
/// The <see cref="StudyInbox"/>'s work on the privacy ledger: it returns what ended jobs have not used, and tells
/// researchers what remains. It blocks on the disk.
/// </summary>
internal sealed class BudgetKeeper(HospitalSite site, Action<Effect.Log> log)
{
    private PrivacyLedger? _describedLedger;
    private BudgetStatement? _statement;

    private HospitalPrivacyOptions? Privacy => site.ReadPrivacy?.Invoke() ?? site.Privacy;

    /// <summary>Returns the unused releases of all other jobs. A hub that lies about an end gains nothing, because the
    /// job must pass the limit again before its next release.</summary>
    /// <param name="unfinished">The hashes of the studies and jobs that the hub has asked about.</param>
    public void ReturnRemainders(StudyLog studyLog, ImmutableArray<Digest> unfinished)
    {
        if (Privacy is not { Ledger: { } stored, AllowsRepeats: false } privacy)
            return;
        var ledger = stored.Ledger;
        if (studyLog.Damage is not null || studyLog.FindReconciliationFault(ledger.ReconciledAt) is not null)
            return;
        foreach (var grant in ledger.Grants.Where(ledger.CanReturn))
        {
            var hasEnded = studyLog.FindJob(grant.Job) is { } job && !unfinished.Contains(job.Hash);
            if (!hasEnded || MayLackCharges(grant, studyLog))
                continue;
            if (stored.Return(grant.Sequence, privacy.Clock.GetUtcNow()) is LedgerDecision.Allowed)
                log(new Effect.Log(Severity.Info, "Job {Job} has ended, so its {Unused} unused budget units of "
                    + "{Releases} were returned", [grant.Job, grant.RemainingReleases, grant.Terms.Releases]));
        }
    }

    /// <summary>Null if the hospital has no ledger, or returns nothing.</summary>
    /// <inheritdoc cref="ReturnRemainders" path="/param"/>
    public BudgetQueue? OpenQueue(StudyLog studyLog, ImmutableArray<Digest> unfinished)
    {
        if (Privacy is not { Ledger.Ledger: { Rule.RenyiOrder: not null } ledger, AllowsRepeats: false } privacy)
            return null;
        var jobs = unfinished.Select(request => studyLog.FindJob(request)?.Name).OfType<string>();
        return new BudgetQueue(ledger, privacy.Policy.Lifetime, jobs.ToHashSet());
    }

    /// <summary>The lifetime budget, without a signature; null if the hospital has no ledger.</summary>
    public BudgetStatement? Describe()
    {
        if (Privacy is not { Ledger.Ledger: var ledger, Policy: var policy })
            return null;
        if (!ReferenceEquals(ledger, _describedLedger) || _statement?.Lifetime != policy.Lifetime)
        {
            var account = ledger.OpenAccount(policy.Lifetime);
            _statement = new BudgetStatement(
                $"{site.Hospital}", account.Describe(), policy.Lifetime, PerJob: default, NominalPatients: 0,
                account.Totals);
            _describedLedger = ledger;
        }
        return _statement with { PerJob = policy.PerJob, NominalPatients = policy.NominalPatients };
    }

    /// <summary>The same with the budget of the study's newest version; null if that has none.</summary>
    public BudgetStatement? Describe(StudyEntry study)
    {
        if (study.Newest.Plan.Budget is null || Describe() is not { } lifetime)
            return null;
        return lifetime with { Study = study.DescribeBudget(study.Newest, site.Studies!.Reader) };
    }

    // The ledger may be an old copy that no witness has contradicted yet.
    private bool MayLackCharges(LedgerGrant grant, StudyLog studyLog)
    {
        if (grant.At <= studyLog.Restore?.At)
            return true;
        try
        {
            return site.ReleaseRecord?.FindLast(grant.Job).IsAfter(grant.Round, grant.Attempt) == true;
        }
        catch (FaultException)
        {
            return true;
        }
    }
}
