using FedActors.Core.Privacy.Ledgers;
using FedActors.Protocol.SecureSum;
using FedActors.Protocol.Studies;

namespace FedActors.Core.Privacy.Accounting;

/// <summary>
/// A privacy budget and what has been spent of it: a hospital's lifetime budget, or a study's. Every figure about the
/// remaining budget comes from here, and is found by asking the same filter that admits jobs. Immutable.
/// </summary>
public sealed class PrivacyAccount
{
    /// <summary>The delta of a job that sets none.</summary>
    public const double UsualDelta = 1e-6;

    private const int StepsPerEpsilon = 1000;
    private const int MaxJobs = 1_000_000;

    // The room is found in this many steps of the capacity.
    private const long RoomSteps = 1L << 32;

    private readonly PrivacyFilter _filter;
    private readonly PrivacyBudget _limit;

    internal PrivacyAccount(PrivacyFilter filter, PrivacyBudget limit)
    {
        _filter = filter;
        _limit = limit;
    }

    /// <summary>What others need to <see cref="Restore"/> the account.</summary>
    public PrivacyTotals Totals => _filter.Totals;

    /// <summary>Whether a job's unused releases are returned when it ends.</summary>
    public bool ReturnsRemainders => !IsBasic;

    private bool IsBasic => _filter.Rule.RenyiOrder is null;

    private double JobDelta => Math.Min(UsualDelta, _limit.Delta);

    /// <summary>An account of which nothing is spent.</summary>
    public static PrivacyAccount Open(CompositionRule rule, PrivacyBudget limit) =>
        new(PrivacyFilter.Start(rule), limit);

    /// <summary>The lifetime budget that a hospital has stated.</summary>
    public static PrivacyAccount Restore(BudgetStatement statement) =>
        new(PrivacyFilter.Restore(statement.Totals), statement.Lifetime);

    /// <summary>
    /// The size of a job without sampling that has this guarantee: the sum of 1 / z^2 over the noise multipliers z of
    /// its releases. Sizes add up, whereas epsilons do not. It is 0 if no noise gives the guarantee.
    /// </summary>
    public static double Measure(PrivacyBudget job)
    {
        var rho = RdpAccountant.IntegerOrders.Max(order => RdpAccountant.ComputeMaxDivergence(order, job) / order);
        // A real job's noise is rounded up by far more than this.
        return Math.Max(0, 2 * rho * (1 - 1e-12));
    }

    /// <summary>The largest epsilon, in thousandths and up to a cap, whose job has at most this size.</summary>
    public static double FindEpsilon(double size, PrivacyBudget cap)
    {
        var steps = FindLargest((long)(cap.Epsilon * StepsPerEpsilon + 1e-9), step => MeasureStep(step) <= size);
        return MeasureStep(steps) > 0 ? (double)steps / StepsPerEpsilon : 0;

        double MeasureStep(long step) => Measure(cap with { Epsilon = (double)step / StepsPerEpsilon });
    }

    /// <summary>The account with one more job; null if the job does not fit.</summary>
    public PrivacyAccount? Admit(PrivacyTerms job) =>
        _filter.Admit(job, _limit) is { } next ? new PrivacyAccount(next, _limit) : null;

    /// <summary>The account with one more job, whether it fits or not.</summary>
    public PrivacyAccount Add(PrivacyTerms job) => new(_filter.Add(job), _limit);

    /// <summary>The used share, the largest job that fits, and the number of jobs of epsilon 1 that fit.</summary>
    public BudgetLeft Describe()
    {
        if (_limit.Epsilon <= 0 || _limit.Delta <= 0)
            return BudgetLeft.Nothing;
        if (IsBasic)
            return DescribeBasic();
        var room = MeasureRoom();
        var capacity = Open(_filter.Rule, _limit).MeasureRoom();
        var largest = new PrivacyBudget(FindEpsilon(room, _limit with { Delta = JobDelta }), JobDelta);
        var jobs = largest.Epsilon < 1 ? 0 : room / Measure(new PrivacyBudget(1, JobDelta));
        return new BudgetLeft(room > 0 ? 1 - room / capacity : 1, largest, (int)Math.Min(MaxJobs, jobs));
    }

    /// <summary>The <see cref="Measure"/> of the largest job that fits.</summary>
    public double MeasureRoom()
    {
        if (IsBasic)
            return Measure(DescribeBasic().LargestJob);
        // No rule admits more than twice the limit's epsilon. The first guess is exact for a study's own rule.
        var max = 2 * _limit.Epsilon;
        var whole = Measure(_limit);
        var steps = FindLargest(RoomSteps, step => Fits(max * step / RoomSteps));
        return Math.Max(max * steps / RoomSteps, Fits(whole) ? whole : 0);

        bool Fits(double size) => _filter.AddGaussian(size).IsWithin(_limit);
    }

    /// <summary>The noise and the delta of one release that takes this share of the whole budget.</summary>
    public (double NoiseMultiplier, double Delta) PlanShare(double share)
    {
        var delta = IsBasic ? Math.Min(JobDelta, share * _limit.Delta) : JobDelta;
        var size = IsBasic
            ? Measure(new PrivacyBudget(share * _limit.Epsilon, delta))
            : share * Open(_filter.Rule, _limit).MeasureRoom();
        return (Math.Max(1 / Math.Sqrt(size), 0.1), delta);
    }

    // The largest number from 0 to max for which a condition holds that, once false, stays false.
    private static long FindLargest(long max, Func<long, bool> holds)
    {
        var found = 0L;
        while (found < max)
        {
            var middle = max - (max - found) / 2;
            if (holds(middle))
                found = middle;
            else
                max = middle - 1;
        }
        return found;
    }

    private BudgetLeft DescribeBasic()
    {
        var spent = _filter.Spent;
        var used = Math.Min(1, Math.Max(spent.Epsilon / _limit.Epsilon, spent.Delta / _limit.Delta));
        if (used == 1)
            return BudgetLeft.Nothing;
        var left = new PrivacyBudget(_limit.Epsilon - spent.Epsilon, _limit.Delta - spent.Delta);
        var jobs = Math.Min(left.Epsilon, left.Delta / JobDelta) + 1e-9;
        return new BudgetLeft(used, left, (int)Math.Min(MaxJobs, jobs));
    }
}
