//  Analytic Gaussian mechanism
//      The exact (epsilon, delta) curve of Gaussian noise on a sum with sensitivity 1, and its inverse.
//  Source:   Balle, Wang, "Improving the Gaussian mechanism for differential privacy", ICML 2018, Theorem 8.
//            With mu = 1/sigma, b = epsilon/mu - mu/2, a = b + mu and Mills' ratio R:
//            delta = Phi(-b) - e^epsilon Phi(-a) = phi(b) (R(b) - R(a)), and R(b) - R(a) = integral of 1 - x R(x) from
//            b to a. This form stays accurate for small mu.
//  Error:    sigma, epsilon and delta are rounded up. They exceed the exact value by at most a relative 1e-13, plus
//            double rounding (for epsilon near 0: by 1e-13 mu).

using FedActors.Core.Numerics;
using FedActors.Protocol.Faults;
using MathNet.Numerics.Integration;

namespace FedActors.Core.Privacy;

/// <summary>Gaussian noise with standard deviation sigma on a sum that one unit changes by at most 1. The sum is
/// released once, without sampling.</summary>
public static class AnalyticGaussian
{
    private const double RoundUp = 1 + 5.7e-14;

    private static readonly GaussLegendreRule Rule = new(0, 1, 12);

    /// <summary>The smallest sigma that gives (<paramref name="epsilon"/>, <paramref name="delta"/>)-privacy.</summary>
    /// <exception cref="FaultException">Epsilon or delta is outside <see cref="PrivacyRange"/>.</exception>
    public static double Sigma(double epsilon, double delta)
    {
        PrivacyRange.Require([.. PrivacyRange.Epsilon(epsilon), .. PrivacyRange.Delta(delta)]);
        var target = Math.Log(delta);
        var low = 1.0;
        var high = 1.0;
        while (LogDelta(epsilon, 1 / low) <= target)
            low /= 2;
        while (LogDelta(epsilon, 1 / high) > target)
            high *= 2;
        return BracketedRoot.NotAbove(sigma => LogDelta(epsilon, 1 / sigma) - target, low, high, 1e-15) * RoundUp;
    }

    /// <summary>The smallest epsilon at <paramref name="delta"/>, at least 0.</summary>
    /// <param name="mu">1/sigma, above 0. Several releases with noise sigma_i count as one release with mu =
    /// sqrt(sum of 1/sigma_i^2).</param>
    /// <exception cref="FaultException">Delta is not in (0, 1).</exception>
    public static double Epsilon(double mu, double delta)
    {
        PrivacyRange.Require(PrivacyRange.Delta(delta));
        RequireMu(mu);
        var target = Math.Log(delta);
        if (LogDelta(0, mu) <= target)
            return 0;
        var high = mu * mu / 2 + mu * Math.Sqrt(-2 * target);
        while (LogDelta(high, mu) > target)
            high *= 2;
        return BracketedRoot.NotAbove(epsilon => LogDelta(epsilon, mu) - target, 0, high, 1e-15) * RoundUp + 1e-13 * mu;
    }

    /// <summary>The smallest delta at an <paramref name="epsilon"/> of at least 0.</summary>
    /// <param name="mu">See <see cref="Epsilon"/>.</param>
    public static double Delta(double epsilon, double mu)
    {
        if (!(epsilon >= 0))
            throw new ArgumentOutOfRangeException(nameof(epsilon), epsilon, "Epsilon must be at least 0.");
        RequireMu(mu);
        // b has an error of a few units in the last place of epsilon/mu and of mu. Delta has b times that error.
        var b = epsilon / mu - mu / 2;
        var larger = epsilon / mu + mu / 2;
        return Math.Min(1, Math.Exp(LogDelta(epsilon, mu)) * (RoundUp + 4.5e-16 * Math.Abs(b) * larger));
    }

    private static double LogDelta(double epsilon, double mu)
    {
        var b = epsilon / mu - mu / 2;
        var a = epsilon / mu + mu / 2;
        if (mu >= 1 && b < 0)
            return Math.Log(StandardNormal.UpperTail(b) - StandardNormal.Density(b) * StandardNormal.MillsRatio(a));
        var difference = mu >= 1
            ? StandardNormal.MillsRatio(b) - StandardNormal.MillsRatio(a)
            : mu * Enumerable.Range(0, Rule.Order)
                .Sum(i => Rule.Weights[i] * StandardNormal.MillsSlope(b + mu * Rule.Abscissas[i]));
        return -b * b / 2 + Math.Log(StandardNormal.DensityAtZero * difference);
    }

    private static void RequireMu(double mu)
    {
        if (mu is not (> 0 and < 1e9))
            throw new ArgumentOutOfRangeException(nameof(mu), mu, "mu = 1/sigma must be above 0 and below 1e9.");
    }
}
