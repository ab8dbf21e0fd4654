//  Moments of the likelihood ratio of a Poisson-sampled Gaussian
//      r(x) = 1 - q + q exp((2x - 1)/(2 sigma^2)) for x ~ N(0, sigma^2). All accounting is based on E[r^s]: s = alpha
//      for the Renyi divergence, s = lambda + 1 and s = -lambda for the two directions of the privacy loss.
//  Source:   Mironov, Talwar, Zhang, "Renyi differential privacy of the sampled Gaussian mechanism" (2019), 3.3.
//            Integer s: their binomial sum without the terms that add up to 1, so that all terms are positive.
//            Other s: the trapezoidal rule on E[(1+u)^s - 1 - s u], with u = r - 1 and E[u] = 0. The integrand never
//            changes its sign. It is analytic in a strip of half-width pi sigma, so the rule converges geometrically
//            (Trefethen, Weideman, SIAM Review 56 (2014)).
//  Error:    ln E[r^s] is within a relative 2^-40 for s in (1, 11] and for integers up to 1024. This was checked
//            against quadrature with 40 digits.

using FedActors.Core.Numerics;

namespace FedActors.Core.Privacy.Accounting;

/// <summary>
/// Computes the log moments ln E[r^s] of the sampled Gaussian for one sampling rate and noise multiplier.
/// </summary>
internal sealed class SampledGaussianMoments
{
    /// <summary>The largest relative error of the logarithm of a moment: 2^-40.</summary>
    public const double RelativeError = 9.094947017729282e-13;

    // The integration range extends this many standard deviations beyond the outermost peaks.
    private const double HalfWidth = 13;

    private readonly double _rate;
    private readonly double _sigma;
    private readonly double _spacing;
    private readonly SampledGaussianLoss _loss;

    private (double HalfSquare, double Excess, double LogRatio)[] _nodes = [];
    private int _firstNodeIndex;

    public SampledGaussianMoments(double rate, double noise)
    {
        _rate = rate;
        _sigma = noise;
        _spacing = Math.Min(noise / 4, 0.5);
        _loss = new SampledGaussianLoss(rate, noise);
    }

    /// <summary>ln E[r^s]. It is 0 at s = 0 and s = 1, negative between them and positive elsewhere.</summary>
    public double LogMoment(double s)
    {
        if (_rate == 1)
            return s * (s - 1) / (2 * _sigma * _sigma);
        return s >= 2 && s <= 4096 && s == Math.Floor(s) ? ComputeByBinomialSum((int)s) : ComputeByQuadrature(s);
    }

    private double ComputeByBinomialSum(int s) =>
        BinomialMoment.LogMoment(_rate, s, k => LogExpm1(k * (k - 1.0) / (2 * _sigma * _sigma)));

    private double ComputeByQuadrature(double s)
    {
        // In units of sigma, the peaks of the integrand have a width of one. They are between 0, s/sigma and, if u is
        // small, 2/sigma. For s < 0, r >= 1 - q limits how far out they can be.
        var left = s < 0 ? Math.Min(-s / _sigma, Math.Sqrt(2 * s * StableMath.Log1p(-_rate))) : 0;
        var nodes = GetNodes(
            (int)Math.Floor((-left - HalfWidth) / _spacing),
            (int)Math.Ceiling((Math.Max(2, s) / _sigma + HalfWidth) / _spacing));

        var peak = double.NegativeInfinity;
        foreach (var (halfSquare, _, logRatio) in nodes)
            peak = Math.Max(peak, s * logRatio - halfSquare);

        var sum = 0.0;
        var scale = _spacing * StandardNormal.DensityAtZero;
        // Below e^500 the terms fit in a double. Terms under e^-120 of the peak are negligible, and above e^40 so is
        // the constant 1.
        if (peak < 500)
        {
            foreach (var (halfSquare, excess, logRatio) in nodes)
                if (Math.Max(0, s * logRatio) - halfSquare > peak - 120)
                    sum += s * logRatio > 40
                        ? Math.Exp(s * logRatio - halfSquare) - s * Math.Exp(logRatio - halfSquare)
                        : Math.Exp(-halfSquare) * TaylorRemainder(s, excess, logRatio);
            return StableMath.Log1p(scale * sum);
        }
        // Otherwise use log-sum-exp around the peak, without the terms under e^-60 of it.
        foreach (var (halfSquare, _, logRatio) in nodes)
            if (s * logRatio - halfSquare - peak is > -60 and var exponent)
                sum += Math.Exp(exponent);
        return peak + Math.Log(scale * sum);
    }

    /// <summary>(1 + u)^s - 1 - s u.</summary>
    private static double TaylorRemainder(double s, double u, double logRatio)
    {
        if (Math.Abs(u) > 0.05 || Math.Abs(s * u) > 0.5)
            return StableMath.Expm1(s * logRatio) - s * u;
        var term = s * (s - 1) / 2 * u * u;
        var sum = term;
        for (var k = 3; Math.Abs(term) > 1e-18 * Math.Abs(sum); k++)
        {
            term *= (s - k + 1) / k * u;
            sum += term;
        }
        return sum;
    }

    /// <summary>(t^2/2, u, ln(1 + u)) at t = spacing * (first..last), x = sigma t. Kept for the next order.</summary>
    private ReadOnlySpan<(double HalfSquare, double Excess, double LogRatio)> GetNodes(int first, int last)
    {
        var lastCachedIndex = _firstNodeIndex + _nodes.Length - 1;
        if (_nodes.Length == 0 || first < _firstNodeIndex || last > lastCachedIndex)
        {
            if (_nodes.Length > 0)
                (first, last) = (Math.Min(first, _firstNodeIndex), Math.Max(last, lastCachedIndex));
            (_firstNodeIndex, _nodes) = (first, [.. Enumerable.Range(first, last - first + 1).Select(ComputeNode)]);
        }
        return _nodes.AsSpan(first - _firstNodeIndex, last - first + 1);
    }

    private (double HalfSquare, double Excess, double LogRatio) ComputeNode(int index)
    {
        var t = index * _spacing;
        var (excess, logRatio) = _loss.At(t);
        return (t * t / 2, excess, logRatio);
    }

    /// <summary>ln(e^x - 1) for x above 0.</summary>
    private static double LogExpm1(double x) => x > 40 ? x : Math.Log(StableMath.Expm1(x));
}
