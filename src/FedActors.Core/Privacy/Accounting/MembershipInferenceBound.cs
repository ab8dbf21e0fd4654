//  Membership bound
//      The largest share of the members that an attacker can identify, if the attacker wrongly accuses a given share of
//      the others.
//  Source:   Kairouz, Oh, Viswanath, ICML 2015, Theorem 2.1: for every epsilon, found <= e^epsilon alarms +
//            delta(epsilon) and found <= 1 - e^-epsilon (1 - delta(epsilon) - alarms).
//  Error:    every epsilon gives a bound, and the smallest one found is used. It is never below the accountant's proven
//            bound. It can be too high by the error of sixteen steps of golden-section search (about 1e-3 of epsilon).

namespace FedActors.Core.Privacy.Accounting;

/// <summary>
/// Translates epsilon and delta into a membership inference attacker's success rate, for readers who are unfamiliar
/// with them.
/// </summary>
public static class MembershipInferenceBound
{
    private const int Searches = 16;

    /// <summary>The largest share of members that an attacker can identify, rounded up.</summary>
    /// <param name="accountant">Contains all releases that the attacker sees.</param>
    /// <param name="falsePositiveRate">Share of the others that the attacker takes for members, in (0, 1).</param>
    /// <exception cref="ArgumentOutOfRangeException">The share is out of range.</exception>
    public static double ComputeMaxTruePositiveRate(RdpAccountant accountant, double falsePositiveRate)
    {
        if (falsePositiveRate is not (> 0 and < 1))
            throw new ArgumentOutOfRangeException(nameof(falsePositiveRate), falsePositiveRate,
                "The share must be above 0 and below 1.");
        var best = 1.0;
        double At(double epsilon)
        {
            var delta = accountant.ComputeDelta(epsilon);
            var rising = Math.Exp(epsilon) * falsePositiveRate + delta;
            best = Math.Min(best, Math.Min(rising, 1 - Math.Exp(-epsilon) * (1 - delta - falsePositiveRate)));
            return rising;
        }

        // Beyond this epsilon, delta is negligible and the first bound only rises.
        var low = 0.0;
        var high = accountant.ComputeSpent(falsePositiveRate * 1e-4).Epsilon;
        At(low);
        var left = high - Golden * (high - low);
        var right = low + Golden * (high - low);
        var atLeft = At(left);
        var atRight = At(right);
        for (var i = 0; i < Searches; i++)
            if (atLeft <= atRight)
            {
                high = right;
                right = left;
                atRight = atLeft;
                atLeft = At(left = high - Golden * (high - low));
            }
            else
            {
                low = left;
                left = right;
                atLeft = atRight;
                atRight = At(right = low + Golden * (high - low));
            }
        return Math.Min(1, Math.BitIncrement(best * (1 + 1e-14)));
    }

    private const double Golden = 0.6180339887498949;
}
