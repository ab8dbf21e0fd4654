//  Exact composition of Gaussian releases
//      A release with noise multiplier z is (1 / z)-GDP, and the squares of these numbers add up. This converts the
//      total to epsilon.
//  Source:   Dong, Roth, Su, "Gaussian differential privacy", JRSS B 2022, Corollaries 2.13 and 3.3.
//  Error:    epsilon is rounded up, by at most 1e-9. The total grows by 0.4% first, because the noise is discrete.
//  Proof:    PrivacyFilter.md

using FedActors.Core.Numerics;

namespace FedActors.Core.Privacy.Accounting;

internal static class GaussianBound
{
    /// <summary>From this total on, the bound is not used. It also stands for releases that have no such bound.
    /// </summary>
    public const double MaxMuSquared = 400;

    // A discrete Gaussian of at least 8 grid units protects as well as a continuous one with this share of its
    // variance.
    private const double DiscreteVarianceShare = 0.996;

    // Covers the error of the normal distribution's tail, and the difference between shares of noise and one draw.
    private const double Margin = 1e-9;

    /// <summary>The square of mu for all steps of an event. It takes no credit for sampling.</summary>
    public static double ComputeMuSquared(DpEvent @event) => @event is DpEvent.SampledGaussian gaussian
        ? gaussian.Steps / (gaussian.NoiseMultiplier * gaussian.NoiseMultiplier)
        : MaxMuSquared;

    /// <summary>The smallest epsilon at this delta, rounded up; infinite from <see cref="MaxMuSquared"/> on.</summary>
    public static double ComputeEpsilon(double muSquared, double delta)
    {
        if (muSquared >= MaxMuSquared || delta < 1e-30)
            return double.PositiveInfinity;
        var mu = Math.Sqrt(muSquared / DiscreteVarianceShare);
        var tooSmall = 0.0;
        var enough = mu * (mu / 2 + 12);
        while (enough - tooSmall > Margin)
        {
            var middle = (tooSmall + enough) / 2;
            if (ComputeDelta(mu, middle) <= delta)
                enough = middle;
            else
                tooSmall = middle;
        }
        return enough;
    }

    private static double ComputeDelta(double mu, double epsilon)
    {
        var withPatient = StandardNormal.UpperTail(epsilon / mu - mu / 2);
        var withoutPatient = StandardNormal.UpperTail(epsilon / mu + mu / 2);
        return (1 + Margin) * withPatient - Math.Exp(epsilon) * withoutPatient;
    }
}
