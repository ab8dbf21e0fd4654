using FedActors.Core.Faults;

namespace FedActors.Core.Privacy;

/// <summary>
/// Adds up the privacy loss of jobs whose parameters may depend on the results of earlier jobs. An accountant cannot do
/// this, because its bound holds only if all parameters are fixed before the first job. Immutable.
/// </summary>
public interface IPrivacyFilter
{
    /// <summary>The largest privacy loss of everything added so far, rounded up.</summary>
    PrivacyBudget Spent { get; }

    /// <summary>Returns a filter that also contains a job. All parameters of the job must be fixed now.</summary>
    IPrivacyFilter Add(PrivacyTerms job);

    /// <summary>Returns a filter that also contains a loss of which only the size is known.</summary>
    IPrivacyFilter Add(PrivacyBudget loss);

    /// <summary>Whether <see cref="Spent"/> is at most <paramref name="limit"/>, both epsilon and delta.</summary>
    bool IsWithin(PrivacyBudget limit);

    /// <summary>The filter after <paramref name="job"/>, or null if the job does not fit into the limit. In that case
    /// nothing is spent.</summary>
    IPrivacyFilter? Admit(PrivacyTerms job, PrivacyBudget limit)
    {
        var next = Add(job);
        return next.IsWithin(limit) ? next : null;
    }
}

/// <summary>The rule that adds up the jobs of a group of patients. It is chosen before the first job and never changes.
/// </summary>
/// <param name="RenyiOrder">The order of <see cref="RdpFilter"/>, or null for
/// <see cref="BasicCompositionFilter"/>.</param>
/// <param name="Delta">The delta for <see cref="RdpFilter"/>. Basic composition does not use it.</param>
public readonly record struct CompositionRule(int? RenyiOrder, double Delta)
{
    /// <summary>The filter before the first job.</summary>
    /// <exception cref="FaultException">Delta is out of range.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The order is below 2 or above 4096.</exception>
    public IPrivacyFilter Start() =>
        RenyiOrder is { } order ? new RdpFilter(order, Delta) : BasicCompositionFilter.Empty;
}
