using FedActors.Core.Numerics;

namespace FedActors.Core.Privacy.Accounting;

/// <summary>
/// ln r(t) = ln(1 - q + q exp((t - 1/(2 sigma))/sigma)): the log likelihood ratio of a Poisson-sampled Gaussian at
/// x = sigma t. It increases in t.
/// </summary>
internal readonly struct SampledGaussianLoss(double rate, double noise)
{
    /// <summary>r - 1, and ln r.</summary>
    public (double Excess, double LogRatio) At(double t)
    {
        var exponent = (t - 1 / (2 * noise)) / noise;
        var excess = rate * StableMath.Expm1(exponent);
        return (excess, exponent <= 30
            ? StableMath.Log1p(excess)
            : Math.Log(rate) + exponent + StableMath.Log1p((1 - rate) / rate * Math.Exp(-exponent)));
    }
}
