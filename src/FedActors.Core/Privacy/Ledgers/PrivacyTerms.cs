using FedActors.Core.Faults;
using FedActors.Core.Privacy.Accounting;
using FedActors.Protocol.Faults;
using FedActors.Protocol.SecureSum;

namespace FedActors.Core.Privacy.Ledgers;

/// <summary>
/// All the releases that a job may make about one patient, and their total privacy loss. Per-job accounting requires
/// them to be fixed before the first release. Has value equality.
/// </summary>
public sealed record PrivacyTerms
{
    private PrivacyTerms(DpEvent release, long releases, PrivacyBudget cost) =>
        (Release, Releases, Cost) = (release, releases, cost);

    /// <summary>The release of one round, with its largest possible loss.</summary>
    public DpEvent Release { get; }

    /// <summary>Largest number of rounds that can be charged.</summary>
    public long Releases { get; }

    /// <summary>Epsilon of all releases, from <see cref="RdpAccountant.Integer"/>. This accountant is proven for noise
    /// in whole numbers.</summary>
    public PrivacyBudget Cost { get; }

    /// <summary>All releases as one event.</summary>
    public DpEvent ComposedEvent => Release with { Steps = Release.Steps * Releases };

    /// <summary>Creates the terms and calculates their epsilon.</summary>
    /// <exception cref="FaultException">The event, the number of releases or delta is out of range, or the loss has no
    /// bound.</exception>
    public static PrivacyTerms Of(DpEvent release, long releases, double delta)
    {
        PrivacyRange.Require(
            [.. PrivacyRange.CheckSteps(releases), .. PrivacyRange.CheckSteps((double)release.Steps * releases)]);
        var whole = release with { Steps = release.Steps * releases };
        var epsilon = RdpAccountant.Integer.Compose(whole).ComputeSpent(delta).Epsilon;
        if (!double.IsFinite(epsilon))
            throw new FaultException(new Fault(PrivacyFaults.BudgetOutOfReach, "This job has no bound on epsilon.",
                "epsilon", "Use more noise."));
        return new PrivacyTerms(release, releases, new PrivacyBudget(epsilon, delta));
    }

    /// <summary>The terms for fewer of the same releases, at least 1.</summary>
    public PrivacyTerms Take(long releases) => releases == Releases ? this : Of(Release, releases, Cost.Delta);

    /// <summary>Restores the terms from a ledger.</summary>
    internal static PrivacyTerms FromLedger(DpEvent release, long releases, PrivacyBudget cost) =>
        new(release, releases, cost);
}
