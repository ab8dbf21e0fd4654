//  Privacy filter
//      Adds up the privacy loss of jobs. Basic composition adds their pairs (epsilon, delta). With a Renyi order, the
//      filter adds their divergences at that order instead. A loss of which only the pair is known is added as a pair.
//      An exact rule also composes the jobs as Gaussian mechanisms, and takes the smaller total. Each of the two
//      bounds gets a fixed part of delta.
//  Source:   Rogers, Roth, Ullman, Vadhan, "Privacy odometers and filters", NeurIPS 2016, Theorem 3.6;
//            Feldman, Zrnic, "Individual privacy accounting via a Renyi filter", NeurIPS 2021, Theorem 4.3.
//  Error:    none in the sums of pairs, because they are decimal. The accountants round each epsilon up.
//  Proof:    PrivacyFilter.md

using System.Globalization;
using FedActors.Core.Privacy.Ledgers;
using FedActors.Protocol.Faults;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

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
    /// <summary>The part of delta that an exact rule keeps for the Renyi bound, which jobs with sampling need.
    /// </summary>
    internal const double RenyiShareOfDelta = 0.2;

    /// <summary>Whether jobs without sampling are composed exactly. Only a rule with an order can do so.</summary>
    public bool IsExact { get; init; }

    /// <summary>Adds epsilons and deltas.</summary>
    public static CompositionRule Basic => new(null, 0);

    /// <summary>The order at which the most Gaussian sums fit this limit. For sums without sampling, this is the limit
    /// of zero-concentrated composition.</summary>
    public static CompositionRule For(PrivacyBudget limit)
    {
        var best = RdpAccountant.IntegerOrders.MaxBy(order => RdpAccountant.ComputeMaxDivergence(order, limit) / order);
        return new CompositionRule((int)best, limit.Delta);
    }

    /// <summary>The rule with which the most jobs without sampling fit this limit.</summary>
    public static CompositionRule ExactFor(PrivacyBudget limit)
    {
        var order = For(limit with { Delta = RenyiShareOfDelta * limit.Delta }).RenyiOrder;
        return new CompositionRule(order, limit.Delta) { IsExact = true };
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
    private readonly double _muSquared;
    private readonly EpsilonDelta _pairs;

    private PrivacyFilter(CompositionRule rule, RdpAccountant? divergences, double muSquared, EpsilonDelta pairs)
    {
        _rule = rule;
        _divergences = divergences;
        _muSquared = Math.Min(muSquared, GaussianBound.MaxMuSquared);
        _pairs = pairs;
    }

    public CompositionRule Rule => _rule;

    /// <summary>A bound on the privacy loss of everything added so far, rounded up. Each job raises it by at least its
    /// divergence, so the difference between two ledgers covers the jobs between them.</summary>
    public PrivacyBudget Spent =>
        _divergences is { IsEmpty: false } jobs
            ? _pairs.Add(new PrivacyBudget(jobs.ComputeAdditiveEpsilon(_rule.Delta), _rule.Delta)).ToBudget()
            : _pairs.ToBudget();

    /// <summary>Everything that <see cref="Restore"/> needs.</summary>
    public PrivacyTotals Totals => new(
        _rule.RenyiOrder, _rule.Delta, _rule.IsExact, Math.Min(_divergences?.Divergence ?? 0, 1e15), _muSquared,
        _pairs.ToBudget());

    /// <summary>The loss that a limit applies to. It is converted with this delta if that is below the rule's.
    /// </summary>
    public PrivacyBudget SpentAt(double delta) => ComputeTotal(delta).ToBudget();

    /// <summary>The filter that has these totals.</summary>
    public static PrivacyFilter Restore(PrivacyTotals totals)
    {
        var rule = new CompositionRule(totals.RenyiOrder, totals.Delta) { IsExact = totals.IsExact };
        var empty = Start(rule).Add(totals.Pairs);
        if (totals.Divergence == 0)
            return empty;
        return new PrivacyFilter(rule, empty._divergences?.Add(totals.Divergence), totals.MuSquared, empty._pairs);
    }

    /// <summary>The filter before the first job.</summary>
    /// <exception cref="FaultException">Delta is out of range.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The order is below 2 or above 4096.</exception>
    public static PrivacyFilter Start(CompositionRule rule)
    {
        if (rule.RenyiOrder is not { } order)
            return new PrivacyFilter(rule, null, 0, default);
        if (order is < 2 or > 4096)
            throw new ArgumentOutOfRangeException(nameof(rule), order, "The order must be from 2 to 4096.");
        PrivacyRange.Require(PrivacyRange.CheckDelta(rule.Delta));
        return new PrivacyFilter(rule, RdpAccountant.Empty([order]), 0, default);
    }

    /// <summary>The filter after <paramref name="job"/>. Null if epsilon or delta would exceed the limit.</summary>
    public PrivacyFilter? Admit(PrivacyTerms job, PrivacyBudget limit) =>
        Add(job) is var next && next.IsWithin(limit) ? next : null;

    public bool IsWithin(PrivacyBudget limit) => ComputeTotal(limit.Delta).IsWithin(limit);

    /// <summary>Adds a job whose parameters are all fixed. A Renyi order ignores the job's own delta.</summary>
    public PrivacyFilter Add(PrivacyTerms job)
    {
        if (_divergences is null)
            return Add(job.Cost);
        var muSquared = _muSquared + GaussianBound.ComputeMuSquared(job.ComposedEvent);
        return new PrivacyFilter(_rule, _divergences.Compose(job.ComposedEvent), muSquared, _pairs);
    }

    /// <summary>Adds a loss of which only the size is known.</summary>
    public PrivacyFilter Add(PrivacyBudget loss) => new(_rule, _divergences, _muSquared, _pairs.Add(loss));

    /// <summary>Adds Gaussian releases without sampling to a filter that has a Renyi order.</summary>
    /// <param name="muSquared">The sum of 1 / z^2 over their noise multipliers z.</param>
    public PrivacyFilter AddGaussian(double muSquared) =>
        new(_rule, _divergences!.Add(_rule.RenyiOrder!.Value * muSquared / 2), _muSquared + muSquared, _pairs);

    private EpsilonDelta ComputeTotal(double maxDelta)
    {
        if (_divergences is not { IsEmpty: false } jobs)
            return _pairs;
        var delta = _rule.ChooseDelta(maxDelta);
        var renyiDelta = _rule.IsExact ? CompositionRule.RenyiShareOfDelta * delta : delta;
        var epsilon = jobs.ComputeAdditiveEpsilon(renyiDelta);
        // A reconciliation charges a difference of divergences, which says nothing about the kind of the lost jobs.
        if (_rule.IsExact && _pairs == default)
            epsilon = Math.Min(epsilon, GaussianBound.ComputeEpsilon(_muSquared, delta - renyiDelta));
        return _pairs.Add(new PrivacyBudget(epsilon, delta));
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
