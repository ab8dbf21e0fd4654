//  Privacy filter
//      Adds up the privacy loss of jobs. Basic composition adds their pairs (epsilon, delta). With a Renyi order, the
//      filter adds their divergences at that order instead. A loss of which only the pair is known is added as a pair.
//  Source:   Rogers, Roth, Ullman, Vadhan, "Privacy odometers and filters", NeurIPS 2016, Theorem 3.6;
//            Feldman, Zrnic, "Individual privacy accounting via a Renyi filter", NeurIPS 2021, Theorem 4.3.
//  Error:    none in the sums of pairs, because they are decimal. The accountants round each epsilon up.
//  Proof:    PrivacyFilter.md

using System.Globalization;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Protocol.Faults;
using FedActors.Protocol.SecureSum;

namespace FedActors.Core.Privacy.Accounting;

/// <summary>
/// The rule for composing all jobs on one patient population. It is chosen before the first job and never changes,
/// because choosing the best Renyi order afterwards is not proven to be safe.
/// </summary>
/// <param name="RenyiOrder">2 to 4096, or null for basic composition. An order gives a smaller total for many
/// jobs.</param>
/// <param name="Delta">Converts the sum of divergences to epsilon; in (0, 1). Basic composition ignores it.</param>
public readonly record struct CompositionRule(int? RenyiOrder, double Delta)
{
    /// <summary>Adds epsilons and deltas.</summary>
    public static CompositionRule Basic => new(null, 0);

    /// <summary>The order at which the most Gaussian sums fit this limit. For sums without sampling, this is the limit
    /// of zero-concentrated composition.</summary>
    public static CompositionRule For(PrivacyBudget limit)
    {
        var best = RdpAccountant.IntegerOrders.MaxBy(order => RdpAccountant.ComputeMaxDivergence(order, limit) / order);
        return new CompositionRule((int)best, limit.Delta);
    }

    /// <summary>The delta that converts divergences under a limit. A hospital that declares more patients must lower
    /// its limit, perhaps below <see cref="Delta"/>.</summary>
    public double ChooseDelta(double limit) => limit > 0 ? Math.Min(Delta, limit) : Delta;
}

/// <summary>
/// Adds up the privacy loss of jobs whose parameters may depend on the results of earlier jobs. An accountant cannot do
/// this, because its bound holds only if all parameters are fixed before the first job. Immutable.
/// </summary>
internal sealed class PrivacyFilter
{
    private readonly CompositionRule _rule;
    private readonly RdpAccountant? _divergences;                               // null for basic composition
    private readonly EpsilonDelta _pairs;

    private PrivacyFilter(CompositionRule rule, RdpAccountant? divergences, EpsilonDelta pairs) =>
        (_rule, _divergences, _pairs) = (rule, divergences, pairs);

    /// <summary>The largest privacy loss of everything added so far, rounded up.</summary>
    public PrivacyBudget Spent => SpentAt(_rule.Delta);

    /// <summary>As <see cref="Spent"/>, but the divergences are converted with this delta if it is the smaller one.
    /// </summary>
    public PrivacyBudget SpentAt(double delta) => ComputeTotal(delta).ToBudget();

    /// <summary>The filter before the first job.</summary>
    /// <exception cref="FaultException">Delta is out of range.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The order is below 2 or above 4096.</exception>
    public static PrivacyFilter Start(CompositionRule rule)
    {
        if (rule.RenyiOrder is not { } order)
            return new PrivacyFilter(rule, null, default);
        if (order is < 2 or > 4096)
            throw new ArgumentOutOfRangeException(nameof(rule), order, "The order must be from 2 to 4096.");
        PrivacyRange.Require(PrivacyRange.CheckDelta(rule.Delta));
        return new PrivacyFilter(rule, RdpAccountant.Empty([order]), default);
    }

    /// <summary>The filter after <paramref name="job"/>. Null if epsilon or delta would exceed the limit.</summary>
    public PrivacyFilter? Admit(PrivacyTerms job, PrivacyBudget limit) =>
        Add(job) is var next && next.ComputeTotal(limit.Delta).IsWithin(limit) ? next : null;

    /// <summary>Adds a job whose parameters are all fixed. A Renyi order ignores the job's own delta.</summary>
    public PrivacyFilter Add(PrivacyTerms job) =>
        _divergences is null ? Add(job.Cost) : new(_rule, _divergences.Compose(job.ComposedEvent), _pairs);

    /// <summary>Adds a loss of which only the size is known.</summary>
    public PrivacyFilter Add(PrivacyBudget loss) => new(_rule, _divergences, _pairs.Add(loss));

    // A reconciliation charges the difference between two ledgers. This difference must cover the jobs between them.
    private EpsilonDelta ComputeTotal(double maxDelta)
    {
        if (_divergences is not { IsEmpty: false } jobs)
            return _pairs;
        var delta = _rule.ChooseDelta(maxDelta);
        return _pairs.Add(new PrivacyBudget(jobs.ComputeAdditiveEpsilon(delta), delta));
    }

    private readonly record struct EpsilonDelta(decimal Epsilon, decimal Delta)
    {
        public EpsilonDelta Add(PrivacyBudget loss) =>
            new(Epsilon + ToDecimal(loss.Epsilon), Delta + ToDecimal(loss.Delta));

        public bool IsWithin(PrivacyBudget limit) =>
            Epsilon <= ToDecimal(limit.Epsilon) && Delta <= ToDecimal(limit.Delta);

        public PrivacyBudget ToBudget() => new((double)Epsilon, (double)Delta);

        // The decimal that people write for a number, so that ten jobs with 1e-6 give exactly 1e-5. Numbers with more
        // than 28 decimals are rounded up.
        private static decimal ToDecimal(double value)
        {
            var text = value.ToString("R", CultureInfo.InvariantCulture);
            var written = decimal.Parse(text, NumberStyles.Float, CultureInfo.InvariantCulture);
            return (double)written < value ? written + 1e-28m : written;
        }
    }
}
